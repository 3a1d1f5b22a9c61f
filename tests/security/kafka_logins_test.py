"""A8, A11: each real Kafka client is admitted with the right credentials and refused with wrong ones."""
import contextlib
import os
import sys
import unittest.mock

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.java import KAFKA_VERSIONS
from tests.harness.pki import Authority
from tests.security import kafka_site as brokers
from tests.security.kafka_clients import Credentials, Java, KafkaPython, Kcat, refusal
from tests.security.kerberos_realm import Realm

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI")
TOPIC = "logins"


class Scene:
    """One broker with all three secured protocols and all five mechanisms. Its JAAS file is named in KAFKA_OPTS."""

    def __init__(self, site, realm):
        self.realm, self.ca, self.issuer = realm, Authority(site.path), brokers.TokenIssuer(site.path)
        self.forger, self.produced = brokers.TokenIssuer(site.path, "forger"), []
        self.alice, self.expired = self.ca.issue("alice", subject="CN=Alice,O=Example"), self.ca.issue("old", days=(-10, -1))
        self.foreign, self.unmapped = Authority(site.path, "other-ca").issue("stranger"), self.ca.issue("eve", subject="CN=eve,O=Other")
        jaas = os.path.join(site.path, "jaas.conf")
        with open(jaas, "w", encoding="utf-8") as file:
            file.write(f"KafkaServer {{\n{brokers.password_entry(brokers.PLAIN_MODULE, 'broker', accepted=['alice'])}\n"
                       f"{realm.jaas_entry('kafka/localhost')}\n}};\n")
        settings = {**brokers.tls(self.ca, self.ca.issue("broker")), **self.issuer.settings(), "ssl.client.auth": "required",
                    "ssl.principal.mapping.rules": "RULE:^CN=(.*?),O=Example$/$1/L", "sasl.enabled.mechanisms": ",".join(MECHANISMS),
                    "sasl.kerberos.principal.to.local.rules": "RULE:[1:$1](alice)s/^/krb-/", "synod.messages.level": "debug",
                    "listener.name.sasl_plaintext.plain.connections.max.reauth.ms": 3000}
        site.start_ensemble(1)
        brokers.add_scram_user(site, "alice")
        with unittest.mock.patch.dict(os.environ, {**realm.environment, "KAFKA_OPTS": f"-Xmx1g -Djava.security.auth.login.config={jaas}"}):
            [self.broker] = brokers.start(site, lambda one: brokers.listeners(one, "SSL", "SASL_PLAINTEXT", "SASL_SSL") | settings)

    def right(self, mechanism, protocol="SASL_SSL"):
        return Credentials(protocol, self.ca if protocol == "SASL_SSL" else None, mechanism=mechanism, user="alice",
                           token=self.issuer.token("alice"), realm=self.realm if mechanism == "GSSAPI" else None)

    def wrong(self, mechanism):
        """Kerberos knows mallory, but no rule gives her a name."""
        return Credentials("SASL_SSL", self.ca, mechanism=mechanism, user="mallory" if mechanism == "GSSAPI" else "alice", password="wrong",
                           token=self.forger.token("alice"), realm=self.realm if mechanism == "GSSAPI" else None)

    def admits(self, client, who, principal):
        known, value = len(self.broker.log()), f"{client.name} {who.protocol} {who.mechanism}"
        client.produce(brokers.address(self.broker, who.protocol), who, TOPIC, value)
        self.produced.append(value)
        wanted = f"as {principal} on listener {who.protocol} ({who.mechanism or 'SSL'})"
        eventually(lambda: wanted in self.broker.log()[known:], f"{value}: logged in {wanted}", DEADLINE_SECONDS)

    def refuses(self, client, who):
        def failures():
            return brokers.logins(self.broker, "failure", listener=who.protocol, mechanism=who.mechanism or "SSL")

        before = failures()
        message = refusal(client, brokers.address(self.broker, who.protocol), who)
        eventually(lambda: failures() > before, f"the broker counts the refusal of {client.name}: {message}", DEADLINE_SECONDS)
        return message


def try_certificates(scene, client):
    scene.admits(client, Credentials("SSL", scene.ca, scene.alice), "User:alice")
    for certificate in (None, scene.expired, scene.foreign):
        scene.refuses(client, Credentials("SSL", scene.ca, certificate))


def try_mechanisms(scene, client):
    scene.admits(client, scene.right("SCRAM-SHA-256", "SASL_PLAINTEXT"), "User:alice")
    for mechanism in MECHANISMS:
        if (client.name, mechanism) != ("kcat", "OAUTHBEARER"):
            scene.admits(client, scene.right(mechanism), "User:krb-alice" if mechanism == "GSSAPI" else "User:alice")
        message = scene.refuses(client, scene.wrong(mechanism))
        wanted = {"PLAIN": "Invalid username or password", "OAUTHBEARER": "invalid_token"}.get(mechanism, "invalid credentials")
        check(client.name == "kafka-python" or wanted in message, f"{client.name} shows Kafka's message for {mechanism}: {message}")


def every_client_with_every_credential(site):
    with Realm(site.path) as realm, contextlib.ExitStack() as stack:
        scene = Scene(site, realm)
        javas = [stack.enter_context(Java(version, realm)) for version in KAFKA_VERSIONS]
        for client in (Kcat(), KafkaPython(), *javas):
            try_certificates(scene, client)
            try_mechanisms(scene, client)
        scene.refuses(Kcat(), Credentials("SSL", scene.ca, scene.unmapped))
        with Realm(os.path.join(site.path, "impostor")) as impostor:  # the same names, with other keys
            impostor.keytab("kafka/localhost")
            for client in (Kcat(), KafkaPython()):
                scene.refuses(client, Credentials("SASL_SSL", scene.ca, mechanism="GSSAPI", user="alice", realm=impostor))
        servers, alice = brokers.address(scene.broker, "SSL"), Credentials("SSL", scene.ca, scene.alice)
        equal(Kcat().consume(servers, alice, TOPIC), scene.produced)
        check("refused" not in Kcat().run(servers, alice, "-L"), "no refused client has created its topic")
        renewing = scene.right("PLAIN", "SASL_PLAINTEXT")
        for java in javas:
            java.produce_until_reauthenticated(brokers.address(scene.broker, renewing.protocol), renewing, TOPIC)
        equal(brokers.logins(scene.broker, "failure", listener="SASL_PLAINTEXT"), 0)
        check(brokers.password_of("alice") not in scene.broker.log(), "A18: the log has no password")


if __name__ == "__main__":
    sys.exit(main("kafka-logins", [every_client_with_every_credential]))
