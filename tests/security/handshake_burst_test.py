#!/usr/bin/python3
"""Handshakes run off the loop, so a burst of them disturbs neither Raft nor the sessions (A12)."""
import contextlib
import resource
import socket
import ssl
import sys

from harness import DEADLINE_SECONDS, check, equal, main
from kazoo.client import KazooClient
from peer_support import issue_for, quorum, start
from pki import Authority

CLIENTS = 2000


class Client:
    """Its ClientHello is ready before it connects."""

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

    def ruok(self):
        while not self.step():
            self.receive()
        self.tls.write(b"ruok")
        self.send()
        while True:
            self.receive()
            with contextlib.suppress(ssl.SSLWantReadError):
                return self.tls.read(4)

    def wait(self):
        """Until the server answers or, on a busy machine, gives up."""
        with contextlib.suppress(ConnectionError):
            self.socket.recv(1)


def two_thousand_handshakes_cause_no_election_and_expire_no_session(site):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    ca, servers = Authority(site.path), [site.coordinator(number) for number in (1, 2, 3)]
    public = ca.issue("public", use_rsa=True)
    for server in servers:
        start(server, servers, quorum(issue_for(ca, server).pem, ca.cert, {
            "secureClientPort": server.port + 10, "ssl.keyStore.location": public.pem, "ssl.trustStore.location": ca.cert,
            "maxClientCnxns": 0, "electionTimeoutMin": 1000, "electionTimeoutMax": 1500}))
    leader = next(server for server in [server.wait_ready() for server in servers] if server.status()["role"] == "leader")
    term, changes = leader.status()["term"], []
    session = KazooClient(leader.address, timeout=4)
    session.start(DEADLINE_SECONDS)
    session.add_listener(changes.append)
    session.create("/alive", ephemeral=True)

    context = ca.client_context(ca.issue("client"))
    clients = [Client(context) for _ in range(CLIENTS)]
    for client in clients:
        client.socket = socket.create_connection(("127.0.0.1", leader.port + 10), DEADLINE_SECONDS)
    for client in clients:
        client.send()
    equal(clients[0].ruok(), b"imok")
    session.set("/alive", b"during the burst")
    for client in clients[1:]:
        client.wait()
    equal(session.get("/alive")[0], b"during the burst")
    equal((changes, {server.status()["term"] for server in servers}), ([], {term}))
    session.stop()
    for client in clients:
        client.socket.close()


if __name__ == "__main__":
    sys.exit(main("handshake-burst", [two_thousand_handshakes_cause_no_election_and_expire_no_session]))
