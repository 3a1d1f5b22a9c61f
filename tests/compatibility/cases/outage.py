"""Three brokers that stopped one after another. The last was alone in sync, and named its last follower as an eligible replica (B31).

The other two must elect a leader with every record while the last one stays away. The topic took the name of a deleted one, so its
assignment has the leader epoch in which it began.
"""
import json

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.grpc_client import node_data
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, same
from tests.compatibility.kafka_client import GROUP_KEY, Kafka, batch
from tests.compatibility.stored_znodes import connect, synod

SINCE = (0, 5)
SERVERS, BROKERS = 1, 3
SETTINGS = {}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "synod.absent.replica.wait.ms": 100}
TOPIC, GROUP = "orders", "billing"
ASSIGNMENT, STATE = f"/brokers/topics/{TOPIC}", f"/brokers/topics/{TOPIC}/partitions/0/state"


def _znode(release, cluster, path):
    return stored_ensemble.json_of(stored_ensemble.tree(release, cluster, path)[path])


def _create(kafka):
    kafka.create_topic(TOPIC, [[1, 2, 3]], {"retention.ms": "-1", "min.insync.replicas": "2"})
    kafka.wait_in_sync(TOPIC)


def _produce(kafka, value):
    kafka.produce(TOPIC, 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", value, [])]))


def write(release, cluster):
    kafka = Kafka(cluster)
    for _ in range(2):  # each deletion raises the first epoch of the next topic
        _create(kafka)
        synod(cluster, "topic", "delete", TOPIC)
    _create(kafka)
    _produce(kafka, b"on all three")
    cluster.kill_broker(3, "TERM")
    _produce(kafka, b"on brokers 1 and 2")
    records = kafka.read(TOPIC, 0)
    cluster.kill_broker(2, "TERM")
    eventually(lambda: _znode(release, cluster, STATE)["isr"] == [1], "broker 1 is alone in sync", TIMEOUT)
    cluster.kill_broker(1, "KILL")
    state, ((_, first_epoch),) = _znode(release, cluster, STATE), _znode(release, cluster, ASSIGNMENT)["first_epochs"]
    check("2" in state["eligible"] and first_epoch > 1, f"the state is {state}, and the first epoch {first_epoch}")
    return {"records": records, "first_epoch": first_epoch, **stored_ensemble.freeze(release, cluster)}


def _start_two(cluster):
    for broker in (2, 3):
        cluster.start_broker(broker)
    for broker in (2, 3):
        cluster.wait_broker(broker)


def _check_elected(kafka, expected):
    eventually(lambda: kafka.high_watermark(TOPIC, 0) >= len(expected["records"]), "the new leader has every record", TIMEOUT)
    same(kafka.read(TOPIC, 0), expected["records"], "records")


def _check_first_epoch(kafka, expected):
    """An epoch from before the partition began is left out of a committed offset."""
    def returned(epoch):
        partitions = [{"partition_index": 0, "committed_offset": 1, "committed_leader_epoch": epoch}]
        kafka.ask_coordinator(GROUP_KEY, GROUP, "OffsetCommit", 7, group_id=GROUP, topics=[{"name": TOPIC, "partitions": partitions}])
        fetched = kafka.ask_coordinator(GROUP_KEY, GROUP, "OffsetFetch", 5, group_id=GROUP, topics=None)
        return fetched["topics"][0]["partitions"][0]["committed_leader_epoch"]

    first = expected["first_epoch"]
    equal([returned(first - 1), returned(first)], [-1, first], "leader epochs of the committed offsets")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("two brokers start", _start_two, cluster):
        test("they elect a leader with every record", _check_elected, Kafka(cluster, 2), expected)
        test("the partition has its first epoch", _check_first_epoch, Kafka(cluster, 2), expected)


def damaged(test, release, cluster, expected):
    def start():
        cluster.start_servers()
        assignment = {name: value for name, value in _znode(release, cluster, ASSIGNMENT).items() if name != "first_epochs"}
        with connect(release, cluster, 1) as connection:
            connection.do(set_data={"path": ASSIGNMENT, "version": -1, **node_data(json.dumps(assignment).encode())})
        _start_two(cluster)

    if test("two brokers start", start):
        test("a missing first epoch is noticed", fails, "leader epochs", _check_first_epoch, Kafka(cluster, 2), expected)
