"""PLAIN and SCRAM message by message, and the management of users by `synod user` and by Kafka's admin client (A9, A11)."""
import base64
import json
import os
import pty
import re
import signal
import subprocess
import sys
import termios

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run, start_tls_ensemble
from tests.harness.java import JAVA, KAFKA_VERSIONS, kafka_class_path, probe
from tests.harness.pki import Authority
from tests.harness.sasl_wire import PLAIN_MODULE, SCRAM_MODULE, Connection, sasl_listener, sasl_port, scram_login
from tests.security.cli_support import fails, identity, write

# SASLprep would change it; Kafka does not apply that.
PASSWORD = "pass\u00adw\u00f6rd \u2168 7c41"
JAAS = {"PLAIN": f'{PLAIN_MODULE} required user_alice="alice-secret" user_admin="admin-secret";',
        "SCRAM-SHA-256": f"{SCRAM_MODULE} required;", "SCRAM-SHA-512": f"{SCRAM_MODULE} required;"}
CHROOT = "/apps/kafka"


def synod(site, *words, **options):
    return run("synod", "--servers", site.connect_string() + CHROOT, *words, **options)


def lines(site, *words):
    return [json.loads(line) for line in synod(site, "--json", *words).stdout.splitlines()]


def start_broker(site, number=1):
    broker = site.broker(number)
    return broker.configure([], {"zookeeper.connect": site.connect_string() + CHROOT, **sasl_listener(broker, JAAS)}).start().wait_ready()


def challenge(broker, user):
    with Connection(sasl_port(broker), "SCRAM-SHA-256") as connection:
        attributes = connection.scram_first(user)
        return base64.b64decode(attributes["s"]), attributes["i"]


def crafted_messages_are_refused(site):
    site.start_ensemble(1)
    for user in ("alice", "admin"):
        synod(site, "user", "add", user, "--iterations", 5000, stdin=f"{user}-secret\n")
    broker = start_broker(site)

    def plain(message):
        with Connection(sasl_port(broker), "PLAIN") as connection:
            return connection.authenticate(message) is not None or connection.refusal

    def scram(user="alice", password="alice-secret", nonce=lambda sent: sent, **first):
        with Connection(sasl_port(broker), "SCRAM-SHA-256") as connection:
            attributes = connection.scram_first(user, **first)
            return bool(attributes and connection.scram_final("sha256", password, nonce(attributes["r"]))) or connection.refusal

    equal([plain(b"\0alice\0alice-secret"), plain(b"alice\0alice\0alice-secret"), scram(), scram(header="n,a=alice,")], [True] * 4, "A9")
    wrong_plain, wrong_scram = plain(b"\0alice\0wrong"), scram(password="wrong")
    check(True not in (wrong_plain, wrong_scram), "a wrong password is accepted")
    equal((plain(b"\0nobody\0wrong"), scram("nobody")), (wrong_plain, wrong_scram), "A11: an unknown user looks like a wrong password")
    equal(plain(b"admin\0alice\0alice-secret"), wrong_plain, "A9, CVE-2017-12610: PLAIN with another authorization id")
    equal(scram(header="n,a=admin,"), wrong_scram, "A9, CVE-2017-12610: SCRAM with another authorization id")
    for password in (b"Xlice-secret", b"alice-secreX", b"alice-secre", b"alice-secret\0", b"alice-secrets", b""):
        equal(plain(b"\0alice\0" + password), wrong_plain, f"CVE-2021-38153: {password} is refused like any other password")
    for nonce in (lambda sent: "client", lambda sent: sent[:-1], lambda sent: sent + "x", lambda sent: "x" + sent, lambda sent: sent[1:]):
        equal(scram(nonce=nonce), wrong_scram, "A11, CVE-2024-56128: a right proof of another nonce")
    equal(scram(nonce=lambda sent: "client" + sent), True, "the nonce as librdkafka before 2.6.1 repeats it")
    equal(scram(extensions=",tokenauth=true"), wrong_scram, "a delegation token")
    equal(scram(header="p=tls-unique,,"), wrong_scram, "channel binding")
    with Connection(sasl_port(broker), "SCRAM-SHA-256") as first, Connection(sasl_port(broker), "SCRAM-SHA-256") as second:
        check(first.scram_first("alice") and first.scram_final("sha256", "alice-secret") and second.scram_first("alice"), "login")
        equal(second.authenticate(first.final), None, "CVE-2024-56128: a replayed exchange")

    # Another broker stands for a restart too.
    other = start_broker(site, 2)
    eventually(lambda: challenge(broker, "nobody") == challenge(other, "nobody"), "brokers agree on a stranger's salt", DEADLINE_SECONDS)
    salts = [challenge(broker, user) for user in ("alice", "nobody", "nobody else")]
    equal((len(set(salts)), {iterations for _, iterations in salts}), (3, {"5000"}), "distinct salts, and the usual iterations")
    check(all(re.fullmatch(rb"[0-9a-z]{18,26}", salt) for salt, _ in salts), f"real and invented salts look alike: {salts}")


def at_the_prompt(site, user, answers):
    """Runs `user add` on a terminal; returns the exit code, what the terminal showed, and whether it echoes afterwards."""
    words = ["synod", "--servers", site.connect_string() + CHROOT, "user", "add", user]
    child, terminal = pty.fork()
    if child == 0:
        os.execv(os.path.join(BIN, "synod"), words)
    signal.alarm(DEADLINE_SECONDS)
    shown = b""
    for prompt, answer in zip((b"New password: ", b"Repeat it: "), answers, strict=False):
        while prompt not in shown:
            shown += os.read(terminal, 1000)
        os.write(terminal, answer.encode())
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    shown += os.read(terminal, 10000)
    signal.alarm(0)
    echoes = bool(termios.tcgetattr(terminal)[3] & termios.ECHO)
    os.close(terminal)
    return code, shown.decode(), echoes


def the_command_line_manages_users(site):
    site.start_ensemble(1)
    user = "CN=\u00e4, O=a/b"
    notices = synod(site, "user", "add", user, stdin=PASSWORD + "\n").stderr
    check("no broker has used" in notices and "every client of the ensemble can read" in notices, f"the notices: {notices}")
    broker = start_broker(site)
    equal([scram_login(broker, user, PASSWORD, bits) for bits in (256, 512)], [True, True], "logins of a user older than the broker")
    stored = json.loads(synod(site, "get", "/config/users/CN%3D%C3%A4%2C%20O%3Da%2Fb").stdout)
    check(re.fullmatch(r"salt=[^,]+,stored_key=[^,]+,server_key=[^,]+,iterations=4096", stored["config"]["SCRAM-SHA-512"]), "the layout")
    check("exists already" in synod(site, "user", "add", user, stdin="other", code=1).stderr, "add does not overwrite")
    check("does not exist" in synod(site, "user", "passwd", "nobody", stdin="other", code=1).stderr, "passwd does not create")
    for text in ("", "\n", "two\nlines\n"):
        synod(site, "user", "add", "bob", stdin=text, code=2)

    synod(site, "user", "quota", user, "--produce", "1M")
    synod(site, "user", "quota", user, "--default-client-id", "--consume", "2K")
    synod(site, "user", "quota", user, "--produce", "0", code=2)
    file = os.path.join(site.path, "password")
    with open(file, "wb") as out:
        out.write(b"\xef\xbb\xbf new secret \r\n \r\n")
    done = synod(site, "user", "passwd", user, "--password-file", file, "--mechanism", "SCRAM-SHA-512")
    check("white space" in done.stderr, "a notice about the spaces")
    eventually(lambda: scram_login(broker, user, " new secret ", 512), "the new password is accepted", DEADLINE_SECONDS)
    equal([scram_login(broker, user, PASSWORD, bits) for bits in (256, 512)], [False, False], "logins with the old password")
    quotas = [{"user": user, "producer_byte_rate": 1 << 20}, {"user": user, "client_id": None, "consumer_byte_rate": 2048}]
    credentials = [{"mechanism": "SCRAM-SHA-512", "iterations": 4096}]
    equal(lines(site, "user", "describe", user), [{"user": user, "credentials": credentials}, *quotas], "describe")
    synod(site, "user", "delete", user)
    eventually(lambda: not scram_login(broker, user, " new secret ", 512), "a deleted user is refused", DEADLINE_SECONDS)
    equal((lines(site, "user", "list"), lines(site, "user", "quota")), ([], quotas), "what remains")

    code, shown, echoes = at_the_prompt(site, "typed", ["typed secret\n"] * 2)
    equal((code, "typed secret" in shown, echoes), (0, False, True), f"the prompt, which showed {shown!r}")
    eventually(lambda: scram_login(broker, "typed", "typed secret"), "the typed password is accepted", DEADLINE_SECONDS)
    equal(at_the_prompt(site, "mistyped", ["one\n", "another\n"])[::2], (2, True), "two different passwords")
    equal(at_the_prompt(site, "interrupted", ["\x03"])[::2], (130, True), "Ctrl-C at the prompt")
    equal([line["user"] for line in lines(site, "user", "list")], ["typed"], "users")


def users_are_managed_over_tls_on_a_protected_tree(site):
    authority = Authority(site.path)
    [server] = start_tls_ensemble(site, authority.issue("server").pem, authority.cert)
    certificate = authority.issue("broker")
    stranger = ["--servers", server.address + CHROOT, *identity(certificate)]
    digest, password = write(site.path, "broker.auth", "kafka:broker-password\n"), write(site.path, "password", "secret\n")
    owner = [*stranger, "--auth-file", digest]
    run("synod", *owner, "user", "add", "early", "--password-file", password)
    broker = site.broker(1)
    broker.configure([], {"zookeeper.connect": server.address + CHROOT, "zookeeper.ssl.client.enable": "true",
                          "zookeeper.ssl.keystore.location": certificate.pem, "zookeeper.ssl.truststore.location": authority.cert,
                          "synod.zookeeper.auth.file": digest, "zookeeper.set.acl": "true", **sasl_listener(broker, JAAS)})
    broker.start().wait_ready()
    equal(run("synod", *owner, "user", "add", "late", "--password-file", password).stderr, "", "notices on a protected tree")
    run("synod", *owner, "user", "quota", "late", "--client-id", "batch", "--produce", "1M")
    eventually(lambda: scram_login(broker, "early", "secret") and scram_login(broker, "late", "secret"), "logins", DEADLINE_SECONDS)
    for path in ("early", "late", "late/clients/batch"):
        fails(1, "NoAuth", *stranger, "get", f"/config/users/{path}")
    for words in (("add", "other", "--password-file", password), ("passwd", "late", "--password-file", password), ("delete", "early"),
                  ("quota", "--client-id", "batch", "--produce", "1"), ("list",), ("describe", "late")):
        error = run("synod", *stranger, "user", *words, code=1).stderr
        check("NoAuth" in error or "is not readable" in error, f"a stranger's user {words[0]}: {error}")
    run("synod", *owner, "user", "delete", "early")
    equal([json.loads(line)["user"] for line in run("synod", *owner, "--json", "user", "list").stdout.splitlines()], ["late"], "users")


def the_admin_client_manages_users(site):
    site.start_ensemble(1)
    broker = start_broker(site)
    user, password, invalid = "CN=java, O=a/b*", "java-secret-90b2", "InvalidRequestException"
    expected = {**dict.fromkeys(("create", "delete", "user", "both", "default", "named default", "validate", "add", "remove"), "ok"),
                **dict.fromkeys(("percentage", "ip"), "ok"), **dict.fromkeys(("zero", "credential"), invalid),
                **dict.fromkeys(("delete again", "unknown"), "ResourceNotFoundException"),
                "few iterations": "UnacceptableCredentialException", "twice": "DuplicateResourceException", "users": f"[{user}]",
                "iterations": "[8192]", "all": "[1001, 1002, 1003, 1004]", "of user": "[1001, 1002]", "only users": "[1001, 1003]",
                "default client": "[]"}
    for version in KAFKA_VERSIONS:
        output = subprocess.run([*JAVA, *probe("UsersProbe", kafka_class_path(version)), broker.address, password], check=True, text=True,
                                stdout=subprocess.PIPE, timeout=4 * DEADLINE_SECONDS).stdout
        results = dict(line.split("=", 1) for line in output.splitlines())
        check("num.partitions" in results.pop("configs"), "the broker's settings were read")
        equal(results, expected, f"the results of {version}")
        equal([scram_login(broker, user, password, bits) for bits in (256, 512)], [False, True], "logins")
        stored = synod(site, "get", "/config/users/CN%3Djava%2C%20O%3Da%2Fb%2A").stdout
        secrets = [password, *re.findall(r"(?:salt|_key)=([^,]+)", stored)]
        shown = output + broker.log() + broker.page("/status") + broker.page("/metrics") + synod(site, "user", "describe", user).stdout
        equal((len(secrets), [secret for secret in secrets if secret in shown]), (4, []), "A18: secrets that were printed")
    equal(synod(site, "ls", "/config/clients").stdout.split(), ["%3Cdefault%3E"], "an entity without settings has no znode")


if __name__ == "__main__":
    sys.exit(main("security-users", [crafted_messages_are_refused, the_command_line_manages_users,
                                     users_are_managed_over_tls_on_a_protected_tree, the_admin_client_manages_users]))
