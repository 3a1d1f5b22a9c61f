"""The brokers' part of a stored cluster: what the release writes, and the checks of what a later release reads."""
import base64
import struct
from pathlib import Path

from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, SyncGroupRequest

from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, same
from tests.compatibility.kafka_client import CODECS, batch, decode

CENTURY_MS = str(100 * 365 * 86_400_000)
# Records and offsets must never expire. The short interval makes the brokers look for expired data during the test.
BROKER_SETTINGS = {"offsets.retention.minutes": 2**31 - 1, "log.retention.check.interval.ms": 100}
KEEP = {"retention.ms": "-1", "segment.bytes": "2048", "index.interval.bytes": "256"}
REPLICATED, ONE_EACH = [[1, 2, 3], [3, 1, 2]], [[1], [2], [3]]
TOPICS = {
    "codecs": (REPLICATED, {**KEEP, "min.insync.replicas": "2", "max.message.bytes": "500000"}),
    "compacted": (REPLICATED[:1], {**KEEP, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01",
                                   "delete.retention.ms": CENTURY_MS}),
    # One replica on each broker: some read their producers from a checkpoint, others from the log after a crash.
    "idempotent": (ONE_EACH, KEEP),
    "append-time": ([[2]], {**KEEP, "message.timestamp.type": "LogAppendTime"}),
    "empty": (REPLICATED[:1], KEEP),
}
FIRST_TIMESTAMP = 1_700_000_000_000
MEMBER_GROUP, OFFSETS_GROUP = "with-member", "offsets only/ü"


class Writer:
    """Produces, and keeps what was acknowledged."""

    def __init__(self, kafka):
        self.kafka = kafka
        self.records = {topic: [[] for _ in replicas] for topic, (replicas, _) in TOPICS.items()}

    def write(self, topic, partition, pairs, **options):
        known = self.records[topic][partition]
        headers = [("number", b"%d" % len(known)), ("ü", b"\x00\xff"), ("null", None)]
        data = batch([(FIRST_TIMESTAMP + len(known) + i, key, value, headers[:i]) for i, (key, value) in enumerate(pairs)], **options)
        offset, appended = self.kafka.produce(topic, partition, data)
        stamp = {"timestamp": appended, "timestamp_type": 1} if appended >= 0 else {}
        known += [{**record, "offset": offset + record["offset"], **stamp} for record in decode(data)]
        return {"batch": encoded(data), "offset": offset}


def segments(cluster, broker, topic, partition):
    return sorted((Path(cluster.broker_data(broker)) / f"{topic}-{partition}").glob("*.log"))


def write_compacted(writer):
    # This record survives. When compaction empties the first segment, the release raises the start offset, on each replica differently.
    writer.write("compacted", 0, [(b"first", b"kept")])
    for generation in range(12):
        writer.write("compacted", 0, [(b"key-%d" % key, b"value %d " % generation * 10) for key in range(generation % 3, 6)],
                     codec=list(CODECS)[generation % len(CODECS)])
    writer.write("compacted", 0, [(b"key-5", None)])
    # Unique keys close the segments above, and leave nothing for a later compaction to remove.
    for number in range(5):
        writer.write("compacted", 0, [(b"filler-%d" % number, b"x" * 1500)])
    newest = sorted({record["key"]: record for record in writer.records["compacted"][0]}.values(), key=lambda record: record["offset"])
    writer.records["compacted"][0] = newest

    def compacted(broker):
        try:
            return decode(b"".join(path.read_bytes() for path in segments(writer.kafka.cluster, broker, "compacted", 0))) == newest
        except FileNotFoundError:  # compaction has just replaced it
            return False
    eventually(lambda: all(map(compacted, REPLICATED[0])), "every replica is compacted", TIMEOUT)


def assignment(topic, partition):
    """In the consumer protocol, version 0."""
    return struct.pack(f">hih{len(topic)}siii", 0, 1, len(topic), topic.encode(), 1, partition, 0)


def join_group(kafka, group, assigned):
    """Makes a stable group of one member, who stays for half an hour without a heartbeat. Returns (generation, member id)."""
    subscription = b"\x00\x00\x00\x00\x00\x01\x00\x06codecs\x00\x00\x00\x00"
    joined, = kafka.to_coordinator(group, JoinGroupRequest[2](group, 1_800_000, 60_000, "", "consumer", [("range", subscription)]))
    kafka.to_coordinator(group, SyncGroupRequest[1](group, joined.generation_id, joined.member_id, [(joined.member_id, assigned)]))
    return joined.generation_id, joined.member_id


def write_groups(kafka):
    kafka.commit(OFFSETS_GROUP, "codecs", 0, 7, "metadata ü")
    kafka.commit(OFFSETS_GROUP, "idempotent", 2, 3)
    generation, member = join_group(kafka, MEMBER_GROUP, assignment("codecs", 1))
    kafka.commit(MEMBER_GROUP, "codecs", 1, 11, "", generation, member)
    groups = {group: {"offsets": kafka.offsets(group), "description": kafka.group(group)} for group in (OFFSETS_GROUP, MEMBER_GROUP)}
    return {"groups": groups, "member": [MEMBER_GROUP, generation, member]}


def write(kafka):
    """Fills the brokers; returns what a later release must serve."""
    for topic, (replicas, settings) in TOPICS.items():
        kafka.create_topic(topic, replicas, settings)
        kafka.wait_in_sync(topic)
    writer, producer, batches = Writer(kafka), kafka.new_producer(), []
    pairs = [(b"key", b"text " * 40), (None, bytes(range(256))), (b"", b""), ("schlüssel".encode(), None)]
    for partition in range(len(REPLICATED)):
        for codec in list(CODECS) * 3:
            writer.write("codecs", partition, pairs, codec=codec)
    equal({record["codec"] for record in writer.records["codecs"][0]}, set(CODECS.values()), "codecs written")
    check(len(segments(kafka.cluster, 1, "codecs", 0)) > 2, "codecs-0 has too few segments; write more")
    writer.write("append-time", 0, pairs)
    write_compacted(writer)
    for partition in range(len(ONE_EACH)):
        sent = [writer.write("idempotent", partition, pairs, producer=producer, sequence=i * len(pairs)) for i in range(8)]
        batches.append(sent[-5:])
    topics = {topic: {"replicas": replicas, "settings": settings, "records": writer.records[topic]}
              for topic, (replicas, settings) in TOPICS.items()}
    return {"topics": topics, "producer": {"id": producer, "next_sequence": 8 * len(pairs), "batches": batches}, **write_groups(kafka)}


def check_topic(kafka, topic, want):
    partitions, settings = kafka.partitions(topic), kafka.settings(topic)
    same([partitions[number]["replicas"] for number in sorted(partitions)], want["replicas"], f"replicas of {topic}")
    same({name: settings.get(name) for name in want["settings"]}, want["settings"], f"settings of {topic}")
    for partition, records in enumerate(want["records"]):
        # After a crash the high watermark advances only once the followers have fetched.
        end = records[-1]["offset"] + 1 if records else 0
        eventually(lambda number=partition, end=end: kafka.high_watermark(topic, number) >= end, f"{topic} reaches {end}", TIMEOUT)
        same(kafka.read(topic, partition), records, f"{topic}-{partition}")


def check_groups(kafka, expected):
    for group, want in expected["groups"].items():
        same({"offsets": kafka.offsets(group), "description": kafka.group(group)}, want, f"group {group}")
    kafka.to_coordinator(expected["member"][0], HeartbeatRequest[1](*expected["member"]))


def check_nothing_fetched(kafka, expected):
    """Appends a batch to every replicated partition. These batches must be all that the followers have fetched."""
    marker, copies = batch([(FIRST_TIMESTAMP, b"marker", b"", [])]), 0
    for topic, want in expected["topics"].items():
        for partition, replicas in enumerate(want["replicas"]):
            if len(replicas) > 1:
                kafka.produce(topic, partition, marker)
                copies += len(replicas) - 1
        kafka.wait_in_sync(topic)
    fetched = {broker: kafka.cluster.total(broker, "synod_broker_replicated_bytes_total") for broker in kafka.cluster.broker_ids()}
    equal(sum(fetched.values()), copies * len(marker), f"bytes fetched from other replicas (by broker: {fetched})")


def check_nothing_recovered(cluster, broker):
    """A broker logs a path inside its data directory only when it repairs or rebuilds something. Routine lines say only TOPIC-N."""
    data = Path(cluster.broker_data(broker))
    lines = [line for line in (data.parent / "log").read_text(errors="replace").splitlines() if f"{data}/" in line]
    check(not lines, f"broker {broker} did not accept its files as they were:\n" + "\n".join(lines))


def check_producer(kafka, expected):
    producer = expected["producer"]
    for partition, batches in enumerate(producer["batches"]):
        for sent in batches:
            equal(kafka.produce("idempotent", partition, base64.b64decode(sent["batch"]))[0], sent["offset"], "offset of a duplicate")
        following = batch([(FIRST_TIMESTAMP, b"key", b"next", [])], producer=producer["id"], sequence=producer["next_sequence"])
        end = len(expected["topics"]["idempotent"]["records"][partition])
        equal(kafka.produce("idempotent", partition, following)[0], end, "offset of the next batch")
    check(kafka.new_producer() > producer["id"], f"producer id {producer['id']} or a lower one was handed out again")
