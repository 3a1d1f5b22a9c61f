"""A4, A5: real clients on secureClientPort, with a good, an expired, a foreign and no certificate."""
import contextlib
import os
import subprocess
import sys

from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, main
from tests.harness.java import JAVA, JVM_OPTIONS, probe
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.security.tls_clients import call, identities, logs, old_grpc, replace, status_of

LIMITED = ["timeout", str(2 * DEADLINE_SECONDS)]  # so that a read from a client that hangs ends
SUBJECT = "CN=alice,OU=Payments\\, EU,O=Example"


class Setup:
    """One server with only a secure port, whose stores are of the given kind."""

    def __init__(self, site, kind):
        self.ca = Authority(site.path)
        self.alice = self.ca.issue("alice", subject=SUBJECT)
        # The authority has the same name, because Java offers only certificates of the issuers that the server names.
        foreign = Authority(os.path.join(site.path, "other")).issue("mallory")
        self.refused = [(self.ca.issue("old", days=(-10, -1)), ("CN=old", "expired")), (foreign, ("CN=mallory",)),
                        (None, ("no certificate",))]
        own = self.ca.issue("server", use_rsa=kind == "JKS")
        key_store = {"PEM": lambda: own.pem, "PKCS12": own.pkcs12, "JKS": own.jks}[kind]()
        self.trust_store = self.ca.cert if kind == "PEM" else self.ca.trust_store(kind)
        self.server = site.coordinator(1)
        self.server.configure([], {
            "secureClientPort": self.server.port, "ssl.keyStore.location": key_store,
            "ssl.keyStore.password": STORE_PASSWORD, "ssl.trustStore.location": self.trust_store, "ssl.trustStore.password": STORE_PASSWORD,
            "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory", "standaloneEnabled": None, "reconfigEnabled": None,
        }).start().wait_ready()

    def wait_for_refusal(self, reason):
        logs(self.server, "refused a TLS connection from 127.0.0.1", *reason)


def kazoo_with_pem_stores(site):
    setup = Setup(site, "PEM")

    def client(certificate):
        own = {"certfile": certificate.cert, "keyfile": certificate.key} if certificate else {}
        return KazooClient(setup.server.address, use_ssl=True, ca=setup.ca.cert, **own)

    alice = client(setup.alice)
    alice.start(DEADLINE_SECONDS)
    alice.create("/kazoo", b"x" * 500_000, acl=[make_acl("auth", "", all=True)])
    equal([(acl.id.scheme, acl.id.id) for acl in alice.get_acls("/kazoo")[0]], [("x509", SUBJECT)], "the creator's ACL")
    equal(len(alice.get("/kazoo")[0]), 500_000, "the data")
    alice.stop()
    for certificate, reason in setup.refused:
        refused = client(certificate)
        connected = refused.start_async()
        setup.wait_for_refusal(reason)
        check(not connected.is_set(), f"kazoo has connected despite {reason}")
        refused.stop()


def grpc_with_pem_stores(site):
    setup = Setup(site, "PEM")
    alice = old_grpc(setup.server.port, setup.ca, setup.alice)
    equal(identities(call(alice, who_am_i={})), {"ip:127.0.0.1", f"x509:{SUBJECT}"}, "the identities")
    for certificate, reason in setup.refused:
        equal(status_of(old_grpc(setup.server.port, setup.ca, certificate)), "UNAVAILABLE", f"a call despite {reason}")
        setup.wait_for_refusal(reason)
    equal(status_of(old_grpc(setup.server.port)), "UNAVAILABLE", "a plaintext call")


def curator_with_jks_stores(site):
    setup = Setup(site, "JKS")
    command = [*LIMITED, *JAVA, *probe("CuratorOverTls")]
    with subprocess.Popen([*command, f"localhost:{setup.server.port}", setup.trust_store, STORE_PASSWORD], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True, bufsize=1) as java:
        java.stdin.write(f"{setup.alice.pkcs12()}\nadmitted\n")
        equal(java.stdout.readline().strip(), f"{SUBJECT} 500000", "the creator's ACL and the data")
        for certificate, reason in setup.refused:
            java.stdin.write(f"{certificate.pkcs12() if certificate else ''}\n")
            setup.wait_for_refusal(reason)
            java.stdin.write("refused\n")
            equal(java.stdout.readline().strip(), "refused", f"Curator despite {reason}")


def zkcli_with_pkcs12_stores(site):
    setup = Setup(site, "PKCS12")
    key_store, address = replace(os.path.join(site.path, "client.p12"), setup.alice.pkcs12()), f"localhost:{setup.server.port}"
    properties = {"clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty", "client.secure": "true",
                  "ssl.keyStore.location": key_store, "ssl.keyStore.password": STORE_PASSWORD,
                  "ssl.trustStore.location": setup.trust_store, "ssl.trustStore.password": STORE_PASSWORD, "ssl.trustStore.type": "PKCS12"}
    # Debian's zookeeper.jar does not list all parts of Netty that TLS needs.
    jars = ":".join(f"/usr/share/java/{name}.jar"
                    for name in ("zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common"))
    flags = " ".join([*JVM_OPTIONS, "-cp", jars, *(f"-Dzookeeper.{key}={value}" for key, value in properties.items())])

    @contextlib.contextmanager
    def zkcli():
        with subprocess.Popen([*LIMITED, "/usr/share/zookeeper/bin/zkCli.sh", "-server", address], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1,
                              env={**os.environ, "CLIENT_JVMFLAGS": flags}) as process:
            try:
                yield process
            finally:
                process.terminate()

    with zkcli() as shell:
        shell.stdin.write("whoami\ncreate /shell\n")
        lines = []
        while "Created /shell" not in "".join(lines):
            lines.append(shell.stdout.readline())
            check(lines[-1] and "Exception" not in lines[-1], f"zkCli.sh printed {lines}")
        check(f"x509: {SUBJECT}\n" in lines, f"whoami printed {lines}")
    # A process for each: after a failed connection, the Netty client of 3.8.0 can hang instead of trying again.
    # A store without a key is a client without a certificate.
    for certificate, reason in setup.refused:
        replace(key_store, certificate.pkcs12() if certificate else setup.trust_store)
        with zkcli() as shell:
            setup.wait_for_refusal(reason)
            shell.terminate()
            check("SyncConnected" not in shell.stdout.read(), f"zkCli.sh has connected despite {reason}")


if __name__ == "__main__":
    sys.exit(main("secure-port-clients", [kazoo_with_pem_stores, grpc_with_pem_stores, curator_with_jks_stores, zkcli_with_pkcs12_stores]))
