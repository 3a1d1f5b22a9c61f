"""A topic backup in a directory, and a cluster in which a restore from it was interrupted.

The backup has two restore points of two runs, with every codec, a committed and an aborted transaction, settings and a group's offsets.
The interrupted restore must go on, each point must restore to what a consumer read at its time, and a new run must extend the backup.
From release 0.5 on, the ensemble has a record of the restore with its options, and each point names the ensemble that was backed up.
"""
import shutil
import time
from datetime import UTC, datetime
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, attempt, check, equal, eventually, fails, number, same
from tests.compatibility.kafka_client import CODECS, Kafka, batch
from tests.compatibility.kafka_members import Producer
from tests.compatibility.stored_znodes import synod, synod_command, synod_json, synod_refuses

SINCE = (0, 4)
SERVERS, BROKERS = 1, 1
SETTINGS, BROKER_SETTINGS = {}, stored_topics.BROKER_SETTINGS
RECORDS_SINCE = (0, 5)
STORE = "backups/topics"
TOPIC, INTERRUPTED, GROUP = "orders", "interrupted", "billing"
REPLICAS, TOPIC_SETTINGS = [[1], [1]], {"retention.ms": "-1", "max.message.bytes": "123456"}


def _content(kafka, topic):
    settings = kafka.settings(topic)
    offsets = {name.removeprefix(topic): offset for name, offset in kafka.offsets(GROUP).items() if name.rpartition("-")[0] == topic}
    return {"records": [kafka.read(topic, partition) for partition in range(len(REPLICAS))], "offsets": offsets,
            "settings": {name: settings[name] for name in TOPIC_SETTINGS}}


def _extend(kafka, text):
    producer = Producer.start(kafka, "writer", TIMEOUT * 1000)
    for partition, commit in enumerate((True, False)):
        for codec in CODECS:
            record = (stored_topics.FIRST_TIMESTAMP, b"key", text.encode() * 20, [("header", b"value")])
            end = kafka.produce(TOPIC, partition, batch([record], codec))[0] + 1
        producer.send(TOPIC, partition, text)
        producer.end(commit)
        eventually(lambda index=partition, end=end: kafka.high_watermark(TOPIC, index) == end + 2, "the marker is written", TIMEOUT)
        kafka.commit(GROUP, TOPIC, partition, end, text)


def write_points(cluster, *store):
    """Backs up to `store`, which is the arguments that name it. Returns {name: {the options of its restore, the content to expect}}."""
    kafka, points = Kafka(cluster), {}
    kafka.create_topic(TOPIC, REPLICAS, TOPIC_SETTINGS)
    for name in ("first", "second"):
        _extend(kafka, name)
        synod(cluster, "topic", "backup", *store)
        # A whole second after the point, and before the next.
        after = int(time.time()) + 1
        points[name] = {"options": ["--to-time", datetime.fromtimestamp(after, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")],
                        "content": _content(kafka, TOPIC)}
        eventually(lambda after=after: time.time() > after + 1, "the clock passes the chosen time", TIMEOUT)
    return points


def check_restore(cluster, name, point, *store):
    """Restores the point as the topic `name`."""
    synod(cluster, "topic", "restore", *store, TOPIC, "--as", name, *point["options"], "--groups", "--execute")
    same(_content(Kafka(cluster), name), point["content"], f"topic {name}")


def write(release, cluster):
    store = Path(cluster.data) / STORE
    store.parent.mkdir()
    points = write_points(cluster, store)
    chunk = max(store.glob("chunks/*/*"))
    hidden = chunk.rename(store.with_name("hidden"))
    restore = attempt(*synod_command(cluster, "topic", "restore", store, TOPIC, "--as", INTERRUPTED, "--groups", "--execute"))
    hidden.rename(chunk)
    check("synod.restoring" in Kafka(cluster).settings(INTERRUPTED), f"no restore is under way: {restore.stdout}")
    check(Kafka(cluster).read(INTERRUPTED, 0), "the restore was interrupted before its first record")
    cluster.kill_broker(1, "TERM")
    return {"points": points, **stored_ensemble.freeze(release, cluster)}


def _check_resumed(cluster, expected, store):
    check("synod.restoring" in Kafka(cluster).settings(INTERRUPTED), f"{INTERRUPTED} is not marked as being restored")
    check_restore(cluster, INTERRUPTED, expected["points"]["second"], store)


def _check_record(cluster, store):
    plan = synod(cluster, "topic", "restore", store, TOPIC, "--as", INTERRUPTED)
    check("an earlier run had --groups" in plan, f"the plan does not know the options of the interrupted restore:\n{plan}")


def _check_clone_refused(cluster, store):
    """A clone has the same Kafka cluster id, so only the ensemble's name in the newest point shows that it is another cluster."""
    file = Path(cluster.data) / "synod.backup"
    synod(cluster, "backup", file)
    cluster.kill_broker(1, "TERM")
    cluster.kill(1)
    stored_ensemble.copy_aside(cluster, 1, "original")
    broker = Path(cluster.broker_data(1))
    original = shutil.copytree(broker, broker.with_name("data-original"))
    try:
        shutil.rmtree(cluster.server_data(1) / "synod")
        stored_ensemble.offline(cluster, 1, "--restore", file, "--clone", "--fence-wait", 0)
        cluster.start_all()
        synod_refuses(cluster, "--take-over", "topic", "backup", store, "--topics", TOPIC)
    finally:
        cluster.kill_broker(1)
        cluster.kill(1)
        stored_ensemble.put_back(cluster, 1, "original")
        shutil.rmtree(broker)
        original.rename(broker)
        cluster.start_all()


def _check_next_run(cluster, store):
    before = set(store.glob("chunks/*/*"))
    _extend(Kafka(cluster), "third")
    synod(cluster, "topic", "backup", store, "--topics", TOPIC)
    equal(synod_json(cluster, "topic", "backup", store, "--list")[0]["points"], 3, "restore points")
    check(before < set(store.glob("chunks/*/*")), "the run has removed a chunk, or has added none")
    check_restore(cluster, "third", {"options": [], "content": _content(Kafka(cluster), TOPIC)}, store)


def compare(test, release, cluster, expected):
    store = Path(cluster.data) / STORE
    test("the backup passes --verify", synod, cluster, "topic", "backup", store, "--verify")
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        if number(release) >= RECORDS_SINCE:
            test("the interrupted restore has its options", _check_record, cluster, store)
            test("the store refuses a clone", _check_clone_refused, cluster, store)
        test("the interrupted restore goes on", _check_resumed, cluster, expected, store)
        for name, point in expected["points"].items():
            test(f"the {name} point is restored", check_restore, cluster, name, point, store)
        test("a new run extends the backup", _check_next_run, cluster, store)


def damaged(test, release, cluster, expected):
    store = Path(cluster.data) / STORE
    max(store.glob("points/*")).unlink()
    point = expected["points"]["second"]
    if test("the cluster starts", cluster.start_all):
        test("a lost restore point is noticed", fails, "topic second", check_restore, cluster, "second", point, store)
