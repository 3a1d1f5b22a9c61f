"""Brokers in the middle of a recovery: the ensemble was restored, broker 1 has reported, and broker 2 has not returned yet.

After the backup, broker 2 became the leader and alone took more records. Only its journal has the topic's new retention.
"""
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, eventually, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_znodes import synod, synod_json

SINCE = (0, 2)
SERVERS, BROKERS = 1, 2
SETTINGS, BROKER_SETTINGS = {}, stored_topics.BROKER_SETTINGS
TOPIC, LATER = "recovering", "created-later"
RETENTION_MS = str(2 * int(stored_topics.CENTURY_MS))


def _listed(cluster, command):
    return synod_json(cluster, "topic", command)


def _produce(kafka, topic, value):
    kafka.produce(topic, 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", value, [])]))
    return kafka.read(topic, 0)


def write(release, cluster):
    kafka, file = Kafka(cluster), Path(cluster.data) / "synod.backup"
    kafka.create_topic(TOPIC, [[1, 2]], {"retention.ms": stored_topics.CENTURY_MS, "min.insync.replicas": "1"})
    kafka.wait_in_sync(TOPIC)
    _produce(kafka, TOPIC, b"before the backup")
    synod(cluster, "backup", file)
    kafka.create_topic(LATER, [[1]], {"retention.ms": "-1"})
    records = {LATER: _produce(kafka, LATER, b"after the backup")}
    cluster.kill_broker(1, "TERM")
    synod(cluster, "topic", "alter", TOPIC, "--config", f"retention.ms={RETENTION_MS}")
    records[TOPIC] = _produce(Kafka(cluster, 2), TOPIC, b"only on broker 2")
    journal = Path(cluster.broker_data(2)) / "replica-journal"
    eventually(lambda: RETENTION_MS.encode() in journal.read_bytes(), "the journal has the new retention", TIMEOUT)
    cluster.kill_broker(2, "TERM")
    cluster.crash_servers()
    stored_ensemble.offline(cluster, 1, "--restore", file, "--fence-wait", 0)
    cluster.start_servers()
    cluster.start_broker(1)
    eventually(lambda: [wait["broker"] for wait in _listed(cluster, "recover")] == [2], "the recovery waits for broker 2 alone", TIMEOUT)
    eventually(lambda: _listed(cluster, "quarantine"), f"{LATER} is in quarantine", TIMEOUT)
    cluster.kill_broker(1, "TERM")
    listed = {command: _listed(cluster, command) for command in ("recover", "quarantine")}
    return {"listed": listed, "records": records, **stored_ensemble.freeze(release, cluster)}


def _check_listed(cluster, expected):
    """No broker runs yet, so the answers come from the stored znodes. Later releases may add fields."""
    for command, (want,) in expected["listed"].items():
        found, = _listed(cluster, command)
        same({name: found.get(name) for name in want}, want, f"synod topic {command}")


def _check_records(cluster, topic, expected):
    kafka, want = Kafka(cluster), expected["records"][topic]
    eventually(lambda: kafka.high_watermark(topic, 0) >= len(want), f"{topic} reaches {len(want)}", TIMEOUT)
    same(kafka.read(topic, 0), want, topic)


def _check_recovery(cluster, expected):
    _check_records(cluster, TOPIC, expected)
    eventually(lambda: Kafka(cluster).settings(TOPIC)["retention.ms"] == RETENTION_MS, "the topic has the journal's retention", TIMEOUT)


def _check_adoption(cluster, expected):
    synod(cluster, "topic", "adopt", LATER)
    _check_records(cluster, LATER, expected)


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    test("the recovery and the quarantine are listed", _check_listed, cluster, expected)
    if test("the brokers start", cluster.start_brokers):
        test("the journal restores records and retention", _check_recovery, cluster, expected)
        test("the quarantined topic is adopted", _check_adoption, cluster, expected)
