"""A topic backup in an encrypted directory, with its key file, and the records of continuous backups in /zookeeper/backups.

Two restore points have the first key. The third has the second key, and a record that needs more than one encrypted segment.
"""
import re
import secrets
import subprocess
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics, web_api
from tests.compatibility.cases import topic_backup
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, http_get, includes, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_znodes import synod, synod_command, synod_json, synod_refuses

SINCE = (0, 5)
SERVERS, BROKERS = 1, 1
SETTINGS, BROKER_SETTINGS = {}, stored_topics.BROKER_SETTINGS
STORE, KEY_FILE, FOLDER = "backups/topics", "backups/backup.key", "synod-encrypted"
LARGE, SEGMENT_BYTES = "large", 16384
METRICS = "synod_continuous_backup_"


def add_key(cluster):
    """Returns the arguments that name the key file."""
    file = Path(cluster.data) / KEY_FILE
    file.parent.mkdir(exist_ok=True)
    file.touch(0o600)
    file.write_text(f"{file.read_text()}{secrets.token_hex(32)}\n")
    return "--key-file", file


def _store(cluster):
    return Path(cluster.data) / STORE, "--key-file", Path(cluster.data) / KEY_FILE


def _backups(cluster):
    """Without the state, which depends on the date."""
    return [{name: value for name, value in one.items() if name != "state"} for one in synod_json(cluster, "backups", "list")]


def _follow(cluster, count, *words):
    """Runs a continuous backup until `count` of them have recorded a success."""
    with subprocess.Popen(synod_command(cluster, *words, "--follow"), stdout=subprocess.DEVNULL) as backup:
        try:
            eventually(lambda: sum(bool(one["last_success_ms"]) for one in _backups(cluster)) == count, "the backup is recorded", TIMEOUT)
        finally:
            backup.terminate()


def write(release, cluster):
    kafka, store = Kafka(cluster), _store(cluster)
    add_key(cluster)
    points = topic_backup.write_points(cluster, *store)
    add_key(cluster)
    kafka.create_topic(LARGE, [[1]], {"retention.ms": "-1"})
    kafka.produce(LARGE, 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", bytes(range(256)) * 80, [])]))
    large = kafka.read(LARGE, 0)
    _follow(cluster, 1, "topic", "backup", *store)
    _follow(cluster, 2, "backup", Path(cluster.data) / "archive")
    equal(len(list(store[0].glob(f"{FOLDER}/keys/*"))), 2, "keys that the store has used")
    check(_largest_chunk(cluster).stat().st_size > SEGMENT_BYTES + 1000, "no object has several segments; write a larger record")
    cluster.kill_broker(1, "TERM")
    return {"points": points, "large": large, "backups": _backups(cluster), "metrics": web_api.named_metrics(cluster, METRICS),
            **stored_ensemble.freeze(release, cluster)}


def _largest_chunk(cluster):
    return max(_store(cluster)[0].glob(f"{FOLDER}/chunks/*/*"), key=lambda path: path.stat().st_size)


def _check_backups(cluster, expected):
    def overdue():
        page = http_get(cluster.admin_port(1), "/metrics")[1]
        return set(re.findall(r'^synod_continuous_backup_overdue\{.*\bid="([^"]*)".*\} 1$', page, re.MULTILINE))

    includes(_backups(cluster), expected["backups"], "backups")
    eventually(lambda: overdue() == {one["id"] for one in expected["backups"]}, "an hour later, both backups are overdue", TIMEOUT)


def _check_large(cluster, expected, name):
    synod(cluster, "topic", "restore", *_store(cluster), LARGE, "--as", name, "--execute")
    same(Kafka(cluster).read(name, 0), expected["large"], f"records of {name}")


def _check_keys_needed(cluster):
    store, option, keys = _store(cluster)
    synod_refuses(cluster, "--key-file", "topic", "backup", store)
    last = keys.with_name("last.key")
    last.touch(0o600)
    last.write_text(keys.read_text().splitlines(True)[-1])
    synod_refuses(cluster, "key", "topic", "backup", store, option, last)


def _check_next_run(cluster, expected):
    before = synod_json(cluster, "topic", "backup", *_store(cluster), "--list")[0]["points"]
    synod(cluster, "topic", "backup", *_store(cluster), "--topics", LARGE)
    equal(synod_json(cluster, "topic", "backup", *_store(cluster), "--list")[0]["points"], before + 1, "restore points")
    _check_large(cluster, expected, "large-again")


def compare(test, release, cluster, expected):
    test("the backup passes --verify", synod, cluster, "topic", "backup", *_store(cluster), "--verify")
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        test("the continuous backups are listed as overdue", _check_backups, cluster, expected)
        test("they have their metrics", web_api.check_named_metrics, cluster, METRICS, expected["metrics"])
        for name, point in expected["points"].items():
            test(f"the {name} point is restored", topic_backup.check_restore, cluster, name, point, *_store(cluster))
        test("the point with the second key is restored", _check_large, cluster, expected, "large-restored")
        test("a backup needs both keys", _check_keys_needed, cluster)
        test("a new run extends the backup", _check_next_run, cluster, expected)


def damaged(test, release, cluster, expected):
    chunk = _largest_chunk(cluster)
    data = chunk.read_bytes()
    chunk.write_bytes(bytes([data[0] ^ 1]) + data[1:])
    if test("the cluster starts", cluster.start_all):
        test("a changed bit in the first segment is noticed", fails, chunk.name, _check_large, cluster, expected, "large-restored")
        synod(cluster, "backups", "forget", expected["backups"][0]["id"])
        test("a missing record of a backup is noticed", fails, "backups[0]", _check_backups, cluster, expected)
