"""Clients for the secure client port: sessions, four-letter words, gRPC, curl, and a handshake in steps."""
import contextlib
import os
import ssl
import subprocess

import grpc

from tests import ROOT
from tests.harness.coordinator_clients import Caller, ZooKeeper
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.servers import connect


def read(path):
    with open(path, "rb") as file:
        return file.read()


def replace(path, *sources):
    """Replaces a store in one step, as an operator should."""
    with open(f"{path}.new", "wb") as file:
        file.writelines(map(read, sources))
    os.replace(f"{path}.new", path)
    return path


def stores(certificate, prefix="ssl."):
    return {f"{prefix}keyStore.location": certificate.pem, f"{prefix}trustStore.location": certificate.issuer.cert}


def logs(host, *parts):
    """Waits for a line of the log that contains all parts."""
    eventually(lambda: any(all(part in line for part in parts) for line in host.log().splitlines()), f"{host.name} logs {parts}",
               DEADLINE_SECONDS)


def until_closed(connection):
    with connection, connection.makefile("rb") as stream:
        try:
            return stream.read()
        except ConnectionResetError:
            return b""


def word(port, text, context=None):
    connection = connect(port, context)
    connection.sendall(text.encode())
    return until_closed(connection).decode(errors="replace")


def curl(url, *words, authority=None, certificate=None):
    """The status, which is 0 without a response, and the body or curl's error."""
    options = [*(["--cacert", authority.cert] if authority else []), *(["--cert", certificate.pem] if certificate else [])]
    done = subprocess.run(["curl", "-sS", "--noproxy", "*", "-m", str(DEADLINE_SECONDS), "-w", "%{http_code}", *options, *words, url],
                          capture_output=True, text=True, check=False)
    return int(done.stdout[-3:]), done.stdout[:-3] + done.stderr


class SteppedClient:
    """A TLS client whose handshake advances only when it is told to. Its ClientHello is ready before it connects."""

    def __init__(self, context):
        self.socket = None
        self.input, self.output = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.input, self.output, server_hostname="localhost")
        self.step()

    def step(self):
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()
            return True
        return False

    def send(self):
        self.socket.sendall(self.output.read())

    def receive(self):
        received = self.socket.recv(65536)
        check(received, "the server has closed the connection")
        self.input.write(received)

    def ask(self, request):
        while not self.step():
            self.receive()
        self.tls.write(request)
        self.send()

    def answer(self, size):
        while True:
            self.receive()
            with contextlib.suppress(ssl.SSLWantReadError):
                return self.tls.read(size)


def session_of(port, context=None, source=None, timeout=10000, **request):
    return ZooKeeper(port, Caller(source=source, context=context), timeout=timeout, **request)


def old_grpc(port, authority=None, certificate=None):
    """A client that was compiled against the first release."""
    descriptor_set, = ROOT.glob("tests/compatibility/releases/*e9708d2*/proto.desc")
    return Grpc(port, Caller(authority=authority, certificate=certificate), descriptor_set)


def call(client, **request):
    return client.invoke("synod.v1.Coordination.Call", {"request": request}, "unary_unary")["reply"]


def status_of(client, name="Ensemble.Status", **fields):
    try:
        client.invoke(f"synod.v1.{name}", fields, "unary_unary")
    except grpc.RpcError as error:
        return error.code().name
    return "OK"


def identities(reply):
    return {f"{identity['scheme']}:{identity.get('id', '')}" for identity in reply["identities"]}
