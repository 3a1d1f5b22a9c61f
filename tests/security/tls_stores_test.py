"""The formats of key stores and trust stores (A4), and reloading them (A6), on the peer port."""
import os
import signal
import subprocess
import sys

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.java import JAVA, probe
from tests.harness.pki import STORE_PASSWORD, Authority, Certificate
from tests.security.peer_support import (
    PROBE,
    answer,
    frame,
    issue_for,
    line_of,
    put,
    quorum,
    read,
    served_certificate,
    start,
    tls_metric,
    wait_for_log,
)

SUBJECT = r"CN=a\, b\+c\=d,1.2.840.113549.1.9.1=x@example.org,OU=\#1+UID=u,O=\ padded\ ,DC=example"


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True).stdout


def passwords(key=STORE_PASSWORD, trust=STORE_PASSWORD):
    return {"ssl.quorum.keyStore.password": key, "ssl.quorum.trustStore.password": trust}


def serial(server, context):
    return int(served_certificate(server, context)["serialNumber"], 16)


def a4_stores_are_recognized_by_content(site):
    ca, members = Authority(site.path), [site.coordinator(number) for number in (1, 2)]
    one, own = members[0], issue_for(ca, members[0], use_rsa=True, subject=SUBJECT)
    peer = ca.client_context(issue_for(ca, members[1]))
    java_subject = subprocess.run([*JAVA, *probe("MakeStores"), own.pkcs12(), STORE_PASSWORD, site.path],
                                  check=True, capture_output=True, text=True).stdout

    def path(name, content=None):
        return os.path.join(site.path, name) if content is None else put(os.path.join(site.path, name), content)

    secret = ("-passout", f"pass:{STORE_PASSWORD}")
    encrypted = path("encrypted.jks", read(ca.cert) + read(own.cert) + openssl("pkey", "-in", own.key, "-aes256", *secret))
    export = ("pkcs12", "-export", "-in", own.cert, "-inkey", own.key)
    traditional = openssl("rsa", "-in", own.key, "-traditional", "-des3", *secret) + b"a note\n" + read(own.cert)
    accepted = [
        quorum(path("key.JKS"), path("trust.JKS"), passwords()),
        quorum(path("key.PKCS12"), path("trust.PKCS12"), passwords()),
        quorum(path("unicode.JKS"), path("trust.JKS"),
               {"ssl.quorum.keyStore.passwordPath": path("password", "p\xe4ss \U0001f511\r\n".encode())}),
        quorum(path("rc2", openssl(*export, "-legacy", *secret)),
               path("no-keys", openssl("pkcs12", "-export", "-nokeys", "-legacy", "-in", ca.cert, *secret)), passwords()),
        quorum(path("no-password", openssl(*export, "-passout", "pass:")), path("der", openssl("x509", "-in", ca.cert, "-outform", "DER"))),
        quorum(encrypted, ca.cert, passwords()),
        quorum(path("windows", b"\xef\xbb\xbf" + traditional.replace(b"\n", b"\r\n")),
               path("one-line", read(ca.cert).replace(b"\n", b" ")), passwords()),
    ]
    for settings in accepted:
        start(one, members, settings)
        eventually(one.status, f"it runs with {settings}", DEADLINE_SECONDS)
        equal((serial(one, peer), answer(one, peer, frame(PROBE))[0]), (own.certificate.serial_number, PROBE))
        one.stop()

    for key_store, password, words in (
            (path("key.JKS"), "wrong-7", "the password is wrong"), (path("key.PKCS12"), "wrong-7", "the password is wrong"),
            (encrypted, "wrong-7", "password of the private key is wrong"), (path("key.JKS"), None, "no password is set"),
            (path("key.PKCS12"), None, "no password is set"), (encrypted, None, "no password is set"),
            (path("key.JCEKS"), STORE_PASSWORD, "JCEKS is not supported"), (path("trust.JKS"), STORE_PASSWORD, "there is no private key"),
            (path("cut.jks", read(path("key.JKS"))[:-1]), None, "incomplete"),
            (path("cut.p12", read(path("key.PKCS12"))[:-1]), None, "incomplete"),
            (path("cut.pem", read(own.pem) + b"-----BEG"), None, "PEM block 3 is incomplete"), (own.key, None, "there is no certificate"),
            (path("mixed", read(ca.key) + read(own.cert)), None, f"does not match the certificate '{SUBJECT[:8]}"),
            (path("mixed"), None, f"'{java_subject}'"), (path("utf-16", read(own.pem).decode().encode("utf-16")), None, "UTF-16"),
            (path("empty", b""), None, "is empty"), (path("missing"), None, "No such file"), (site.path, None, "Is a directory")):
        one.configure(map(line_of, members), quorum(key_store, ca.cert, passwords(password)))
        said = run("synod-coordinator", one.config, code=1).stderr
        check(f"ssl.quorum.keyStore.location {key_store}: " in said and words in said and "wrong-7" not in said, f"{words}: {said}")


def a6_a_bad_store_leaves_the_old_one_in_force(site):
    ca, members = Authority(site.path), [site.coordinator(number) for number in (1, 2)]
    one, peer = members[0], ca.client_context(issue_for(ca, members[1]))
    intermediate = Certificate(site.path, "intermediate", ca, authority=True)
    own, renewed = (Certificate(site.path, name, intermediate, hosts=["127.0.1.1"]) for name in ("own", "renewed"))
    store = put(f"{site.path}/store", read(own.pem) + read(intermediate.cert))
    start(one, members, quorum(store, ca.cert, {"sslQuorumReloadCertFiles": "false"}))
    eventually(one.status, "it runs", DEADLINE_SECONDS)
    bad = (("incomplete", read(renewed.pem)[:-100]), ("lacks its intermediate", read(renewed.pem)),
           ("does not match", read(own.key) + read(renewed.cert)), ("has expired", read(issue_for(ca, one, days=(-9, -1)).pem)),
           ("not yet valid", read(issue_for(ca, one, days=(1, 9)).pem)), ("is for b.example", read(ca.issue("b", ["b.example"]).pem)),
           ("untrusted issuer", read(issue_for(Authority(site.path, "other"), one).pem)))
    for count, (words, content) in enumerate(bad, 1):
        put(store, content)
        one.process.send_signal(signal.SIGHUP)
        wait_for_log(one, "previous ones stay in use", words)
        eventually(lambda count=count: tls_metric(one, "reload_failures_total") == count, "one failure for each", DEADLINE_SECONDS)
        equal(serial(one, peer), own.certificate.serial_number)
    put(store, read(intermediate.cert) + read(renewed.pem))
    one.process.send_signal(signal.SIGHUP)
    eventually(lambda: serial(one, peer) == renewed.certificate.serial_number, "the renewal is in use", DEADLINE_SECONDS)


def a6_the_authority_is_replaced_without_dropping_a_member(site):
    old, new = Authority(site.path, "old"), Authority(f"{site.path}/new", "new")
    one, two, three = servers = [site.coordinator(number) for number in (1, 2, 3)]
    versions = iter(range(100))

    def mount(server, issuer, *trusted):
        """Swaps a symbolic link, as Kubernetes does for a Secret."""
        directory, link = f"{server.directory}/..{next(versions)}", f"{server.directory}/..data"
        os.mkdir(directory)
        put(f"{directory}/key", read(issue_for(issuer, server, days=(-1, 30 if issuer is old else 90)).pem))
        put(f"{directory}/trust", b"".join(read(authority.cert) for authority in trusted))
        os.symlink(directory, f"{link}.new")
        os.replace(f"{link}.new", link)
        return quorum(f"{link}/key", f"{link}/trust")

    def wait_for(name, count, *members):
        eventually(lambda: all(tls_metric(server, name) == count for server in members), f"{name} is {count}", DEADLINE_SECONDS)

    for server in [start(server, servers, mount(server, old, old)) for server in servers]:
        server.wait_ready()
    for reloads, issuer in ((1, old), (2, new)):
        for server in servers:
            mount(server, old if server is three else issuer, old, new)
        wait_for("reloads_total", reloads, *servers)
    check(89 < tls_metric(one, "certificate_expiry_seconds") / 86400 <= 90, "the expiry of the new certificate")
    check(not any("removed from the trust store" in server.log() for server in servers), "a connection was closed")
    put(f"{one.directory}/..data/trust", read(new.cert)[:200])
    wait_for("reload_failures_total", 1, one)
    for server in (one, two):
        mount(server, new, new)
    for server in (one, two):
        wait_for_log(server, "removed from the trust store")
    wait_for_log(three, "cannot connect", "untrusted issuer")
    site.synod("create", "/after", servers=[one.wait_ready()])
    equal(one.log().count("previous ones stay in use"), 1)
    mount(three, new, new)
    eventually(lambda: site.synod("get", "/after", servers=[three], code=None).returncode == 0, "server 3 is back", DEADLINE_SECONDS)


if __name__ == "__main__":
    sys.exit(main("tls-stores", [a4_stores_are_recognized_by_content, a6_a_bad_store_leaves_the_old_one_in_force,
                                 a6_the_authority_is_replaced_without_dropping_a_member]))
