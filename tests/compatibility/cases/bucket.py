"""A bucket that holds both kinds of backup under one prefix: the ensemble's log archive, and a topic backup.

The release writes it to Garage, a real S3 server. The archive has each object as the file backups/bucket/KEY, and no server's data.
stored_bucket_test.py checks it, because stored_data_test.py must run without Garage.
"""
import contextlib
import re
import shutil
import subprocess
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics, stored_znodes
from tests.compatibility.cases import backup, topic_backup
from tests.compatibility.harness import TIMEOUT, attempt, check, eventually
from tests.compatibility.stored_znodes import IN_SNAPSHOT, OWNER, connect, synod_command, synod_json
from tests.harness.garage import Garage

SINCE = (0, 4)
SERVERS, BROKERS = 1, 1
SETTINGS, BROKER_SETTINGS = {}, stored_topics.BROKER_SETTINGS
OBJECTS = "backups/bucket"


@contextlib.contextmanager
def empty_bucket(directory):
    """Yields (Garage, a function from a prefix to the arguments that name it as a store)."""
    garage, file = Garage(directory / "garage"), directory / "store.properties"
    try:
        file.touch(0o600)
        # The programs that restore run at the time when the data was written, and Garage at today's.
        file.write_text(garage.settings() + "correct.clock.skew=true\n")
        yield garage, lambda prefix: (f"s3://backups/{prefix}", "--store-config", file)
    finally:
        garage.stop()


def keys(garage):
    return re.findall("<Key>(.*?)</Key>", garage.curl("?list-type=2"))


def _write_archive(release, cluster, store):
    def verifies():
        return attempt(*synod_command(cluster, "backup", "--verify", *store)).returncode == 0

    with connect(release, cluster, 1, OWNER) as owner:
        stored_znodes.write_nodes(owner, IN_SNAPSHOT)
        with subprocess.Popen(synod_command(cluster, "backup", "--follow", *store, "--upload-every", "1s"),
                              stdout=subprocess.DEVNULL) as archiver:
            try:
                eventually(verifies, "the archiver has uploaded its backup", TIMEOUT)
                points = backup.write_archive_points(release, cluster, owner)
                end = int(owner.do(sync={"path": "/"})["zxid"])
                eventually(lambda: synod_json(cluster, "backup", "--verify", *store)[0]["last_zxid"] >= end, f"zxid {end} is uploaded",
                           TIMEOUT)
            finally:
                archiver.terminate()
    return points


def write(release, cluster, *options):
    """Both backups get the `options`."""
    directory = Path(cluster.data)
    with empty_bucket(directory) as (garage, store):
        expected = {"topic_points": topic_backup.write_points(cluster, *store("prod"), *options)}
        cluster.kill_broker(1, "TERM")
        expected["ensemble_points"] = _write_archive(release, cluster, (*store("prod"), *options))
        found = keys(garage)
        for key in found:
            garage.curl(f"/{key}", "--create-dirs", "--output", directory / OBJECTS / key)
    check(sum(".log/" in key for key in found) > 1, f"the log is not in several parts: {found}")
    expected["lineage_id"] = stored_ensemble.status(release, cluster, 1)["ensemble_id"]
    cluster.crash_servers()
    shutil.rmtree(cluster.server_data(1) / "synod")
    shutil.rmtree(cluster.broker_data(1))
    return expected
