"""ZooKeeper's clients with SASL, for the suites of DIGEST-MD5 and Kerberos: kazoo, zkCli.sh, Curator, and a plain socket."""
import contextlib
import logging
import os
import socket
import struct
import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError, ConnectionClosedError

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.java import JAVA, JVM_OPTIONS, probe

PROVIDER = {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
SASL, WHO_AM_I, EXISTS = 102, 107, 3
AUTH_FAILED, SASL_REQUIRED = -115, -124

logging.getLogger("kazoo").setLevel(logging.CRITICAL + 1)


def write_jaas(site, name, **sections):
    path = os.path.join(site.path, name)
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{section} {{\n  {entry}\n}};\n" for section, entry in sections.items())
    return path


def digest_server(site, **users):
    """The settings of a server with these users and passwords."""
    options = " ".join(f'"user_{user}"="{password}"' for user, password in users.items())
    return {**PROVIDER, "java.security.auth.login.config": write_jaas(site, "server.jaas", Server=f"{DIGEST_MODULE} {options};")}


def digest(user, password):
    return {"mechanism": "DIGEST-MD5", "username": user, "password": password}


@contextlib.contextmanager
def kazoo(hosts, sasl=None, **options):
    client = KazooClient(hosts, timeout=10, sasl_options=sasl, **options)
    try:
        client.start(DEADLINE_SECONDS)
        yield client
    finally:
        client.stop()
        client.close()


def check_kazoo_is_refused(hosts, sasl, **options):
    """It gets a session, and gives up for good when the login fails."""
    client, states = KazooClient(hosts, timeout=10, sasl_options=sasl, **options), []
    client.add_listener(states.append)
    try:
        client.start_async()
        eventually(lambda: states == ["CONNECTED", "LOST"], "kazoo is refused", DEADLINE_SECONDS)
        raises((AuthFailedError, ConnectionClosedError), client.exists, "/")
    finally:
        client.stop()
        client.close()


def raises(kind, call, *arguments, **options):
    try:
        result = call(*arguments, **options)
    except kind:
        return
    raise AssertionError(f"expected {kind}, but got {result!r}")


def zkcli(host, flags, *command):
    """What zkCli.sh prints for one command."""
    done = subprocess.run(["/usr/share/zookeeper/bin/zkCli.sh", "-server", host, *command], stdin=subprocess.DEVNULL, text=True,
                          env={**os.environ, "CLIENT_JVMFLAGS": " ".join([*JVM_OPTIONS, *flags])}, capture_output=True,
                          timeout=2 * DEADLINE_SECONDS, check=False)
    return done.stdout + done.stderr


def curator(host, flags, *sections):
    """Logs in with each section of the JAAS file; see SaslProbe.java. Returns the outcome by section."""
    done = subprocess.run([*JAVA, *flags, *probe("SaslProbe"), host, *sections],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * DEADLINE_SECONDS, check=False)
    check(done.returncode == 0, f"SaslProbe failed:\n{done.stdout}{done.stderr}")
    return dict(line.split(" ", 1) for line in done.stdout.splitlines())


def buffer(data):
    return struct.pack(">i", len(data)) + data


class Wire:
    """A session on a plain socket."""

    def __init__(self, port, session=0, password=bytes(16)):
        self.socket, self.xid = socket.create_connection(("127.0.0.1", port), DEADLINE_SECONDS), 0
        self.file = self.socket.makefile("rb")
        self.socket.sendall(buffer(struct.pack(">iqiq", 0, 0, 10000, session) + buffer(password)))
        granted = self._frame()
        self.session, self.password = struct.unpack_from(">q", granted, 8)[0], granted[20:36]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def send(self, *requests):
        """Sends pairs of opcode and body in one write."""
        frames = [buffer(struct.pack(">ii", self.xid + 1 + i, opcode) + body) for i, (opcode, body) in enumerate(requests)]
        self.xid += len(requests)
        self.socket.sendall(b"".join(frames))

    def receive(self):
        """The xid, error and body of a reply, or None if the server has closed the connection."""
        frame = self._frame()
        return frame and (*struct.unpack_from(">i8xi", frame), frame[16:])

    def sasl(self, token):
        """The error and the token of the reply."""
        self.send((SASL, buffer(token)))
        _, error, body = self.receive()
        return error, None if body == struct.pack(">i", -1) else body[4:]

    def identities(self):
        """By whoAmI, without the address; the error if it is refused; None if the connection is closed."""
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self.send((WHO_AM_I, b""))
        reply = self.receive()
        if reply is None or reply[1] != 0:
            return reply and reply[1]
        body, texts = reply[2][4:], []
        while body:
            size = max(0, struct.unpack_from(">i", body)[0])
            texts.append(body[4:4 + size].decode())
            body = body[4 + size:]
        return sorted(f"{scheme}:{name}" for scheme, name in zip(texts[::2], texts[1::2], strict=True) if scheme != "ip")

    def _frame(self):
        with contextlib.suppress(ConnectionResetError):
            length = self.file.read(4)
            return self.file.read(struct.unpack(">i", length)[0]) if length else None
        return None


def serves(port):
    with contextlib.suppress(OSError, TypeError), Wire(port):  # TypeError: it closed the connection instead of granting a session
        return True
    return False
