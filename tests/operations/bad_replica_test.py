"""One replica's missing files, old disk, wrong clock or wrong default erase nothing on the others (B39 to B43)."""
import contextlib
import itertools
import json
import os
import shutil
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_requests import produce, produce_request
from tests.harness.kafka_wire import Connection, batch, errors
from tests.harness.pytest_suite import run_pytest
from tests.harness.wall_clock import clock_off_by

EIGHT_DAYS = 8 * 24 * 3600
QUICK_RETENTION = {"log.retention.check.interval.ms": 100}
RECORDS = [f"record-{number}-{'x' * 1000}" for number in range(60)]


def state(site, topic):
    return json.loads(site.synod("get", f"/brokers/topics/{topic}/partitions/0/state").stdout)


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def start_cluster(site, coordinators=1):
    site.start_ensemble(coordinators)
    site.start_brokers([1, 2, 3], QUICK_RETENTION)
    wait(lambda: "agreed.start" in site.synod("get", "/synod/features", code=None).stdout, "the feature is in force")


def fill(site, topic, *settings):
    """Writes several segments, and returns the preferred leader."""
    options = [word for setting in ("segment.bytes=10000", *settings) for word in ("--config", setting)]
    site.synod("topic", "create", topic, "--partitions", 1, "--replication-factor", len(site.brokers), *options)
    leader = site.broker(state(site, topic)["leader"])
    with Connection(leader.port) as connection:
        wait(lambda: not produce(connection, topic, records=batch(RECORDS[0].encode())), "the leader takes records")
        for record in RECORDS[1:]:
            assert not produce(connection, topic, records=batch(record.encode()))
    return leader


def segments(broker, topic):
    return sorted(Path(broker.data, f"{topic}-0").glob("*.log"))


def lead_again(site, broker, *topics):
    site.synod("broker", "wait", broker.id)
    site.synod("topic", "elect")
    wait(lambda: all(state(site, topic)["leader"] == broker.id for topic in topics), f"{broker.name} leads again")


def health(site):
    return site.synod("health", code=None).stdout


def losses(site):
    return [json.loads(line) for line in site.synod("--json", "loss", "list", code=None).stdout.splitlines()]


def assert_retention_runs_on(site, broker, prefix="expiring"):
    """A new topic that it leads expires twice, so it has also checked all its other topics."""
    for number in itertools.count():
        topic = f"{prefix}-{number}"
        if fill(site, topic, "retention.ms=1000") is broker:
            break
    wait(lambda: state(site, topic)["start_offset"] == len(RECORDS), "all records have expired")
    site.synod("produce", topic, "one more")
    wait(lambda: state(site, topic)["start_offset"] == len(RECORDS) + 1, "the last record has expired")
    wait(lambda: not any(segments(each, topic) for each in site.brokers.values()), "all replicas have deleted their segments")


def assert_the_others_keep_everything(site, broker):
    broker.stop(signal.SIGTERM)
    assert site.synod("consume", "orders", "--until-end").stdout.split() == RECORDS
    assert losses(site) == []


def test_a_replica_copies_its_missing_first_segments_again(site):
    start_cluster(site)
    victim = fill(site, "orders")
    victim.stop(signal.SIGTERM)
    for path in segments(victim, "orders")[:2]:
        path.unlink()
    victim.start().wait_ready()
    lead_again(site, victim, "orders")
    assert site.synod("consume", "orders", "--until-end").stdout.split() == RECORDS
    assert_the_others_keep_everything(site, victim)


@pytest.mark.parametrize(("coordinators", "seconds"), [(1, EIGHT_DAYS), (3, -EIGHT_DAYS)])
def test_a_wrong_clock_neither_hastens_nor_stops_expiry(site, coordinators, seconds):
    start_cluster(site, coordinators)
    victim = fill(site, "orders")
    clock = Path(site.path, "clock")
    victim.stop(signal.SIGTERM)
    with clock_off_by(seconds, clock):
        victim.start().wait_ready()
    lead_again(site, victim, "orders")
    warning = f"The clock of broker {victim.id} is 192h {'ahead of' if seconds > 0 else 'behind'}"
    wait(lambda: warning in health(site), "the broker has compared its clock with those of the others")
    assert_retention_runs_on(site, victim)
    clock_off_by(0, clock)
    wait(lambda: "clock" not in health(site), "health sees the corrected clock")
    clock_off_by(-seconds, clock)
    wait(lambda: f"The clock of broker {victim.id}" in health(site), "health sees the jump")
    assert_retention_runs_on(site, victim, "later")
    assert_the_others_keep_everything(site, victim)


def test_a_wrong_default_retention_deletes_nothing(site):
    start_cluster(site)
    victim = fill(site, "orders")
    victim.stop(signal.SIGTERM)
    victim.configure(site.coordinators.values(), {**QUICK_RETENTION, "log.retention.ms": 1}).start().wait_ready()
    lead_again(site, victim, "orders")
    assert f"Broker {victim.id} has log.retention.ms=1, but" in health(site)
    assert_retention_runs_on(site, victim)
    assert_the_others_keep_everything(site, victim)


def test_the_old_disk_of_a_sole_replica_is_a_possible_loss_and_a_crash_is_none(site):
    site.start_ensemble(1)
    [broker] = site.start_brokers([1])
    fill(site, "orders")
    broker.stop(signal.SIGKILL)
    copy = shutil.copytree(broker.data, Path(site.path, "copy"))
    broker.start().wait_ready()
    site.synod("produce", "orders", "later")
    assert losses(site) == []
    broker.stop(signal.SIGTERM)
    shutil.rmtree(broker.data)
    copy.rename(broker.data)
    broker.start().wait_ready()
    [loss] = wait(lambda: losses(site), "the loss is listed")
    assert (loss["kind"], loss["possible"]) == ("outdated-disk", True)


def write_without_replicas(site, name, stopped):
    """Returns the values that were acknowledged with acks=1. It tries each broker in turn."""
    acknowledged, numbers = [], itertools.count()
    for broker in itertools.takewhile(lambda _: not stopped.wait(0.001), itertools.cycle(site.brokers.values())):
        with contextlib.suppress(OSError), Connection(broker.port) as connection:
            while not stopped.is_set():
                value = f"{name}-{next(numbers)}"
                response = connection.ask("Produce", 9, **produce_request("orders", records=batch(value.encode()), acks=1))
                if response is None or errors(response):
                    break
                acknowledged.append(value)
    return acknowledged


def test_rolling_restarts_lose_no_record_with_acks_1(site):
    start_cluster(site)
    site.synod("topic", "create", "orders", "--partitions", 1, "--replication-factor", 3)
    stopped = threading.Event()
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_without_replicas, site, name, stopped) for name in "ab"]
        try:
            for broker in list(site.brokers.values()) * int(os.environ.get("SYNOD_ROLLING_RESTARTS", "10")):
                site.synod("broker", "maintenance", broker.id)
                broker.stop(signal.SIGTERM)
                broker.start().wait_ready()
                site.synod("broker", "wait", broker.id)
                site.synod("broker", "maintenance", broker.id, "--end")
        finally:
            stopped.set()
    acknowledged = {value for writer in writers for value in writer.result()}
    assert state(site, "orders")["leader_epoch"] >= 3 and len(acknowledged) > 100
    site.synod("produce", "orders", "last")  # commits all before it
    assert acknowledged - set(site.synod("consume", "orders", "--until-end").stdout.split()) == set()
    assert losses(site) == []


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
