"""A5, A6, A8, A12: the secure client port, x509 identities, and the limits on clients that have not authenticated."""
import base64
import json
import os
import queue
import signal
import sys

import grpc
from kazoo.client import KazooClient

from tests.harness import wire
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, run
from tests.harness.pki import Authority
from tests.harness.pytest_suite import run_pytest
from tests.harness.report import raises
from tests.harness.servers import connect
from tests.security.tls_clients import call, identities, logs, old_grpc, replace, session_of, status_of, stores, until_closed, word

OK, NO_AUTH, AUTH_FAILED, AUTHENTICATION_REQUIRED = "Ok", "NoAuth", "AuthFailed", "SessionClosedRequireSaslAuth"
SECURE, LOCAL = 22281, "ip:127.0.0.1"


def start_single(site, ca, settings):
    server = site.coordinator(1)
    return server.configure([], {"secureClientPort": SECURE, **stores(ca.issue("server")), "standaloneEnabled": None,
                                 "reconfigEnabled": None, **settings}).start().wait_ready()


def listening_ports(host):
    table = f"/proc/{host.process.pid}/net/tcp"
    with open(table, encoding="ascii") as v4, open(f"{table}6", encoding="ascii") as v6:
        return {int(row[1].split(":")[1], 16) for row in map(str.split, [*v4, *v6]) if row[3] == "0A"}


def error_of(action):
    try:
        action()
    except (OSError, grpc.RpcError) as error:
        return str(error)
    return ""


def open_stream(client, first, *later):
    """A Session stream, and the queue of its further messages, which None ends."""
    requests = queue.Queue()
    requests.put(first)
    stream = client.invoke("synod.v1.Coordination.Session", iter(requests.get, None))
    error_of(lambda: next(stream))  # the session, or a refusal that the next read reports again
    for message in later:
        requests.put(message)
    return stream, requests


def test_a5_the_secure_port_alone_opens_no_plaintext_port(site):
    ca = Authority(site.path)
    alice = ca.issue("alice")
    server = start_single(site, ca, {})
    equal(listening_ports(server), {SECURE, server.admin_port}, "the ports")
    logs(server, f"serves TLS clients on 127.0.0.1:{SECURE} (gRPC) and 127.0.0.1:{SECURE} (ZooKeeper)")
    check(f"clientPort=-1\nsecureClientPort={SECURE}\n" in word(SECURE, "conf", ca.client_context(alice)), "conf over TLS")
    check("imok" not in word(SECURE, "ruok"), "a plaintext word was answered")
    session = session_of(SECURE, ca.client_context(alice))
    listed = json.loads(server.page("/commands/connections"))
    equal((listed["connections"], [one["session_id"] for one in listed["secure_connections"]]), ([], [session.session]), "the connections")
    client = old_grpc(SECURE, ca, alice)
    equal(client.invoke("synod.v1.Ensemble.Status", {}, "unary_unary")["grpc_address"], f"127.0.0.1:{SECURE}", "the gRPC address")
    # More than the sockets buffer, in both directions.
    data = base64.b64encode(os.urandom(1_000_000)).decode()
    call(client, create={"path": "/large", "data": {"value": data}})
    stream, _ = open_stream(client, {"connect": {}}, {"requests": [{"get_data": {"path": "/large"}}] * 10})
    replies = []
    while len(replies) < 10:
        replies += [item["reply"]["data"]["value"] for item in next(stream).get("items", [])]
    check(replies == [data] * 10, "the data has changed on its way")
    server.stop(signal.SIGTERM)
    equal(server.process.returncode, 0, "the exit code with open TLS connections")

    server = start_single(site, ca, {"grpcPort": SECURE + 1})
    equal((status_of(old_grpc(SECURE + 1)), status_of(old_grpc(SECURE + 1, ca)), status_of(old_grpc(SECURE + 1, ca, alice))),
          ("UNAVAILABLE", "UNAVAILABLE", "OK"), "a named grpcPort in plaintext, without and with a certificate")


def test_a4_protocols_and_cipher_suites_apply_to_both_protocols(site):
    ca = Authority(site.path)
    for protocol, suite, name in (("TLSv1.2", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"),
                                  ("TLSv1.3", "TLS_CHACHA20_POLY1305_SHA256", "TLS_CHACHA20_POLY1305_SHA256")):
        server = start_single(site, ca, {"ssl.enabledProtocols": protocol, "ssl.ciphersuites": suite, "ssl.clientAuth": "none"})
        for offered in ([], ["h2"]):
            context = ca.client_context()
            context.set_alpn_protocols(offered)
            with connect(SECURE, context) as connection:
                equal((connection.version(), connection.cipher()[0]), (protocol, name), f"what is negotiated with ALPN {offered}")
        server.stop()


def test_a8_identities_belong_to_the_connection(site):
    ca = Authority(site.path)
    alice, bob, root = ca.issue("alice", subject="CN=alice,O=Example"), ca.issue("bob"), ca.issue("root", subject="CN=root,O=Example")
    port = site.coordinator(1).port
    server = start_single(site, ca, {"clientPort": port, "ssl.clientAuth": "want", "X509AuthenticationProvider.superUser": root.subject,
                                     "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
                                     "ssl.authProvider": "x509", "adminUsers": f"x509:{alice.subject},ip:10.0.0.5"})
    logs(server, f"clientPort {port} and grpcPort {port + 100} still admit clients without TLS")
    session = session_of(SECURE, ca.client_context(alice))
    equal(session.add_auth("x509", b"CN=root,O=Example"), OK, "addauth x509, whose text is ignored")
    equal(session.who_am_i(), [LOCAL, f"x509:{alice.subject}"], "alice")
    equal(session.create("/mine", acl=[(wire.ALL, "x509", alice.subject)]), OK, "create")
    equal([session_of(SECURE, ca.client_context(one)).get("/mine") for one in (alice, root, bob, None)], [OK, OK, NO_AUTH, NO_AUTH],
          "readers")
    equal(session_of(port).add_auth("x509", alice.subject.encode()), AUTH_FAILED, "a claimed subject")
    for moved_to, context, expected in ((port, None, [LOCAL]), (SECURE, ca.client_context(bob), [LOCAL, "x509:CN=bob"])):
        moved = session_of(moved_to, context, session=session.session, password=session.password)
        equal((moved.session, moved.who_am_i(), moved.get("/mine")), (session.session, expected, NO_AUTH),
              "the session on another connection")

    equal(identities(call(old_grpc(SECURE, ca), who_am_i={})), {LOCAL},
          "etcd CVE-2018-16886: a caller without a certificate must not get the server's")
    clients = [old_grpc(SECURE, ca, one) for one in (alice, root, bob, None)]
    equal([status_of(one, "Coordination.Call", request={"get_data": {"path": "/mine"}}) for one in clients],
          ["OK", "OK", "PERMISSION_DENIED", "PERMISSION_DENIED"], "gRPC readers")
    equal([status_of(one, "Ensemble.Snapshot") for one in clients], ["OK", "OK", "PERMISSION_DENIED", "PERMISSION_DENIED"],
          "administrators")
    equal(["sid=" in word(SECURE, "cons", ca.client_context(one)) for one in (alice, root, bob, None)], [True, True, False, False], "cons")
    stream, _ = open_stream(clients[0], {"connect": {}}, {"requests": [{"who_am_i": {}}]})
    items = (item for message in stream for item in message.get("items", []))
    equal(identities(next(items)["reply"]), {LOCAL, f"x509:{alice.subject}"}, "a Session stream")
    watch = clients[0].invoke("synod.v1.Coordination.Watch", {"path": "/mine"}, "unary_stream")
    next(watch)
    call(clients[0], set_data={"path": "/mine"})
    equal(next(event for message in watch for event in message.get("events", []))["path"], "/mine", "a Watch stream")


def test_a6_a_reload_keeps_connections_until_their_issuer_is_distrusted(site):
    old, new = Authority(site.path, "old-ca"), Authority(site.path, "new-ca")
    key_store = replace(os.path.join(site.path, "keys"), old.issue("first").pem)
    trust_store = replace(os.path.join(site.path, "trust"), old.cert, new.cert)
    server = start_single(site, old, {"ssl.keyStore.location": key_store, "ssl.trustStore.location": trust_store,
                                      "client.certReload": "true", "tickTime": 10000})
    alice, bob = old.issue("alice"), new.issue("bob")
    sessions = [session_of(SECURE, old.client_context(one), timeout=200000) for one in (alice, bob)]
    streams = [open_stream(old_grpc(SECURE, old, one), {"connect": {"timeout_ms": 200000}}) for one in (alice, bob)]

    def served(stream, requests):
        requests.put({"requests": [{"who_am_i": {}}]})
        return any("items" in message for message in stream)

    def server_name():
        with connect(SECURE, old.client_context(bob)) as connection:
            return connection.getpeercert()["subject"][0][0][1]

    check(all(served(*one) for one in streams), "the streams before the reload")
    replace(key_store, old.issue("second").pem)
    eventually(lambda: server_name() == "second", "the new certificate is served", DEADLINE_SECONDS)
    check(all(one.get("/") == OK for one in sessions) and all(served(*one) for one in streams), "the connections after the reload")
    replace(trust_store, new.cert)
    server.process.send_signal(signal.SIGHUP)
    check(sessions[0].is_closed(), "the connection whose issuer was removed")
    check("UNAVAILABLE" in error_of(lambda: list(streams[0][0])), "the stream whose issuer was removed")
    check(sessions[1].get("/") == OK and served(*streams[1]), "the other connections")


def test_a6_clients_move_to_tls_in_a_running_ensemble(site):
    ca = Authority(site.path)
    alice, settings = ca.issue("alice"), {**stores(ca.issue("server")), "tickTime": 3000}
    servers = site.start_ensemble(settings={"tickTime": 3000})
    plain = KazooClient(site.connect_string(), timeout=60, connection_retry={"max_tries": -1, "max_delay": 0.2})
    plain.start(DEADLINE_SECONDS)
    plain.create("/plain", ephemeral=True)

    def roll(more):
        for server in servers:
            server.stop(signal.SIGTERM)
            server.configure(servers, {**settings, **more(server)}).start().wait_ready()

    roll(lambda _: {"client.portUnification": "true"})
    equal((status_of(old_grpc(servers[0].port)), status_of(old_grpc(servers[0].port, ca, alice))), ("OK", "OK"), "gRPC on the unified port")
    secure = KazooClient(site.connect_string(), timeout=60, connection_retry={"max_tries": -1, "max_delay": 0.2}, use_ssl=True, ca=ca.cert,
                         certfile=alice.cert, keyfile=alice.key)
    secure.start(DEADLINE_SECONDS)
    secure.create("/secure", ephemeral=True)
    check(plain.retry(plain.exists, "/plain") is not None, "the plaintext session has not survived")
    check('synod_tls_plaintext_connections_total{endpoint="client"} 0' not in servers[0].page("/metrics"), "plaintext is not counted")
    plain.stop()
    # The port in the server lines becomes the secure port.
    roll(lambda server: {"secureClientPort": server.port})
    equal(listening_ports(servers[0]), {port for one in servers for port in (one.port, one.admin_port, one.peer_port)}, "the ports")
    check(secure.retry(secure.exists, "/secure") is not None, "the TLS session has not survived")
    check(servers[2].line() in secure.get("/zookeeper/config")[0].decode(), "the secure port is published")
    check("imok" not in word(servers[0].port, "ruok"), "plaintext is still served")
    secure.stop()


def test_a_secure_port_in_a_server_line_is_kept_but_not_published(site):
    ca = Authority(site.path)
    alice, servers = ca.issue("alice"), [site.coordinator(number) for number in (1, 2, 3)]
    for server in servers:
        dynamic = os.path.join(server.directory, "dynamic")
        with open(dynamic, "w", encoding="utf-8") as file:
            file.writelines(f"{one.line().split(';')[0]};;{SECURE + one.id}\n" for one in servers)
        server.configure([], {**stores(ca.issue("server")), "dynamicConfigFile": dynamic, "adminUsers": "x509:CN=alice"}).start()
    for server in servers:
        server.wait_ready()
    client = KazooClient(f"127.0.0.1:{SECURE + 1}", use_ssl=True, ca=ca.cert, certfile=alice.cert, keyfile=alice.key)
    client.start(DEADLINE_SECONDS)
    config = client.reconfig(joining=None, leaving="3", new_members=None)[0].decode()
    client.stop()
    check(";" not in config and "server.3" not in config, f"ZooKeeper 3.9's clients cannot parse {config}")
    logs(servers[0], "wrote the new membership")
    servers[0].stop(signal.SIGTERM)
    servers[0].start().wait_ready()
    equal(word(SECURE + 1, "ruok", ca.client_context(alice)), "imok", "the secure port after a restart")
    check(2181 not in listening_ports(servers[0]), "the default clientPort has opened")


def test_a12_strangers_are_bounded(site):
    ca = Authority(site.path)
    alice, context, port = ca.issue("alice"), ca.client_context(), site.coordinator(1).port
    settings = {"clientPort": port, "ssl.clientAuth": "want", "enforce.auth.enabled": "true", "enforce.auth.schemes": "x509",
                "maxClientCnxns": 0, "netty.server.outstandingHandshake.limit": 8, "tickTime": 10000}
    server = start_single(site, ca, {**settings, "nio.sessionlessCnxnTimeout": 600000})
    admitted = session_of(SECURE, ca.client_context(alice), timeout=200000)
    equal(session_of(SECURE, context).get("/"), AUTHENTICATION_REQUIRED, "a read without a certificate")
    equal((status_of(old_grpc(SECURE, ca)), status_of(old_grpc(SECURE, ca, alice))), ("UNAUTHENTICATED", "OK"),
          "gRPC without and with a certificate")
    stranger = session_of(port)
    stranger.socket.sendall(wire.integer(65537))
    check(stranger.is_closed(), "a large frame before authentication")
    stream, _ = open_stream(old_grpc(port), {"connect": {"credentials": [{"scheme": "ip", "credential": "A" * 100_000}]}})
    check("too large for a client that has not authenticated" in error_of(lambda: list(stream)), "a large message before authentication")
    equal(admitted.create("/large", data=b"x" * 500_000), OK, "a large frame after authentication")

    # A session counts until it expires, even if its connection is closed.
    for _ in range(512):
        with session_of(port, source="127.0.0.2", timeout=200000) as session:
            check(session.session, "a session below the limit was refused")
    raises(ConnectionResetError, session_of, port, source="127.0.0.2")  # above the limit of the address
    check(session_of(port, source="127.0.0.3").session, "another address was refused")
    equal(session_of(SECURE, ca.client_context(alice), source="127.0.0.2").get("/"), OK, "a certificate from the same address")
    client = old_grpc(port)
    for _ in range(514):
        stream, requests = open_stream(client, {"connect": {"timeout_ms": 200000}}, None)
        refusal = error_of(lambda stream=stream: list(stream))
    check("too many sessions have not authenticated" in refusal, f"a gRPC session above the limit: {refusal}")

    silent = [connect(SECURE) for _ in range(8)]
    equal(until_closed(connect(SECURE)), b"", "etcd CVE-2026-73500: one more connection without a ClientHello")
    equal(admitted.get("/"), OK, "an established connection meanwhile")
    for connection in silent:
        connection.close()
    eventually(lambda: not error_of(lambda: word(SECURE, "ruok", context)), "handshakes are accepted again", DEADLINE_SECONDS)

    server.stop()
    start_single(site, ca, {**settings, "nio.sessionlessCnxnTimeout": 3000})
    admitted, stranger = session_of(SECURE, ca.client_context(alice), timeout=200000), session_of(port, timeout=200000)
    silent = connect(SECURE)
    token = {"scheme": "digest", "credential": base64.b64encode(TOKEN.encode()).decode()}
    late, requests = open_stream(old_grpc(port), {"connect": {"timeout_ms": 200000}},
                                 {"requests": [{"sequence": 1, "authenticate": {"credential": token}}]})
    next(late)
    stream, _ = open_stream(old_grpc(port), {"connect": {"timeout_ms": 200000}})
    check("no accepted identity within 3s" in error_of(lambda: list(stream)), "a stream that does not authenticate")
    equal((stranger.is_closed(), until_closed(silent), admitted.get("/")), (True, b"", OK), "the connections after the deadline")
    requests.put(None)
    equal(error_of(lambda: list(late)), "", "a stream that has authenticated in time")


def test_a2_settings_that_cannot_be_honoured_stop_the_start(site):
    ca, server = Authority(site.path), site.coordinator(1)
    good = {"secureClientPort": SECURE, **stores(ca.issue("server"))}
    for settings, message in (({"secureClientPort": SECURE}, "ssl.keyStore.location"),
                              ({**good, "ssl.keyStore.location": f"{site.path}/none"}, f"{site.path}/none"),
                              ({**good, "ssl.authProvider": "custom"}, "ssl.authProvider=custom"),
                              ({**good, "clientPort": SECURE}, "choose different ports"),
                              ({"secureClientPortAddress": "127.0.0.1"}, "secureClientPort is not"),
                              ({"enforce.auth.enabled": "true", "enforce.auth.schemes": "x509"}, "admits no client without TLS"),
                              ({"admin.needClientAuth": "true"}, "admin.forceHttps"),
                              ({"admin.forceHttps": "true"}, "ssl.quorum.keyStore.location"),
                              ({"metricsProvider.httpsPort": 7443}, "metricsProvider.className")):
        done = run("synod-coordinator", server.configure([], settings).config, code=1)
        check(message in done.stdout + done.stderr, f"{settings} gave {done.stdout}{done.stderr}")
    equal(sorted(os.listdir(server.data)), ["myid", "synod-admin.token"], "what the failed starts have left")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
