"""A record survives while any replica has it (B44). SYNOD_REPAIR_ROUNDS sets the number of rounds of damage."""
import contextlib
import itertools
import json
import os
import random
import signal
import struct
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_requests import produce_request
from tests.harness.kafka_wire import Connection, batch, errors
from tests.harness.pytest_suite import run_pytest

ROUNDS = int(os.environ.get("SYNOD_REPAIR_ROUNDS", "100"))
TOPIC = "orders"


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def state(site):
    return json.loads(site.synod("get", f"/brokers/topics/{TOPIC}/partitions/0/state").stdout)


def start_cluster(site, *options):
    site.start_ensemble(1)
    site.start_brokers([1, 2, 3])
    wait(lambda: "repair.in.place" in site.synod("get", "/synod/features", code=None).stdout, "the feature is in force")
    site.synod("topic", "create", TOPIC, "--partitions", 1, "--replication-factor", 3, *options)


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


def test_an_altered_record_in_the_active_segment_is_not_printed_and_blocks_no_new_replica(site):
    start_cluster(site)
    site.synod("produce", TOPIC, "first")
    site.synod("produce", TOPIC, "second")
    leader = site.broker(state(site)["leader"])
    [segment] = segments(leader)
    wait(lambda: b"second" in segment.read_bytes(), "the record has reached the segment from the write-ahead log")
    flip(segment, segment.read_bytes().index(b"second"))
    refused = site.synod("consume", TOPIC, "--until-end", code=None)
    assert refused.returncode != 0 and "checksum does not match" in refused.stderr and "econd" not in refused.stdout
    follower = site.broker(leader.id % 3 + 1)
    follower.lose_disk()
    follower.start().wait_ready()
    site.synod("broker", "wait", follower.id)
    assert site.synod("consume", TOPIC, "--until-end").stdout.split() == ["first", "second"]
    assert state(site)["leader"] == leader.id


def test_health_says_why_a_new_replica_cannot_copy_a_record_that_no_replica_has(site):
    start_cluster(site)
    site.synod("produce", TOPIC, "first")
    site.synod("produce", TOPIC, "second")
    leader = site.broker(state(site)["leader"])
    followers = [broker for broker in site.brokers.values() if broker is not leader]
    for follower in followers:
        follower.lose_disk()
    [segment] = segments(leader)
    wait(lambda: b"second" in segment.read_bytes(), "the record has reached the segment from the write-ahead log")
    flip(segment, segment.read_bytes().index(b"first"))
    for follower in followers:
        follower.start().wait_ready()

    def health():
        text = site.synod("health", code=None).stdout
        return text if "gets KAFKA_STORAGE_ERROR from its leader. In all, 2 replicas do not advance." in text else None

    assert "Wait" not in wait(health, "health names the cause")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
