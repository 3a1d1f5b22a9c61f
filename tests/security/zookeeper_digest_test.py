"""SASL DIGEST-MD5 on ZooKeeper's protocol (A9, A10), with real clients and beside the real ZooKeeper."""
import contextlib
import ctypes
import json
import os
import re
import sys
import threading
from unittest import mock

from kazoo.exceptions import NoAuthError
from kazoo.security import ACL, CREATOR_ALL_ACL, Id, make_digest_acl_credential
from puresasl.client import SASLClient

from tests.harness.coordinator_clients import ZooKeeper, grants_session
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.java import JAVA
from tests.harness.pki import Authority
from tests.harness.wire import EXISTS, SASL, WHO_AM_I, buffer, error_name, integer
from tests.harness.zookeepers import ZooKeeperEnsemble
from tests.security.tls_clients import logs, stores
from tests.security.zookeeper_sasl import (
    AUTH_FAILED,
    DIGEST_MODULE,
    PROVIDER,
    SASL_REQUIRED,
    check_kazoo_is_refused,
    curator,
    digest,
    digest_server,
    identities,
    kazoo,
    raises,
    write_jaas,
    zkcli,
)

USERS = {"alice": "alice-secret", "bob": "bob-secret", "admin": "admin-secret", "super": "unused"}
# Names as a JAAS file spells them, and as they are.
ESCAPED = {r"CORP\\dave": r"CORP\dave", r"O\"Neil\\": 'O"Neil\\', r"a\"b\",c": 'a"b",c'}


def client(user, password=None):
    return SASLClient("zk-sasl-md5", "zookeeper", **digest(user, password or USERS[user]))


def login(port, user, password=None):
    """The last error of the exchange, and what whoAmI says afterwards."""
    with ZooKeeper(port) as wire:
        sasl = client(user, password)
        error, _ = wire.sasl(sasl.process(wire.sasl(b"")[1]))
        return error, identities(wire)


def real_clients(site):
    (server,) = site.start_ensemble(1, digest_server(
        site, **USERS, carol="pässword, \\\"quoted\\\"", **dict.fromkeys(ESCAPED, "secret")))
    with kazoo(server.address, digest("alice", USERS["alice"])) as alice, kazoo(server.address, digest("bob", USERS["bob"])) as bob:
        alice.create("/alice", b"private", CREATOR_ALL_ACL)
        equal(alice.get_acls("/alice")[0], [ACL(31, Id("sasl", "alice"))])
        raises(NoAuthError, bob.get, "/alice")
    with kazoo(server.address) as anonymous:
        raises(NoAuthError, anonymous.get, "/alice")
    check_kazoo_is_refused(server.address, digest("alice", "wrong"))

    def section(user, password):
        return f'{DIGEST_MODULE} username="{user}" password="{password}";'

    jaas = write_jaas(site, "client.jaas", Client=section("alice", USERS["alice"]), Wrong=section("alice", "wrong"),
                      Unknown=section("nobody", "wrong"), Carol=section("carol", "pässword, \\\"quoted\\\""),
                      **{f"Escaped{number}": section(name, "secret") for number, name in enumerate(ESCAPED)})
    flags = [f"-Djava.security.auth.login.config={jaas}", "-Dzookeeper.fips-mode=false"]
    escaped = {f"Escaped{number}": f"sasl:{name}" for number, name in enumerate(ESCAPED.values())}
    equal(curator(server.address, flags, "Client", "Wrong", "Unknown", "Carol", *escaped),
          {"Client": "sasl:alice", "Wrong": "AuthFailed", "Unknown": "AuthFailed", "Carol": "sasl:carol", **escaped})
    check("\nprivate\n" in zkcli(server.address, flags, "get", "/alice"), "zkCli.sh reads its znode")
    refused = zkcli(server.address, [*flags, "-Dzookeeper.sasl.clientconfig=Wrong"], "get", "/alice")
    check("AuthFailed" in refused and "private" not in refused, refused)
    check('failed to authenticate with DIGEST-MD5 as "alice": the password is wrong' in server.log(), server.log())
    check("-secret" not in server.log() + server.page("/commands/configuration"), "a password is shown")


def replies(port):
    with ZooKeeper(port) as anonymous, ZooKeeper(port) as garbled:
        garbled.sasl(b"")
        return {"right": login(port, "alice"), "wrong": login(port, "alice", "wrong"), "unknown": login(port, "nobody", "wrong"),
                "super user": login(port, "admin"), "none": identities(anonymous), "garbage": garbled.sasl(b"username,nonce")}


def replies_of_zookeeper(site, settings):
    directory = os.path.join(site.path, f"zookeeper-{len(os.listdir(site.path))}")
    properties = [f"-D{'' if key.startswith('java.') else 'zookeeper.'}{key}={value}" for key, value in settings.items()]
    with ZooKeeperEnsemble(directory, ids=(1,), base_port=site.base_port + 1500, java=(*JAVA, *properties)) as zookeeper:
        (server,) = zookeeper.start().servers
        eventually(lambda: grants_session(server.port), "ZooKeeper serves", DEADLINE_SECONDS)
        return replies(server.port)


def same_replies_as_zookeeper(site):
    base = {**digest_server(site, **USERS), "superUser.1": "admin"}
    for settings, wrong in (({}, (AUTH_FAILED, None)), ({"allowSaslFailedClients": "true"}, ("Ok", [])),
                            ({"sessionRequireClientSASLAuth": "true", "allowSaslFailedClients": "true"}, (SASL_REQUIRED, None))):
        (server,) = site.start_ensemble(1, {**base, **settings})
        ours = replies(server.port)
        server.stop()
        equal(ours["wrong"], wrong)
        equal(ours, replies_of_zookeeper(site, {**base, **settings}))


def identity_belongs_to_the_connection(site):  # A8
    (server,) = site.start_ensemble(1, {**digest_server(site, **USERS), "allowSaslFailedClients": "true"})
    with ZooKeeper(server.port) as first:
        challenge = first.sasl(b"")[1]
        response = client("alice").process(challenge)
        # Requests around the last step keep their order, and only the later one sees the identity.
        first.send_together((WHO_AM_I, b""), (SASL, buffer(response)), (WHO_AM_I, b""), (EXISTS, buffer(b"/") + b"\0"))
        answers = [(*first.receive(), first.xid) for _ in range(4)]
        equal([(xid, error, b"alice" in reply.data) for error, reply, xid in answers],
              [(2, "Ok", False), (3, "Ok", False), (4, "Ok", True), (5, "Ok", False)])
        equal(first.sasl(b""), ("Ok", None))  # a connection has one exchange
        with ZooKeeper(server.port, session=first.session, password=first.password) as resumed:
            equal((resumed.session, identities(resumed)), (first.session, []))
            resumed.sasl(b"")
            equal((resumed.sasl(response), identities(resumed)), (("Ok", None), []))  # a replay
    with ZooKeeper(server.port) as wire:
        wire.send(SASL, integer(100))
        equal(wire.receive()[0], "MarshallingError")
        wire.send(SASL, buffer(bytes(100_000)))
        check(wire.is_closed(), "a large token closes the connection")
    for _ in range(20):  # connections that end while their step runs
        with ZooKeeper(server.port) as wire:
            wire.send_together((SASL, buffer(b"")), (SASL, buffer(b"a=b")))
    equal(login(server.port, "bob"), ("Ok", ["sasl:bob"]))


def malformed_responses_harm_nobody(site):  # A9: GNU SASL crashes if it finds neither a charset nor a realm, or a name without a value
    (server,) = site.start_ensemble(1, digest_server(site, **USERS))
    rest = b'username="bob",nonce=$,nc=00000001,cnonce="c",digest-uri="zookeeper/r",response=%032d' % 0
    beginnings = (b"", b' realm="r",', b'\trealm=r,', b'\r\nrealm="r",', b'x="realm=r",', b'x=realm=r,', b'x="\\",realm=r,y=",',
                  b'realm ="r",', b"realm,", b"realm=,", b'realm="",', b'realm="r",charset,', b'realm="r",authzid="",', b"realm=\xff,",
                  b'realm="r",qop=auth-conf,cipher=rc4,', b"a" * 3000 + b"=b,realm=r,", b'realm="r,', b'=,,realm=r,')
    with contextlib.ExitStack() as stack:
        wires = [stack.enter_context(ZooKeeper(server.port)) for _ in beginnings]
        for wire, beginning in zip(wires, beginnings, strict=True):
            nonce = re.search(b'nonce=("[^"]*")', wire.sasl(b"")[1])[1]
            wire.send(SASL, buffer(beginning + rest.replace(b"$", nonce)))
        equal([wire.receive()[0] for wire in wires], [AUTH_FAILED] * len(wires))
    with ZooKeeper(server.port) as wire:  # RFC 2831 allows white space and unknown directives
        response = client("bob").process(wire.sasl(b"")[1])
        equal((wire.sasl(b" " + response + b', x-y="1,2"')[0], identities(wire)), ("Ok", ["sasl:bob"]))
    check(f"\nsynod_sasl_failures {len(beginnings)}\n" in server.page("/metrics"), "each failure is counted")


def over_tls_and_audited(site):  # A17
    ca, server = Authority(site.path), site.coordinator(1)
    server.configure([], {**digest_server(site, **USERS), **stores(ca.issue("server")), "secureClientPort": server.port,
                          "audit.enable": "true", "standaloneEnabled": None, "reconfigEnabled": None}).start().wait_ready()
    certificate = ca.issue("app", subject="CN=app")
    tls = {"use_ssl": True, "ca": ca.cert, "certfile": certificate.cert, "keyfile": certificate.key}
    with kazoo(server.address, digest("alice", USERS["alice"]), **tls) as alice:
        alice.create("/both", b"", CREATOR_ALL_ACL)
        equal(sorted(acl.id for acl in alice.get_acls("/both")[0]), [("sasl", "alice"), ("x509", "CN=app")])
    check_kazoo_is_refused(server.address, digest("bob", "wrong"), **tls)

    def logins():
        with open(os.path.join(server.data, "audit.log"), encoding="utf-8") as file:
            lines = [json.loads(line) for line in file if line.endswith("\n")]
        return [(line["result"], line.get("identities"), line["detail"]) for line in lines if "DIGEST-MD5" in line.get("detail", "")]

    eventually(lambda: len(logins()) >= 2, "both logins are audited", DEADLINE_SECONDS)
    equal(logins()[:2], [("success", ["sasl:alice"], "DIGEST-MD5"), ("denied", None, 'DIGEST-MD5 as "bob": the password is wrong')])


def c_client_with_digest_credentials(site):  # A8. Debian's build has neither SASL nor TLS.
    (server,) = site.start_ensemble(1, {"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest",
                                        "enforce.auth.identities": f"digest:{make_digest_acl_credential('app', 'right')}"})
    library = ctypes.CDLL("libzookeeper_mt.so.2")
    library.zookeeper_init.restype = ctypes.c_void_p
    library.zoo_set_debug_level(0)

    def exists(credential):
        handle = ctypes.c_void_p(library.zookeeper_init(server.address.encode(), None, 30000, None, None, 0))
        try:
            eventually(lambda: library.zoo_state(handle) == 3, "the C client connects", DEADLINE_SECONDS)
            if credential:
                equal(library.zoo_add_auth(handle, b"digest", credential, len(credential), None, None), 0)
            return library.zoo_exists(handle, b"/", 0, None)
        finally:
            library.zookeeper_close(handle)

    equal(exists(b"app:right"), 0)
    for credential in (b"app:wrong", None):  # the library may notice the end of the connection before it reads the reply
        check((error := error_name(exists(credential))) in (SASL_REQUIRED, "ConnectionLoss"), f"{credential}: {error}")
    logs(server, "the client has no accepted identity")


def required_on_an_ensemble(site):
    settings = {**digest_server(site, **USERS), "requireClientAuthScheme": "sasl", "superUser": "admin",
                "enforce.auth.identities": "sasl:alice,sasl:super", "SASLAuthenticationProvider.superPassword": "from-the-key"}
    servers = site.start_ensemble(3, settings)
    check("gRPC has no SASL" in servers[0].log(), "the start says that gRPC callers are refused")
    check("authentication required" in site.synod("ls", "/", code=None).stderr, "gRPC does not bypass SASL")
    equal(login(servers[0].port, "bob"), ("Ok", SASL_REQUIRED))
    equal(login(servers[0].port, "super"), (SASL_REQUIRED, None))
    with kazoo(site.connect_string(), digest("alice", USERS["alice"]), randomize_hosts=False) as alice:
        alice.create("/mine", b"1", CREATOR_ALL_ACL, ephemeral=True)
        session, changed = alice.client_id, threading.Event()
        servers[0].stop()
        equal(alice.retry(alice.get, "/mine", lambda _: changed.set())[0], b"1")
        equal(alice.client_id, session)
        for user, password in (("admin", USERS["admin"]), ("super", "from-the-key")):
            with kazoo(servers[2].address, digest(user, password)) as other:
                other.retry(other.set, "/mine", b"2")
        check(changed.wait(DEADLINE_SECONDS), "the watch fires")


def jvm_flags(site):
    jaas = write_jaas(site, "flags.jaas", Other=f'{DIGEST_MODULE} user_alice="${{secret}}";')
    flags = f"-Xmx1g -Djava.security.auth.login.config={jaas} -Dsecret=alice-secret -Dzookeeper.sessionRequireClientSASLAuth=true"
    with mock.patch.dict(os.environ, SERVER_JVMFLAGS=flags, JVMFLAGS="-Dzookeeper.sasl.serverconfig=Other -Dzookeeper.skipACL=yes"):
        (server,) = site.start_ensemble(1)
    equal((login(server.port, "alice"), login(server.port, "alice", "wrong")), (("Ok", ["sasl:alice"]), (SASL_REQUIRED, None)))
    check("-Dzookeeper.skipACL in SERVER_JVMFLAGS or JVMFLAGS has no effect" in server.log(), server.log())


def unusable_configurations_stop_the_start(site):  # A2
    server, key = site.coordinator(1), "java.security.auth.login.config"
    for settings, message in (
            ({key: os.path.join(site.path, "missing")}, "missing: No such file or directory"),
            ({key: site.path}, "Is a directory"),
            ({key: write_jaas(site, "a", Server=f'{DIGEST_MODULE} user_a="a-secret"')}, "a: line 3: expected an option name or ';'"),
            ({key: write_jaas(site, "b", Server="com.example.Ldap required;")}, "com.example.Ldap is not supported"),
            ({key: write_jaas(site, "c", Server=f"{DIGEST_MODULE};")}, "it has no users"),
            ({key: write_jaas(site, "d", Client=f"{DIGEST_MODULE};"), "sessionRequireClientSASLAuth": "true"}, 'section "Server"'),
            ({**PROVIDER, "enforce.auth.enabled": "true", "enforce.auth.schemes": "sasl"}, "names no JAAS file")):
        done = run(server.program, server.configure([server], settings).config, code=None)
        check(done.returncode != 0 and message in done.stderr and "a-secret" not in done.stderr, f"{settings}: {done.stderr}")


if __name__ == "__main__":
    sys.exit(main("zookeeper-digest", [real_clients, same_replies_as_zookeeper, identity_belongs_to_the_connection,
                                       malformed_responses_harm_nobody, over_tls_and_audited, c_client_with_digest_credentials,
                                       required_on_an_ensemble, jvm_flags, unusable_configurations_stop_the_start]))
