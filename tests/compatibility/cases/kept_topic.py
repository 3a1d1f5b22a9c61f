"""Two deleted topics whose files are kept (B30). The name of one is in use again, and the undelete of the other was interrupted.

Both must return with their records at their offsets, and with their settings. From release 0.5 on, a group's offsets return too.
"""
import subprocess
from pathlib import Path

from tests.compatibility import harness, stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_znodes import synod, synod_command, synod_json

SINCE = (0, 4)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
# The data is opened an hour after it was written.
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "synod.deleted.topic.retention.ms": 86_400_000}
REUSED, INTERRUPTED = "orders", "payments"
NEW_NAMES = {REUSED: "orders-old", INTERRUPTED: "payments-old"}
REPLICAS, TOPIC_SETTINGS = [[1], [1]], {**stored_topics.KEEP, "max.message.bytes": "123456"}
KEPT_OFFSETS_SINCE = (0, 5)
GROUP, OFFSETS = "billing", [[3, "metadata ü"], [1, ""]]


def _fill(kafka, topic, text):
    kafka.create_topic(topic, REPLICAS, TOPIC_SETTINGS)
    for partition in range(len(REPLICAS)):
        for number in range(4):
            value = f"{text} {partition} {number}".encode() * 50
            kafka.produce(topic, partition, batch([(stored_topics.FIRST_TIMESTAMP, b"key", value, [])]))
    return {"replicas": REPLICAS, "settings": TOPIC_SETTINGS, "records": [kafka.read(topic, number) for number in range(len(REPLICAS))]}


def _listed(cluster):
    return {one["topic"]: one for one in synod_json(cluster, "topic", "undelete")}


def _interrupt_undelete(release, cluster):
    """It writes the new id into the tombstone, and then waits for the stopped broker."""
    def begun():
        tombstones = stored_ensemble.tree(release, cluster, "/synod/deleted_topics")
        return any("new_id" in stored_ensemble.json_of(znode) for path, znode in tombstones.items() if path.count("/") == 3)

    with subprocess.Popen(synod_command(cluster, "topic", "undelete", INTERRUPTED, "--as", NEW_NAMES[INTERRUPTED])) as command:
        try:
            eventually(begun, "the tombstone has a new id", TIMEOUT)
        finally:
            command.terminate()


def write(release, cluster):
    kafka = Kafka(cluster)
    topics = {NEW_NAMES[topic]: _fill(kafka, topic, topic) for topic in NEW_NAMES}
    for partition, offset in enumerate(OFFSETS):
        kafka.commit(GROUP, REUSED, partition, *offset)
    for topic in NEW_NAMES:
        synod(cluster, "topic", "delete", topic)
    eventually(lambda: not any(path.endswith(f"/offsets/{REUSED}") for path in stored_ensemble.tree(release, cluster, "/consumers")),
               "the offsets have left the group", TIMEOUT)
    eventually(lambda: sum(path.startswith("/synod/quarantine/1/") for path in stored_ensemble.tree(release, cluster, "/synod")) == 2,
               "the broker reports both topics", TIMEOUT)
    topics[REUSED] = _fill(kafka, REUSED, "created again")
    cluster.kill_broker(1, "TERM")
    _interrupt_undelete(release, cluster)
    listed = _listed(cluster)
    equal(listed.keys(), NEW_NAMES.keys(), "kept topics")
    return {"topics": topics, "listed": listed, **stored_ensemble.freeze(release, cluster)}


def _check_listed(cluster, expected):
    """Later releases may add fields."""
    found = _listed(cluster)
    same({topic: {name: found[topic].get(name) for name in want} for topic, want in expected["listed"].items()}, expected["listed"], "kept")


def _check_undelete(cluster, expected, topic, *options):
    synod(cluster, "topic", "undelete", topic, *options)
    kafka, name = Kafka(cluster), NEW_NAMES[topic]
    kafka.wait_in_sync(name)
    same([kafka.read(name, number) for number in range(len(REPLICAS))], expected["topics"][name]["records"], f"records of {name}")
    stored_topics.check_topic(kafka, name, expected["topics"][name])


def _check_offsets(cluster):
    want = {f"{NEW_NAMES[REUSED]}-{partition}": offset for partition, offset in enumerate(OFFSETS)}
    equal(Kafka(cluster).offsets(GROUP), want, "offsets of the undeleted topic")


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    # The list was recorded while the broker was stopped, and only release 0.4 counted the replicas of a stopped broker.
    counts_stopped = harness.number(release) == SINCE
    if not counts_stopped:
        test("the kept topics are listed", _check_listed, cluster, expected)
    if test("the broker starts", cluster.start_brokers):
        if counts_stopped:
            test("the kept topics are listed", _check_listed, cluster, expected)
        groups = ["--groups"] if harness.number(release) >= KEPT_OFFSETS_SINCE else []
        test("one is undeleted under another name", _check_undelete, cluster, expected, REUSED, "--as", NEW_NAMES[REUSED], *groups)
        if groups:
            test("its group has its offsets again", _check_offsets, cluster)
        test("the interrupted undelete goes on under its stored name", _check_undelete, cluster, expected, INTERRUPTED)
        test("the topic that took the name is unchanged", stored_topics.check_topic, Kafka(cluster), REUSED, expected["topics"][REUSED])


def damaged(test, release, cluster, expected):
    segments = sorted(Path(cluster.broker_data(1)).glob(f"quarantine/*/{REUSED}-0/*.log"))
    check(segments, f"the archive has no kept segment of {REUSED}")
    segments[-1].write_bytes(b"")
    if test("the cluster starts", cluster.start_all):
        test("lost records of a kept topic are noticed", fails, harness.GAP, _check_undelete, cluster, expected, REUSED, "--as",
             NEW_NAMES[REUSED])
