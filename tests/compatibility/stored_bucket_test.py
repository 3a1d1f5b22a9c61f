"""Uploads the plain and the encrypted bucket that each release recorded to Garage, and restores from them with the current programs.

The ensemble is restored to a zxid, to a time and to the end of its archive. The topic is restored to both its points, in a new cluster.
Each must equal what clients read when it was backed up. The same checks must fail when an object is missing.
As in stored_data_test.py, the programs' wall clock is set to one hour after the data was written.
"""
import re
import shutil
import sys
from pathlib import Path

import pytest

from tests import BUILD
from tests.compatibility import stored_cases, stored_cluster
from tests.compatibility.cases import backup, bucket, encrypted_store, topic_backup
from tests.compatibility.harness import HOUR, Cluster, releases, wall_clock
from tests.compatibility.stored_znodes import synod
from tests.harness.pytest_suite import run_pytest


class Stored:
    """A release's bucket, in a running Garage."""

    def __init__(self, release, name, directory, garage, store):
        self.release, self.garage, self.store = release, garage, store
        self.cluster, self.expected = stored_cases.unpack(release, name, directory)
        self.objects = directory / bucket.OBJECTS / "prod"
        encrypted = name == "encrypted_bucket"
        self.options = ("--key-file", directory / encrypted_store.KEY_FILE) if encrypted else ()
        self.backups = self.objects / encrypted_store.FOLDER if encrypted else self.objects

    def upload(self, prefix, without=None, rename=str):
        """Returns the arguments that name the store."""
        for path in self.objects.rglob("*"):
            if path.is_file() and path != without:
                self.garage.curl(f"/{prefix}/{rename(path.relative_to(self.objects))}", "--upload-file", path)
        return (*self.store(prefix), *self.options)

    def an_hour_later(self, cluster):
        return wall_clock(BUILD / "lib/libwall_clock.so", cluster, self.expected["written_at"] + HOUR)

    def check_ensemble(self, store):
        archive = Path(self.cluster.data) / backup.ARCHIVE
        shutil.rmtree(archive, ignore_errors=True)
        with self.an_hour_later(self.cluster):
            synod(self.cluster, "backup", *store, "--download", archive)
            for point in self.expected["ensemble_points"].values():
                backup.check_restore(self.release, self.cluster, point, self.expected["lineage_id"])


ARCHIVES = [(release, name) for name in stored_cases.BUCKETS for release in releases(stored_cases.CASES[name].SINCE)]
# They have the object ensemble/history. An encrypted object cannot be renamed.
WITH_HISTORY = [(release, "bucket") for release in releases((0, 5))]


def archive_id(archive):
    return f"{archive[0].name}-{archive[1]}"


@pytest.fixture(name="stored", scope="module", params=ARCHIVES, ids=archive_id)
def stored_bucket(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("bucket")
    with bucket.empty_bucket(directory) as (garage, store):
        yield Stored(*request.param, directory / "stored", garage, store)


@pytest.fixture(name="cluster")
def new_cluster(stored, tmp_path):
    cluster = Cluster(tmp_path, stored_cluster.BASE_PORT, 1, 1, stored_cluster.SETTINGS, bucket.BROKER_SETTINGS)
    with stored.an_hour_later(cluster):
        cluster.up()
        yield cluster


def test_ensemble_is_restored_to_every_point(stored):
    stored.check_ensemble(stored.upload("ensemble"))


def test_missing_part_of_the_log_is_noticed(stored):
    store = stored.upload("lacks-part", without=min(stored.backups.glob("ensemble/*/*.log/*")))
    with pytest.raises(AssertionError, match="missing or truncated"):
        stored.check_ensemble(store)


@pytest.mark.parametrize("stored", WITH_HISTORY, ids=archive_id, indirect=True)
def test_history_shows_that_the_newest_parts_are_missing(stored):
    def earlier(key):
        return re.sub(r"-(\d+)-(more|end)$", lambda part: f"-{int(part[1]) - HOUR * 1000}-{part[2]}", str(key))

    with pytest.raises(AssertionError, match="the archive had reached"):
        stored.check_ensemble(stored.upload("older-parts", rename=earlier))


def test_topic_is_restored_to_every_point(stored, cluster):
    store = stored.upload("topics")
    synod(cluster, "topic", "backup", *store, "--verify")
    for name, point in stored.expected["topic_points"].items():
        topic_backup.check_restore(cluster, name, point, *store)


def test_missing_restore_point_is_noticed(stored, cluster):
    store = stored.upload("lacks-point", without=max(stored.backups.glob("points/*")))
    with pytest.raises(AssertionError, match="topic second"):
        topic_backup.check_restore(cluster, "second", stored.expected["topic_points"]["second"], *store)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
