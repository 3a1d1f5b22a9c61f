"""Kafka's SASL exchanges message by message, so that tests can send what no real client would. SCRAM is computed by hashlib."""
import base64
import hashlib
import hmac

from tests.harness import kafka_wire
from tests.harness.report import equal

PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"


def sasl_port(broker):
    return broker.port + 100


def sasl_listener(broker, jaas):
    """Settings for a listener CLIENT beside the plaintext one that brokers use. `jaas` has an entry for each mechanism."""
    return {"listeners": f"PLAINTEXT://{broker.address},CLIENT://127.0.0.1:{sasl_port(broker)}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENT:SASL_PLAINTEXT", "sasl.enabled.mechanisms": ",".join(jaas),
            "connection.failed.authentication.delay.ms": 0,
            **{f"listener.name.client.{mechanism.lower()}.sasl.jaas.config": entry for mechanism, entry in jaas.items()}}


class Connection(kafka_wire.Connection):
    """It has sent the handshake for `mechanism`."""

    def __init__(self, port, mechanism, client_id="test"):
        super().__init__(port, client_id=client_id)
        equal(self.ask("SaslHandshake", 1, mechanism=mechanism)["error_code"], 0, f"the error of the handshake for {mechanism}")

    def authenticate(self, message):
        """The server's message, or None after a refusal, whose code and text are kept in `refusal`."""
        reply = self.ask("SaslAuthenticate", 0, auth_bytes=message)
        self.refusal = reply["error_code"], reply["error_message"]
        return None if reply["error_code"] else reply["auth_bytes"]

    def scram_first(self, user, header="n,,", extensions=""):
        """The attributes of the server's first message, or None."""
        self.header = header
        self.bare = f"n={user.replace('=', '=3D').replace(',', '=2C')},r=client{extensions}"
        self.challenge = self.authenticate((header + self.bare).encode())
        self.attributes = self.challenge and dict(field.split("=", 1) for field in self.challenge.decode().split(","))
        return self.attributes

    def scram_final(self, digest, password, nonce=None):
        """Whether the server accepts. The proof is right for the nonce that is sent, and the server's own proof is checked."""
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(self.attributes["s"]), int(self.attributes["i"]))
        unproven = f"c={base64.b64encode(self.header.encode()).decode()},r={nonce or self.attributes['r']}".encode()
        transcript = b",".join([self.bare.encode(), self.challenge, unproven])
        client_key = hmac.digest(salted, b"Client Key", digest)
        signature = hmac.digest(hashlib.new(digest, client_key).digest(), transcript, digest)
        self.final = unproven + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(client_key, signature, strict=True)))
        reply = self.authenticate(self.final)
        if reply is not None:
            proof = hmac.digest(hmac.digest(salted, b"Server Key", digest), transcript, digest)
            equal(reply, b"v=" + base64.b64encode(proof), "the server's proof")
        return reply is not None


def scram_login(broker, user, password, bits=256):
    with Connection(sasl_port(broker), f"SCRAM-SHA-{bits}") as connection:
        return bool(connection.scram_first(user)) and connection.scram_final(f"sha{bits}", password)
