"""A record survives while any replica has it (B44 to B46). SYNOD_REPAIR_ROUNDS sets the number of rounds of damage."""
import contextlib
import itertools
import json
import os
import random
import signal
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import BIN
from tests.harness.coordinator_clients import await_audit
from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_requests import acquired, produce_request, share_request
from tests.harness.kafka_wire import Connection, batch, errors
from tests.harness.pytest_suite import run_pytest

ROUNDS = int(os.environ.get("SYNOD_REPAIR_ROUNDS", "100"))
TOPIC = "orders"
CORRUPT_MESSAGE = 2


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def state(site):
    return json.loads(site.synod("get", f"/brokers/topics/{TOPIC}/partitions/0/state").stdout)


def start_cluster(site, *options, settings=None, replicas=3, ensemble=None):
    site.start_ensemble(1, ensemble)
    site.start_brokers([1, 2, 3], settings)
    wait(lambda: "record.gaps" in site.synod("get", "/synod/features", code=None).stdout, "the feature is in force")
    site.synod("topic", "create", TOPIC, "--partitions", 1, "--replication-factor", replicas, *options)


def segments(broker):
    return sorted(Path(broker.data, f"{TOPIC}-0").glob("*.log"))


def batches(data):
    """The base offset, position and size of each batch."""
    position = 0
    while position < len(data):
        offset, length = struct.unpack_from(">qi", data, position)
        yield offset, position, 12 + length
        position += 12 + length


def flip(path, position):
    with path.open("r+b") as file:
        file.seek(position)
        byte, = file.read(1)
        file.seek(position)
        file.write(bytes([byte ^ 1]))


def write(site, stopped):
    """Returns the acknowledged values. It tries each broker in turn."""
    acknowledged, numbers = [], itertools.count()
    for broker in itertools.takewhile(lambda _: not stopped.wait(0.01), itertools.cycle(site.brokers.values())):
        with contextlib.suppress(OSError), Connection(broker.port) as connection:
            while not stopped.wait(0.01):
                value = f"{next(numbers)}-{'x' * 500}"
                response = connection.ask("Produce", 9, **produce_request(TOPIC, records=batch(value.encode())))
                if response is None or errors(response):
                    break
                acknowledged.append(value)
    return acknowledged


def readable(broker, end):
    """The replica's batches below `end`, as far as it can read them. A read makes it find its damage."""
    with Connection(broker.port) as connection:
        topic_id = connection.ask("Metadata", topics=[{"name": TOPIC}])["topics"][0]["topic_id"]
        found, offset = b"", 0
        while offset < end:
            response = connection.ask("ReadRange", 0, topic_id=topic_id, from_offset=offset, to_offset=end)
            if errors(response):
                break
            found += response["records"]
            offset += len(list(batches(response["records"])))
        return found if offset == end else None


def damage(broker, end, dice):
    """Each broker has its own third of the records to flip, and only the first loses files, so every record keeps a copy."""
    for path in segments(broker):
        if int(path.stem) >= end:
            break
        if broker.id == 1 and path != segments(broker)[-1] and dice.random() < 2 / len(segments(broker)):
            path.unlink()
            continue
        for offset, position, size in batches(path.read_bytes()):
            if offset < end and offset % 3 == broker.id - 1 and dice.random() < 9 / end:
                flip(path, position + dice.randrange(size))


def test_all_replicas_lose_records_and_files_under_load(site):
    start_cluster(site, "--config", "segment.bytes=20000")
    brokers, dice, stopped = list(site.brokers.values()), random.Random(1), threading.Event()
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write, site, stopped)
        try:
            wait(lambda: all(len(segments(broker)) > 3 for broker in brokers), "the log has several segments")
            for number in range(ROUNDS):
                end = min(int(segments(broker)[-1].stem) for broker in brokers)
                expected = wait(lambda end=end: readable(brokers[0], end), "the log is readable")
                for broker in brokers:
                    broker.stop(signal.SIGTERM)
                for broker in brokers:
                    damage(broker, end, dice)
                    broker.start()
                for broker in brokers:
                    broker.wait_ready()
                if number % 2 == 1:
                    victim = dice.choice(brokers)
                    readable(victim, end)
                    victim.stop(signal.SIGKILL)
                    victim.start().wait_ready()
                wait(lambda end=end, expected=expected: [readable(broker, end) for broker in brokers] == [expected] * 3, "all are repaired")
                wait(lambda: len(state(site)["isr"]) == 3, "all are in sync")
        finally:
            stopped.set()
    assert set(writer.result()) <= set(site.synod("consume", TOPIC, "--until-end").stdout.split())
    wait(lambda: len({b"".join(map(Path.read_bytes, segments(broker))) for broker in brokers}) == 1, "the replicas are equal")
    assert site.synod("--json", "loss", "list").stdout == ""
    assert [path for broker in brokers for path in Path(broker.data).glob("quarantine/*/*")] == []
    assert any("repaired corrupt records" in broker.log() for broker in brokers)


def test_an_altered_record_in_the_active_segment_blocks_no_new_replica(site):
    start_cluster(site)
    site.synod("produce", TOPIC, "first")
    site.synod("produce", TOPIC, "second")
    leader = site.broker(state(site)["leader"])
    [segment] = segments(leader)
    wait(lambda: b"second" in segment.read_bytes(), "the record has reached the segment from the write-ahead log")
    flip(segment, segment.read_bytes().index(b"second"))
    follower = site.broker(leader.id % 3 + 1)
    follower.lose_disk()
    follower.start().wait_ready()
    site.synod("broker", "wait", follower.id)
    assert site.synod("consume", TOPIC, "--until-end").stdout.split() == ["first", "second"]
    assert state(site)["leader"] == leader.id


def test_readers_have_an_altered_record_in_the_active_segment_repaired(site, tmp_path):
    start_cluster(site, ensemble={"admin.console.access": "read"})
    leader = site.broker(state(site)["leader"])

    def alter(name):
        values = [f"{name}-{number}" for number in range(3)]
        site.synod("produce", TOPIC, *values)
        flip_value(leader, values[-1].encode())
        return values

    values = alter("whole")
    assert site.synod("consume", TOPIC, "--until-end", "--group", "readers").stdout.split() == values
    values = alter("part")
    assert site.synod("consume", TOPIC, "--until-end", "--from", 4).stdout.split() == values[1:]
    values = alter("committed")
    site.synod("group", "reset-offsets", "readers", "--topic", TOPIC, "--to-offset", 7, "--execute")
    assert site.synod("consume", TOPIC, "--until-end", "--group", "readers").stdout.split() == values[1:]
    alter("saved")
    site.synod("topic", "backup", tmp_path / "store")
    alter("shown")
    page = json.loads(site.coordinator(1).page(f"/api/v1/topic/records?name={TOPIC}&offset=0"))
    assert (len(page["records"]), page["failure"]) == (15, None)
    assert state(site)["leader"] == leader.id


def health(site, words):
    return wait(lambda: text if words in (text := site.synod("health", code=None).stdout) else None, f"health says: {words}")


def flip_value(broker, value):
    """Flips a bit of the last record with this value, once it has reached its segment from the write-ahead log."""
    path = wait(lambda: next((path for path in reversed(segments(broker)) if value in path.read_bytes()), None), "the record is stored")
    flip(path, path.read_bytes().rindex(value))


def metric(broker, name):
    lines = broker.page("/metrics").splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(f"synod_broker_log_dir_{name}{{"))


def test_a_record_that_no_replica_has_costs_only_itself(site):
    start_cluster(site, settings={"replica.lag.time.max.ms": 2000})
    for value in "first", "second", "third":
        site.synod("produce", TOPIC, value)
    first, second, third = site.brokers.values()
    third.stop(signal.SIGTERM)
    for broker in first, second, third:
        flip_value(broker, b"second")
    verified = site.synod("broker", "verify", 1, code=1)
    assert f"{TOPIC}/0: offsets 1 to 1 are damaged" in verified.stdout
    assert f"offsets 1 to 1 of {TOPIC}-0; broker 3 may still have them" in health(site, "may still have them")
    assert "add --force" in site.synod("topic", "accept-gaps", TOPIC, "--execute", code=1).stderr
    assert site.synod("--json", "loss", "list").stdout == ""

    third.lose_disk()
    third.start().wait_ready()
    site.synod("broker", "wait", third.id)
    site.synod("produce", TOPIC, "fourth")
    health(site, "no other replica has them")
    [loss] = map(json.loads, wait(lambda: site.synod("--json", "loss", "list").stdout, "the loss is listed").splitlines())
    assert [(each["from_offset"], each["end_offset"]) for each in loss["partitions"]] == [(1, 2)]
    stopped = site.synod("consume", TOPIC, "--until-end", code=None)
    assert stopped.returncode != 0 and "synod topic accept-gaps" in stopped.stderr and "third" not in stopped.stdout

    assert "would skip the offsets 1 to 1" in site.synod("topic", "accept-gaps", TOPIC).stdout
    assert "now skip the offsets 1 to 1" in site.synod("topic", "accept-gaps", TOPIC, "--execute").stdout
    assert site.synod("consume", TOPIC, "--until-end").stdout.split() == ["first", "third", "fourth"]
    site.synod("topic", "verify", TOPIC)
    site.synod("loss", "acknowledge", "--all")
    wait(lambda: site.synod("health", code=None).returncode == 0, "health is ok")


def listed_ranges(site):
    losses = map(json.loads, site.synod("--json", "loss", "list").stdout.splitlines())
    return sorted((each["from_offset"], each["end_offset"]) for loss in losses for each in loss["partitions"])


def start_with_six_segments(site):
    """Returns the leader, and the first record's time in seconds. Each later record is one second younger."""
    start_cluster(site, "--config", "segment.bytes=1000", settings={"replica.lag.time.max.ms": 2000})
    leader, now = site.broker(state(site)["leader"]), int(time.time())
    with Connection(leader.port) as connection:
        for number in range(6):
            records = batch(f"value-{number}-{'x' * 900}".encode(), timestamp=(now + number) * 1000)
            assert not errors(connection.ask("Produce", 9, **produce_request(TOPIC, records=records)))
    return leader, now


def lose_offsets_1_and_3(site):
    for broker in site.brokers.values():
        flip_value(broker, b"value-1")
        segments(broker)[3].write_bytes(b"")
    site.synod("topic", "verify", TOPIC, code=1)
    wait(lambda: listed_ranges(site) == [(1, 2), (3, 4)], "the gaps are listed")


def test_searches_by_time_and_share_groups_stop_at_gaps(site):
    leader, now = start_with_six_segments(site)
    connection = Connection(leader.port)

    def search(number):
        topics = [{"name": TOPIC, "partitions": [{"timestamp": (now + number) * 1000}]}]
        [found] = connection.ask("ListOffsets", 6, replica_id=-1, topics=topics)["topics"][0]["partitions"]
        return found["error_code"], found["offset"]

    flip_value(leader, b"value-4")
    eventually(lambda: search(4) == (0, 4), "the damage that a search meets is repaired before the scrubber's first pass", 30)
    lose_offsets_1_and_3(site)
    assert [search(number) for number in (0, 1, 3, 5)] == [(0, 0), (CORRUPT_MESSAGE, -1), (CORRUPT_MESSAGE, -1), (0, 5)]
    assert "synod topic accept-gaps" in site.synod("consume", TOPIC, "--from", f"@{now + 1}", "--until-end", code=1).stderr

    site.synod("group", "reset-offsets", "workers", "--share", "--topic", TOPIC, "--to-earliest", "--execute")
    topic_id = connection.ask("Metadata", topics=[{"name": TOPIC}])["topics"][0]["topic_id"]
    epochs, lent = itertools.count(), []

    def borrow():
        response = connection.ask("ShareFetch", 1, **share_request("workers", topic_id, next(epochs), max_records=10, max_wait_ms=100))
        lent.extend(offset for _, offsets in acquired(response) for offset in offsets)
        return errors(response)

    wait(lambda: borrow() == {CORRUPT_MESSAGE}, "the worker is told of the gap")
    assert lent == [0]
    site.synod("topic", "accept-gaps", TOPIC, "--execute")
    wait(lambda: not borrow() and 5 in lent, "the worker passes the gaps")
    assert lent == [0, 2, 4, 5]


def test_gaps_are_not_listed_again_after_an_undelete(site):
    start_with_six_segments(site)
    lose_offsets_1_and_3(site)
    for _ in range(2):
        site.synod("topic", "delete", TOPIC)
        site.synod("topic", "undelete", TOPIC)
    site.synod("produce", TOPIC, "last")
    for broker in site.brokers.values():
        flip_value(broker, b"value-5")
    site.synod("topic", "verify", TOPIC, code=1)
    wait(lambda: (5, 6) in listed_ranges(site), "a later gap is listed")
    assert listed_ranges(site) == [(1, 2), (3, 4), (5, 6)]


def test_cancelling_a_move_keeps_a_new_replica_that_may_fill_a_gap(site):
    def replicas():
        return set(json.loads(site.synod("get", f"/brokers/topics/{TOPIC}").stdout)["partitions"]["0"])

    start_cluster(site, replicas=1)
    for value in "first", "second", *["x" * 100_000] * 25:
        site.synod("produce", TOPIC, value)
    [old] = replicas()
    # The new replica copies one fetch, and then waits for the throttle.
    site.synod("broker", "drain", old, "--throttle", 1, "--stall-timeout", "1s", code=1)
    [new] = replicas() - {old}
    site.broker(new).stop(signal.SIGTERM)
    flip_value(site.broker(old), b"second")
    site.synod("broker", "verify", old, code=1)
    health(site, "may still have them")
    refused = site.synod("broker", "drain", old, "--cancel", "--stall-timeout", "1s", code=1).stderr
    assert "may have records that the others have lost" in refused
    assert replicas() == {old, new}


def test_a_gap_that_is_accepted_at_once_is_listed_and_audited(site):
    start_cluster(site, settings={"synod.audit.enable": "true"})
    for value in "first", "second", "third":
        site.synod("produce", TOPIC, value)
    for broker in site.brokers.values():
        flip_value(broker, b"second")
    site.synod("topic", "verify", TOPIC, code=1)
    site.synod("topic", "accept-gaps", TOPIC, "--execute")
    [loss] = map(json.loads, wait(lambda: site.synod("--json", "loss", "list").stdout, "the loss is listed").splitlines())
    assert loss["acknowledged"] and [(each["from_offset"], each["end_offset"]) for each in loss["partitions"]] == [(1, 2)]
    await_audit(Path(site.broker(state(site)["leader"]).data, "audit.log"), operation="AcceptGaps")
    site.synod("topic", "verify", TOPIC)
    assert [metric(broker, "repairs_total") for broker in site.brokers.values()] == [0, 0, 0]


def test_the_scrubber_repairs_what_nobody_reads(site):
    start_cluster(site, "--config", "segment.bytes=2000", settings={"synod.scrub.interval.ms": 2000})
    for number in range(6):
        site.synod("produce", TOPIC, f"value-{number}-{'x' * 900}")
    follower = site.broker(state(site)["leader"] % 3 + 1)
    wait(lambda: metric(follower, "scrubbed_bytes_total") > 5400, "the scrubber reads the records")
    wait(lambda: b"value-5" in segments(follower)[-1].read_bytes(), "the follower has all records")
    expected = b"".join(map(Path.read_bytes, segments(follower)))
    assert metric(follower, "repairs_total") == 0
    flip_value(follower, b"value-5")
    segments(follower)[1].unlink()
    replacement = Path(follower.data, "replacement")
    replacement.write_bytes(segments(follower)[0].read_bytes().replace(b"value-0", b"VALUE-0"))
    replacement.replace(segments(follower)[0])
    wait(lambda: b"".join(map(Path.read_bytes, segments(follower))) == expected and metric(follower, "repairs_total") > 0, "it is repaired")
    assert len(state(site)["isr"]) == 3


def test_a_replica_that_is_added_during_a_verification_is_not_counted(site):
    start_cluster(site, settings={"synod.scrub.max.bytes.per.second": 100_000})
    site.synod("produce", TOPIC, stdin=("x" * 400_000 + "\n") * 30)
    with subprocess.Popen([BIN / "synod", "--servers", site.connect_string(), "broker", "verify", "1"],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as verify:
        try:
            assert "MB are still to be read" in verify.stderr.readline()
            site.synod("topic", "create", "added", "--partitions", 2, "--replication-factor", 3)
            site.synod("topic", "delete", TOPIC)
            printed = verify.stdout.read()
        finally:
            verify.kill()
    assert "verified 0 replicas" in printed
    assert "added meanwhile, and not verified: 2" in printed


def test_a_verification_fails_if_all_replicas_of_a_partition_move(site):
    site.start_ensemble(1)
    site.start_brokers([1], {"synod.scrub.max.bytes.per.second": 100_000})
    site.synod("topic", "create", TOPIC, "--partitions", 1, "--replication-factor", 1)
    site.synod("produce", TOPIC, stdin=("x" * 400_000 + "\n") * 30)
    site.start_brokers([2])
    with subprocess.Popen([BIN / "synod", "--servers", site.connect_string(), "topic", "verify", TOPIC],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as verify:
        try:
            assert "MB are still to be read" in verify.stderr.readline()
            site.synod("broker", "drain", 1)
            said = verify.communicate()[1]
        finally:
            verify.kill()
    assert verify.returncode == 1
    assert "the replicas of broker 2 were added meanwhile" in said and "have moved meanwhile" in said


def test_a_compacted_replica_is_repaired_without_a_deleted_key(site):
    options = ["cleanup.policy=compact", "segment.bytes=1000", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0.01"]
    start_cluster(site, *(word for option in options for word in ("--config", option)), settings={"log.cleaner.backoff.ms": 100})
    ahead, behind, _ = site.brokers.values()
    behind.stop(signal.SIGTERM)
    behind.configure(site.coordinators.values(), {"log.cleaner.backoff.ms": 3600000})
    behind.start().wait_ready()
    site.synod("broker", "wait", behind.id)

    def write(key, value):
        site.synod("produce", TOPIC, "--key", key, value or "--null")

    for key, value in ("gone", "old-value"), ("kept", "kept-value"), ("gone", None):
        write(key, value)
    numbers = itertools.count()

    def is_purged():
        write("filler", f"{next(numbers)}-{'x' * 900}")
        return not any(b"gone" in path.read_bytes() for path in segments(ahead))

    wait(is_purged, "the first broker removes the tombstone")
    site.broker(3).stop(signal.SIGTERM)
    ahead.stop(signal.SIGTERM)
    segments(ahead)[0].unlink()
    assert any(b"old-value" in path.read_bytes() for path in segments(behind))
    ahead.start().wait_ready()
    site.synod("broker", "verify", ahead.id)
    stored = b"".join(map(Path.read_bytes, segments(ahead)))
    assert b"kept-value" in stored and b"old-value" not in stored


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
