"""Makes a release's stored cluster with that release's programs, and unpacks it again."""
import json
import lzma
import time

from kazoo.client import KazooClient

from tests.compatibility import stored_files, stored_topics, stored_znodes
from tests.compatibility.harness import TIMEOUT, Cluster, check, eventually
from tests.compatibility.kafka_client import Kafka
from tests.compatibility.stored_znodes import IN_LOG, IN_SNAPSHOT, OWNER, SESSION_MS, SUPER, connect, synod

BASE_PORT = 12400
SETTINGS = {"preAllocSize": 1024, "diskReserveMb": 1, "maxSessionTimeout": SESSION_MS,
            "DigestAuthenticationProvider.superDigest": stored_znodes.digest(SUPER)}


def _write_half(release, cluster, root, client, expected):
    client.start(TIMEOUT)
    with connect(release, cluster, 1, OWNER) as owner:
        expected["next_sequential"][root] = stored_znodes.write_nodes(owner, root)
        expected["grpc_sessions"].append(stored_znodes.write_grpc_session(owner, root))
    expected["zookeeper_sessions"].append(stored_znodes.write_zookeeper_session(client, root))


def _fill(release, cluster, clients):
    expected = {"next_sequential": {}, "grpc_sessions": [], "zookeeper_sessions": [], "servers": {}}
    with connect(release, cluster, 1) as first:
        start = int(first.do(sync={"path": "/"})["zxid"])
        _write_half(release, cluster, IN_SNAPSHOT, clients[0], expected)
        expected.update(stored_topics.write(Kafka(cluster)))
        stored_znodes.take_snapshots(release, cluster, cluster.ids())
        _write_half(release, cluster, IN_LOG, clients[1], expected)
        first.do(set_data={"path": IN_SNAPSHOT + "/a/b/c", "version": 0})
        first.do(delete={"path": IN_SNAPSHOT + "/by-multi", "version": 0})

        cluster.kill_broker(1, "TERM")
        cluster.kill_broker(2, "KILL")
        cluster.kill_broker(3, "KILL")
        sessions = len(expected["grpc_sessions"]) + len(expected["zookeeper_sessions"])
        eventually(lambda: int(first.ensemble("Status")["sessions"]) == sessions, "the brokers' sessions have ended", TIMEOUT)
        export = synod(cluster, "export", IN_SNAPSHOT)
        lines = [line for line in export.splitlines(True) if line.startswith("{")]  # without the summary on standard error
        (release / "export.jsonl.xz").write_bytes(lzma.compress("".join(lines).encode()))
        end = int(first.do(sync={"path": "/"})["zxid"])
        with connect(release, cluster, 1, None) as anonymous:
            expected["history"] = {"after": start, "until": end, "super": first.events(start, end),
                                   "anonymous": anonymous.events(start, end)}
        check(0 < len(expected["history"]["anonymous"]) < len(expected["history"]["super"]), "ACLs hide no event; write protected nodes")
        expected["znodes"] = first.tree("/")
    for server in cluster.ids():
        with connect(release, cluster, server) as connection:
            connection.do(sync={"path": "/"})
            status = connection.ensemble("Status")
        check(0 < int(status["snapshot_index"]) < int(status["last_index"]), f"server {server} lacks a snapshot or a log after it")
        expected["servers"][server] = {name: status[name] for name in ("ensemble_id", "storage_id", "snapshot_index", "last_index")}
    cluster.crash_servers()
    expected["written_at"] = time.time()
    return expected


def record(release, directory):
    """Writes cluster.tar.xz, expected.json.xz and export.jsonl.xz into `release`."""
    cluster = Cluster(directory, BASE_PORT, settings=SETTINGS, broker_settings=stored_topics.BROKER_SETTINGS)
    clients = [KazooClient(cluster.hosts(), timeout=SESSION_MS / 1000) for _ in range(2)]
    try:
        cluster.up()
        expected = _fill(release, cluster, clients)
    finally:
        for client in clients:
            client.stop()
        cluster.down()
    stored_files.pack(directory, release / "cluster.tar.xz")
    (release / "expected.json.xz").write_bytes(lzma.compress(json.dumps(expected, indent=1, sort_keys=True).encode()))


def unpack(release, directory):
    """Returns (the cluster, not started; what its clients recorded)."""
    expected = json.loads(lzma.decompress((release / "expected.json.xz").read_bytes()))
    return stored_files.unpack(release / "cluster.tar.xz", directory), expected
