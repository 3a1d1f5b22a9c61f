"""The command line, and with it the C++ client, over TLS (A4, A7); `synod certs`; passwords in the command line (A18)."""
import contextlib
import json
import os
import pty
import select
import shutil
import socket
import ssl
import stat
import subprocess
import sys
import threading

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main, run, start_tls_ensemble
from tests.harness.java import KEYTOOL
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.security.cli_support import TIMEOUT, fails, identity, logs, read, write

SYNOD = os.path.join(BIN, "synod")


def every_kind_of_command_works_over_tls(site):
    authority = Authority(site.path)
    start_tls_ensemble(site, authority.issue("server").pem, authority.cert, 3)
    tls = identity(authority.issue("alice", hosts=()))

    def synod(*words, **options):
        return site.synod(*tls, *words, admin=True, **options).stdout

    check("x509:CN=alice" in synod("whoami"), "the certificate is an identity")
    data = os.urandom(450_000).hex()
    synod("create", "/large", "-", stdin=data)
    equal(synod("get", "--raw", "/large"), data, "data of many TLS records")
    check("3 of 3 servers ready" in synod("ensemble", "status"), "status")
    check("leader" in synod("top") and "EPHEMERALS" in synod("session", "list"), "top and sessions")
    for verb in ("members", "transfer", "snapshot", "digest"):
        synod("ensemble", verb)
    synod("ensemble", "demote", "3")
    synod("backup", os.path.join(site.path, "backup"))
    equal(synod("lock", "/lock", "--", "echo", "held"), "held\n", "output under a lock")
    synod("import", "--into", "/copy", stdin=synod("export", "/large"))
    equal(synod("get", "--raw", "/copy"), data, "imported data")
    for operation in ("set", "get", "create", "mixed"):
        result = json.loads(synod("--json", "bench", "--op", operation, "--sessions", 3, "--nodes", 2, "--seconds", 0.3, "--warmup", 0))
        check(result["broken_streams"] == 0 and result["errors"] == 0, f"bench {operation}: {result}")


@contextlib.contextmanager
def mock_server(certificate):
    """Shakes hands with a certificate that a real server would refuse to start with."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate.cert, certificate.key)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        def serve():
            with contextlib.suppress(OSError):
                while True:
                    connection, _ = listener.accept()
                    with connection, contextlib.suppress(OSError):
                        context.wrap_socket(connection, server_side=True).close()
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"


def each_failure_says_which_it_is(site):
    """CVE-2026-24281: 127.0.0.1 resolves back to localhost, which must not satisfy a certificate for localhost."""
    authority, other = Authority(site.path), Authority(site.path, "other")
    [server] = start_tls_ensemble(site, authority.issue("server", hosts=("localhost",)).pem, authority.cert)
    plain = site.coordinator(2)
    plain.configure([plain]).start().wait_ready()
    alice, named = authority.issue("alice", hosts=()), f"localhost:{server.port}"
    run("synod", "--servers", named, *identity(alice), "create", "/a")
    run("synod", "--servers", server.address, *identity(alice), "--insecure-skip-host-name-check", "get", "/a")
    with mock_server(authority.issue("expired", days=(-10, -1))) as expired:
        for address, options, reason in (
                (server.address, identity(alice), "127.0.0.1"),
                (named, identity(alice, other), "untrusted issuer"),
                (named, ["--tls", *TIMEOUT], "untrusted issuer"),
                (expired, identity(alice), "expired"),
                (named, ["--cacert", authority.cert, *TIMEOUT], "requires a client certificate"),
                (named, identity(other.issue("mallory"), authority), "refused this side's certificate: it has an untrusted issuer"),
                (named, TIMEOUT, "the port requires TLS"),
                (plain.address, identity(alice), "the port does not use TLS")):
            # A unary call, a session, and the ensemble's own client.
            for command in (("get", "/a"), ("set", "/a", "changed"), ("ensemble", "members")):
                check(reason in fails(3, "TLS: ", "--servers", address, *options, *command).split("TLS: ")[1], f"{command}: {reason}")
    logs(server, "bad_certificate")
    logs(server, "unknown_ca")
    equal(run("synod", "--servers", named, *identity(alice), "get", "--raw", "/a").stdout, "", "the refused writes were not applied")
    fails(3, "refused this side's certificate: it has expired", "--servers", named,
          *identity(authority.issue("old", days=(-10, -1))), "get", "/a")
    fails(2, "--key needs --cert", "--key", alice.key, "get", "/a")
    fails(2, "--cacert", "--cacert", os.path.join(site.path, "missing"), "get", "/a")


def stores_come_from_options_variables_and_files(site):
    authority = Authority(site.path)
    [server] = start_tls_ensemble(site, authority.issue("server").pem, authority.cert)
    alice = authority.issue("alice", hosts=())
    jks, password = alice.jks(), write(site.path, "password", STORE_PASSWORD + "\r\n")
    zookeeper = {"zookeeper.client.secure": "true", "zookeeper.ssl.keyStore.location": jks,
                 "zookeeper.ssl.keyStore.password": STORE_PASSWORD, "zookeeper.ssl.trustStore.location": authority.cert}
    kafka = {key.lower().replace("client.secure", "ssl.client.enable"): value for key, value in zookeeper.items()}
    for options, variables in (
            (["--cacert", authority.cert, "--cert", jks, "--cert-password-file", password], {}),
            ([], {"SYNOD_CACERT": authority.cert, "SYNOD_CERT": alice.pkcs12(), "SYNOD_CERT_PASSWORD": STORE_PASSWORD}),
            (["--client-configuration", write(site.path, "zookeeper.properties", zookeeper)], {}),
            (["--zk-tls-config-file", write(site.path, "kafka.properties", kafka)], {})):
        done = subprocess.run([SYNOD, "--servers", server.address, *TIMEOUT, *options, "whoami"], env={**os.environ, **variables},
                              capture_output=True, text=True, check=False)
        check("x509:CN=alice" in done.stdout, f"{options} {variables}: {done.stderr}")
    wrong = write(site.path, "wrong.properties", {**zookeeper, "zookeeper.ssl.keyStore.password": "wrong-secret"})
    check("wrong-secret" not in fails(2, "password", "--client-config", wrong, "whoami"), "the password is not printed")


def a_running_client_uses_renewed_files(site):
    """The server comes back with another CA, and the watch goes on without losing an event."""
    old, new = Authority(site.path, "old"), Authority(site.path, "new")
    [server] = start_tls_ensemble(site, old.issue("server-1").pem, old.cert)
    first, second = old.issue("alice-1"), new.issue("alice-2")
    keys, trust = shutil.copy(first.pem, f"{site.path}/keys"), shutil.copy(old.cert, f"{site.path}/trust")
    output = os.path.join(site.path, "output")
    with open(output, "wb") as file, subprocess.Popen([SYNOD, "--servers", server.address, "--cacert", trust, "--cert", keys, *TIMEOUT,
                                                       "watch", "-R", "/"], stdout=file, stderr=file) as watch:
        try:
            eventually(lambda: "Watching" in read(output), "the watch has started", DEADLINE_SECONDS)
            server.stop()
            start_tls_ensemble(site, new.issue("server-2").pem, new.cert)
            site.synod(*identity(second), "create", "/renewed")
            logs(server, "unknown_ca")
            shutil.copy(second.pem, keys)
            shutil.copy(new.cert, trust)
            eventually(lambda: "/renewed" in read(output), "the watch reports the event", DEADLINE_SECONDS)
        finally:
            watch.kill()


def files_of(directory):
    return {os.path.relpath(path, directory): read(path)
            for parent, _, names in os.walk(directory) for path in (os.path.join(parent, name) for name in names)}


def certs_creates_what_servers_and_java_accept(site):
    root = os.path.join(site.path, "größe 1")
    words = ["certs", root, "--host", "localhost,127.0.0.1,::1", "--user", "alice"]
    printed, before = run("synod", *words).stdout, files_of(root)
    password = before["store.password"].strip()
    check(password not in printed and "PRIVATE" not in printed, "no secret is printed")
    for name in before.keys() - {".lock"}:
        public = os.path.basename(name) in ("ca.pem", "cert.pem", "truststore.p12")
        equal(stat.S_IMODE(os.stat(os.path.join(root, name)).st_mode), 0o644 if public else 0o600, name)
    pasted = dict(line.split("=", 1) for line in printed.split("# zoo.cfg")[1].split("\n\n")[0].splitlines()[1:])
    server = site.coordinator(1)
    server.configure([server], {**pasted, "secureClientPort": server.port, "secureClientPortAddress": None}).start().wait_ready()
    client = os.path.join(root, "users/alice/zookeeper-client.properties")
    check("x509:CN=alice" in site.synod(*TIMEOUT, "--client-config", client, "whoami").stdout, "the generated file works")
    listing = subprocess.run([*KEYTOOL, "-list", "-keystore", "truststore.p12", "-storepass", password],
                             cwd=root, capture_output=True, text=True, check=False)
    check("trustedCertEntry" in listing.stdout, f"Java trusts the CA: {listing}")
    subprocess.run(["openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-verify_ip", "::1", "-CAfile", "ca.pem",
                    "hosts/localhost/cert.pem"], cwd=root, check=True, capture_output=True)

    check("kept" in run("synod", *words).stdout, "a second run keeps everything")
    fails(1, "--renew", "certs", root, "--host", "localhost,other", "--user", "bob")
    fails(1, "both a host and a user", "certs", root, "--user", "localhost")
    for bad in (("--host", "a:2181"), ("--host", "../a"), ("--host", "a,"), ("--user", "../a"), ("--user", "a,O=b")):
        fails(2, bad[0], "certs", root, *bad)
    fails(1, "nothing to renew", "certs", root + "-mistyped", "--renew")
    check(not os.path.exists(root + "-mistyped"), "no second CA is created")
    equal(files_of(root), before, "the files after refusals")
    renewed = [json.loads(line) for line in run("synod", "--json", "certs", root, "--renew", "--days", 30).stdout.splitlines()]
    equal([(item["action"], item["hosts"]) for item in renewed],
          [("kept", []), ("renewed", ["localhost", "127.0.0.1", "::1"]), ("renewed", [])])
    equal({os.path.basename(name) for name, text in files_of(root).items() if text != before[name]},
          {"cert.pem", "keystore.pem", "keystore.p12"}, "the renewed files")
    for name in ("ca.key", "store.password"):
        os.remove(os.path.join(root, name))
    check("alice" in run("synod", "certs", root).stdout, "a listing needs no secret")
    site.synod(*TIMEOUT, "--client-config", client, "whoami")
    os.remove(os.path.join(root, "ca.pem"))
    fails(1, "ca.pem is missing", *words)


def passwords_stay_out_of_sight(site):
    """CVE-2021-28235."""
    [server] = site.start_ensemble(1)
    secret = TOKEN.split(":")[1]
    for words in (["--auth", "digest", TOKEN, "whoami"], ["--auth", TOKEN, "whoami"], ["auth", "digest", "me", secret],
                  ["--auth-file", TOKEN, "whoami"], ["user", "add", "me", secret],
                  ["acl", "set", "/", f"digest-password:me:{secret}"], ["acl", "set", "/", f"digest-password:me:a:r,{secret}:r"]):
        done = site.synod(*words, code=None)
        check(done.returncode != 0 and secret not in done.stdout + done.stderr, f"{words}: {done}")
    history = write(site.path, ".synod_history", f"ls /\naddauth digest {TOKEN}\n")
    os.chmod(history, 0o644)
    site.synod("create", "/private", "private-data", f"--acl=digest-password:{TOKEN}:r")
    terminal, device = pty.openpty()
    screen = bytearray()

    def shows(text):
        while select.select([terminal], [], [], 0)[0]:
            screen.extend(os.read(terminal, 4096))
        return text in screen

    # setsid makes the terminal the controlling one.
    with subprocess.Popen(["setsid", "--ctty", SYNOD, "--servers", server.address, *TIMEOUT, "--auth", "digest:synod-admin", "--auth",
                           f"digest:other:{secret}"], stdin=device, stdout=device, stderr=device,
                          env={**os.environ, "HOME": site.path}) as shell:
        try:
            eventually(lambda: shows(b"Password for synod-admin: "), "the prompt", DEADLINE_SECONDS)
            check(secret not in read(f"/proc/{shell.pid}/cmdline"), "the arguments hide the password")
            os.write(terminal, f"{secret}\n".encode())
            eventually(lambda: shows(b"synod> "), "the shell", DEADLINE_SECONDS)
            equal((read(history), stat.S_IMODE(os.stat(history).st_mode)), ("ls /\n", 0o600), "the old history")
            os.write(terminal, b"get /private\n")
            eventually(lambda: shows(b"private-data"), "the typed password is accepted", DEADLINE_SECONDS)
            check(not shows(secret.encode()), "the password is not echoed")
            os.write(terminal, f"adauth digest {TOKEN}\nwhoami --auht digest:{TOKEN}\nuser add me {secret}\nquit\n".encode())
            shell.wait(DEADLINE_SECONDS)
        finally:
            shell.kill()
            os.close(terminal)
            os.close(device)
    equal((read(history), stat.S_IMODE(os.stat(history).st_mode)), ("ls /\nget /private\nquit\n", 0o600), "the new history")


if __name__ == "__main__":
    sys.exit(main("cli-tls", [every_kind_of_command_works_over_tls, each_failure_says_which_it_is,
                              stores_come_from_options_variables_and_files, a_running_client_uses_renewed_files,
                              certs_creates_what_servers_and_java_accept, passwords_stay_out_of_sight]))
