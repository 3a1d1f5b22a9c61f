"""What the tests of `synod-coordinator --import-zookeeper` share."""
import contextlib
import hashlib
from pathlib import Path

from tests.harness.coordinator_clients import ZooKeeper
from tests.harness.hosts import check, equal, eventually, run
from tests.harness.zookeepers import SUPER_SETTINGS
from tests.migration.trees import Load, assert_same, connect, connected, fill, picture

SETTINGS = {**SUPER_SETTINGS, "maxSessionTimeout": 60000}
# Snapshots are frequent, so that they are written while the tree changes.
FUZZY = {"snapCount": 60, "forceSync": "no"}


def fingerprint(*directories):
    """Names, contents and modification times of everything below the directories."""
    paths = [path for directory in map(Path, directories) for path in (directory, *directory.rglob("*"))]
    return {path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest()) for path in paths}


def import_files(target, *sources, options=(), code=0):
    """Imports ZooKeeper servers or directories into a coordinator, checks that they stay as they are, and returns the output."""
    words = []
    for source in sources:
        words += ["--import-zookeeper", getattr(source, "data", source)]
        if hasattr(source, "data") and source.log_data != source.data:
            words += ["--zookeeper-log-dir", source.log_data]
    before = fingerprint(*words[1::2])
    done = run("synod-coordinator", *words, *options, target.config, code=code)
    check(fingerprint(*words[1::2]) == before, "the source is unchanged")
    return done.stdout + done.stderr


def says(output, *phrases):
    check(all(phrase in output for phrase in phrases), f"expected {phrases} in:\n{output}")


@contextlib.contextmanager
def handshake(port, session=(0, bytes(16)), last_zxid=0, timeout_ms=60000):
    """Yields the granted (id, password), or None if the session has expired. It is not closed, as after a lost connection."""
    with ZooKeeper(port, session=session[0], password=session[1], zxid=last_zxid, timeout=timeout_ms) as client:
        yield (client.session, client.password) if client.timeout > 0 else None


class Source:
    """Fills a running ZooKeeper, and writes to it until its servers are killed in the middle of the load."""

    def __init__(self, zookeeper, extended=True, writes=600):
        self.zookeeper = zookeeper
        self.owner = connect(zookeeper.servers[-1].address, timeout=60)
        fill(self.owner, extended=extended)
        self.session = self.owner.client_id
        # Enough znodes that writes overlap the writing of a snapshot.
        self.owner.create("/ballast")
        for batch in range(3):
            multi = self.owner.transaction()
            for number in range(200):
                multi.create(f"/ballast/{batch}-{number}", bytes(1000))
            multi.commit()
        self.load = Load(zookeeper.connect_string())
        self.load.wait_for(writes)

    def leave_behind(self, server):
        """Kills a follower. One that the quorum does not need can apply a write before it logs it, so its log must catch up first."""
        self.load.close()
        self.owner.create("/last-of-the-follower")
        logs = Path(server.log_data, "version-2")
        eventually(lambda: any(b"/last-of-the-follower" in log.read_bytes() for log in logs.glob("log.*")), "the follower logs the write")
        server.stop()
        self.load = Load(self.zookeeper.connect_string(), seed=2)
        self.load.wait_for(100)

    def kill(self):
        self.zookeeper.stop()
        for client in (self.owner, self.load.client):
            client.stop()
        self.load.stop()

    def compare(self, server, coordinator):
        """Restarts ZooKeeper on its files, with `server` in its first quorum; the coordinator must show the same tree."""
        # Each side is read right after its start, before the sessions of the load expire there.
        with connected(coordinator.address) as ours:
            found = picture(ours)
            check(len(found) > 650, f"only {len(found)} znodes are compared")
            equal(ours.create("/kinds/queue/item-", sequence=True), "/kinds/queue/item-0000000007", "the next sequential name")
            last = max(max(stat.mzxid, stat.pzxid) for _, _, stat in found.values())
            step = ours.exists("/kinds/queue").pzxid - last
            check(0 < step < 1000, f"the zxid continues from {last:x}, but moved by {step}")
        with handshake(coordinator.port, self.session, last) as resumed:
            equal(resumed, self.session, "the resumed session")
        with connected(coordinator.address, client_id=self.session) as client:
            equal(client.exists("/kinds/ephemeral").ephemeralOwner, client.client_id[0], "the owner of the ephemeral znode")
        with connected(coordinator.address) as client:
            eventually(lambda: client.exists("/kinds/ephemeral") is None, "the ephemeral znode ends with its session")
        others = [other for other in self.zookeeper.servers if other is not server]
        # After a DIFF, a 3.8.0 follower can acknowledge a transaction before NEWLEADER, and the quorum then fails to form again and again.
        self.zookeeper.settings["forceSnapshotSync"] = "true"
        for started in [member.start() for member in [server, *others[-1:]]]:
            started.wait_ready()
        with connected(server.address) as theirs:
            expected = picture(theirs)
            if theirs.exists("/zookeeper/config") is None:  # 3.4: Synod's is one more child
                data, acl, stat = expected["/zookeeper"]
                expected["/zookeeper"] = (data, acl, stat._replace(numChildren=stat.numChildren + 1, cversion=stat.cversion - 1))
        assert_same(expected, found)
        self.zookeeper.stop()
