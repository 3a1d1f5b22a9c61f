"""Small stored clusters, each in a state that the main one does not reach: releases/COMMIT/NAME.tar.xz for each module in cases/.

A case has:
    SINCE                                       the first release that can write it; every later one must have it. Until it is recorded,
                                                the current programs write the case for each test run
    SERVERS, BROKERS, SETTINGS, BROKER_SETTINGS the cluster to start
    write(release, cluster)                     brings it into that state and stops it; returns what to expect, as JSON values
    compare(test, release, cluster, expected)   checks the unpacked cluster with the current programs
    damaged(test, release, cluster, expected)   optional: damages the unpacked cluster, and shows that a check of compare() then fails

The cases in BUCKETS have neither of the last two: stored_bucket_test.py checks them.
"""
import json
import time

from tests.compatibility import stored_cluster, stored_files
from tests.compatibility.cases import (
    absent_broker,
    backup,
    bucket,
    consumer_group,
    diverged,
    encrypted_bucket,
    encrypted_store,
    keeper,
    kept_topic,
    limits,
    link,
    link_changes,
    log_directories,
    losses,
    maintenance,
    membership,
    migrated,
    outage,
    profiles,
    recovering,
    restored,
    secured,
    set_aside,
    settings,
    share_group,
    topic_backup,
    transactions,
    write_ahead_log,
)
from tests.compatibility.harness import Cluster

CASES = {case.__name__.rpartition(".")[2]: case for case in (
    membership, restored, migrated, backup, secured, maintenance, recovering,
    transactions, consumer_group, log_directories, settings, absent_broker,
    write_ahead_log, link, kept_topic, set_aside, topic_backup, bucket,
    share_group, limits, keeper, losses, diverged, outage, link_changes, encrypted_store, encrypted_bucket, profiles)}
# They need Garage.
BUCKETS = ("bucket", "encrypted_bucket")


def record(release, name, directory, archives=None):
    """Writes NAME.tar.xz into `archives`, by default the release's directory."""
    case = CASES[name]
    cluster = Cluster(directory, stored_cluster.BASE_PORT, case.SERVERS, case.BROKERS, {**stored_cluster.SETTINGS, **case.SETTINGS},
                      case.BROKER_SETTINGS)
    try:
        cluster.up()
        expected = {**case.write(release, cluster), "written_at": time.time()}
    finally:
        cluster.down()
    (directory / "expected.json").write_text(json.dumps(expected, indent=1, sort_keys=True))
    stored_files.pack(directory, (archives or release) / f"{name}.tar.xz")


def unpack(release, name, directory):
    """Returns (the cluster, not started; what write() returned)."""
    cluster = stored_files.unpack(release / f"{name}.tar.xz", directory)
    return cluster, json.loads((directory / "expected.json").read_text())
