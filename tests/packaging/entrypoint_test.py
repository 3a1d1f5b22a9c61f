"""The entry point of the container image, with real servers and without an engine. compose_check.py runs the image itself."""
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from tests import BIN
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.harness.pytest_suite import run_pytest
from tests.harness.servers import DEADLINE_SECONDS, four_letters, mode_of, page
from tests.packaging.harness import run, scratch
from tests.packaging.stand_in_container import UID, Container, children, listening

BROKER = {"KAFKA_ZOOKEEPER_CONNECT": "localhost:2181", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092"}
KRAFT = {"KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "1", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
         "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
         "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092"}
COORDINATOR = {"ZOOKEEPER_CLIENT_PORT": "2181"}
SECRET, COMMAND = "s3cr3t", "the command"


@pytest.fixture
def work():
    with scratch() as directory:
        yield directory


@pytest.fixture
def start(work):
    containers = []

    def start_container(*arguments, **options):
        containers.append(Container(work / f"container{len(containers)}", *arguments, **options).start())
        return containers[-1]

    yield start_container
    for container in containers:
        container.remove()
    assert not [container.output() for container in containers if SECRET in container.output()]


def volume(path, files=None):
    """Like a directory that the engine has created, it belongs to root."""
    path.mkdir()
    for name, text in (files or {}).items():
        (path / name).parent.mkdir(exist_ok=True)
        (path / name).write_text(text)
    return path


def kcat(*words, typed=None):
    return subprocess.run(["kcat", "-q", "-b", "127.0.0.1:9092", *words], input=typed, stdout=subprocess.PIPE, text=True, check=True,
                          timeout=DEADLINE_SECONDS).stdout


def znodes(port=2181):
    client = KazooClient(f"127.0.0.1:{port}")
    client.start(DEADLINE_SECONDS)
    try:
        return client.get_children("/")
    finally:
        client.stop()
        client.close()


def test_single_node_serves_the_network_and_keeps_its_data(start):
    container = start({}, ["single-node"]).ready(8090)
    assert {"0.0.0.0:2181", "0.0.0.0:8080", "0.0.0.0:9092"} <= listening()
    assert "security is off" in container.output()
    kcat("-P", "-t", "kept", typed="record")
    assert '"kept"' in page("localhost", 8080, "/api/v1/topics")
    assert {Path(f"/proc/{pid}").stat().st_uid for pid in children(container.first_process())} == {UID}
    assert container.terminate() == 0
    assert container.output().count("shutdown complete") == 2
    container.start().ready(8090)
    assert kcat("-C", "-t", "kept", "-e") == "record\n"
    assert "brokers" in znodes()


@pytest.mark.parametrize("victim", ["synod-coordinator", "synod-broker"])
def test_the_container_exits_when_one_of_its_servers_dies(start, victim):
    container = start({}, ["single-node"]).ready(8090)
    pid, = (pid for pid in children(container.first_process()) if Path(f"/proc/{pid}/cmdline").read_text().startswith(victim))
    os.kill(pid, signal.SIGKILL)
    assert container.exit_code() == 137
    assert f"{victim} was killed by signal 9" in container.output()


def test_a_broker_waits_for_its_coordinator_and_both_use_the_mounted_volumes(start, work):
    data, log, records = (volume(work / name) for name in ("data", "log", "records"))
    broker = start({**BROKER, "KAFKA_ZOOKEEPER_CONNECT": "localhost:32181", "KAFKA_NUM_PARTITIONS": "2", "KAFKA_JMX_PORT": "9101",
                    "KAFKA_ADVERTISED_LISTENERS": "IN_SIDE://localhost:19092,\nOUT-SIDE://localhost:9092\n",
                    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "IN_SIDE:PLAINTEXT,OUT-SIDE:PLAINTEXT", "KAFKA_HEAP_OPTS": "-Xmx1g",
                    "KAFKA_INTER_BROKER_LISTENER_NAME": "IN_SIDE", "KAFKA_LISTENER_NAME_IN__SIDE_MAX_CONNECTIONS": "7",
                    "KAFKA_LISTENER_NAME_OUT___SIDE_MAX_CONNECTIONS": "8", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
                    "KAFKA_PLUGIN_TOKEN": SECRET, "CLUSTER_ID": "x", "KAFKA_PORT": "tcp://10.0.0.1:9092"},
                   volumes={"/var/lib/kafka/data": records})
    broker.until(lambda: "unknown key" in broker.output().partition("starting synod-broker")[2], "the broker has started")
    coordinator = start({"ZOOKEEPER_CLIENT_PORT": "32181", "ZOOKEEPER_INIT_LIMIT": "5", "ZOOKEEPER_MAX_CLIENT_CNXNS": "17",
                         "ZOOKEEPER_UNHEARD_OF": SECRET, "KAFKA_OPTS": "-Dzookeeper.4lw.commands.whitelist=conf -Djute.maxbuffer=50000"},
                        volumes={"/var/lib/zookeeper/data": data, "/var/lib/zookeeper/log": log})
    broker.ready(8090)
    assert {"0.0.0.0:32181", "0.0.0.0:9092", "0.0.0.0:19092"} <= listening()
    kcat("-P", "-t", "topic", typed="record")
    assert "with 2 partitions" in kcat("-L", "-t", "topic") and "broker 1001 at localhost:9092" in kcat("-L")
    assert {"listener.name.in_side.max.connections=7", "listener.name.out-side.max.connections=8"} <= broker.configuration("synod-broker")
    assert "maxClientCnxns=17" in four_letters(32181, "conf") and four_letters(32181, "ruok") != "imok"
    assert "jute.maxbuffer=50000" in coordinator.configuration("synod-coordinator")
    assert (data / "synod").is_dir() and (log / "synod").is_dir() and (records / "meta.properties").stat().st_uid == UID
    assert without_effect(coordinator) == {"ZOOKEEPER_INIT_LIMIT", "ZOOKEEPER_UNHEARD_OF"}
    assert without_effect(broker) == {"KAFKA_JMX_PORT", "KAFKA_HEAP_OPTS", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "KAFKA_PLUGIN_TOKEN",
                                      "CLUSTER_ID"}
    assert (broker.terminate(), coordinator.terminate()) == (0, 0)


def without_effect(container):
    lines = [line.removeprefix("entrypoint: ") for line in container.output().splitlines() if line.startswith("entrypoint: ")]
    return {line.partition(" has no effect")[0] for line in lines if " has no effect" in line}


def test_both_notations_of_the_servers_form_one_ensemble(start, work):
    def official(number):
        hosts = {n: "0.0.0.0" if n == number == 1 else f"zoo{n}" for n in (1, 2, 3)}
        return {"ZOO_MY_ID": str(number), "ZOO_ADMINSERVER_ENABLED": "false", "ZOO_CFG_EXTRA": "maxCnxns=9\n preAllocSize=1024",
                "ZOO_SERVERS": " ".join(f"server.{n}={host}:288{n}:388{n};218{n}" for n, host in hosts.items())}

    first = start(official(1))
    start({**official(2), "ZOO_MY_ID": ""}, ["zkServer.sh", "start-foreground"], volumes={"/data": volume(work / "data", {"myid": "2\n"})})
    start({"ZOOKEEPER_SERVER_ID": "3", "ZOOKEEPER_CLIENT_PORT": "2183",
           "ZOOKEEPER_SERVERS": "zoo1:2881:3881;zoo2:2882:3882;zoo3:2883:3883"})
    first.until(lambda: sorted(mode_of(port) or "" for port in (2181, 2182, 2183)) == ["follower", "follower", "leader"], "all serve")
    assert {"maxCnxns=9", "tickTime=2000", "admin.enableServer=false"} <= first.configuration("synod-coordinator")


def test_a_mounted_zoo_cfg_and_jvm_options_override_the_open_defaults(start, work):
    conf = volume(work / "conf", {"zoo.cfg": "# comment\r\ndataDir=/data\r\ndataLogDir = /datalog\r\nclientPort : 21\\\r\n  91\r\n",
                                  "java.env": 'JVMFLAGS="$JVMFLAGS -Dzookeeper.admin.serverAddress=127.0.0.1"\n'})
    container = start({"ZOO_PORT": "2181"}, volumes={"/conf": conf, "/data": volume(work / "data")}).ready(8080)
    assert listening() == {"0.0.0.0:2191", "0.0.0.0:2291", "127.0.0.1:8080"}
    assert without_effect(container) == {"ZOO_PORT", "line 3 of /conf/zoo.cfg"}
    assert {"dataDir=/data", "dataLogDir=/data"} <= container.configuration("synod-coordinator")


def test_a_single_kraft_node_gets_a_private_coordinator_and_keeps_its_security(start, work):
    authority = Authority(work / "secrets")
    certificate = authority.issue("broker")
    store = Path(certificate.pkcs12())
    (work / "secrets/password").write_text(f"{STORE_PASSWORD}\n")
    run("chmod", "-R", "a+rX", work / "secrets")
    jaas = f'org.apache.kafka.common.security.plain.PlainLoginModule required \\\n username="a" password="{SECRET}"\n user_a="{SECRET}";\n'
    config = volume(work / "config", {"server.properties": "num.partitions=2\nsasl.enabled.mechanisms=PLAIN\n"})
    container = start({**KRAFT, "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:SASL_SSL,CONTROLLER:SSL", "KAFKA_NUM_PARTITIONS": "3",
                       "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN", "KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": jaas,
                       "KAFKA_SSL_KEYSTORE_FILENAME": store.name, "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
                       "KAFKA_LOG_DIRS": "/tmp/kraft-combined-logs"}, ["/etc/kafka/docker/run"], user=1234,
                      volumes={"/etc/kafka/secrets": store.parent, "/mnt/shared/config": config}).ready(8090)
    assert {address for address in listening() if not address.startswith("127.0.0.1:")} == {"0.0.0.0:9092"}
    login = [f"-X{setting}" for setting in ("security.protocol=SASL_SSL", f"ssl.ca.location={authority.cert}", "sasl.mechanism=PLAIN",
                                            "sasl.username=a", f"sasl.password={SECRET}")]
    kcat(*login, "-P", "-t", "topic", typed="record")
    assert "with 3 partitions" in kcat(*login, "-L", "-t", "topic")
    assert (container.root / "var/lib/synod/coordinator/synod").stat().st_uid == 1234
    assert STORE_PASSWORD not in container.output()


def test_a_value_cannot_add_or_swallow_a_key(start):
    container = start({**BROKER, "KAFKA_BROKER_RACK": "a\nsynod.admin.address=0.0.0.0", "KAFKA_COMMENT": "ends with \\",
                       "KAFKA_DELETE_TOPIC_ENABLE": "false", "KAFKA_X\nforged": "1"})
    container.until(lambda: "starting synod-broker" in container.output(), "the configuration is written")
    assert {r"broker.rack=a\nsynod.admin.address=0.0.0.0", r"comment=ends with \\", "delete.topic.enable=false"} <= container.configuration(
        "synod-broker")
    assert without_effect(container) == {"KAFKA_COMMENT", r"KAFKA_X\nforged"}


REFUSALS = {
    "a policy": ({**BROKER, "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME": "a.B"}, "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME", "remove this key"),
    "client certificates without TLS": ({**BROKER, "KAFKA_SSL_CLIENT_AUTH": "required"}, "KAFKA_SSL_CLIENT_AUTH"),
    "another image's name": ({**BROKER, "KAFKA_CFG_AUTHORIZER_CLASS_NAME": "a.B"}, "KAFKA_CFG_AUTHORIZER_CLASS_NAME", "without CFG_"),
    "a password for a file": ({**BROKER, "KAFKA_SSL_KEY_CREDENTIALS": SECRET}, "KAFKA_SSL_KEY_CREDENTIALS must name a file"),
    "SASL between peers": ({"ZOO_CFG_EXTRA": "maxCnxns=1 quorum.auth.enableSasl=true"}, "entry 2 of ZOO_CFG_EXTRA", "sslQuorum=true"),
    "the same in quotes": ({"ZOO_CFG_EXTRA": '"quorum.auth.enableSasl=true"'}, "entry 1 of ZOO_CFG_EXTRA", "sslQuorum=true"),
    "an option in quotes": ({**COORDINATOR, "JVMFLAGS": "'-Dzookeeper.quorum.auth.enableSasl=true'"}, "in JVMFLAGS", "sslQuorum=true"),
    "the same as an option": ({**COORDINATOR, "KAFKA_OPTS": "-Dzookeeper.quorum.auth.enableSasl=true"}, "in KAFKA_OPTS", "sslQuorum=true"),
    "a missing JAAS file": ({**COORDINATOR, "KAFKA_OPTS": "-Djava.security.auth.login.config=/jaas.conf"}, "/jaas.conf"),
    "an unknown protection": ({**COORDINATOR, "ZOO_SERVER_PASSWORDS": SECRET}, "ZOO_SERVER_PASSWORDS", "ZOO_CFG_EXTRA"),
    "ZooKeeper's option given to the broker": ({"KAFKA_OPTS": "-Dzookeeper.sessionRequireClientSASLAuth=true", COMMAND: "single-node"},
                                               "-Dzookeeper.sessionRequireClientSASLAuth in KAFKA_OPTS", "JVMFLAGS"),
    "the same alone": ({"ZOO_ENABLE_AUTH": "yes"}, "ZOO_ENABLE_AUTH", "ZOO_CFG_EXTRA"),
    "several voters": ({**KRAFT, "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093"}, "KRaft", "set KAFKA_ZOOKEEPER_CONNECT"),
    "another voter": ({**KRAFT, "KAFKA_NODE_ID": "2"}, "KRaft", "set KAFKA_ZOOKEEPER_CONNECT"),
    "a dynamic quorum": ({**KRAFT, "KAFKA_CONTROLLER_QUORUM_VOTERS": "", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "b:9093"}, "KRaft"),
    "only a controller": ({**KRAFT, "KAFKA_PROCESS_ROLES": "controller"}, "KAFKA_PROCESS_ROLES", "set KAFKA_ZOOKEEPER_CONNECT"),
    "only a broker": ({**KRAFT, "KAFKA_PROCESS_ROLES": "broker"}, "KAFKA_PROCESS_ROLES", "set KAFKA_ZOOKEEPER_CONNECT"),
    "both servers": ({**BROKER, **COORDINATOR}, "ZOOKEEPER_CLIENT_PORT", "KAFKA_ZOOKEEPER_CONNECT", "the command `coordinator`"),
    "no id": ({"ZOOKEEPER_SERVERS": "a:2888:3888;b:2888:3888"}, "set ZOOKEEPER_SERVER_ID"),
    "servers without keys": ({"ZOO_SERVERS": "a:2888:3888,b:2888:3888"}, "ZOO_SERVERS", "write server.1="),
    "a wrong id": ({"ZOO_MY_ID": "one"}, 'ZOO_MY_ID is "one"'),
    "a wrong number": ({"ZOO_TICK_TIME": "soon"}, "ZOO_TICK_TIME: tickTime=soon"),
}


def refusal(container):
    assert container.exit_code() == 1, container.output()
    last_line = container.output().splitlines()[-1]
    assert last_line.startswith("entrypoint: error: ")
    return last_line


@pytest.mark.parametrize("case", REFUSALS)
def test_the_start_fails_and_says_what_to_do(start, case):
    variables, *parts = REFUSALS[case]
    variables = dict(variables)
    message = refusal(start(variables, variables.pop(COMMAND, "").split()))
    assert [part for part in parts if part not in message] == [], message


def test_a_wrong_mount_fails_the_start(start, work):
    assert "holds the id 2" in refusal(start({"ZOO_MY_ID": "1"}, volumes={"/data": volume(work / "other", {"myid": "2\n"})}))
    assert "user 1234 cannot write to /data" in refusal(start(COORDINATOR, volumes={"/data": volume(work / "roots")}, user=1234))
    assert "/etc/synod/zoo.cfg is mounted" in refusal(start(COORDINATOR, volumes={"/etc/synod": volume(work / "etc", {"zoo.cfg": ""})}))


def test_an_unreadable_secret_names_the_user(start, work):
    secrets = volume(work / "secrets", {"store": ""})
    (secrets / "store").chmod(0o600)
    variables = {**BROKER, "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9092", "KAFKA_INTER_BROKER_LISTENER_NAME": "SSL",
                 "KAFKA_SSL_KEYSTORE_FILENAME": "store"}
    assert f"runs as the user {UID}" in refusal(start(variables, volumes={"/etc/kafka/secrets": secrets}))


@pytest.mark.parametrize(("variable", "mounted", "used"), [
    ("KAFKA_LOG_DIRS", [], "/var/lib/synod/broker"),
    ("KAFKA_LOG_DIRS", ["/var/lib/kafka/data"], "/var/lib/kafka/data"),
    ("KAFKA_LOG_DIRS", ["/var/lib/kafka/data", "/srv"], "/srv/deep/logs"),
    ("KAFKA_LOG_DIR", ["/var/lib/kafka/data", "/srv"], "/var/lib/kafka/data"),
    ("KAFKA_LOG_DIR", ["/srv"], "/srv/deep/logs"),
    ("ZOO_DATA_DIR", [], "/var/lib/synod/coordinator"),
])
def test_data_always_goes_to_a_volume(start, work, variable, mounted, used):
    volumes = {path: volume(work / f"volume{number}") for number, path in enumerate(mounted)}
    container = start({**(BROKER if variable.startswith("KAFKA") else {}), variable: "/srv/deep/logs"}, volumes=volumes)
    container.until(lambda: "with its data in" in container.output(), "the server starts")
    assert f"with its data in {used}\n" in container.output()
    assert (variable in without_effect(container)) == (used != "/srv/deep/logs")


@pytest.mark.parametrize(("variables", "command", "old", "new"), [
    (COORDINATOR, [], "/var/lib/synod", "/data"),
    (COORDINATOR, [], "/data", "/datalog"),
    (COORDINATOR, [], "/datalog", "/data"),
    ({}, ["single-node"], "/var/lib/kafka/data", "/data"),
    ({"KAFKA_NODE_ID": "1"}, [], "/tmp/kafka-logs", "/var/lib/kafka/data"),
])
def test_another_volume_does_not_leave_the_data_behind(start, work, variables, command, old, new):
    volumes = {old: volume(work / "old")}
    first = start(variables, command, volumes).ready(8080 if variables is COORDINATOR else 8090)
    assert first.terminate() == 0
    message = refusal(start(variables, command, {**volumes, new: volume(work / "new")}))
    assert old in message and new in message
    assert list((work / "new").iterdir()) == []


def test_one_volume_can_be_mounted_for_the_snapshot_and_for_the_log(start, work):
    data = volume(work / "data")
    start({**COORDINATOR, "ZOO_USER": "zookeeper"}, volumes={"/data": data, "/datalog": data}).ready(8080)


def test_each_java_option_without_effect_is_named(start):
    container = start({**COORDINATOR, "KAFKA_OPTS": f"-DrequireClientAuthScheme={SECRET} -Djute.maxbuffer=50000"}).ready(8080)
    assert without_effect(container) == {"-DrequireClientAuthScheme in KAFKA_OPTS"}
    container = start({**BROKER, "KAFKA_OPTS": "-Dzookeeper.skipACL=yes -Dzookeeper.sasl.client=false"}).ready(8090)
    assert without_effect(container) == {"-Dzookeeper.skipACL in KAFKA_OPTS"}


def test_the_broker_of_a_single_node_logs_in_to_a_coordinator_that_requires_it(start, work):
    module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
    jaas = volume(work / "jaas", {"file": f'Server {{ {module} user_a="{SECRET}"; }};\n'
                                          f'Client {{ {module} username="a" password="{SECRET}"; }};\n'})
    option = "-Djava.security.auth.login.config=/jaas/file"
    start({"JVMFLAGS": f"{option} -Dzookeeper.sessionRequireClientSASLAuth=true", "KAFKA_OPTS": option}, ["single-node"],
          volumes={"/jaas": jaas}).ready(8090)


def test_foreign_data_below_the_data_directory_is_found(start, work):
    data = volume(work / "data", {"kraft-combined-logs/bootstrap.checkpoint": "data"})
    assert "kraft-combined-logs holds Kafka's data" in refusal(start(BROKER, volumes={"/var/lib/kafka/data": data}))
    assert (data / "kraft-combined-logs").stat().st_uid == 0


ZOOKEEPERS, KAFKAS = {"version-2/log.1": "data"}, {"replication-offset-checkpoint": "0\n0\n", "topic-0/0.log": "data"}


@pytest.mark.parametrize(("variables", "command", "path", "files"), [
    ({}, [], "/data", ZOOKEEPERS),
    ({"ZOO_MY_ID": "1"}, [], "/datalog", ZOOKEEPERS),
    (COORDINATOR, [], "/var/lib/zookeeper/log", ZOOKEEPERS),
    ({"ZOO_DATA_DIR": "/elsewhere"}, [], "/elsewhere", ZOOKEEPERS),
    (BROKER, [], "/var/lib/kafka/data", KAFKAS),
    ({**BROKER, "KAFKA_LOG_DIRS": "/empty,/elsewhere"}, [], "/elsewhere", KAFKAS),
    ({}, ["single-node"], "/tmp/kraft-combined-logs", {"bootstrap.checkpoint": "data"}),
    ({}, ["synod-broker", "/etc/synod/server.properties"], "/var/lib/synod/broker", KAFKAS),
])
def test_foreign_data_fails_the_start_and_stays_untouched(start, work, variables, command, path, files):
    foreign, empty = volume(work / "foreign", files), volume(work / "empty")

    def state():
        """A change of content, owner or mode changes this time too."""
        return {entry: entry.stat().st_ctime_ns for top in (foreign, empty) for entry in (top, *top.rglob("*"))}

    before = state()
    message = refusal(start(variables, command, volumes={"/empty": empty, "/var/lib/zookeeper/data": empty, path: foreign}))
    assert f"{path} holds" in message and ("docs/migration.md" if files is ZOOKEEPERS else "docs/migration_kafka.md") in message
    assert state() == before


def test_the_default_command_stays_on_loopback_among_the_variables_of_kubernetes_and_clients(start):
    injected = {f"{service}_{name}": value for service in ("KAFKA", "ZOO", "ZOOKEEPER_CLIENT", "ZOOKEEPER_SSL") for name, value in {
        "PORT": "tcp://10.0.0.1:2181", "PORT_2181_TCP_ADDR": "10.0.0.1", "SERVICE_HOST": "10.0.0.1", "SERVICE_PORT_TLS": "2281"}.items()}
    container = start({**injected, "KAFKA_BOOTSTRAP_SERVERS": "kafka:9092", "JVMFLAGS": "-Dzookeeper.4lw.commands.whitelist=mntr"})
    container.ready(8080)
    assert listening() == {"127.0.0.1:2181", "127.0.0.1:2281", "127.0.0.1:8080"}
    assert without_effect(container) == {"KAFKA_BOOTSTRAP_SERVERS"} and four_letters(2181, "ruok") != "imok"
    assert container.terminate() == 0


def test_another_command_runs_unchanged_as_the_user_synod(start):
    container = start(COORDINATOR, ["sh", "-c", "id -u; id -G; echo $ZOOKEEPER_CLIENT_PORT; yes | head -1; exit 7"])
    assert container.exit_code() == 7
    assert container.output().split() == [str(UID), str(UID), "2181", "y"]
    missing = start({}, ["kafka-topics", "--list"])
    assert missing.exit_code() == 127 and "no program kafka-topics" in missing.output()


def test_outside_a_container_the_servers_read_no_such_variable(work):
    variables = {"ZOO_PORT": "2191", "ZOOKEEPER_CLIENT_PORT_ADDRESS": "0.0.0.0", "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9192"}
    for program, text in ("synod-coordinator", f"dataDir={work}"), ("synod-broker", f"log.dirs={work}\nzookeeper.connect=localhost"):
        (work / "file").write_text(text)
        report = run(BIN / program, "--check-config", work / "file", env=variables)
        assert report == run(BIN / program, "--check-config", work / "file") and "reachable from the network" not in report


if __name__ == "__main__":
    # The servers listen on all addresses and on their usual ports.
    if "SYNOD_OWN_NETWORK" not in os.environ:
        os.environ["SYNOD_OWN_NETWORK"] = "yes"
        os.execvp("unshare", ["unshare", "--net", *sys.orig_argv])
    os.umask(0o022)
    run("ip", "link", "set", "lo", "up")
    sys.exit(run_pytest(__file__))
