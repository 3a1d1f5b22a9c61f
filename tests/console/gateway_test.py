"""The checks in front of /api/v1, the handling of HTTP itself, and clients that are slow."""
import contextlib
import os
import re
import signal
import socket
import sys
import time

from tests.harness.console_api import SPEC_FILE, TOKEN, WRITE, Api, alone, check, equal, eventually, main, operations, run
from tests.harness.pki import Authority

LEVELS = ["off", "status", "read", "write"]
OPERATIONS = [(method, path, operation["x-access"]) for method, path, operation in operations()]
WATCH = "GET /api/v1/znode/watch?path=/ HTTP/1.1\r\nHost: localhost\r\n\r\n"


def restart(site, settings):
    server = site.coordinator(1)
    server.stop()
    return server.configure([server], settings).start().wait_ready()


def send(server, text):
    connection = socket.create_connection(("127.0.0.1", server.admin_port), timeout=60)
    connection.sendall(text.encode())
    return connection


def raw(server, line, *headers, body=""):
    """The status of the first response, and all that was received."""
    with send(server, "\r\n".join([f"{line} HTTP/1.1", *headers, "", body])) as connection:
        connection.shutdown(socket.SHUT_WR)
        text = connection.makefile("rb").read().decode()
    return int(text.split()[1]), text


def each_level_enables_exactly_its_operations(site):
    for level in (None, "off", "read", "write"):
        server = restart(site, {"admin.console.access": level, "admin.console.kafkaChanges": "true"})
        api = Api(server, TOKEN)
        for method, path, needed in OPERATIONS:
            if LEVELS.index(needed) > LEVELS.index(level or "status"):
                check(f"admin.console.access={needed}" in api.fails(403, "Disabled", method, path)["error"], path)
            else:
                api.fails(400, "BadArguments", method, path, misspelled=1)
        equal(raw(server, "GET /")[0], 404 if level == "off" else 302, "/")
    for path in ("/nosuch", "/znode/"):
        equal(raw(server, f"GET /api/v1{path}")[0], 404, path)
    listed = {(method, path) for method, path, _ in OPERATIONS}
    for path in {path for _, path in listed}:
        for method in ("GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"):
            status, _ = raw(server, f"{method} /api/v1{path}?misspelled", f"Authorization: digest {TOKEN}", "Content-Length: 0")
            equal(status, 400 if (method, path) in listed else 405, f"{method} {path}")


def bodies_and_queries_arrive_unchanged(site):
    server = restart(site, WRITE)
    api = Api(server)
    equal(raw(server, "POST /api/v1/znode?path=/a=b+c%2B%u0041")[0], 201, "a POST without a length")
    path = "/a=b c+%u0041"
    for kind in ("application/x-www-form-urlencoded", "multipart/form-data; boundary=x"):
        body = f"version=7&{kind}".encode() + bytes(range(256)) * 3000
        equal(api.request("PUT", "/znode", body, {"Content-Type": kind}, path=path).status, 200, kind)
        check(api.request("GET", "/znode/data", headers={"Range": "bytes=0-1"}, path=path).body == body, kind)
    api.fails(413, "TooLarge", "PUT", "/znode", b"x" * 5_000_000, path=path)
    api.fails(400, "BadArguments", "DELETE", "/znode", "version=7", path=path)
    api.fails(400, "BadArguments", "GET", "/znode", path=["/", "/"])
    api.fails(414, "BadArguments", "GET", "/znode", path="/" + "x" * 9000)
    equal(api.request("GET", "/znode", path="/zookeeper\0").status, 400, "a NUL in a path")
    create = "POST /api/v1/znode?path=/new"
    equal(raw(server, create, "Content-Length: 9", body="half")[0], 400, "an incomplete body")
    equal(raw(server, create, "Content-Length: -1")[0], 400, "a negative length")
    equal(raw(server, create, "Transfer-Encoding: chunked", body="0\r\n\r\n")[0], 411, "a chunked body")
    equal(raw(server, create, "Expect: 100-continue", "Content-Length: 9000000")[0], 413, "a body that is not asked for")
    api.fails(404, "NoNode", "GET", "/znode", path="/new")
    status, text = raw(server, create, "Expect: 100-continue", "Content-Length: 2", body="ok")
    check(status == 100 and "HTTP/1.1 201" in text, text)


def other_sites_are_refused(site):
    server = restart(site, {**WRITE, "admin.console.allowedHosts": "Zk.example", "admin.console.url": "https://proxy.example:443/"})
    api, own = Api(server), f"http://127.0.0.1:{server.admin_port}"
    for headers in ({"Host": "other.example"}, {"Host": "127.0.0.1.other.example"}, {"Host": "["}, {"Origin": "null"},
                    {"Origin": "http://127.0.0.1:1"}, {"Origin": "http://proxy.example"}, {"Sec-Fetch-Site": "same-site"},
                    {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "document"}):
        for method, path in (("GET", "/console"), ("POST", "/znode")):
            response = api.request(method, path, headers=headers)
            equal((response.status, response.body["code"]), (403, "Forbidden"), f"{method} with {headers}")
    for headers in ({"Host": "LOCALHOST:1"}, {"Host": "[::1]:1"}, {"Host": "zk.example.:1"}, {"Host": "proxy.example"},
                    {"Origin": "https://proxy.example"}, {"Origin": own, "Sec-Fetch-Site": "same-origin"}):
        response = api.request("GET", "/console", headers=headers)
        equal(response.status, 200, headers)
    equal([response.headers[name] for name in ("Cache-Control", "Cross-Origin-Resource-Policy", "Access-Control-Allow-Origin")],
          ["no-store", "same-origin", None])
    check("frame-ancestors 'none'" in response.headers["Content-Security-Policy"], "the content security policy")
    equal(raw(server, "GET /ready", "Host: other.example")[0], 200, "a probe under any name")


def pages_are_served_and_cached(site):
    server = restart(site, {})
    link = ("Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: navigate")
    status, page = raw(server, "GET /ui/any/view", *link, "Sec-Fetch-Dest: document")
    check(status == 200 and "script-src 'self'" in page, page)
    equal(raw(server, "GET /ui", *link, "Sec-Fetch-Dest: iframe")[0], 403, "a frame on another site")
    script = re.search(r'src="\.\./\.\.(/ui/assets/[^"]+)"', page)[1]
    etag = re.search(r"ETag: (\S+)", raw(server, f"HEAD {script}")[1])[1]
    equal([raw(server, f"GET {script}", f"If-None-Match: {tag}")[0] for tag in (etag, '"old"')], [304, 200], script)
    equal(raw(server, f"GET {script}", *link, "Sec-Fetch-Dest: document")[0], 403, "a link to an asset")
    equal(raw(server, "GET /ui/assets/nosuch.js")[0], 404, "an unknown asset")
    with open(SPEC_FILE, "rb") as file:
        check(Api(server).get("/openapi.yaml") == file.read(), "the served description differs from the file")


def the_policy_applies_and_is_audited(site):
    log = os.path.join(site.path, "audit.log")
    server = restart(site, {**WRITE, "enforce.auth.enabled": "true", "enforce.auth.schemes": "digest", "adminUsers": "ip:192.0.2.1",
                            "audit.enable": "true", "audit.file": log})
    nobody, user = Api(server), Api(server, "bob:secret")
    for method, path, needed in OPERATIONS:
        equal(nobody.request(method, path, misspelled=1).status, 400 if needed == "status" else 401, f"{method} {path}")
        for_users = needed == "status" or (path.startswith("/znode") and path != "/znode/watchers")
        equal(user.request(method, path, misspelled=1).status, 400 if for_users else 403, f"{method} {path} as a user")
    equal([nobody.request("GET", "/slow", headers=headers).headers["WWW-Authenticate"]
           for headers in ({}, {"X-Requested-With": "synod-console"})], ['Basic realm="Synod"', None])
    equal([(said["accepted"], said["administrator"]) for said in (api.get("/console") for api in (nobody, user, Api(server, TOKEN)))],
          [(False, False), (True, False), (True, True)])
    for _ in range(5):
        user.get("/znode/count", path="/")
    server.stop(signal.SIGTERM)
    with open(log, encoding="utf-8") as file:
        equal(["denied" in line for line in file if "GET:/api/v1/znode/count" in line], [True, False], "the audit lines")


def streams_work_over_https(site):
    authority, server = Authority(site.path), site.coordinator(1)
    restart(site, {**WRITE, "admin.portUnification": "true", "adminUsers": "x509:CN=ops",
                   "ssl.quorum.keyStore.location": authority.issue("server").pem, "ssl.quorum.trustStore.location": authority.cert})
    api = Api(server, tls=authority.client_context(authority.issue("ops")))
    check(api.get("/console")["administrator"], "the certificate names an administrator")
    with api.stream("/znode/watch", path="/secure") as lines:
        next(lines)
        api.call("POST", "/znode", b"x" * 500_000, path="/secure")
        equal(next(line for line in lines if line["changes"])["changes"][0]["type"], "created")


def slow_clients_hold_up_neither_probes_nor_shutdown(site):
    server = restart(site, WRITE)
    api = Api(server)
    with contextlib.ExitStack() as clients:
        streams = [clients.enter_context(send(server, WATCH)) for _ in range(24)]
        equal({stream.recv(12) for stream in streams}, {b"HTTP/1.1 200"})
        api.fails(503, "Overloaded", "GET", "/znode/watch", path="/")
        api.get("/znode", path="/")
        streams.pop().close()
        eventually(lambda: raw(server, "GET /api/v1/znode/watch?misspelled")[0] == 400, "a closed stream makes room", 30)
        for text in ["PUT /api/v1/znode?path=/ HTTP/1.1\r\nContent-Length: 9\r\n\r\n"] * 30 + ["", "GET /ui HTTP/1.1\r\nA"] * 400:
            clients.enter_context(send(server, text))
        start = time.monotonic()
        equal([raw(server, f"GET {path}")[0] for path in ("/live", "/ready", "/metrics")], [200] * 3, "the probes")
        # Queueing behind these clients would take more than 10 s.
        check(time.monotonic() - start < 8, "the probes waited for the slow clients")
        check("closed the HTTP connection of a slow client" in server.log(), "no connection was replaced")
        server.stop(signal.SIGTERM)
        equal(server.process.returncode, 0)
        for stream in streams:
            check(stream.makefile("rb").read().endswith(b"0\r\n\r\n"), "a stream was cut off")


def the_configuration_is_checked(site):
    server = site.coordinator(1)
    for settings, code, words in (({**WRITE, "admin.serverAddress": "0.0.0.0"}, 0, "lets anybody who can reach 0.0.0.0 read and change"),
                                  ({}, 0, "console: admin.console.access=status"), ({"admin.commandURL": "/ui"}, 0, "hides a part"),
                                  ({"admin.console.access": "all"}, 1, "admin.console.access"),
                                  ({"admin.console.url": "http://a/b/"}, 0, "console"),
                                  ({"admin.console.url": "http://a/b?c"}, 1, "[/PATH]"),
                                  ({"admin.console.url": "http://a/b/ui"}, 1, "must not end with /ui"),
                                  ({"admin.console.kafkaChanges": "true"}, 0, "has no effect without"),
                                  ({"admin.console.allowedHosts": "a:80"}, 1, "without a scheme")):
        said = run("synod-coordinator", "--check-config", server.configure([server], settings).config, code=code).stdout
        check(words in said, said)


if __name__ == "__main__":
    sys.exit(main("console_gateway", *alone(
        lambda site: site,
        each_level_enables_exactly_its_operations, bodies_and_queries_arrive_unchanged, other_sites_are_refused,
        pages_are_served_and_cached, the_policy_applies_and_is_audited, streams_work_over_https,
        slow_clients_hold_up_neither_probes_nor_shutdown, the_configuration_is_checked)))
