"""A backup and a log archive, with the tree as it was at the backup, at two points within the archive, and at its end."""
import json
import shutil
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_znodes
from tests.compatibility.harness import TIMEOUT, equal, eventually, program, run, same
from tests.compatibility.stored_znodes import IN_LOG, IN_SNAPSHOT, OWNER, connect, synod, synod_command

SINCE = (0, 2)
SERVERS, BROKERS = 1, 0
SETTINGS, BROKER_SETTINGS = {}, {}
FILE, ARCHIVE = "backups/synod.backup", "backups/archive"
GAP = 1000


def _kept(znodes, gap=0):
    """What a restore keeps of each znode, and the version without the gap. /zookeeper has rules of its own."""
    return {path: {**znode, "stat": {name: znode["stat"].get(name) for name in ("czxid", "ctime_ms", "mtime_ms")},
                   "version": znode["stat"].get("version", 0) - gap}
            for path, znode in znodes.items() if path.startswith((IN_SNAPSHOT, IN_LOG))}


def _verified(path):
    """The report of --verify, without the path."""
    return {**json.loads(run(program("synod"), "--json", "backup", "--verify", path)), "file": None}


def _point(release, cluster, source, *options):
    return {"source": source, "options": options, "znodes": _kept(stored_ensemble.tree(release, cluster))}


def write_archive_points(release, cluster, owner):
    """Writes while an archiver runs. Returns {name: {the arguments of --restore, the znodes to expect}}."""
    def point(*options):
        return _point(release, cluster, ARCHIVE, *options)

    points = {}
    stored_znodes.write_nodes(owner, IN_LOG)
    zxid = owner.do(create={"path": IN_LOG + "/at-zxid"})["result"]["stat"]["czxid"]
    points["a zxid of the archive"] = point("--to-zxid", hex(int(zxid)))
    written = int(owner.do(create={"path": IN_LOG + "/at-time"})["result"]["stat"]["ctime_ms"]) / 1000
    # A whole second, with a margin to the writes on both sides.
    between = int(written) + 2
    points["a time of the archive"] = point("--to-time", datetime.fromtimestamp(between, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"))
    eventually(lambda: time.time() > between + 1, "the clock passes the chosen time", TIMEOUT)
    owner.do(delete={"path": IN_LOG + "/at-zxid", "version": 0})
    points["the end of the archive"] = point()
    return points


def write(release, cluster):
    file, archive = Path(cluster.data) / FILE, Path(cluster.data) / ARCHIVE
    file.parent.mkdir()
    with connect(release, cluster, 1, OWNER) as owner:
        stored_znodes.write_nodes(owner, IN_SNAPSHOT)
        synod(cluster, "backup", file)
        with subprocess.Popen(synod_command(cluster, "backup", "--follow", archive), stdout=subprocess.DEVNULL) as archiver:
            try:
                eventually(lambda: list(archive.glob("*.log")), "the archiver has taken its backup", TIMEOUT)
                points = {"the backup": _point(release, cluster, FILE), **write_archive_points(release, cluster, owner)}
                end = int(owner.do(sync={"path": "/"})["zxid"])
                eventually(lambda: _verified(archive)["last_zxid"] >= end, f"zxid {end} is archived", TIMEOUT)
            finally:
                archiver.terminate()
    lineage = stored_ensemble.status(release, cluster, 1)["ensemble_id"]
    cluster.crash_servers()
    shutil.rmtree(cluster.server_data(1) / "synod")
    return {"points": points, "lineage_id": lineage, "verified": {FILE: _verified(file), ARCHIVE: _verified(archive)}}


def _check_verify(cluster, expected):
    for source, want in expected["verified"].items():
        found = _verified(Path(cluster.data) / source)
        same({name: found.get(name) for name in want}, want, f"the report on {source}")


def check_restore(release, cluster, point, lineage):
    stored_ensemble.offline(cluster, 1, "--restore", Path(cluster.data) / point["source"], *point["options"], "--fence-wait", 0,
                            "--counter-gap", GAP)
    try:
        cluster.start_servers()
        same(_kept(stored_ensemble.tree(release, cluster), GAP), point["znodes"], "restored znodes")
        equal(stored_ensemble.status(release, cluster, 1)["lineage_id"], lineage, "lineage")
    finally:
        cluster.kill(1)
        shutil.rmtree(cluster.server_data(1) / "synod")


def compare(test, release, cluster, expected):
    test("the backup and the archive pass --verify", _check_verify, cluster, expected)
    for name, point in expected["points"].items():
        test(f"{name} is restored", check_restore, release, cluster, point, expected["lineage_id"])
