"""TLS between servers: turning it on in a running ensemble (A6), and who may act as which server (A7)."""
import itertools
import logging
import os
import signal
import ssl
import struct
import sys
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.retry import KazooRetry

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.pki import Authority
from tests.security.peer_support import (
    HELLO,
    LINEAGE,
    PROBE,
    REFUSED,
    answer,
    connect,
    frame,
    hello,
    host_of,
    issue_for,
    line_of,
    quorum,
    start,
    start_secure,
    tls_metric,
    wait_for_log,
)

logging.getLogger("kazoo").setLevel(logging.CRITICAL)


def a6_three_rolling_restarts_lose_nothing(site):
    ca, servers = Authority(site.path), [site.coordinator(number) for number in (1, 2, 3)]
    slow = {"maxSessionTimeout": 60000}
    for server in [start(server, servers, slow) for server in servers]:
        server.wait_ready()
    retry = {"max_tries": -1, "max_delay": 0.1}
    client = KazooClient(site.connect_string(), timeout=60, connection_retry=KazooRetry(**retry), command_retry=KazooRetry(**retry))
    client.start(DEADLINE_SECONDS)
    client.create("/session", ephemeral=True)
    client.create("/load")
    written, done = [], threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not done.wait(0.01), itertools.count()):
            try:
                client.retry(client.create, f"/load/{number}", bytes(40000 if number % 10 == 0 else 10))
            except NodeExistsError:
                pass  # the answer to an earlier attempt was lost
            written.append(str(number))

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    for step in ({"sslQuorum": "false", "portUnification": "true"}, {"portUnification": "true"}, {}):
        for server in servers:
            server.stop(signal.SIGTERM)
            equal(server.process.returncode, 0)
            before = len(written)
            eventually(lambda before=before: len(written) > before + 1, f"the others serve without {server.name}", DEADLINE_SECONDS)
            start(server, servers, quorum(issue_for(ca, server).pem, ca.cert, {**slow, **step})).wait_ready()
        equal(tls_metric(servers[2], "plaintext_connections_total") > 0, "sslQuorum" in step, f"plaintext with {step}")
    done.set()
    writer.join(DEADLINE_SECONDS)
    check(client.exists("/session"), "the session has expired")
    for server in servers:
        equal(sorted(site.synod("ls", "/load", servers=[server]).stdout.split()), sorted(written))
        check("over TLS" in server.log() and "handshake with" not in server.log(), server.log())
    client.stop()


def a7_a_certificate_fits_only_its_own_server_id(site):
    ca = Authority(site.path)
    one, _, three = start_secure(site, ca)
    three.stop()
    third = ca.client_context(issue_for(ca, three))
    kind, reply = answer(one, third, frame(PROBE))
    equal((kind, answer(one, third, hello(3, 1))[0]), (PROBE, HELLO))
    ensemble = struct.unpack_from("<Q", reply)[0]
    kind, why = answer(one, third, hello(2, 1))
    check(kind == REFUSED and b"does not match the host name '127.0.1.2': it is for 127.0.1.3" in why, why)
    wait_for_log(one, "refused a connection", "server 2", "CN=server-3")

    successor = frame(LINEAGE, struct.pack("<5Q", 99, ensemble, 1 << 50, 0, 0))
    strangers = [
        ca.issue("no-host", hosts=()),  # CVE-2023-44981
        ca.issue("source"),  # CVE-2026-24281: it is for the address that the connection comes from, and for its name
        ca.issue("common-name", hosts=["other.example"], subject="CN=127.0.1.3"),
    ]
    for stranger in strangers:
        for request in (hello(3, 1), hello(9, 1, ensemble), frame(PROBE), successor + hello(3, 1)):
            equal(answer(one, ca.client_context(stranger), request)[0], REFUSED, stranger.subject)
    # If each frame cost a check of the certificate, the handshake would time out first.
    equal(answer(one, ca.client_context(strangers[0]), successor * 20000 + hello(3, 1))[0], REFUSED, "many frames from a stranger")
    with connect(one) as plain:  # CVE-2018-8012
        plain.sendall(successor + hello(3, 1))
        equal(plain.recv(100)[:2], b"\x15\x03")
    wait_for_log(one, "uses plaintext, but this port requires TLS")
    try:
        check(False, f"a peer without a certificate got {answer(one, ca.client_context(), successor + hello(3, 1))}")
    except ssl.SSLError as error:
        equal(error.reason, "TLSV13_ALERT_CERTIFICATE_REQUIRED")
    check(one.status()["role"] != "superseded", "a stranger has fenced the server")
    answer(one, third, successor + hello(3, 1))
    eventually(lambda: one.status()["role"] == "superseded", "the same frame from a member fences it", DEADLINE_SECONDS)


def a7_only_hostname_verification_relaxes_the_check(site):
    ca, members = Authority(site.path), [site.coordinator(number) for number in (1, 2)]
    one, stranger = members[0], ca.client_context(ca.issue("stranger"))
    for key, value, kind in (("clientAuth", "none", REFUSED), ("clientHostnameVerification", "false", REFUSED),
                             ("hostnameVerification", "false", HELLO)):
        start(one, members, quorum(issue_for(ca, one).pem, ca.cert, {f"zookeeper.ssl.quorum.{key}": value}))
        eventually(one.status, "it runs", DEADLINE_SECONDS)
        equal(answer(one, stranger, hello(2, 1))[0], kind, key)
        wait_for_log(one, f"ssl.quorum.{key}")
        one.stop()


def a6_a_plaintext_frame_of_790_bytes_is_not_taken_for_tls(site):
    ca, members = Authority(site.path), [site.coordinator(number) for number in (1, 2)]
    one = start(members[0], members, quorum(issue_for(ca, members[0]).pem, ca.cert, {"portUnification": "true"}))
    eventually(one.status, "it runs", DEADLINE_SECONDS)
    request = hello(2, 1, address=b"a" * (798 - len(hello(2, 1))))
    equal((request[:2], answer(one, None, request)[0]), (b"\x16\x03", HELLO))


def both_sides_say_what_is_wrong(site):
    ca, other = Authority(site.path), Authority(f"{site.path}/other")  # with the same name
    one, two = members = [site.coordinator(number) for number in (1, 2)]
    for words, make in (("has expired", lambda: quorum(issue_for(ca, two, days=(-9, -1)).pem, ca.cert)),
                        ("not yet valid", lambda: quorum(issue_for(ca, two, days=(1, 9)).pem, ca.cert)),
                        ("untrusted issuer", lambda: quorum(issue_for(other, two).pem, ca.cert)),
                        ("does not match the host name", lambda: quorum(issue_for(ca, two, hosts=["b.example"]).pem, ca.cert)),
                        ("uses plaintext", dict)):
        start(one, members, quorum(issue_for(ca, one).pem, ca.cert))
        start(two, members, make())
        wait_for_log(one, "cannot connect to server 2", words)
        wait_for_log(two, "cannot connect to server 1", words)
        for server in members:
            wait_for_log(server, "peer port:", words)
        if make is not dict:
            wait_for_log(two, "peers may refuse this server", words)
        check(tls_metric(one, "handshake_failures_total") > 0 and "connected to server" not in one.log(), one.log())
        for server in members:
            server.stop()
            os.remove(f"{server.directory}/log")


def address_in(line):
    return line.split("=")[1].replace(":participant", "")


def a7_servers_join_and_move(site):
    ca = Authority(site.path)
    one, two, three = start_secure(site, ca)
    site.synod("create", "/large", "x" * 100000)
    two.stop()
    lines = [line_of(one), line_of(two, "127.0.1.22"), line_of(three)]
    two.configure(lines, quorum(issue_for(ca, two, hosts=["127.0.1.22"]).pem, ca.cert)).start()
    wait_for_log(two, f"does not match the host name '{host_of(two)}'")
    site.synod("ensemble", "set-address", 2, address_in(lines[1]), admin=True, servers=[one, three])
    two.wait_ready()

    four = site.coordinator(4)
    four.configure([*lines, line_of(four)], quorum(issue_for(ca, four).pem, ca.cert)).start()
    wait_for_log(four, "neither the roster nor the configuration file")
    three.stop()  # it misses the change, and its file does not list server 4
    site.synod("ensemble", "add", 4, address_in(line_of(four)), admin=True, servers=[one, two])
    three.start()
    wait_for_log(three, "connected to server 4", "over TLS")
    equal(len(site.synod("get", "/large", servers=[four.wait_ready()]).stdout.strip()), 100000)


def a7_a_refused_probe_does_not_count_as_a_stopped_server(site):
    ca = Authority(site.path)
    servers = start_secure(site, ca)
    three = servers[2]
    # --recover needs a write in this server's own log.
    site.synod("create", "/before", servers=[three])
    three.stop(signal.SIGTERM)
    site.synod("create", "/a")

    def refusal(option, settings):
        three.configure(map(line_of, servers), settings)
        return run("synod-coordinator", option, three.config, code=1).stderr

    for words, make in (("has a quorum", lambda: quorum(issue_for(ca, three).pem, ca.cert)),
                        ("does not match the host name", lambda: quorum(ca.issue("stranger").pem, ca.cert)),
                        ("has expired", lambda: quorum(issue_for(ca, three, days=(-9, -1)).pem, ca.cert)),
                        ("requires TLS", dict)):
        said = refusal("--recover", make())
        check(words in said, said)
    three.lose_disk()
    check("already belongs to ensemble" in refusal("--bootstrap", quorum(issue_for(ca, three).pem, ca.cert)), "--bootstrap with TLS")
    check("requires TLS" in refusal("--bootstrap", {}), "--bootstrap without TLS")


def a3_check_config_names_the_steps(site):
    ca, one = Authority(site.path), site.coordinator(1)
    good = quorum(issue_for(ca, one).pem, ca.cert)
    for settings, code, words in ((good, 0, "first with sslQuorum=false and portUnification=true"),
                                  ({"sslQuorum": "true"}, 1, "set ssl.quorum.keyStore.location"),
                                  (quorum(ca.cert, ca.cert), 1, "there is no private key"),
                                  (quorum(ca.issue("other").pem, ca.cert), 0, "peers may refuse this server"),
                                  ({**good, "ssl.quorum.crl": "true"}, 1, "revocation"),
                                  ({**good, "sslQuorum": "false"}, 0, "ssl.quorum.keyStore.location has no effect"),
                                  ({**good, "quorum.auth.serverRequireSasl": "true"}, 1, "set sslQuorum=true")):
        said = run("synod-coordinator", "--check-config", one.configure([line_of(one)], settings).config, code=code).stdout
        check(words in said, said)


if __name__ == "__main__":
    sys.exit(main("peer-tls", [
        a6_three_rolling_restarts_lose_nothing, a6_a_plaintext_frame_of_790_bytes_is_not_taken_for_tls, both_sides_say_what_is_wrong,
        a7_a_certificate_fits_only_its_own_server_id, a7_only_hostname_verification_relaxes_the_check, a7_servers_join_and_move,
        a7_a_refused_probe_does_not_count_as_a_stopped_server, a3_check_config_names_the_steps]))
