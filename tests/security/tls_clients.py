"""Clients for the secure client port: ZooKeeper's protocol by hand, four-letter words, gRPC, and curl."""
import contextlib
import glob
import os
import socket
import ssl
import struct
import subprocess

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests import ROOT
from tests.harness import wire
from tests.harness.hosts import DEADLINE_SECONDS, check, eventually

WHO_AM_I, AUTH = 107, 100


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


def connect(port, context=None, source="127.0.0.1"):
    plain = socket.create_connection(("127.0.0.1", port), DEADLINE_SECONDS, (source, 0))
    return plain if context is None else context.wrap_socket(plain, server_hostname="localhost")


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


class Session:
    """A ZooKeeper session. `id` is None if the server has closed the connection instead of granting one."""

    def __init__(self, port, context=None, resume=None, source="127.0.0.1", timeout=10000):
        self.socket, self.id, self.xid = connect(port, context, source), None, 0
        self.stream = self.socket.makefile("rb")
        session = {"session": resume.id, "password": resume.password} if resume else {}
        self.socket.sendall(wire.frame(wire.connect_request(timeout=timeout, **session)))
        if reply := self.receive():
            reply.take(8)
            self.id, self.password = reply.long(), reply.buffer()

    def receive(self):
        try:
            length = self.stream.read(4)
        except ConnectionResetError:
            return None
        return wire.Reader(self.stream.read(struct.unpack(">i", length)[0])) if length else None

    def ask(self, opcode, body=b""):
        """The error number, and a reader of the reply."""
        self.xid += 1
        self.socket.sendall(wire.frame(wire.integer(wire.AUTH_XID if opcode == AUTH else self.xid) + wire.integer(opcode) + body))
        reply = self.receive()
        check(reply is not None, "the server has closed the connection")
        reply.take(12)
        return reply.integer(), reply

    def add_auth(self, scheme, credential):
        return self.ask(AUTH, wire.integer(0) + wire.string(scheme) + wire.buffer(credential))[0]

    def create(self, path, acl=wire.OPEN, data=b""):
        return self.ask(wire.CREATE, wire.create_body(path, data, acl))[0]

    def get(self, path):
        return self.ask(wire.GET_DATA, wire.string(path) + wire.boolean(False))[0]

    def who_am_i(self):
        reply = self.ask(WHO_AM_I)[1]
        return set(reply.vector(lambda: f"{reply.string()}:{reply.string()}"))

    def close(self):
        self.stream.close()
        self.socket.close()


class Grpc:
    """A channel of a client that was compiled against the first release. Messages are dictionaries in protobuf's JSON mapping."""

    def __init__(self, port, authority=None, certificate=None):
        self.pool = descriptor_pool.DescriptorPool()
        descriptors = glob.glob(os.path.join(ROOT, "tests", "compatibility", "releases", "*e9708d2*", "proto.desc"))[0]
        for file in descriptor_pb2.FileDescriptorSet.FromString(read(descriptors)).file:
            self.pool.Add(file)
        self.factory = message_factory.MessageFactory(self.pool)
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        if authority is None:
            self.channel = grpc.insecure_channel(f"127.0.0.1:{port}", options)
        else:
            own = (read(certificate.key), read(certificate.cert)) if certificate else ()
            self.channel = grpc.secure_channel(f"127.0.0.1:{port}", grpc.ssl_channel_credentials(read(authority.cert), *own), options)

    def invoke(self, name, argument, kind="unary_unary"):
        service, method = name.split(".")
        method = self.pool.FindServiceByName(f"synod.v1.{service}").methods_by_name[method]
        request, reply = self.factory.GetPrototype(method.input_type), self.factory.GetPrototype(method.output_type)
        return getattr(self.channel, kind)(
            f"/synod.v1.{service}/{method.name}", lambda fields: json_format.ParseDict(fields, request()).SerializeToString(),
            lambda data: json_format.MessageToDict(reply.FromString(data), preserving_proto_field_name=True),
        )(argument, timeout=DEADLINE_SECONDS)

    def call(self, **request):
        return self.invoke("Coordination.Call", {"request": request})["reply"]

    def code(self, name="Ensemble.Status", argument=None):
        try:
            self.invoke(name, argument or {})
        except grpc.RpcError as error:
            return error.code().name
        return "OK"

    def who_am_i(self):
        return identities(self.call(who_am_i={}))


def identities(reply):
    return {f"{identity['scheme']}:{identity.get('id', '')}" for identity in reply["identities"]}
