"""ZooKeeper's clients with SASL, for the suites of DIGEST-MD5 and Kerberos: kazoo, zkCli.sh and Curator."""
import contextlib
import logging
import os
import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError, ConnectionClosedError

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.java import JAVA, JVM_OPTIONS, probe

PROVIDER = {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
AUTH_FAILED, SASL_REQUIRED = "AuthFailed", "SessionClosedRequireSaslAuth"

logging.getLogger("kazoo").setLevel(logging.CRITICAL + 1)


def write_jaas(site, name, **sections):
    path = os.path.join(site.path, name)
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{section} {{\n  {entry}\n}};\n" for section, entry in sections.items())
    return path


def digest_server(site, **users):
    """The settings of a server with these users and passwords."""
    options = " ".join(f'"user_{user}"="{password}"' for user, password in users.items())
    return {**PROVIDER, "java.security.auth.login.config": write_jaas(site, "server.jaas", Server=f"{DIGEST_MODULE} {options};")}


def digest(user, password):
    return {"mechanism": "DIGEST-MD5", "username": user, "password": password}


@contextlib.contextmanager
def kazoo(hosts, sasl=None, **options):
    client = KazooClient(hosts, timeout=10, sasl_options=sasl, **options)
    try:
        client.start(DEADLINE_SECONDS)
        yield client
    finally:
        client.stop()
        client.close()


def check_kazoo_is_refused(hosts, sasl, **options):
    """It gets a session, and gives up for good when the login fails."""
    client, states = KazooClient(hosts, timeout=10, sasl_options=sasl, **options), []
    client.add_listener(states.append)
    try:
        client.start_async()
        eventually(lambda: states == ["CONNECTED", "LOST"], "kazoo is refused", DEADLINE_SECONDS)
        raises((AuthFailedError, ConnectionClosedError), client.exists, "/")
    finally:
        client.stop()
        client.close()


def raises(kind, call, *arguments, **options):
    try:
        result = call(*arguments, **options)
    except kind:
        return
    raise AssertionError(f"expected {kind}, but got {result!r}")


def zkcli(host, flags, *command):
    """What zkCli.sh prints for one command."""
    done = subprocess.run(["/usr/share/zookeeper/bin/zkCli.sh", "-server", host, *command], stdin=subprocess.DEVNULL, text=True,
                          env={**os.environ, "CLIENT_JVMFLAGS": " ".join([*JVM_OPTIONS, *flags])}, capture_output=True,
                          timeout=2 * DEADLINE_SECONDS, check=False)
    return done.stdout + done.stderr


def curator(host, flags, *sections):
    """Logs in with each section of the JAAS file; see SaslProbe.java. Returns the outcome by section."""
    done = subprocess.run([*JAVA, *flags, *probe("SaslProbe"), host, *sections],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * DEADLINE_SECONDS, check=False)
    check(done.returncode == 0, f"SaslProbe failed:\n{done.stdout}{done.stderr}")
    return dict(line.split(" ", 1) for line in done.stdout.splitlines())


def identities(session):
    """By whoAmI, without the address; the error if it is refused; None if the connection is closed."""
    with contextlib.suppress(BrokenPipeError, ConnectionResetError):
        found = session.who_am_i()
        return found if isinstance(found, str) else [each for each in found if not each.startswith("ip:")]
    return None
