"""Brokers connect to the ensemble with TLS, and protect their znodes (A16)."""
import json
import os
import shutil
import signal
import sys
from unittest import mock

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run, start_tls_ensemble
from tests.harness.kafka_requests import share_offsets
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.security.cli_support import TIMEOUT, fails, identity, logs, write
from tests.security.zookeeper_sasl import DIGEST_MODULE, digest_server, write_jaas


def start(site, number, settings, chroot="/kafka"):
    broker = site.broker(number)
    broker.stop(signal.SIGTERM)
    return broker.configure([], {"zookeeper.connect": site.coordinator(1).address + chroot, **settings}).start()


def refuses_to_start(broker, reason):
    check(broker.process.wait(DEADLINE_SECONDS) != 0 and reason in broker.log(), f"{broker.name} did not stop with {reason!r}")


def check_protected(owner, stranger, scheme):
    """`owner` and `stranger` are options of synod."""
    nodes = [node for node in map(json.loads, run("synod", *owner, "export", "/").stdout.splitlines()) if "acl" in node]
    check(any(node["path"].startswith("/consumers/g/offsets/t/") for node in nodes), f"offsets are among {nodes}")
    check(any(node["path"].startswith("/synod/shares/s/topics/") for node in nodes), f"a share group is among {nodes}")
    check(any(node["path"].startswith("/synod/kept_offsets/") for node in nodes), f"a deleted topic's offsets are among {nodes}")
    for node in nodes:
        entries = [entry for entry in node["acl"] if not entry.startswith(scheme)]
        private = node["path"].startswith(("/consumers", "/config/users", "/config/brokers", "/synod/kept_offsets", "/synod/shares",
                                           "/synod/transactions"))
        equal(entries, [] if private else ["world:anyone:r"], node["path"])
    for command in (("create", "/kafka-acl"), ("create", "/synod/forged"), ("set", "/brokers/topics/t", "x"), ("delete", "/controller"),
                    ("rm", "-R", "-f", "/brokers"), ("ls", "/consumers"), ("ls", "/synod/shares"), ("get", "/config/users/alice")):
        fails(1, "NoAuth", *stranger, *command)
    run("synod", *stranger, "broker", "list")


def use_cluster(site, options):
    run("synod", *options, "topic", "create", "t", "--partitions", 2, "--replication-factor", 1)
    run("synod", *options, "produce", "t", "one")
    equal(run("synod", *options, "consume", "t", "--from", "beginning", "--until-end", "--group", "g").stdout, "one\n")
    eventually(lambda: "undelete.groups" in run("synod", *options, "get", "/synod/features", code=None).stdout, "offsets are kept",
               DEADLINE_SECONDS)
    run("synod", *options, "topic", "create", "deleted", "--replication-factor", 1)
    run("synod", *options, "topic", "delete", "--force", "deleted")

    def creates_share_group(broker):
        with Connection(broker.port) as client:
            return not errors(client.ask("AlterShareGroupOffsets", **share_offsets("s", "t", 0)))
    eventually(lambda: any(creates_share_group(broker) for broker in site.brokers.values() if broker.running()), "a share group exists",
               DEADLINE_SECONDS)


def ensemble_tls(authority, key_store):
    return {"zookeeper.ssl.client.enable": "true", "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
            "zookeeper.ssl.keystore.location": key_store, "zookeeper.ssl.keystore.password": STORE_PASSWORD,
            "zookeeper.ssl.truststore.location": authority.cert}


def a_new_cluster_belongs_to_the_brokers_certificate(site):
    authority = Authority(site.path)
    [server] = start_tls_ensemble(site, authority.issue("server").pem, authority.cert)
    shared, host = authority.issue("broker"), authority.issue("host")
    owner, stranger = (["--servers", f"{server.address}/kafka", *identity(certificate)] for certificate in (shared, host))
    site.synod(*identity(shared), "create", "-p", "/kafka/config/users/alice", "{}")
    settings = {**ensemble_tls(authority, shared.pkcs12()), "zookeeper.set.acl": "true"}
    for broker in [start(site, number, settings) for number in (1, 2)]:
        check("zookeeper." not in broker.wait_ready().log(), f"{broker.name} has no warning")
    use_cluster(site, stranger)
    run("synod", *owner, "broker", "drain", 2)
    for command in (("broker", "maintenance", 2), ("broker", "drain", 1), ("user", "quota", "bob", "--produce", "1M"),
                    ("rm", "/synod/known_brokers/2")):
        fails(1, "need the brokers' credentials or a super user's", *stranger, *command)
    run("synod", *owner, "broker", "maintenance", 2)
    run("synod", *owner, "user", "quota", "bob", "--produce", "1M")
    check_protected(owner, stranger, "x509:CN=broker:")
    run("synod", *owner, "create", "-p", "/synod/losses/garbled", "{", "--acl", "auth::cdrwa,world:anyone:r")
    fails(1, "need the brokers' credentials or a super user's", *stranger, "loss", "acknowledge", "garbled")
    run("synod", *owner, "loss", "acknowledge", "garbled")
    fails(1, "NoAuth", *identity(host), "--servers", server.address, "rm", "-R", "-f", "/kafka")
    refuses_to_start(start(site, 3, {**settings, **ensemble_tls(authority, host.pkcs12())}), "belongs to x509:CN=broker")
    refuses_to_start(start(site, 4, {"zookeeper.set.acl": "true"}), "the broker needs an identity")


def a_running_cluster_is_secured_and_opened_again(site):
    [server] = site.start_ensemble(1)
    secret = write(site.path, "broker.auth", "kafka:broker-password\n")
    stranger = ["--servers", f"{server.address}/kafka", *TIMEOUT]
    owner = [*stranger, "--auth-file", secret]
    known = {"synod.zookeeper.auth.file": secret}
    protecting = {**known, "zookeeper.set.acl": "true"}
    start(site, 1, {}).wait_ready()
    use_cluster(site, stranger)
    run("synod", *stranger, "create", "-p", "/config/users/alice", "{}")
    fails(1, "no broker runs with zookeeper.set.acl=true", *owner, "cluster", "secure")
    refuses_to_start(start(site, 2, protecting), "would lock out broker 1")
    start(site, 1, known).wait_ready()
    typo = {**protecting, "synod.zookeeper.auth.file": write(site.path, "typo.auth", "kafka:broker-pasword\n")}
    refuses_to_start(start(site, 4, typo), "would lock out broker 1, which is digest:kafka with another password")
    check("digest:kafka:x" in run("synod", *stranger, "acl", "get", "/brokers/ids/1").stdout, "the hash is hidden")
    # What an interrupted `cluster unsecure` leaves.
    run("synod", *stranger, "create", "-p", "/synod/acl_owner")
    logs(start(site, 2, protecting).wait_ready(), "run `synod cluster secure`")
    refuses_to_start(start(site, 3, typo), "digest:kafka with another password")
    fails(1, "restart these brokers with zookeeper.set.acl=true: 1", *owner, "cluster", "secure")
    start(site, 1, protecting).wait_ready()
    fails(1, "NoAuth", *stranger, "cluster", "secure")
    # A znode that it may not change stops the first run halfway.
    other = ["--auth", "digest:other:password"]
    run("synod", *stranger, *other, "create", "/config/foreign", "--acl", "auth::a,world:anyone:r")
    fails(1, "run the command again", *owner, "cluster", "secure")
    run("synod", *owner, *other, "cluster", "secure")
    equal(json.loads(run("synod", *owner, "--json", "cluster", "secure").stdout)["changed"], 0, "changes of a second run")
    run("synod", *stranger, "topic", "create", "later")
    check_protected(owner, stranger, "digest:kafka:")
    check(all("broker-pas" not in host.log() for host in site.hosts()), "no log has the password")

    fails(1, "zookeeper.set.acl=false: 1, 2", *owner, "cluster", "unsecure")
    site.broker(2).stop(signal.SIGTERM)
    start(site, 1, known).wait_ready()
    run("synod", *owner, "cluster", "unsecure")
    start(site, 1, {}).wait_ready()
    run("synod", *stranger, "topic", "delete", "later")
    run("synod", *stranger, "ls", "-R", "/consumers")


def without_a_chroot_other_znodes_are_left_alone(site):
    site.start_ensemble(1)
    site.synod("create", "/app")
    secret = write(site.path, "broker.auth", "kafka:broker-password\n")
    logs(start(site, 1, {"synod.zookeeper.auth.file": secret, "zookeeper.set.acl": "true"}, "").wait_ready(), "no chroot and / is open")
    check("/ is open" in site.synod("--auth-file", secret, "cluster", "secure").stderr, "the command warns too")
    site.synod("create", "/app/child")
    for path in ("/brokers/forged", "/kafka-acl/Topic/t", "/kafka-acl-extended/prefixed/Topic", "/config/users/admin",
                 "/admin/delete_topics/t"):
        site.synod("rm", "-R", "-f", "/" + path.split("/")[1], code=1)
        check("NoAuth" in site.synod("create", "-p", path, code=1).stderr, f"a stranger cannot create {path}")
    broker = site.broker(2).configure(site.coordinators.values(), {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"})
    logs(broker.start(), "every client of the ensemble can change Kafka's ACLs")


def the_jaas_section_client_logs_in_to_the_ensemble(site):
    def section(name, entry):
        return {"java.security.auth.login.config": write_jaas(site, name, Client=entry), "zookeeper.connection.timeout.ms": 3000}

    right, wrong = (section(word, f'{DIGEST_MODULE} username="kafka" password="{word}-password";') for word in ("right", "wrong"))
    [server] = site.start_ensemble(1)
    start(site, 1, right, "/plain").wait_ready().stop(signal.SIGTERM)
    fails(1, "no DIGEST-MD5 users", "--servers", server.address, "--auth", "sasl:kafka:right-password", "ls", "/")
    server.stop()
    site.start_ensemble(1, {**digest_server(site, kafka="right-password", app="other", root="other"), "superUser": "root",
                            "sessionRequireClientSASLAuth": "true"})
    owner, stranger, root = (["--servers", server.address + chroot, "--auth", f"sasl:{login}", *TIMEOUT] for login, chroot in (
        ("kafka:right-password", "/kafka"), ("app:other", "/kafka"), ("root:other", "")))
    with mock.patch.dict(os.environ, KAFKA_OPTS="-Djava.security.auth.login.config=" + right["java.security.auth.login.config"]):
        logs(start(site, 2, {"zookeeper.set.acl": "true"}).wait_ready(), "the ensemble's root, above the chroot /kafka, is open")
    run("synod", *owner, "user", "add", "alice", stdin="alice-password\n")
    use_cluster(site, stranger)
    check_protected(owner, stranger, "sasl:kafka:")
    run("synod", *root, "ensemble", "status")
    run("synod", *root, "acl", "set", "/", "world:anyone:r")
    log = start(site, 3, {**right, "zookeeper.set.acl": "true"}).wait_ready().log()
    check("chroot" not in log, f"an existing chroot under a closed root needs no warning: {log}")
    fails(1, "the password is wrong", "--servers", server.address, "--auth", "sasl:kafka:wrong-password", "ls", "/")
    kerberos = section("kerberos", "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;")
    mistaken, kerberized = start(site, 4, wrong), start(site, 5, kerberos)
    refuses_to_start(mistaken, 'section Server has the user "kafka"')
    refuses_to_start(kerberized, "): the JAAS section Client is not used: it asks for Kerberos")
    check(all("-password" not in host.log() for host in site.hosts()), "no log has a password")


def a_broker_explains_tls_failures_and_reloads(site):
    old, new = Authority(site.path, "old"), Authority(site.path, "new")
    [server] = start_tls_ensemble(site, old.issue("server-1").pem, old.cert)
    refuses_to_start(start(site, 2, {"zookeeper.connection.timeout.ms": 4000}), "the port requires TLS")
    keys, trust = shutil.copy(old.issue("broker-old").pem, f"{site.path}/keys"), shutil.copy(old.cert, f"{site.path}/trust")
    broker = start(site, 1, {**ensemble_tls(old, keys), "zookeeper.ssl.truststore.location": trust}).wait_ready()
    server.stop()
    start_tls_ensemble(site, new.issue("server-2").pem, new.cert)
    logs(broker, "untrusted issuer")
    renewed = new.issue("broker-new")
    os.replace(shutil.copy(renewed.pem, f"{keys}.new"), keys)
    os.replace(shutil.copy(new.cert, f"{trust}.new"), trust)
    options = ["--servers", f"{server.address}/kafka", *identity(renewed), "--brokers", broker.address]
    eventually(lambda: run("synod", *options, "topic", "create", "t", code=None).returncode == 0, "the broker writes again",
               DEADLINE_SECONDS)


if __name__ == "__main__":
    sys.exit(main("broker-znodes", [a_new_cluster_belongs_to_the_brokers_certificate, a_running_cluster_is_secured_and_opened_again,
                                    without_a_chroot_other_znodes_are_left_alone, the_jaas_section_client_logs_in_to_the_ensemble,
                                    a_broker_explains_tls_failures_and_reloads]))
