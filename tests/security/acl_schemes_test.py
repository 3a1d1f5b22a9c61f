"""ACLs with the schemes x509 and sasl: state-machine version 4 (A3, L6), and that copies of the tree keep them."""
import os
import sys

from kazoo.exceptions import BadArgumentsError, InvalidACLError, NoAuthError
from kazoo.security import ACL, CREATOR_ALL_ACL, Id, make_digest_acl_credential

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.security.zookeeper_sasl import digest, digest_server, kazoo, raises

ALICE = digest("alice", "secret")
PROTECTED = [ACL(31, Id("sasl", "alice")), ACL(1, Id("x509", "CN=b,O=Acme\\, Inc")), ACL(1, Id("sasl", "kafka/h@R"))]
SUPER = {"DigestAuthenticationProvider.superDigest": make_digest_acl_credential("super", "secret")}
AS_SUPER = ("--auth", "digest:super:secret")


def version(server):
    return server.status()["state_machine_version"]


def the_first_such_acl_raises_the_version(site):
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    for server in servers[:2]:
        server.configure(servers, digest_server(site, alice="secret"))
    servers[2].configure(servers)
    for server in servers:
        server.start()
    for server in servers:
        server.wait_ready()
    with kazoo(servers[2].address) as client:
        raises(InvalidACLError, client.create, "/a", acl=PROTECTED)  # this server has neither TLS nor SASL
    for server in servers:
        server.stop()
    for server in servers[:2]:
        server.start()
    with kazoo(servers[0].wait_ready().address, ALICE) as alice:
        alice.create("/open")
        raises(BadArgumentsError, alice.create, "/a", acl=CREATOR_ALL_ACL)  # server 3 might run an older release
        check("needs state-machine version 4" in servers[0].log(), servers[0].log())
        servers[2].start().wait_ready()
        raises(InvalidACLError, alice.create, "/a", acl=[ACL(31, Id("x509", "no subject"))])
        equal(version(servers[0]), 1)

        def created():
            try:
                return alice.create("/a", acl=PROTECTED)
            except BadArgumentsError:
                return None

        eventually(created, "server 3 has reported its version to the leader", DEADLINE_SECONDS)
    eventually(lambda: all(version(server) == 4 for server in servers), "version 4 is in force", DEADLINE_SECONDS)
    with kazoo(servers[2].address) as client:
        raises(NoAuthError, client.get, "/a")
        client.create("/b", acl=PROTECTED)


def export_import_and_restore_keep_them(site):
    (server,) = site.start_ensemble(1, {**digest_server(site, alice="secret"), **SUPER})
    export, backup = os.path.join(site.path, "export"), os.path.join(site.path, "backup")

    def check_znode():
        with kazoo(server.address, ALICE) as alice, kazoo(server.address) as anonymous:
            equal((alice.get("/app/a")[0], alice.get_acls("/app/a")[0]), (b"data", PROTECTED))
            raises(NoAuthError, anonymous.get, "/app/a")
        equal(version(server), 4)

    with kazoo(server.address, ALICE) as alice:
        alice.create("/app")
        alice.create("/app/a", b"data", PROTECTED)
    with open(export, "w", encoding="utf-8") as file:
        file.write(site.synod(*AS_SUPER, "export", "/app").stdout)
    site.synod("backup", backup, admin=True)

    server.lose_disk()
    server.start().wait_ready()
    site.synod(*AS_SUPER, "import", export)
    check_znode()

    server.lose_disk()
    run(server.program, "--restore", backup, server.config)
    server.start().wait_ready()
    check_znode()


if __name__ == "__main__":
    sys.exit(main("acl-schemes", [the_first_such_acl_raises_the_version, export_import_and_restore_keep_them]))
