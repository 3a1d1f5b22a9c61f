"""Two brokers after unclean elections, with acknowledged records that one has set aside and the other has yet to truncate (B28).

Broker 1 has two copies of truncated records of `early` in quarantine: one is adopted, and the other must expire by its stored time.
Broker 2 then led alone (B26) and stopped. `late` got an unclean election without it, so it must set its last record aside when it
returns. `early` got none, and waits for it with the znodes of a comparison of logs.
From release 0.5 on, the elections are listed as losses, with their partitions and offsets.
"""
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.cases import losses
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, number, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_znodes import synod, synod_json

SINCE = (0, 4)
SERVERS, BROKERS = 1, 2
SETTINGS = {}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "auto.leader.rebalance.enable": "false"}
EARLY, LATE = "early", "late"
REPLICAS = {EARLY: [[1, 2], [1, 2]], LATE: [[2, 1]]}
ADOPTED, EXPIRING, PENDING = f"{EARLY}-0-truncated-1-", f"{EARLY}-1-truncated-1-", f"{LATE}-0-truncated-2-"


def _produce(kafka, topic, text):
    """Returns the new record of each partition."""
    partitions = range(len(REPLICAS[topic]))
    for partition in partitions:
        kafka.produce(topic, partition, batch([(stored_topics.FIRST_TIMESTAMP, b"key", f"{text} {partition}".encode(), [])]))
    return [kafka.read(topic, partition)[-1:] for partition in partitions]


def _elect_unclean(kafka, topic):
    def leaders():
        return {one["leader"] for one in kafka.partitions(topic).values()}
    eventually(lambda: leaders() == {-1}, f"{topic} has no leader", TIMEOUT)
    synod(kafka.cluster, "topic", "elect", topic, "--unclean")
    eventually(lambda: leaders() == {kafka.bootstrap}, f"broker {kafka.bootstrap} leads {topic}", TIMEOUT)


def _copies(cluster, prefix=""):
    return sorted(one["topic"] for one in synod_json(cluster, "topic", "quarantine") if one["topic"].startswith(prefix))


def _create(kafka, topic):
    kafka.create_topic(topic, REPLICAS[topic], {"retention.ms": "-1", "min.insync.replicas": "1"})
    kafka.wait_in_sync(topic)
    _produce(kafka, topic, "on both")


def _diverge(ahead, behind, topic):
    """Returns the records that only the broker `ahead` has, which is stopped. The other one leads."""
    cluster = ahead.cluster
    cluster.kill_broker(behind.bootstrap, "KILL")
    lost = _produce(ahead, topic, f"only on broker {ahead.bootstrap}")
    cluster.kill_broker(ahead.bootstrap, "TERM")
    cluster.serve_broker(behind.bootstrap)
    _elect_unclean(behind, topic)
    _produce(behind, topic, "after the election")
    return lost


def write(release, cluster):
    first, second = Kafka(cluster, 1), Kafka(cluster, 2)
    _create(first, EARLY)
    set_aside = {ADOPTED: _diverge(first, second, EARLY)[0]}
    cluster.serve_broker(1)
    second.wait_in_sync(EARLY)
    eventually(lambda: len(_copies(cluster)) == 2, "broker 1 reports two copies", TIMEOUT)
    records = {EARLY: [second.read(EARLY, partition) for partition in range(2)]}
    _create(second, LATE)
    set_aside[PENDING] = _diverge(second, first, LATE)[0]
    records[LATE] = [first.read(LATE, 0)]
    eventually(lambda: f"/synod/reports/1/{EARLY}" in stored_ensemble.tree(release, cluster, "/synod"), "broker 1 reports its log", TIMEOUT)
    cluster.kill_broker(1, "TERM")
    expected = {"records": records, "set_aside": set_aside, "copies": _copies(cluster), "losses": losses.listed(cluster),
                **stored_ensemble.freeze(release, cluster)}
    check(any(loss["partitions"] for loss in expected["losses"]), f"no loss names a partition: {expected['losses']}")
    for topic, members in ((EARLY, {"unclean_epoch", "alone_epoch", "alone_offset"}), (LATE, {"unclean_epoch"})):
        state = stored_ensemble.json_of(expected["znodes"][f"/brokers/topics/{topic}/partitions/0/state"])
        check(members <= state.keys(), f"the state of {topic}-0 lacks some of {members}: {state}")
    return expected


def _check_topics(kafka, expected):
    for topic, records in expected["records"].items():
        kafka.wait_in_sync(topic)
        stored_topics.check_topic(kafka, topic, {"replicas": REPLICAS[topic], "settings": {}, "records": records})


def _check_adoption(kafka, expected, prefix):
    name, = eventually(lambda: _copies(kafka.cluster, prefix), f"{prefix}TIME is in quarantine", TIMEOUT)
    synod(kafka.cluster, "topic", "adopt", name)
    kafka.wait_in_sync(name)
    same(kafka.read(name, 0, kafka.first_offset(name, 0)), expected["set_aside"][prefix], f"records of {name}")


def _check_expiry(cluster):
    """The data is opened an hour after it was written."""
    equal(len(_copies(cluster, EXPIRING)), 1, "copies before their time")
    cluster.restart_broker_with(1, {"synod.log.truncated.retention.ms": 1_800_000})
    eventually(lambda: not _copies(cluster, EXPIRING), "the copy expires", TIMEOUT)


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    test("the copies are listed", lambda: equal(_copies(cluster), expected["copies"], "quarantined topics"))
    if number(release) >= losses.SINCE:
        test("the losses are listed", losses.check_listed, cluster, expected)
    if test("the brokers start", cluster.start_brokers):
        kafka = Kafka(cluster)
        test("both topics have their last leader's records", _check_topics, kafka, expected)
        test("a stored copy is adopted with its offsets", _check_adoption, kafka, expected, ADOPTED)
        test("broker 2 sets aside what it must truncate", _check_adoption, kafka, expected, PENDING)
        test("the other stored copy expires", _check_expiry, cluster)


def damaged(test, release, cluster, expected):
    """The copies of the two partitions have the same offsets and sizes."""
    adopted, other = (next(Path(cluster.broker_data(1)).glob(f"quarantine/*/{prefix}*/*.log")) for prefix in (ADOPTED, EXPIRING))
    adopted.write_bytes(other.read_bytes())
    if test("the cluster starts", cluster.start_all):
        test("other records in a copy are noticed", fails, "['value']", _check_adoption, Kafka(cluster), expected, ADOPTED)
