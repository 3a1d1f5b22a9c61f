"""Handshakes run off the loop, so a burst of them disturbs neither Raft nor the sessions (A12)."""
import socket
import sys

from kazoo.client import KazooClient

from tests.harness.hosts import DEADLINE_SECONDS, equal, main
from tests.harness.pki import Authority
from tests.security.peer_support import issue_for, quorum, start
from tests.security.tls_clients import SteppedClient

CLIENTS = 2000


def two_thousand_handshakes_cause_no_election_and_expire_no_session(site):
    ca, servers = Authority(site.path), [site.coordinator(number) for number in (1, 2, 3)]
    public = ca.issue("public", use_rsa=True)
    for server in servers:
        start(server, servers, quorum(issue_for(ca, server).pem, ca.cert, {
            "secureClientPort": server.port + 10, "ssl.keyStore.location": public.pem, "ssl.trustStore.location": ca.cert,
            "maxClientCnxns": 0, "nio.sessionlessCnxnTimeout": 600000, "electionTimeoutMin": 1000, "electionTimeoutMax": 1500}))
    leader = next(server for server in [server.wait_ready() for server in servers] if server.status()["role"] == "leader")
    term, changes = leader.status()["term"], []
    session = KazooClient(leader.address, timeout=4)
    session.start(DEADLINE_SECONDS)
    session.add_listener(changes.append)
    session.create("/alive", ephemeral=True)

    context = ca.client_context(ca.issue("client"))
    clients = [SteppedClient(context) for _ in range(CLIENTS)]
    for client in clients:
        client.socket = socket.create_connection(("127.0.0.1", leader.port + 10), DEADLINE_SECONDS)
    for client in clients:
        client.send()
    session.set("/alive", b"during the burst")
    for client in clients:
        client.receive()
    # The server has signed for all. Only some finish, to save processor time.
    sample = clients[::20]
    for client in sample:
        client.ask(b"ruok")
    equal({client.answer(4) for client in sample}, {b"imok"})
    equal(session.get("/alive")[0], b"during the burst")
    equal((changes, {server.status()["term"] for server in servers}), ([], {term}))
    session.stop()
    for client in clients:
        client.socket.close()


if __name__ == "__main__":
    sys.exit(main("handshake-burst", [two_thousand_handshakes_cause_no_election_and_expire_no_session]))
