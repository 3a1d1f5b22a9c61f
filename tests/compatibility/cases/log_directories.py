"""A broker with two log directories. It has given up a third, has moved a replica, and crashed while it was moving another."""
import re
import shutil
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, same
from tests.compatibility.kafka_client import Kafka, batch

SINCE = (0, 3)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
BROKER_SETTINGS = stored_topics.BROKER_SETTINGS
TOPIC, PARTITIONS = "spread", (0, 1, 2)
ORIGINAL, ADDED, REMOVED = "data", "data-added", "data-removed"


def _path(cluster, name):
    return Path(cluster.broker_data(1)).with_name(name)


def _placement(kafka):
    """{directory: its replicas}. The copy that a move is making is `N future`."""
    results = kafka.ask(1, "DescribeLogDirs", 4)["results"]
    equal([result["error_code"] for result in results], [0] * len(results), "error codes of the directories")
    return {Path(result["log_dir"]).name: sorted(f"{one['partition_index']}{' future' * one['is_future_key']}"
                                                 for topic in result["topics"] for one in topic["partitions"]) for result in results}


def _move(kafka, partition, name, placement):
    topics = [{"name": TOPIC, "partitions": [partition]}]
    kafka.change("AlterReplicaLogDirs", 2, dirs=[{"path": str(_path(kafka.cluster, name)), "topics": topics}])
    eventually(lambda: _placement(kafka) == placement, f"the replicas are placed as {placement}", TIMEOUT)


def _throttle(kafka, rate):
    setting = {"name": "replica.alter.log.dirs.io.max.bytes.per.second", "value": str(rate)}
    kafka.change("IncrementalAlterConfigs", 1, resources=[{"resource_type": 4, "resource_name": "1", "configs": [setting]}])


def _identities(cluster):
    """Without the line that a running broker adds for its write-ahead log."""
    lines = {name: (_path(cluster, name) / "meta.properties").read_text().splitlines() for name in (ORIGINAL, ADDED)}
    return {name: sorted(line for line in lines[name] if not line.endswith("replay the write-ahead log")) for name in lines}


def _records(kafka):
    return [[record["value"][:12] for record in kafka.read(TOPIC, partition)] for partition in PARTITIONS]


def write(release, cluster):
    def directories(*names):
        return {"log.dirs": ",".join(str(_path(cluster, name)) for name in names)}

    kafka = Kafka(cluster)
    kafka.create_topic(TOPIC, [[1]] * len(PARTITIONS), {"retention.ms": "-1"})
    for partition in PARTITIONS:
        for number in range(4):
            kafka.produce(TOPIC, partition, batch([(1, None, b"%d-%d " % (partition, number) * 10_000, [])]))
    records = _records(kafka)
    cluster.restart_broker_with(1, directories(ORIGINAL, ADDED, REMOVED))
    _move(kafka, 1, ADDED, {ORIGINAL: ["0", "2"], ADDED: ["1"], REMOVED: []})
    removed = re.search(r"^directory\.id=(.*)", (_path(cluster, REMOVED) / "meta.properties").read_text(), re.M)[1]
    cluster.restart_broker_with(1, {**directories(ORIGINAL, ADDED), "synod.log.dirs.removed": removed})
    shutil.rmtree(_path(cluster, REMOVED))
    _throttle(kafka, 1)
    moving = {ORIGINAL: ["0", "2"], ADDED: ["1", "2 future"]}
    _move(kafka, 2, ADDED, moving)
    cluster.kill_broker(1, "KILL")
    check(f"synod.removed={removed}" in _identities(cluster)[ADDED], "meta.properties does not list the removed directory")
    return {"records": records, "placement": moving, **stored_ensemble.freeze(release, cluster)}


def _check_move(kafka, expected):
    eventually(lambda: _placement(kafka) == expected["placement"], f"the replicas are placed as {expected['placement']}", TIMEOUT)
    _throttle(kafka, 1 << 30)
    eventually(lambda: _placement(kafka) == {ORIGINAL: ["0"], ADDED: ["1", "2"]}, "the move ends", TIMEOUT)
    same(_records(kafka), expected["records"], "records after the move")


def compare(test, release, cluster, expected):
    identities = _identities(cluster)
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        kafka = Kafka(cluster)
        test("both directories have their records", lambda: same(_records(kafka), expected["records"], "records"))
        test("the directories keep their identities", lambda: same(_identities(cluster), identities, "meta.properties"))
        test("the interrupted move is resumed", _check_move, kafka, expected)
