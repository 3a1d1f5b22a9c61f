"""Kafka's SASL exchanges message by message, so that tests can send what no real client would. SCRAM is computed by hashlib."""
import base64
import hashlib
import hmac
import socket
import struct

from tests.harness.hosts import DEADLINE_SECONDS, equal

PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"


def string(text):
    return struct.pack(">h", len(text.encode())) + text.encode()


def sasl_port(broker):
    return broker.port + 100


def sasl_listener(broker, jaas):
    """Settings for a listener CLIENT beside the plaintext one that brokers use. `jaas` has an entry for each mechanism."""
    return {"listeners": f"PLAINTEXT://{broker.address},CLIENT://127.0.0.1:{sasl_port(broker)}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENT:SASL_PLAINTEXT", "sasl.enabled.mechanisms": ",".join(jaas),
            "connection.failed.authentication.delay.ms": 0,
            **{f"listener.name.client.{mechanism.lower()}.sasl.jaas.config": entry for mechanism, entry in jaas.items()}}


class Connection:
    """A context manager."""

    def __init__(self, port, mechanism=None, client_id="test"):
        self.socket, self.client_id = socket.create_connection(("127.0.0.1", port), DEADLINE_SECONDS), client_id
        self.input = self.socket.makefile("rb")
        if mechanism:
            equal(self.call(17, 1, string(mechanism))[:2], b"\0\0", f"the error of the handshake for {mechanism}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def send(self, key, version, body):
        frame = struct.pack(">hhi", key, version, 1) + string(self.client_id) + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def call(self, key, version, body):
        self.send(key, version, body)
        return self.input.read(struct.unpack(">i", self.input.read(4))[0])[4:]

    def authenticate(self, message):
        """The server's message, or None after a refusal, whose code and text are kept in `refusal`."""
        reply = self.call(36, 0, struct.pack(">i", len(message)) + message)
        code, size = struct.unpack_from(">hh", reply)
        self.refusal = reply[:4 + max(size, 0)]
        return None if code else reply[len(self.refusal) + 4:]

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
