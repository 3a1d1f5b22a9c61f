"""A6, A15: brokers authenticate to each other, and TLS and SASL are turned on and renewed in a running cluster."""
import itertools
import json
import os
import signal
import socket
import sys
import threading
import time
import unittest.mock

import kafka

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.pki import Authority
from tests.security import kafka_site as brokers
from tests.security.kafka_clients import Credentials, KafkaPython, Kcat
from tests.security.kerberos_realm import Realm

TOPIC = "replicated"
PLAINTEXT = Credentials("PLAINTEXT")


def replicated(copies):
    return {"default.replication.factor": copies, "min.insync.replicas": 2, "num.partitions": copies}


def under_replicated(cluster):
    return sum(brokers.metric(broker, "synod_broker_under_replicated_partitions") for broker in cluster if broker.running())


class Writer(threading.Thread):
    """Produces numbers with acks=all until it is stopped, and remembers those that were acknowledged."""

    def __init__(self, cluster, who, numbers):
        super().__init__(daemon=True)
        self.numbers, self.acknowledged, self.stopping = numbers, [], threading.Event()
        self.producer = kafka.KafkaProducer(bootstrap_servers=[brokers.address(broker, who.protocol) for broker in cluster], acks="all",
                                            retries=1000, reconnect_backoff_max_ms=100, **KafkaPython.settings(who))
        self.start()

    def run(self):
        while not self.stopping.wait(0.02):
            value = str(next(self.numbers))
            self.producer.send(TOPIC, value.encode()).get(DEADLINE_SECONDS)
            self.acknowledged.append(value)

    def makes_progress(self):
        wanted = len(self.acknowledged) + 5
        eventually(lambda: len(self.acknowledged) >= wanted, "the producer makes progress", DEADLINE_SECONDS)

    def stop(self):
        self.makes_progress()
        self.stopping.set()
        self.join()
        self.producer.close()
        return self.acknowledged


def tls_and_sasl_are_turned_on_by_rolling_restarts(site):
    ca, numbers = Authority(site.path), itertools.count()
    secure = replicated(3) | brokers.tls(ca, ca.issue("broker")) | brokers.plain("SASL_SSL", "alice")
    alice = Credentials("SASL_SSL", ca, mechanism="PLAIN", user="alice")
    cluster = brokers.start(site, lambda one: brokers.listeners(one, "PLAINTEXT") | replicated(3), (1, 2, 3))

    def roll(writer, *listeners):
        for broker in cluster:
            writer.makes_progress()
            broker.stop(signal.SIGTERM)
            eventually(lambda: under_replicated(cluster) == 3, f"{broker.name} has left the ISRs", DEADLINE_SECONDS)
            brokers.start(site, lambda one: brokers.listeners(one, *listeners) | secure, [broker.id])
            eventually(lambda: under_replicated(cluster) == 0, f"{broker.name} is in sync again", DEADLINE_SECONDS)

    old = Writer(cluster, PLAINTEXT, numbers)
    roll(old, "PLAINTEXT", "SASL_SSL")
    equal(sum(brokers.logins(broker, "success") for broker in cluster), 0, "followers use their own inter-broker listener")
    roll(old, "SASL_SSL", "PLAINTEXT")
    new = Writer(cluster, alice, numbers)
    acknowledged = old.stop()
    eventually(lambda: not any(brokers.metric(broker, "synod_broker_listener_connections", protocol="PLAINTEXT") for broker in cluster),
               "the metrics show that the old listener is unused", DEADLINE_SECONDS)
    roll(new, "SASL_SSL")
    acknowledged += new.stop()
    equal(set(acknowledged) - set(Kcat().consume(brokers.address(cluster[0], "SASL_SSL"), alice, TOPIC)), set(), "lost records")
    registration = json.loads(site.synod("get", "/brokers/ids/1").stdout)
    equal([registration[key] for key in ("listener_security_protocol_map", "host", "port")], [{"SASL_SSL": "SASL_SSL"}, None, -1])


def followers_log_in_and_reauthenticate_with_every_mechanism(site):
    issuer, token = brokers.TokenIssuer(site.path), os.path.join(site.path, "token")
    with open(token, "w", encoding="ascii") as file:
        file.write(issuer.token("broker"))
    site.start_ensemble(1)
    brokers.add_scram_user(site, "broker")
    with Realm(site.path) as realm, unittest.mock.patch.dict(os.environ, realm.environment):
        entries = {"SCRAM-SHA-256": brokers.password_entry(brokers.SCRAM_MODULE, "broker"),
                   "SCRAM-SHA-512": brokers.password_entry(brokers.SCRAM_MODULE, "broker"),
                   "GSSAPI": realm.jaas_entry("kafka/localhost"), "OAUTHBEARER": f"{brokers.OAUTH_MODULE} required;"}
        common = {**replicated(4), **issuer.settings(), "sasl.oauthbearer.token.endpoint.url": f"file:{token}",
                  "sasl.enabled.mechanisms": ",".join(entries), "sasl.kerberos.service.name": "kafka", "connections.max.reauth.ms": 1500,
                  **{f"listener.name.sasl_plaintext.{name.lower()}.sasl.jaas.config": entry for name, entry in entries.items()}}
        cluster = brokers.start(site, lambda one: {**brokers.listeners(one, "SASL_PLAINTEXT", "PLAINTEXT"), **common,
                                                   "sasl.mechanism.inter.broker.protocol": list(entries)[one.id - 1]}, (1, 2, 3, 4))
        Kcat().produce(brokers.address(cluster[0], "PLAINTEXT"), PLAINTEXT, TOPIC, "value")

        def renewals():
            return sum(brokers.logins(one, "success") - brokers.metric(one, "synod_broker_connections_opened_total") for one in cluster)

        for mechanism in entries:
            eventually(lambda name=mechanism: sum(brokers.logins(one, "success", mechanism=name) for one in cluster) >= 6,
                       f"the follower with {mechanism} logs in again", DEADLINE_SECONDS)
        eventually(lambda: renewals() > 0, "there are more logins than connections", DEADLINE_SECONDS)
        equal(sum(brokers.logins(one, "failure") for one in cluster), 0)
        equal(under_replicated(cluster), 0)


def both_brokers_say_what_is_wrong(site):
    ca = Authority(site.path)
    good = brokers.tls(ca, ca.issue("good")) | brokers.plain("SASL_SSL")
    wrong_password = brokers.password_entry(brokers.PLAIN_MODULE, "broker", "wrong", accepted=["broker"])

    def start(number, changes):
        return brokers.start(site, lambda one: {**brokers.listeners(one, "SASL_SSL", "PLAINTEXT"), **replicated(2), **good, **changes,
                                                "listener.name.sasl_ssl.ssl.client.auth": "required",
                                                "leader.imbalance.check.interval.seconds": 1}, [number])[0]

    first, second = start(1, {}), start(2, {})
    Kcat().produce(brokers.address(first, "PLAINTEXT"), PLAINTEXT, TOPIC, "value")
    foreign, misnamed = Authority(site.path, "other-ca").issue("foreign"), ca.issue("misnamed", hosts=["elsewhere.example"])
    refused = "failed authentication from 127.0.0.1 on listener SASL_SSL"
    for changes, of_first, of_second in (
        (brokers.tls(ca, foreign), f"{refused}.*CN=foreign.*untrusted issuer", "broker 1 at .*untrusted issuer"),
        (brokers.tls(ca, misnamed), "broker 2 at .*CN=misnamed.*elsewhere.example", f"{refused}.*does not match the host name"),
        ({"listener.name.sasl_ssl.plain.sasl.jaas.config": wrong_password}, f'{refused}.*user "broker"', "broker 1 at .*Invalid username"),
    ):
        second.stop(signal.SIGTERM)
        start(2, changes)
        brokers.wait_for_log(first, of_first)
        brokers.wait_for_log(second, of_second)
    for reason in ("CN=foreign.*untrusted issuer", "CN=misnamed.*localhost"):
        brokers.wait_for_log(second, f"listener SASL_SSL: other brokers may refuse .*{reason}")

    # A broker does not start with an expired certificate, so this one expires while it runs.
    second.stop(signal.SIGTERM)
    expiry = time.time() + 9
    start(2, brokers.tls(ca, ca.issue("expiring", days=(-1, 8 / 86400))))
    time.sleep(max(expiry - time.time(), 0))
    first.stop(signal.SIGTERM)
    start(1, {})
    brokers.wait_for_log(first, "CN=expiring.*expired")
    brokers.wait_for_log(second, f"{refused}.*expired")


def a_certificate_is_renewed_without_dropping_a_connection(site):
    ca = Authority(site.path)
    [broker] = brokers.start(site, lambda one: brokers.listeners(one, "SSL") | brokers.tls(ca, ca.issue("broker", subject="CN=first")))

    def connect():
        plain = socket.create_connection(("127.0.0.1", brokers.port(broker, "SSL")), DEADLINE_SECONDS)
        return ca.client_context().wrap_socket(plain, server_hostname="localhost")

    def subject():
        with connect() as connection:
            return connection.getpeercert()["subject"][0][0][1]

    with connect() as old:
        equal(subject(), "first")
        ca.issue("broker", subject="CN=second").pkcs12()
        broker.process.send_signal(signal.SIGHUP)
        eventually(lambda: subject() == "second", "new connections get the new certificate", DEADLINE_SECONDS)
        old.sendall(bytes.fromhex("0000000a 0012 0000 00000007 ffff"))
        check(old.recv(8).endswith(b"\7"), "the old connection is still served")


if __name__ == "__main__":
    sys.exit(main("kafka-replication", [tls_and_sasl_are_turned_on_by_rolling_restarts,
                                        followers_log_in_and_reauthenticate_with_every_mechanism, both_brokers_say_what_is_wrong,
                                        a_certificate_is_renewed_without_dropping_a_connection]))
