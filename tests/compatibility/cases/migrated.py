"""An ensemble that was imported from the files of a real ZooKeeper (state-machine version 5).

Its log also holds the commands of `synod import --from-zookeeper`, which set versions and times.
"""
import contextlib
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from tests.compatibility import stored_ensemble, stored_znodes
from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, equal, same
from tests.compatibility.stored_znodes import OWNER, SESSION_MS, connect, synod
from tests.harness.ensemble import Ensemble

SINCE = (0, 2)
SERVERS, BROKERS = 1, 0
SETTINGS, BROKER_SETTINGS = {}, {}
ROOT, COPY = "/from-zookeeper", "/copied"
NODES = {"": b"root", "/null": None, "/empty": b"", "/binary": bytes(range(256)), "/größe 日本語": b"text", "/queue": b""}


@contextlib.contextmanager
def _session(hosts):
    client = KazooClient(hosts, timeout=SESSION_MS / 1000, auth_data=[("digest", OWNER)])
    client.start(TIMEOUT)
    try:
        yield client
    finally:
        client.stop()


def _fill(client):
    for path, data in NODES.items():
        client.create(ROOT + path, data)
    client.create(ROOT + "/protected", b"secret")
    client.set_acls(ROOT + "/protected", [make_digest_acl(*OWNER.split(":"), all=True)])
    for data in (b"second", b"third"):
        client.set(ROOT, data)
    client.delete([client.create(ROOT + "/queue/item-", sequence=True) for _ in range(3)][-1])


def _read(client, paths):
    """What a client sees of each znode: data, Stat and ACL."""
    return {path: [encoded(client.get(path)[0]), list(client.exists(path)), [[one.perms, *one.id] for one in client.get_acls(path)[0]]]
            for path in paths}


def write(release, cluster):
    zookeeper = Ensemble("zookeeper", Path(cluster.data).with_name("zookeeper"), cluster.base_port + 50, 1,
                         {"maxSessionTimeout": SESSION_MS, "preAllocSize": 64})
    try:
        zookeeper.up()
        with _session(zookeeper.hosts()) as client:
            _fill(client)
            session = stored_znodes.write_zookeeper_session(client, ROOT)
            seen = _read(client, [ROOT, *(f"{ROOT}/{name}" for name in client.get_children(ROOT))])
            zookeeper.kill(1)
    finally:
        zookeeper.down()
    cluster.crash_servers()
    stored_ensemble.offline(cluster, 1, "--rejoin")
    stored_ensemble.offline(cluster, 1, "--import-zookeeper", Path(zookeeper.data) / "server-1" / "data")
    cluster.start_servers()
    try:
        zookeeper.up()
        synod(cluster, "import", "--from-zookeeper", zookeeper.hosts() + ROOT, "--zookeeper-auth", f"digest:{OWNER}", "--into", COPY)
    finally:
        zookeeper.down()
    expected = stored_ensemble.freeze(release, cluster, sessions=1)
    equal(expected["servers"][1]["state_machine_version"], 5, "state-machine version")
    equal(expected["znodes"][COPY]["stat"]["version"], 2, f"version of {COPY}")
    return {"in_zookeeper": seen, "grpc_sessions": [], "zookeeper_sessions": [session], **expected}


def _check_as_in_zookeeper(cluster, expected):
    with _session(cluster.hosts()) as client:
        same(_read(client, expected["in_zookeeper"]), expected["in_zookeeper"], "znodes")


def _check_counters(release, cluster):
    with connect(release, cluster, 1) as connection:
        for prefix in (f"{root}/queue/item-" for root in (ROOT, COPY)):
            equal(connection.do(create={"path": prefix, "mode": "PERSISTENT_SEQUENTIAL"})["result"]["path"], f"{prefix}{3:010}", "name")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        test("the znodes are as ZooKeeper served them", _check_as_in_zookeeper, cluster, expected)
        test("sequence counters continue from ZooKeeper's", _check_counters, release, cluster)
        test("ZooKeeper's session resumes", stored_znodes.check_sessions, release, cluster, 1, expected)
        test("the closed session loses its ephemeral", stored_znodes.check_closing, release, cluster, expected)
