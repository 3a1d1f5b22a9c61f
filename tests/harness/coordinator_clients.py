"""Minimal clients for a coordinator's client and admin ports. They send exactly what a test asks for, and show the raw answer."""

import base64
import contextlib
import dataclasses
import functools
import hashlib
import http.client
import json
from pathlib import Path

from tests.harness import wire
from tests.harness.report import equal, eventually
from tests.harness.servers import DEADLINE_SECONDS, connect, read_frame


@dataclasses.dataclass(frozen=True)
class Caller:
    password: str = ""  # USER:PASSWORD, for the scheme digest
    source: str | None = None  # its own address; not used by gRPC
    authority: object = None  # a pki.Authority: connect with TLS
    certificate: object = None
    context: object = None  # an ssl.SSLContext, instead of those two

    @functools.cached_property
    def _tls(self):
        return self.authority.client_context(self.certificate) if self.authority else self.context

    def connect(self, port, seconds=DEADLINE_SECONDS):
        return connect(port, self._tls, self.source, seconds)


ANONYMOUS = Caller()
_FIXED_XIDS = {wire.PING: wire.PING_XID, wire.AUTH: wire.AUTH_XID}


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
    """One connection with its session. `request` has the arguments of wire.connect_request.

    Whatever reads raises ConnectionResetError if the server closes the connection instead of answering. `timeout` is 0 if the session has
    expired. `events` collects the paths of watch events, and `xid` and `zxid` are those of the last reply.
    """

    def __init__(self, port, caller=ANONYMOUS, seconds=DEADLINE_SECONDS, **request):
        self.events, self.xid, self.zxid, self._sent = [], 0, 0, 0
        self.socket = caller.connect(port, seconds)
        self._input = self.socket.makefile("rb")
        self.socket.sendall(wire.frame(wire.connect_request(**{"timeout": 60000, **request})))
        reply = self._frame()
        _, self.timeout, self.session, self.password = reply.integer(), reply.integer(), reply.long(), reply.buffer()
        if caller.password:
            equal(self.add_auth("digest", caller.password), "Ok")

    def __exit__(self, *_):
        self.close()

    def close(self):
        """Leaves the session open, as a lost connection does."""
        self._input.close()
        self.socket.close()

    def _frame(self):
        frame = read_frame(self._input)
        if frame is None:
            raise ConnectionResetError("the server closed the connection")
        return wire.Reader(frame)

    def is_closed(self):
        """Waits until the server closes the connection, or sends something."""
        with contextlib.suppress(ConnectionResetError):
            return not self._input.peek(1)
        return True

    def _next_xid(self, opcode):
        if opcode in _FIXED_XIDS:
            return _FIXED_XIDS[opcode]
        self._sent += 1
        return self._sent

    def send(self, opcode, body=b""):
        self.send_together((opcode, body))

    def send_together(self, *requests):
        self.socket.sendall(b"".join(wire.frame(wire.integer(self._next_xid(op)) + wire.integer(op) + body) for op, body in requests))

    def call(self, opcode, body=b""):
        """The name of the error, and a reader of the reply's body."""
        self.send(opcode, body)
        return self.receive()

    def receive(self):
        while True:
            reply = self._frame()
            xid, zxid, error = reply.integer(), reply.long(), reply.integer()
            if xid != wire.EVENT_XID:
                self.xid, self.zxid = xid, zxid
                return wire.error_name(error), reply
            reply.take(8)
            self.events.append(reply.buffer().decode())

    def create(self, path, data=b"", acl=wire.OPEN, flags=0):
        return self.call(wire.CREATE, wire.create_body(path, data, acl, flags))[0]

    def get(self, path):
        return self.call(wire.GET_DATA, wire.string(path) + wire.boolean(False))[0]

    def add_auth(self, scheme, credential):
        return self.call(wire.AUTH, wire.integer(0) + wire.string(scheme) + wire.string(credential))[0]

    def sasl(self, token):
        """The error, and the server's token."""
        error, reply = self.call(wire.SASL, wire.buffer(token))
        return error, reply.buffer() if reply.left() else b""

    def who_am_i(self):
        """Each identity as SCHEME:ID, sorted; or the error."""
        error, reply = self.call(wire.WHO_AM_I)
        return sorted(reply.vector(lambda: f"{reply.string()}:{reply.string() or ''}")) if error == "Ok" else error


def grants_session(port, timeout=2.0):
    """Whether a server gives a session, which takes a quorum; the session is closed again."""
    with contextlib.suppress(OSError), ZooKeeper(port, seconds=timeout, timeout=10000) as client:
        client.send(wire.CLOSE_SESSION)
        client.is_closed()
        return client.timeout > 0
    return False


def audit_lines(path):
    """The complete lines of an audit log."""
    return [json.loads(line) for line in Path(path).read_text(encoding="utf-8").split("\n")[:-1]] if Path(path).exists() else []


def await_audit(path, **fields):
    """Waits for lines with these fields, and returns them."""
    return eventually(
        lambda: [line for line in audit_lines(path) if fields.items() <= line.items()], f"{path} has {fields}", DEADLINE_SECONDS
    )
