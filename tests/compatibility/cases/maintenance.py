"""Brokers with unfinished work: an interrupted drain, a deleted topic that a stopped broker still has, and a group state in parts."""
import hashlib
import json
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, attempt, check, equal, eventually, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_ensemble import json_of
from tests.compatibility.stored_znodes import connect, synod, synod_command

SINCE = (0, 2)
SERVERS, BROKERS = 1, 2
SETTINGS = {}
# The deleted topic is not kept; kept_topic.py has one that is.
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "group.initial.rebalance.delay.ms": 0, "replica.fetch.max.bytes": 1000,
                   "synod.deleted.topic.retention.ms": 0}
GROUP = "large"
RECORD = "/synod/reassignment"


def _group(kafka):
    """The description of the group, with its members as a digest."""
    found = kafka.group(GROUP)
    return {**found, "members": hashlib.sha256(json.dumps(found["members"]).encode()).hexdigest()}


def write(release, cluster):
    kafka = Kafka(cluster)
    kafka.create_topic("moving", [[1]], {"retention.ms": "-1"})
    # A fetch takes one batch, after which the throttle below pauses the copy for three minutes.
    for _ in range(8):
        kafka.produce("moving", 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", b"x" * 200_000, [])]))
    stored_topics.join_group(kafka, GROUP, bytes(range(256)) * 1600)
    group = _group(kafka)
    drain = attempt(*synod_command(cluster, "broker", "drain", 1, "--throttle", "1K", "--stall-timeout", "1s"))
    check(drain.returncode == 1, f"the drain was not interrupted:\n{drain.stdout}")
    kafka.create_topic("deleted", [[1, 2]], {"retention.ms": "-1"})
    kafka.produce("deleted", 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", b"value", [])]))
    cluster.kill_broker(2, "TERM")
    synod(cluster, "topic", "delete", "deleted")
    with connect(release, cluster, 1) as connection:
        eventually(lambda: connection.status_of(exists={"path": "/brokers/topics/deleted"}) == "NOT_FOUND", "the topic is deleted", TIMEOUT)
    cluster.kill_broker(1, "TERM")
    expected = stored_ensemble.freeze(release, cluster)
    for prefix in ("/synod/deleted_topics/", f"/consumers/{GROUP}/parts/"):
        check(any(path.startswith(prefix) for path in expected["znodes"]), f"there is no znode below {prefix}")
    equal(json_of(expected["znodes"][RECORD])["partitions"], [{"topic": "moving", "partition": 0}], "recorded moves")
    check((Path(cluster.broker_data(2)) / "deleted-0").exists(), "broker 2 has already erased the deleted topic")
    return {"group": group, **expected}


def _check_tombstone(cluster):
    """Without the tombstone, the broker would move the replica to quarantine."""
    data = Path(cluster.broker_data(2))
    eventually(lambda: not (data / "deleted-0").exists(), "broker 2 gives up the replica", TIMEOUT)
    equal(list(data.glob("quarantine/*")), [], "quarantine of broker 2")


def _check_cancel(release, cluster, expected):
    """Only the record tells which moves and which throttles are the drain's."""
    def throttles():
        configs = stored_ensemble.tree(release, cluster, "/config")
        return [one for one in written if one["key"] in json_of(configs[one["path"]])["config"]]

    written = json_of(expected["znodes"][RECORD])["throttles"]
    check(written and throttles() == written, f"the stored configs lack some of the throttles {written}")
    synod(cluster, "broker", "drain", 1, "--cancel")
    equal(throttles(), [], "throttles that are left")
    topics = stored_ensemble.tree(release, cluster, "/brokers/topics")
    equal(json_of(topics["/brokers/topics/moving"])["partitions"], {"0": [1]}, "replicas")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the brokers start", cluster.start_brokers):
        test("the drain is cancelled from its record", _check_cancel, release, cluster, expected)
        test("the tombstone erases the replica", _check_tombstone, cluster)
        test("the group state in parts is loaded", lambda: same(_group(Kafka(cluster)), expected["group"], "group"))
