"""Minimal clients for a coordinator's client and admin ports. They send exactly what a test asks for, and show the raw answer."""

import base64
import contextlib
import dataclasses
import functools
import hashlib
import http.client
import json
import socket
import struct
from pathlib import Path

from tests.harness import wire
from tests.harness.hosts import DEADLINE_SECONDS, equal, eventually


@dataclasses.dataclass(frozen=True)
class Caller:
    password: str = ""  # USER:PASSWORD, for the scheme digest
    source: str = "127.0.0.1"  # not used by gRPC
    authority: object = None  # a pki.Authority: connect with TLS
    certificate: object = None

    @functools.cached_property
    def _tls(self):
        return self.authority.client_context(self.certificate)

    def connect(self, port):
        plain = socket.create_connection(("127.0.0.1", port), DEADLINE_SECONDS, (self.source, 0))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self._tls.wrap_socket(plain, server_hostname="localhost") if self.authority else plain


ANONYMOUS = Caller()


def digest_id(password):
    return f"{password.partition(':')[0]}:{base64.b64encode(hashlib.sha1(password.encode()).digest()).decode()}"


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def fetch(port, path, caller=ANONYMOUS, method="GET", body=None, headers=None):
    """The status and the body of an admin page."""
    with contextlib.closing(http.client.HTTPConnection("localhost", port)) as connection:
        connection.sock = caller.connect(port)
        credentials = {"Authorization": f"Basic {encoded(caller.password)}"} if caller.password else {}
        connection.request(method, path, body, {**credentials, **(headers or {})})
        reply = connection.getresponse()
        return reply.status, reply.read().decode()


def ask(port, word, caller=ANONYMOUS):
    with caller.connect(port) as connection:
        connection.sendall(word.encode())
        return b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode()


class ZooKeeper(contextlib.AbstractContextManager):
    """One connection with its session. `events` collects the paths of watch events."""

    def __init__(self, port, caller=ANONYMOUS, **connect):
        self.events, self.zxid = [], 0
        self._socket = caller.connect(port)
        self._input = self._socket.makefile("rb")
        self._socket.sendall(wire.frame(wire.connect_request(**{"timeout": 60000, **connect})))
        reply = self._frame()
        _, self.timeout, self.session, self.password = reply.integer(), reply.integer(), reply.long(), reply.buffer()
        if caller.password:
            equal(self.call(wire.AUTH, wire.integer(0) + wire.string("digest") + wire.string(caller.password))[0], "Ok")

    def __exit__(self, *_):
        self.close()

    def close(self):
        self._input.close()
        self._socket.close()

    def _frame(self):
        length = self._input.read(4)
        if not length:
            raise ConnectionResetError("the server closed the connection")
        return wire.Reader(self._input.read(struct.unpack(">i", length)[0]))

    def send(self, opcode, body=b""):
        self.send_together((opcode, body))

    def send_together(self, *requests):
        self._socket.sendall(b"".join(wire.frame(wire.integer(1) + wire.integer(opcode) + body) for opcode, body in requests))

    def call(self, opcode, body=b""):
        """The name of the error, and a reader of the reply's body."""
        self.send(opcode, body)
        return self.receive()

    def receive(self):
        while True:
            reply = self._frame()
            xid, zxid, error = reply.integer(), reply.long(), reply.integer()
            if xid != wire.EVENT_XID:
                self.zxid = zxid
                return wire.error_name(error), reply
            reply.take(8)
            self.events.append(reply.buffer().decode())

    def create(self, path, data=b"", acl=wire.OPEN, flags=0):
        return self.call(wire.CREATE, wire.create_body(path, data, acl, flags))[0]


def audit_lines(path):
    """The complete lines of an audit log."""
    return [json.loads(line) for line in Path(path).read_text(encoding="utf-8").split("\n")[:-1]] if Path(path).exists() else []


def await_audit(path, **fields):
    """Waits for lines with these fields, and returns them."""
    return eventually(
        lambda: [line for line in audit_lines(path) if fields.items() <= line.items()], f"{path} has {fields}", DEADLINE_SECONDS
    )
