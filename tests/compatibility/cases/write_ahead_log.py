"""A broker after a power cut: its last acknowledged records are only in the write-ahead log, which it has not replayed yet (B29).

A killed process leaves its unsynced writes in the page cache, so write() removes them from the segments, as a power cut would. Partition 0
loses whole batches, and partition 1 ends in half a batch. The broker has no peer to fetch them from. The write-ahead log also has the
records of a deleted topic of the same name, which must not return.
"""
import os
import shutil
import struct
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import GAP, TIMEOUT, check, equal, eventually, fails, same
from tests.compatibility.kafka_client import CODECS, Kafka, batch, decode
from tests.compatibility.stored_znodes import synod

SINCE = (0, 4)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
# A checkpoint would sync the segments.
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "replica.high.watermark.checkpoint.interval.ms": 3_600_000}
TOPIC, PARTITIONS = "unsynced", (0, 1)
GUARD = "replay the write-ahead log"


def _folder(cluster):
    return Path(cluster.broker_data(1)) / "wal"


def _guarded(cluster):
    return GUARD in (Path(cluster.broker_data(1)) / "meta.properties").read_text()


def _fill(kafka, text):
    """Returns the last batch of each partition, which is the same."""
    kafka.create_topic(TOPIC, [[1]] * len(PARTITIONS), {"retention.ms": "-1"})
    producer = kafka.new_producer()
    for sequence, codec in enumerate(list(CODECS) * 2):
        data = batch([(stored_topics.FIRST_TIMESTAMP + sequence, b"key", text * 20, [])], codec, producer, sequence)
        for partition in PARTITIONS:
            kafka.produce(TOPIC, partition, data)
    return data


def _unsynced_from(segment, logged):
    """The position from which all batches of the segment are in the write-ahead log."""
    position = first = 0
    while position < len(segment):
        end = position + 12 + struct.unpack_from(">i", segment, position + 8)[0]
        if segment[position:end] not in logged:
            first = end
        position = end
    return first


def _cut_power(cluster, records):
    cluster.kill_broker(1, "KILL")
    logged = b"".join(path.read_bytes() for path in sorted(_folder(cluster).iterdir()))
    check(b"deleted " * 20 in logged, "the write-ahead log lacks the records of the deleted topic")
    for partition, torn_bytes in zip(PARTITIONS, (0, 30), strict=True):
        segment, = stored_topics.segments(cluster, 1, TOPIC, partition)
        os.truncate(segment, _unsynced_from(segment.read_bytes(), logged) + torn_bytes)
        lost = len(records[partition]) - len(decode(segment.read_bytes()))
        check(lost >= len(CODECS), f"only {lost} records of partition {partition} depend on the write-ahead log")


def write(release, cluster):
    kafka = Kafka(cluster)
    _fill(kafka, b"deleted ")
    synod(cluster, "topic", "delete", TOPIC)
    eventually(lambda: not list(Path(cluster.broker_data(1)).glob(f"{TOPIC}-*")), "the replicas are gone", TIMEOUT)
    last = _fill(kafka, b"acknowledged ")
    records = [kafka.read(TOPIC, partition) for partition in PARTITIONS]
    _cut_power(cluster, records)
    check(_guarded(cluster), "meta.properties lacks the guard")
    return {"records": records, "last_batch": last.hex(), **stored_ensemble.freeze(release, cluster)}


def _check_records(kafka, expected):
    same([kafka.read(TOPIC, partition) for partition in PARTITIONS], expected["records"], "records")


def _check_duplicate(kafka, expected):
    for partition, records in enumerate(expected["records"]):
        equal(kafka.produce(TOPIC, partition, bytes.fromhex(expected["last_batch"]))[0], records[-1]["offset"], "offset of a duplicate")


def _check_shutdown(cluster, expected):
    cluster.kill_broker(1, "TERM")
    check(not _guarded(cluster), "meta.properties still has the guard")
    stored = [b"".join(path.read_bytes() for path in stored_topics.segments(cluster, 1, TOPIC, partition)) for partition in PARTITIONS]
    same([decode(data) for data in stored], expected["records"], "records in the segments")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        test("it serves every acknowledged record", _check_records, Kafka(cluster), expected)
        test("it recognises a duplicate of a replayed batch", _check_duplicate, Kafka(cluster), expected)
        test("a clean shutdown leaves the records in the segments, and no guard", _check_shutdown, cluster, expected)


def damaged(test, release, cluster, expected):
    shutil.rmtree(_folder(cluster))
    if test("the cluster starts", cluster.start_all):
        test("a write-ahead log that is not replayed is noticed", fails, GAP, _check_records, Kafka(cluster), expected)
