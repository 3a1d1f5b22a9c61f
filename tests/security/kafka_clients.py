"""Kafka's real clients, with the same credentials and the same methods. `produce` raises Refused with the client's message."""
import dataclasses
import json
import os
import socket
import subprocess
import unittest.mock

import kafka

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.java import JAVA, kafka_class_path, probe
from tests.security.kafka_site import OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE, password_entry, password_of


class Refused(Exception):
    pass


@dataclasses.dataclass
class Credentials:
    protocol: str
    authority: object = None  # a pki.Authority that the client trusts
    certificate: object = None
    mechanism: str = None
    user: str = None
    password: str = None  # default: password_of(user)
    token: str = None
    realm: object = None  # a kerberos_realm.Realm

    def secret(self):
        return self.password or password_of(self.user)

    def kerberos_environment(self):
        return {**self.realm.environment, "KRB5CCNAME": self.realm.kinit(self.user)} if self.realm else {}


class Java:
    """One JVM for any number of calls. Use it in a `with` statement."""

    def __init__(self, version, realm=None):
        self.name = f"java-{version}"
        kerberos = [f"-Djava.security.krb5.conf={realm.config}"] if realm else []
        self.process = subprocess.Popen([*JAVA, "-Xmx256m", *kerberos, *probe("KafkaProbe", kafka_class_path(version))],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    @staticmethod
    def settings(who):
        settings = {"security.protocol": who.protocol}
        if who.authority:
            settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": who.authority.cert}
        if who.certificate:
            settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": who.certificate.pem}
        if who.mechanism == "GSSAPI":
            settings |= {"sasl.kerberos.service.name": "kafka", "sasl.jaas.config": who.realm.jaas_entry(who.user)}
        elif who.mechanism == "OAUTHBEARER":
            settings |= {"sasl.login.callback.handler.class": "KafkaProbe$GivenToken",
                         "sasl.jaas.config": f'{OAUTH_MODULE} required token="{who.token}";'}
        elif who.mechanism:
            module = PLAIN_MODULE if who.mechanism == "PLAIN" else SCRAM_MODULE
            settings["sasl.jaas.config"] = password_entry(module, who.user, who.secret())
        return settings | ({"sasl.mechanism": who.mechanism} if who.mechanism else {})

    def ask(self, servers, who, **command):
        self.process.stdin.write(json.dumps({"settings": {"bootstrap.servers": servers, **self.settings(who)}, **command}) + "\n")
        self.process.stdin.flush()
        answer = json.loads(self.process.stdout.readline())
        if "error" in answer:
            raise Refused(answer["error"])
        return answer["result"]

    def produce(self, servers, who, topic, value):
        self.ask(servers, who, topic=topic, value=value, reauthentications=0)

    def produce_until_reauthenticated(self, servers, who, topic):
        self.ask(servers, who, topic=topic, value="again", reauthentications=1)


class Kcat:
    """librdkafka. Debian's build can send no OAUTHBEARER token but an unsigned one."""
    name = "kcat"

    @staticmethod
    def settings(who):
        settings = {"security.protocol": who.protocol}
        if who.authority:
            settings["ssl.ca.location"] = who.authority.cert
        if who.certificate:
            settings |= {"ssl.certificate.location": who.certificate.cert, "ssl.key.location": who.certificate.key}
        if who.mechanism == "GSSAPI":
            settings |= {"sasl.kerberos.principal": who.user, "sasl.kerberos.min.time.before.relogin": 0}
        elif who.mechanism == "OAUTHBEARER":
            settings |= {"enable.sasl.oauthbearer.unsecure.jwt": "true", "sasl.oauthbearer.config": f"principal={who.user}"}
        elif who.mechanism:
            settings |= {"sasl.username": who.user, "sasl.password": who.secret()}
        return settings | ({"sasl.mechanism": who.mechanism} if who.mechanism else {})

    def run(self, servers, who, *words, stdin=""):
        options = [word for key, value in self.settings(who).items() for word in ("-X", f"{key}={value}")]
        done = subprocess.run(["kcat", "-b", servers, "-m", str(DEADLINE_SECONDS), *options, *words], input=stdin, capture_output=True,
                              text=True, env={**os.environ, **who.kerberos_environment()}, timeout=2 * DEADLINE_SECONDS, check=False)
        if done.returncode != 0:
            raise Refused(done.stderr)
        return done.stdout

    def produce(self, servers, who, topic, value):
        self.run(servers, who, "-P", "-t", topic, stdin=f"{value}\n")

    def consume(self, servers, who, topic):
        return self.run(servers, who, "-C", "-t", topic, "-o", "beginning", "-e", "-q").splitlines()


class KafkaPython:
    """It sends SaslHandshake version 0, and then raw tokens."""
    name = "kafka-python"

    @staticmethod
    def settings(who):
        settings = {"security_protocol": who.protocol, "api_version": (2, 4, 0)}
        if who.authority:
            settings["ssl_context"] = who.authority.client_context(who.certificate)
        if who.mechanism == "OAUTHBEARER":
            settings["sasl_oauth_token_provider"] = type("Provider", (), {"token": lambda _: who.token})()
        elif who.mechanism not in (None, "GSSAPI"):
            settings |= {"sasl_plain_username": who.user, "sasl_plain_password": who.secret()}
        return settings | ({"sasl_mechanism": who.mechanism} if who.mechanism else {})

    def produce(self, servers, who, topic, value):
        with unittest.mock.patch.dict(os.environ, who.kerberos_environment()):
            self._connect_once(servers, who)
            producer = kafka.KafkaProducer(bootstrap_servers=servers, acks="all", retries=10, **self.settings(who))
            try:
                producer.send(topic, value.encode()).get(DEADLINE_SECONDS)
            finally:
                producer.close(DEADLINE_SECONDS)

    def _connect_once(self, servers, who):
        """A producer would retry a refused connection until its timeout."""
        host, port = servers.split(",")[0].split(":")
        connection = kafka.BrokerConnection(host, int(port), socket.AF_INET, request_timeout_ms=1000 * DEADLINE_SECONDS,
                                            **self.settings(who))
        try:
            eventually(lambda: connection.connect() and (connection.connected() or connection.disconnected()), "connects", DEADLINE_SECONDS)
            response = connection.send(kafka.protocol.metadata.MetadataRequest[1]([]))
            eventually(lambda: response.is_done or connection.recv(), "gets an answer", DEADLINE_SECONDS)
            if response.failed():
                raise response.exception
        except (kafka.errors.KafkaError, OSError) as error:
            raise Refused(repr(error)) from error
        finally:
            connection.close()


def refusal(client, servers, who):
    """The message with which the client reports that it is refused."""
    try:
        client.produce(servers, who, "refused", "must not be stored")
    except Refused as error:
        return str(error)
    return check(False, f"{client.name} was admitted with {who}")
