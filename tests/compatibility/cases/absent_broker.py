"""Broker 2 is in maintenance and stopped. Meanwhile a key was deleted, and compaction on broker 1 removed its tombstone (B19)."""
from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, same
from tests.compatibility.kafka_client import Kafka, batch, decode
from tests.compatibility.stored_ensemble import json_of
from tests.compatibility.stored_znodes import synod

SINCE = (0, 3)
SERVERS, BROKERS = 1, 2
SETTINGS = {}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "log.cleaner.backoff.ms": 100}
TOPIC = "compacted"
FEATURES = {"consumer.groups", "log.dirs", "purged.offset", "transactions"}


def _purged_offset(kafka):
    """A leader tells it only to followers, so this asks in the name of broker 2 while that is stopped."""
    topic_id = kafka.ask(1, "Metadata", 12, topics=[{"name": TOPIC}])["topics"][0]["topic_id"]
    response = kafka.ask(1, "Fetch", 15, replica_state={"replica_id": 2}, topics=[{"topic_id": topic_id, "partitions": [{}]}])
    return response["responses"][0]["partitions"][0].get("purged_offset")


def _stored_keys(cluster, broker):
    try:
        data = b"".join(path.read_bytes() for path in stored_topics.segments(cluster, broker, TOPIC, 0))
    except FileNotFoundError:  # it has just been replaced
        return []
    return [record["key"] for record in decode(data)]


def write(release, cluster):
    def put(key, value):
        return kafka.produce(TOPIC, 0, batch([(stored_topics.FIRST_TIMESTAMP, key, value, [])]))[0]

    def tombstone_is_removed():
        # Each record closes a segment, which gives the cleaner a reason for another pass.
        put(b"filler-%d" % kafka.high_watermark(TOPIC, 0), b"x" * 1500)
        return encoded(b"deleted") not in [record["key"] for record in kafka.read(TOPIC, 0)]

    kafka = Kafka(cluster)
    kafka.create_topic(TOPIC, [[2, 1]], {**stored_topics.KEEP, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
                                         "delete.retention.ms": "0"})
    kafka.wait_in_sync(TOPIC)
    put(b"kept", b"value")
    put(b"deleted", b"value")
    synod(cluster, "broker", "maintenance", 2)
    cluster.kill_broker(2, "TERM")
    tombstone = put(b"deleted", None)
    eventually(tombstone_is_removed, "compaction removes the tombstone", TIMEOUT)
    records, purged = kafka.read(TOPIC, 0), _purged_offset(kafka)
    equal(purged, tombstone + 1, "purged offset")
    cluster.kill_broker(1, "TERM")
    check(encoded(b"deleted") in _stored_keys(cluster, 2), "broker 2 lacks the deleted key")
    expected = stored_ensemble.freeze(release, cluster)
    check(FEATURES <= set(json_of(expected["znodes"]["/synod/features"])["enabled"]), f"not all of {FEATURES} are enabled")
    return {"records": records, "purged_offset": purged, **expected}


def _check_leader(kafka, expected):
    """Without its file, the purged offset would be the higher cleaned offset."""
    same(kafka.read(TOPIC, 0), expected["records"], "records")
    equal(_purged_offset(kafka), expected["purged_offset"], "purged offset")


def _check_follower(kafka, expected):
    kafka.cluster.serve_broker(2)
    kafka.wait_in_sync(TOPIC)
    keys = [record["key"] for record in expected["records"]]
    eventually(lambda: _stored_keys(kafka.cluster, 2) == keys, "broker 2 has the leader's keys and no other", TIMEOUT)


def _check_maintenance(kafka):
    kafka.ask(1, "ElectLeaders", 2, topic_partitions=[{"topic": TOPIC, "partitions": [0]}], timeout_ms=TIMEOUT * 1000)
    equal(kafka.partitions(TOPIC)[0]["leader"], 1, "leader after an election of the preferred replica")
    synod(kafka.cluster, "broker", "maintenance", 2, "--end")
    eventually(lambda: kafka.partitions(TOPIC)[0]["leader"] == 2, "broker 2 leads after its maintenance", TIMEOUT)


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("broker 1 starts", cluster.serve_broker, 1):
        kafka = Kafka(cluster)
        test("it has its records and its purged offset", _check_leader, kafka, expected)
        test("broker 2 returns and loses the deleted key", _check_follower, kafka, expected)
        test("it leads only once its maintenance has ended", _check_maintenance, kafka)
