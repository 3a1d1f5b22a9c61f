"""`cluster.sh up --secure`: every command that it prints works, and nobody else gets in."""
import json
import os
import subprocess
import sys

from tests import BIN, ROOT
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.java import JVM_OPTIONS

CLUSTER = os.path.join(ROOT, "scripts", "cluster.sh")
# Debian's zookeeper.jar does not list all parts of Netty that TLS needs.
JARS = ":".join(f"/usr/share/java/{name}.jar"
                for name in ("zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common"))
ENVIRONMENT = {**os.environ, "SYNOD_BIN_DIR": BIN, "PATH": f"{BIN}:/usr/share/zookeeper/bin:{os.environ['PATH']}", "no_proxy": "*",
               "CLIENT_JVMFLAGS": " ".join([*JVM_OPTIONS, "-cp", JARS])}


def shell(script, *words, succeeds=True):
    done = subprocess.run(["bash", "-ec", script, "bash", *words], env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=3 * DEADLINE_SECONDS, check=False)
    check(succeeds in (None, done.returncode == 0), f"{script} {words} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


def cluster(data, *words, **options):
    return shell('"$@"', CLUSTER, *words, "--data", data, **options)


def audited(path, **fields):
    with open(path, encoding="utf-8") as file:
        return any(fields.items() <= json.loads(line).items() for line in file if line.endswith("\n"))


def the_printed_commands_work_and_strangers_are_refused(site):
    data = os.path.join(site.path, "my cluster")
    try:
        printed = cluster(data, "up", "--secure", "--brokers", "2", "--base-port", "12180")
        lines = [line.strip() for line in printed.split("To connect as the administrator:\n")[1].splitlines() if line.startswith("  ")]
        exports = "".join(f"{line}\n" for line in lines if line.startswith("export "))
        shell(exports + "synod create /greeting hello; synod topic create orders --replication-factor 2; synod produce orders one")
        expected = {"synod": "greeting", "zkCli.sh": "greeting", "kcat": 'topic "orders"', "curl": '"role"'}
        for line in lines[exports.count("\n"):]:
            output = shell(exports + line)
            check(expected.pop(line.split()[0]) in output, f"{line} printed {output}")
        equal(expected, {}, "commands that were not printed")

        shell("synod --servers 127.0.0.1:12181 --timeout 2s get /greeting", succeeds=False)
        shell("synod --servers 127.0.0.1:12281 --timeout 2s get /greeting", succeeds=False)
        shell('synod --servers 127.0.0.1:12181 --timeout 2s --cacert "$1/tls/ca.pem" get /greeting', data, succeeds=False)

        shell('synod certs "$1/tls" --user guest', data)
        guest = exports.replace("users/admin", "users/guest")
        equal(shell(guest + "synod get /greeting").strip(), "hello")
        for forbidden in ("synod ensemble snapshot", "synod create /brokers/topics/forged", "synod produce orders two",
                          "synod create -p /kafka-acl/Topic/orders", "synod delete /controller", "synod create /consumers"):
            shell(guest + forbidden, succeeds=False)

        shell(exports + "echo 'a password' | synod user add alice\n"
              "synod topic acl add --allow-principal User:alice --operation Read --topic orders")
        consume = ('kcat -b 127.0.0.1:19102 -X security.protocol=SASL_SSL -X "ssl.ca.location=$1/tls/ca.pem" '
                   '-X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=alice -X "sasl.password=a password" -C -t orders -e -q')
        eventually(lambda: shell(consume, data, succeeds=None).strip() == "one", "both brokers know the user and the ACL", DEADLINE_SECONDS)
        eventually(lambda: any(audited(os.path.join(data, f"server-{n}", "data", "audit.log"), operation="create", resource="/greeting")
                               for n in (1, 2, 3)), "the create is audited", DEADLINE_SECONDS)

        cluster(data, "down")
        check("https://" in cluster(data, "up", "--brokers", "3"), "the cluster and its new broker stay secure without the option")
        equal(shell(exports + "synod consume orders --until-end").strip(), "one")
    finally:
        cluster(data, "down", succeeds=None)


def an_open_cluster_is_not_called_secure(site):
    try:
        cluster(site.path, "up", "--servers", "1", "--base-port", "12180")
        check("created without --secure" in cluster(site.path, "up", "--secure", succeeds=False), "the refusal gives the reason")
    finally:
        cluster(site.path, "down", succeeds=None)


if __name__ == "__main__":
    sys.exit(main("secure-cluster", [the_printed_commands_work_and_strangers_are_refused, an_open_cluster_is_not_called_secure]))
