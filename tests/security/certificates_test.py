"""Certificates and stores as people have them (A4), and connections that end when theirs is revoked or expires (A6)."""
import hashlib
import hmac
import signal
import ssl
import subprocess
import sys

from cryptography.x509.oid import ExtendedKeyUsageOID

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run, start_tls_ensemble
from tests.harness.pki import STORE_PASSWORD, Authority, Certificate
from tests.harness.servers import connect
from tests.security import kafka_site as brokers
from tests.security import peer_support as peers
from tests.security.cli_support import write
from tests.security.peer_support import put
from tests.security.tls_clients import logs, replace, session_of, stores

SECURE = 22281
AS_SERVER, AS_CLIENT = [ExtendedKeyUsageOID.SERVER_AUTH], [ExtendedKeyUsageOID.CLIENT_AUTH]
API_VERSIONS = bytes.fromhex("0000000a0012000000000007ffff")


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True).stdout


def configure(site, own, settings):
    site.coordinator(1).stop()
    return site.coordinator(1).configure([], {"secureClientPort": SECURE, **stores(own), "standaloneEnabled": None,
                                              "reconfigEnabled": None, "tickTime": 10000, **settings})


def start(site, own, settings):
    return configure(site, own, settings).start().wait_ready()


def served(ca, certificate):
    try:
        return bool(session_of(SECURE, ca.client_context(certificate)).session)
    except (ssl.SSLError, ConnectionError):
        return False


def der(tag, *parts):
    body = b"".join(parts)
    size = len(body).to_bytes(2, "big").lstrip(b"\0")
    return bytes([tag]) + (bytes([len(body)]) if len(body) < 128 else bytes([0x80 | len(size)]) + size) + body


def items(encoded):
    """The contents of a series of DER values."""
    while encoded:
        start_at = 2 + (encoded[1] & 0x7F if encoded[1] > 127 else 0)
        end = start_at + (int.from_bytes(encoded[2:start_at], "big") if encoded[1] > 127 else encoded[1])
        yield encoded[start_at:end]
        encoded = encoded[end:]


def with_pbmac1(store):
    """Adds the integrity check of RFC 9579 to a PKCS12 store that has none."""
    [fields] = items(store)
    [content] = items(list(items(list(items(fields))[1]))[1])
    salt, sha256 = b"12345678", der(0x30, bytes.fromhex("06082a864886f70d02090500"))
    mac = hmac.digest(hashlib.pbkdf2_hmac("sha256", STORE_PASSWORD.encode(), salt, 100, 32), content, "sha256")
    pbkdf2 = der(0x30, bytes.fromhex("06092a864886f70d01050c"), der(0x30, der(4, salt), der(2, bytes([100])), der(2, bytes([32])), sha256))
    algorithm = der(0x30, bytes.fromhex("06092a864886f70d01050e"), der(0x30, pbkdf2, sha256))
    return der(0x30, fields, der(0x30, der(0x30, algorithm, der(4, mac)), der(4, salt)))


def a4_every_trusted_certificate_counts(site):
    ca = Authority(site.path)
    old, new, forged = (Authority(f"{site.path}/{age}", "clients") for age in ("old", "new", "forged"))
    own, path = ca.issue("server"), f"{site.path}/trust"
    bundle = ("crl2pkcs7", "-nocrl", "-certfile", old.cert, "-certfile", new.cert)
    both = replace(f"{site.path}/both", new.cert, old.cert)
    pbmac1 = with_pbmac1(openssl("pkcs12", "-export", "-nokeys", "-nomac", "-in", both, "-passout", f"pass:{STORE_PASSWORD}"))
    marked = [openssl("x509", "-in", one.cert, "-trustout", how, "clientAuth")
              for one, how in ((old, "-addtrust"), (new, "-addtrust"), (forged, "-addreject"))]
    settings = {"ssl.trustStore.location": path, "ssl.trustStore.password": STORE_PASSWORD}
    for number, content in enumerate((
            openssl(*bundle), openssl(*bundle, "-outform", "DER"), openssl(*bundle).replace(b"PKCS7", b"CERTIFICATE"), b"".join(marked),
            b"".join(openssl("x509", "-in", one.cert, "-outform", "DER") for one in (old, new)), pbmac1)):
        put(path, content)
        start(site, own, settings)
        equal([served(ca, one.issue("app")) for one in (old, new, forged)], [True, True, False], f"store {number}")
    equal([served(ca, one.issue("namesake", subject=one.subject)) for one in (old, new, forged)], [True, True, False], "namesakes")
    check(not served(ca, new.issue("namesake", subject=new.subject, days=(-9, -1))), "an expired namesake is refused")
    put(path, pbmac1[:-20] + bytes([pbmac1[-20] ^ 1]) + pbmac1[-19:])
    check("the password is wrong, or" in run("synod-coordinator", configure(site, own, settings).config, code=1).stderr, "a wrong MAC")


def a4_a_key_that_cannot_serve_is_named(site):
    ca, key, certificate = Authority(site.path), f"{site.path}/dsa.key", f"{site.path}/dsa.crt"
    openssl("dsaparam", "-genkey", "-out", key, "2048")
    openssl("req", "-x509", "-key", key, "-subj", "/CN=localhost", "-out", certificate)
    for settings, kind in (({"ssl.keyStore.location": certificate, "ssl.keyStore.keyPath": key}, "DSA"),
                           ({"ssl.ciphersuites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"}, "EC")):
        said = run("synod-coordinator", configure(site, ca.issue("server"), settings).config, code=1).stderr
        check(f"has a key of the type {kind}" in said, said)
    logs(start(site, ca.issue("server", usages=AS_CLIENT), {}), "lacks the key usage serverAuth")


def a7_host_names_match_as_in_java(site):
    ca, one = Authority(site.path), site.coordinator(1)
    for names, host, fits in ((["*.zk"], "a.zk", True), (["zk-*.example.test"], "ZK-0.example.test", True), (["*.*.zk"], "a.b.zk", False),
                              (["other"], "0.0.0.0", True), (["*.zk"], "a.b.zk", False), (["*.zk"], "zk", False), (["*"], "zk", False),
                              (["zk-*.test"], "db-0.test", False), (["other"], "common", False), (["*.0.0.1"], "10.0.0.1", False)):
        one.configure([peers.line_of(one, host)], peers.quorum(ca.issue("common", names).pem, ca.cert))
        said = run("synod-coordinator", "--check-config", one.config).stdout
        equal("peers may refuse" not in said, fits, f"{names} for {host}")
    # Beside IP addresses the common name counts for Kafka, but not for ZooKeeper.
    own, broker = ca.issue("localhost", ["10.0.0.1"]), site.broker(1)
    one.configure([peers.line_of(one, "localhost")], peers.quorum(own.pem, ca.cert))
    check("peers may refuse" in run("synod-coordinator", "--check-config", one.config).stdout, "a peer's common name")
    done = run("synod-broker", "--verify", broker.configure([one], brokers.listeners(broker, "SSL") | brokers.tls(ca, own)).config)
    check("may refuse" not in done.stdout + done.stderr, "a broker's common name")


def a4_each_role_presents_its_own_certificate(site):
    ca = Authority(site.path)
    one, two = members = [site.coordinator(number) for number in (1, 2)]

    def pair(server):
        hosts = [peers.host_of(server)]
        return (ca.issue(f"{server.name}-server", hosts, usages=AS_SERVER).pem,
                ca.issue(f"{server.name}-client", hosts, usages=AS_CLIENT, days=(-1, 90)).pem)

    peers.start(one, members, peers.quorum(replace(f"{site.path}/both", *pair(one)), ca.cert))
    as_server, as_client = pair(two)
    peers.start(two, members, peers.quorum(as_server, ca.cert, {"ssl.quorum.client.keyStore.location": as_client}))
    for server in members:
        log = server.wait_ready().log()
        check("key usage" not in log and "no effect" not in log, log)
    settings = {"ssl.keystore.location": ca.issue("in", usages=AS_SERVER).pem, "ssl.truststore.location": ca.cert,
                "ssl.client.keystore.location": ca.issue("out", usages=AS_CLIENT).pem, "ssl.client.auth": "required",
                "synod.messages.level": "debug"}
    brokers.start(site, lambda broker: brokers.listeners(broker, "SSL") | settings, (1, 2))
    client = {"security.protocol": "SSL", "ssl.truststore.location": ca.cert, "ssl.keystore.location": f"{site.path}/both"}
    options = ["--brokers", brokers.address(site.broker(1), "SSL"), "--command-config", write(site.path, "client", client)]
    site.synod(*options, "topic", "create", "t", "--partitions", 1, "--replication-factor", 2)
    site.synod(*options, "produce", "t", "x")
    eventually(lambda: any("User:CN=out" in broker.log() for broker in site.brokers.values()), "the follower logs in", DEADLINE_SECONDS)
    check(all("key usage" not in broker.log() for broker in site.brokers.values()), "the brokers accept each other")


def a6_an_expired_root_in_the_key_store_does_not_stop_a_reload(site):
    ca = Authority(site.path)
    stale = put(f"{site.path}/stale", openssl("x509", "-in", ca.cert, "-signkey", ca.key, "-days", "-1"))
    store = replace(f"{site.path}/keys", ca.issue("first").pem)
    server = start(site, ca.issue("unused"), {"ssl.keyStore.location": store})
    replace(store, ca.issue("second").pem, stale)
    server.process.send_signal(signal.SIGHUP)
    logs(server, "reloaded the stores")


def a6_revocation_closes_open_connections(site):
    ca, namesake = Authority(site.path), Authority(f"{site.path}/namesake")
    middle = Certificate(site.path, "middle", ca, authority=True)
    own, alice, bob, carol = ca.issue("server"), ca.issue("alice"), ca.issue("bob"), Certificate(site.path, "carol", middle)
    replace(carol.cert, carol.cert, middle.cert)
    # Another authority of the same name revokes bob's serial number.
    lists = put(f"{site.path}/lists", ca.revocation_list() + namesake.revocation_list(bob))
    trust = replace(f"{site.path}/trust", ca.cert, namesake.cert)
    server = start(site, own, {"ssl.crl": "true", "ssl.crl.location": lists, "ssl.trustStore.location": trust})
    sessions = [session_of(SECURE, ca.client_context(one), timeout=200000) for one in (alice, carol, bob)]
    equal([one.get("/") for one in sessions], ["Ok"] * 3)
    put(lists, ca.revocation_list(alice, middle, days=-1))
    equal([one.is_closed() for one in sessions[:2]], [True, True], "the revoked connections")
    equal((sessions[2].get("/"), [served(ca, one) for one in (alice, carol, bob)]), ("Ok", [False, False, True]))
    logs(server, "has been revoked")
    logs(server, "a revocation list is out of date")
    said = run("synod-coordinator", configure(site, own, {"ssl.crl.location": ca.cert}).config, code=1).stderr
    check("there is no revocation list" in said, said)


def a6_a_broker_leaves_a_revoked_coordinator(site):
    ca = Authority(site.path)
    own, lists = ca.issue("server"), put(f"{site.path}/lists", ca.revocation_list())
    start_tls_ensemble(site, own.pem, ca.cert)
    [broker] = site.start_brokers([1], {"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.truststore.location": ca.cert,
                                        "zookeeper.ssl.keystore.location": ca.issue("broker").pem, "zookeeper.ssl.crl.location": lists})
    put(lists, ca.revocation_list(own))
    logs(broker, "cannot connect to the ensemble", "has been revoked")


def a6_expiry_closes_connections_only_on_request(site):
    ca = Authority(site.path)
    own, broker, prefix = ca.issue("server"), site.broker(1), "listener.name.ssl.ssl."
    server = start(site, own, {"ssl.closeExpiredConnections": "true", "clientPort": site.coordinator(1).port})
    both = {**brokers.listeners(broker, "PLAINTEXT", "SSL", "SASL_SSL"), **brokers.tls(ca, own), **brokers.plain("SASL_SSL"),
            "ssl.client.auth": "required", "listener.name.sasl_ssl.ssl.client.auth": "required",
            "synod.authentication.timeout.ms": 600000, prefix + "close.expired.connections": "true"}
    brokers.start(site, lambda _: both)
    lasting = session_of(SECURE, ca.client_context(ca.issue("lasting")), timeout=200000)
    brief = ca.client_context(ca.issue("brief", days=(-1, 6 / 86400)))
    closing, staying = (connect(brokers.port(broker, name), brief) for name in ("SSL", "SASL_SSL"))
    session = session_of(SECURE, brief, timeout=200000)
    equal((session.get("/"), session.is_closed(), closing.recv(1), lasting.get("/")), ("Ok", True, b"", "Ok"))
    for host in (server, broker):
        logs(host, "closing the connection", "'CN=brief' has expired")
    staying.sendall(API_VERSIONS)
    check(staying.recv(1), "the listener without the key keeps the connection")


if __name__ == "__main__":
    sys.exit(main("certificates", [
        a4_every_trusted_certificate_counts, a4_a_key_that_cannot_serve_is_named, a7_host_names_match_as_in_java,
        a4_each_role_presents_its_own_certificate, a6_an_expired_root_in_the_key_store_does_not_stop_a_reload,
        a6_revocation_closes_open_connections, a6_a_broker_leaves_a_revoked_coordinator, a6_expiry_closes_connections_only_on_request]))
