"""A4, A6, A8, A13: HTTPS on the admin ports of both programs and on the metrics port, with curl."""
import os
import re
import resource
import signal
import sys
import time
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.pki import Authority
from tests.harness.servers import connect
from tests.security.tls_clients import SteppedClient, curl, logs, replace, stores, until_closed

PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
SET_LEVEL = ("-X", "PUT", "-d", '{"level": "info"}')


def wait_for(url, **options):
    eventually(lambda: curl(url, **options)[0] == 200, f"{url} is served", DEADLINE_SECONDS)


def coordinator_with_client_certificates(site):
    ca, server = Authority(site.path), site.coordinator(1)
    admin, alice = ca.issue("admin", subject="CN=admin,O=Example"), ca.issue("alice")
    key_store = replace(os.path.join(site.path, "keys"), ca.issue("first").pem)
    server.configure([server], {
        "admin.forceHttps": "true", "admin.needClientAuth": "true", **stores(alice, "ssl.quorum."),
        "ssl.quorum.keyStore.location": key_store,
        "adminUsers": f"x509:{admin.subject},ip:10.0.0.5", "metricsProvider.className": PROMETHEUS, "metricsProvider.httpsPort": 27443,
        **stores(ca.issue("metrics"), "metricsProvider.ssl.")}).start()
    url = f"https://localhost:{server.admin_port}"
    wait_for(f"{url}/ready", authority=ca, certificate=alice)
    logs(server, f"admin https://127.0.0.1:{server.admin_port}")
    check("keyStore.location" not in server.log(), "a key that is used has drawn a warning")
    for certificate, alert in ((ca.issue("old", days=(-10, -1)), "certificate expired"),
                               (Authority(site.path, "other").issue("mallory"), "unknown ca"), (None, "certificate required")):
        status, error = curl(f"{url}/ready", authority=ca, certificate=certificate)
        check(status == 0 and alert in error, f"{status} {error} instead of {alert}")
    logs(server, "refused an HTTPS connection from 127.0.0.1", "CN=old", "expired")
    equal(curl(f"http://localhost:{server.admin_port}/ready"), (400, "this port accepts only HTTPS\n"), "plain HTTP")
    equal(until_closed(connect(server.admin_port)), b"", "a connection without a ClientHello")
    for path, words in (("/slow", ()), ("/commands/dump", ()), ("/log/level", SET_LEVEL)):
        equal([curl(url + path, *words, authority=ca, certificate=one)[0] for one in (admin, alice)], [200, 401], path)
    equal(curl(f"{url}/slow", "-H", "X-Forwarded-For: 10.0.0.5", authority=ca, certificate=alice)[0], 401,
          "ZooKeeper CVE-2024-51504: an address in a header")

    metrics = "https://localhost:27443/metrics"
    check("znode_count" in curl(metrics, authority=ca, certificate=alice)[1], "the metrics")
    equal((curl(metrics, authority=ca)[0], curl("http://localhost:7000/metrics")[0]), (0, 0), "metrics without a certificate or TLS")

    renewed = Authority(site.path, "renewed")
    replace(key_store, renewed.issue("second").pem)
    wait_for(f"{url}/ready", authority=renewed, certificate=alice)


def coordinator_with_unified_ports(site):
    ca, server = Authority(site.path), site.coordinator(1)
    admin = ca.issue("admin")
    server.configure([server], {
        "admin.portUnification": "true", **stores(ca.issue("server"), "ssl.quorum."), "adminUsers": "x509:CN=admin",
        "metricsProvider.className": PROMETHEUS, "metricsProvider.httpsPort": 27443, "metricsProvider.httpPort": 27443,
        "metricsProvider.ssl.keyStore.location": admin.pem, "metricsProvider.ssl.need.client.auth": "false"}).start().wait_ready()
    url = f"://localhost:{server.admin_port}/slow"
    equal([curl(f"http{url}")[0], curl(f"https{url}", authority=ca)[0], curl(f"https{url}", authority=ca, certificate=admin)[0]],
          [401, 401, 200], "/slow in plaintext, without and with a certificate")
    equal([curl(f"{scheme}://localhost:27443/metrics", authority=ca)[0] for scheme in ("http", "https")], [200, 200], "the metrics")

    slow = SteppedClient(ca.client_context())
    with connect(server.admin_port) as slow.socket:
        slow.send()
        slow.receive()
        time.sleep(2)  # twice the idle timeout
        slow.ask(b"GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n")
        equal(slow.answer(12), b"HTTP/1.1 200", "a client that pauses in its handshake")


def a_stream_ends_when_its_authority_is_removed(site):
    kept, removed, server = Authority(site.path), Authority(site.path, "removed"), site.coordinator(1)
    trust = replace(os.path.join(site.path, "trust"), kept.cert, removed.cert)
    server.configure([server], {"admin.portUnification": "true", "admin.console.access": "read",
                                **stores(kept.issue("server"), "ssl.quorum."), "ssl.quorum.trustStore.location": trust})
    server.start().wait_ready()
    staying, leaving = (connect(server.admin_port, kept.client_context(ca.issue(name))) for ca, name in ((kept, "a"), (removed, "b")))
    with staying, staying.makefile("rb") as lines:
        for stream in (staying, leaving):
            stream.sendall(b"GET /api/v1/znode/watch?path=/&recursive=true HTTP/1.0\r\nHost: localhost\r\n\r\n")
            equal(stream.recv(12), b"HTTP/1.1 200")
        replace(trust, kept.cert)
        logs(server, "closing the HTTPS connection with 127.0.0.1")
        site.synod("create", "/later")
        check(b"/later" not in until_closed(leaving), "the stream of the removed authority shows nothing more")
        check(any(b"/later" in line for line in lines), "the other stream goes on")


def stacks_do_not_depend_on_the_limit_of_the_shell(site):
    limit = resource.getrlimit(resource.RLIMIT_STACK)
    resource.setrlimit(resource.RLIMIT_STACK, (1 << 20, limit[1]))
    try:
        hosts = [*site.start_ensemble(1), *site.start_brokers([1])]
    finally:
        resource.setrlimit(resource.RLIMIT_STACK, limit)
    for host in hosts:
        equal(resource.prlimit(host.process.pid, resource.RLIMIT_STACK)[0], 8 << 20, "the main thread")
        # A thread's stack follows its guard page.
        maps = Path(f"/proc/{host.process.pid}/maps").read_text(encoding="utf-8")
        sizes = [int(end, 16) - int(begin, 16) for begin, end in re.findall(r"-(\w+) ---p .*\n\1-(\w+) rw-p", maps)]
        check(sum(size >= 8 << 20 for size in sizes) >= 3, f"{host.name} has the stacks {sizes}")
        equal(curl(f"http://localhost:{host.admin_port}/live", "-H", "Range: bytes=" + "0-1," * 2000 + "0-1")[0], 200)


def broker_needs_an_administrator_for_changes(site):
    ca = Authority(site.path)
    admin, alice = ca.issue("admin", subject="CN=admin,O=Example"), ca.issue("alice")
    key_store = replace(os.path.join(site.path, "keys"), ca.issue("first").pem)
    settings = {"synod.admin.ssl.enable": "true", "ssl.keystore.location": key_store, "ssl.keystore.type": "PEM",
                "synod.admin.ssl.truststore.location": ca.cert, "synod.admin.users": f"User:CN=other;User:{admin.subject}"}
    broker = site.broker(1).configure(site.start_ensemble(1), settings).start()
    url = f"https://localhost:{broker.admin_port}"
    wait_for(f"{url}/ready", authority=ca)
    equal([curl(f"{url}/log/level", *SET_LEVEL, authority=ca, certificate=one)[0] for one in (admin, alice, None)], [200, 403, 403],
          "changes of the log level")
    equal(curl(f"{url}/ready", authority=ca, certificate=Authority(site.path, "other").issue("admin", subject=admin.subject))[0], 0,
          "the administrator's subject from another authority")
    renewed = Authority(site.path, "renewed")
    replace(key_store, renewed.issue("second").pem)
    wait_for(f"{url}/ready", authority=renewed)
    broker.process.send_signal(signal.SIGHUP)
    logs(broker, "TLS for admin: the stores are the same as those in use")
    metrics = curl(f"{url}/metrics", authority=renewed)[1]
    for name in ("reloads_total", "handshake_failures_total"):
        check(f'synod_broker_tls_{name}{{endpoint="admin"}} 0\n' not in metrics and f"synod_broker_tls_{name}{{" in metrics, name)
    broker.stop()
    broker.configure(site.coordinators.values(), {**settings, "synod.admin.ssl.client.auth": "required"}).start()
    wait_for(f"{url}/live", authority=renewed, certificate=alice)
    equal(curl(f"{url}/live", authority=renewed)[0], 0, "a client without a certificate")


def client_certificates_without_a_trust_store_are_refused_or_draw_a_warning(site):
    keys, server, broker = Authority(site.path).issue("server").pem, site.coordinator(1), site.broker(1)
    public = "every public certificate authority"
    for settings, code, words in (
            ({"secureClientPort": 22281, "ssl.keyStore.location": keys}, 0, public),
            ({"admin.forceHttps": "true", "admin.needClientAuth": "true", "ssl.quorum.keyStore.location": keys}, 1, "trustStore.location")):
        said = run("synod-coordinator", "--check-config", server.configure([server], settings).config, code=code).stdout
        check(words in said, said)
    listener = {"listeners": "SSL://127.0.0.1:29093", "advertised.listeners": "SSL://localhost:29093", "inter.broker.listener.name": "SSL"}
    for settings, code, words in (
            ({**listener, "ssl.client.auth": "required"}, 0, public),
            ({"synod.admin.ssl.enable": "true", "synod.admin.ssl.client.auth": "required"}, 1, "needs a trust store")):
        broker.configure([server], {"ssl.keystore.location": keys, **settings})
        done = run("synod-broker", "--verify", broker.config, code=code)
        check(words in done.stdout + done.stderr, done.stdout + done.stderr)


if __name__ == "__main__":
    sys.exit(main("https", [coordinator_with_client_certificates, coordinator_with_unified_ports,
                            a_stream_ends_when_its_authority_is_removed, stacks_do_not_depend_on_the_limit_of_the_shell,
                            broker_needs_an_administrator_for_changes,
                            client_certificates_without_a_trust_store_are_refused_or_draw_a_warning]))
