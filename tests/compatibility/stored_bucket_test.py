"""Uploads the bucket that each release recorded (cases/bucket.py) to Garage, and restores from it with the current programs.

The ensemble is restored to a zxid, to a time and to the end of its archive. The topic is restored to both its points, in a new cluster.
Each must equal what clients read when it was backed up. The same checks must fail when an object is missing.
As in stored_data_test.py, the programs' wall clock is set to one hour after the data was written.
"""
import shutil
import sys
from pathlib import Path

import pytest

from tests import BUILD
from tests.compatibility import stored_cases, stored_cluster
from tests.compatibility.cases import backup, bucket, topic_backup
from tests.compatibility.harness import HOUR, Cluster, releases, wall_clock
from tests.compatibility.stored_znodes import synod
from tests.harness.pytest_suite import run_pytest


class Stored:
    """A release's bucket, in a running Garage."""

    def __init__(self, release, directory, garage, store):
        self.release, self.garage, self.store = release, garage, store
        self.cluster, self.expected = stored_cases.unpack(release, "bucket", directory)
        self.objects = directory / bucket.OBJECTS / "prod"

    def upload(self, prefix, without=None):
        """Returns the arguments that name the store."""
        for path in self.objects.rglob("*"):
            if path.is_file() and path != without:
                self.garage.curl(f"/{prefix}/{path.relative_to(self.objects)}", "--upload-file", path)
        return self.store(prefix)

    def an_hour_later(self, cluster):
        return wall_clock(BUILD / "lib/libwall_clock.so", cluster, self.expected["written_at"] + HOUR)

    def check_ensemble(self, store):
        archive = Path(self.cluster.data) / backup.ARCHIVE
        shutil.rmtree(archive, ignore_errors=True)
        with self.an_hour_later(self.cluster):
            synod(self.cluster, "backup", *store, "--download", archive)
            for point in self.expected["ensemble_points"].values():
                backup.check_restore(self.release, self.cluster, point, self.expected["lineage_id"])


@pytest.fixture(name="stored", scope="module", params=releases(bucket.SINCE), ids=lambda release: release.name)
def stored_bucket(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("bucket")
    with bucket.empty_bucket(directory) as (garage, store):
        yield Stored(request.param, directory / "stored", garage, store)


@pytest.fixture(name="cluster")
def new_cluster(stored, tmp_path):
    cluster = Cluster(tmp_path, stored_cluster.BASE_PORT, 1, 1, stored_cluster.SETTINGS, bucket.BROKER_SETTINGS)
    with stored.an_hour_later(cluster):
        cluster.up()
        yield cluster


def test_ensemble_is_restored_to_every_point(stored):
    stored.check_ensemble(stored.upload("ensemble"))


def test_missing_part_of_the_log_is_noticed(stored):
    store = stored.upload("lacks-part", without=min(stored.objects.glob("ensemble/*/*.log/*")))
    with pytest.raises(AssertionError, match="missing or truncated"):
        stored.check_ensemble(store)


def test_topic_is_restored_to_every_point(stored, cluster):
    store = stored.upload("topics")
    synod(cluster, "topic", "backup", *store, "--verify")
    for name, point in stored.expected["topic_points"].items():
        topic_backup.check_restore(cluster, name, point, *store)


def test_missing_restore_point_is_noticed(stored, cluster):
    store = stored.upload("lacks-point", without=max(stored.objects.glob("points/*")))
    with pytest.raises(AssertionError, match="topic second"):
        topic_backup.check_restore(cluster, "second", stored.expected["topic_points"]["second"], *store)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
