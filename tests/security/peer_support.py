"""Servers with TLS between them, and a stand-in that speaks the first frames of the peer protocol."""
import os
import re
import socket
import struct

from tests.harness.hosts import DEADLINE_SECONDS, eventually

HELLO, REFUSED, LINEAGE, PROBE = 1, 3, 30, 31


def host_of(server):
    """Each server has its own loopback address for peers, so that a certificate fits only one of them."""
    return f"127.0.1.{server.id}"


def line_of(server, host=None):
    return server.line().replace("127.0.0.1", host or host_of(server), 1)


def issue_for(ca, server, **options):
    return ca.issue(server.name, **{"hosts": [host_of(server)], **options})


def quorum(key_store, trust_store, more=None):
    return {"sslQuorum": "true", "ssl.quorum.keyStore.location": key_store, "ssl.quorum.trustStore.location": trust_store, **(more or {})}


def start(server, members, settings):
    return server.configure([line_of(member) for member in members], settings).start()


def start_secure(site, ca):
    members = [site.coordinator(number) for number in (1, 2, 3)]
    servers = [start(server, members, quorum(issue_for(ca, server).pem, ca.cert)) for server in members]
    return [server.wait_ready() for server in servers]


def wait_for_log(host, *parts):
    eventually(lambda: any(all(part in line for part in parts) for line in host.log().splitlines()), f"{host.name} logs {parts}",
               DEADLINE_SECONDS)


def tls_metric(server, name):
    found = re.search(f'^synod_tls_{name}{{endpoint="quorum"}} (.*)$', server.page("/metrics") or "", re.MULTILINE)
    return float(found[1]) if found else None


def read(path):
    with open(path, "rb") as file:
        return file.read()


def put(path, content):
    with open(f"{path}.new", "wb") as file:
        file.write(content)
    os.replace(f"{path}.new", path)
    return path


def frame(kind, payload=b""):
    body, crc = bytes([kind]) + payload, 0xFFFFFFFF
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return struct.pack("<II", len(body), crc ^ 0xFFFFFFFF) + body


def hello(sender, receiver, ensemble=0, address=b""):
    return frame(HELLO, b"SYNP\2" + struct.pack("<QBQBQ?Q", ensemble, sender, 77, receiver, 1, False, 0)
                 + bytes([len(address) & 0x7F | 0x80, len(address) >> 7]) + address + b"\2\1\0")


def connect(server, context=None):
    plain = socket.create_connection((host_of(server), server.peer_port), DEADLINE_SECONDS)
    return context.wrap_socket(plain, server_hostname=host_of(server)) if context else plain


def answer(server, context, request):
    """The kind and the payload of the first frame that the server sends after `request`."""
    with connect(server, context) as link, link.makefile("rb") as received:
        link.sendall(request)
        body = received.read(struct.unpack("<II", received.read(8))[0])
        return body[0], body[1:]


def served_certificate(server, context):
    with connect(server, context) as link:
        return link.getpeercert()
