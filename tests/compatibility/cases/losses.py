"""A cluster whose coordinator was recovered, and later put back to an old copy of its data (D16, K15, B32).

The recovery is an accepted loss in the coordinator's file `losses`. The rollback is an unacknowledged one in /synod/losses and in the
broker's file `losses`, and has given /cluster/id a floor. The archive has the old copy too. When that is put back again, the history
mark in the broker's journal must reveal the rollback, and the broker's file must bring back the entry that the copy lacks.
"""
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, includes
from tests.compatibility.kafka_client import Kafka
from tests.compatibility.stored_znodes import synod, synod_json, synod_refuses

SINCE = (0, 5)
SERVERS, BROKERS = 1, 1
SETTINGS, BROKER_SETTINGS = {}, stored_topics.BROKER_SETTINGS
ROLLBACK = "metadata-rollback"


def listed(cluster):
    return synod_json(cluster, "loss", "list")


def check_listed(cluster, expected):
    includes(listed(cluster), expected["losses"], "losses")


def _rollbacks(losses):
    return [loss for loss in losses if loss["kind"] == ROLLBACK]


def _floor(release, cluster):
    return int(stored_ensemble.json_of(stored_ensemble.tree(release, cluster, "/cluster/id")["/cluster/id"]).get("floor", 0))


def _roll_back(cluster):
    cluster.crash_servers()
    stored_ensemble.put_back(cluster, 1, "old")
    cluster.start_all()


def write(release, cluster):
    cluster.kill_broker(1, "TERM")
    cluster.crash_servers()
    stored_ensemble.offline(cluster, 1, "--recover", "--fence-wait", 0)
    cluster.start_all()
    cluster.kill_broker(1, "TERM")
    stored_ensemble.freeze(release, cluster)
    stored_ensemble.copy_aside(cluster, 1, "old")
    cluster.start_all()
    Kafka(cluster).new_producer()  # it moves the rollback mark
    cluster.kill_broker(1, "TERM")
    _roll_back(cluster)
    loss, = eventually(lambda: _rollbacks(listed(cluster)), "the rollback is listed", TIMEOUT)
    file = Path(cluster.broker_data(1)) / "losses"
    eventually(lambda: file.exists() and loss["id"] in file.read_text(), "the broker has stored the loss", TIMEOUT)
    Kafka(cluster).new_producer()
    cluster.kill_broker(1, "TERM")
    expected = {"losses": listed(cluster), "floor": _floor(release, cluster), **stored_ensemble.freeze(release, cluster)}
    equal([(one["kind"], one["acknowledged"]) for one in expected["losses"]], [("recover", True), (ROLLBACK, False)], "losses")
    check(expected["floor"] > 0, "/cluster/id has no floor")
    return expected


def _check_rollback_found(release, cluster, expected):
    _roll_back(cluster)
    floor = _floor(release, cluster)
    check(floor > expected["floor"], f"the broker has not found the rollback: the floor is {floor}, and was {expected['floor']}")


def _check_listed_again(cluster, expected):
    eventually(lambda: len(_rollbacks(listed(cluster))) == 2, "both rollbacks are listed", TIMEOUT)
    includes(_rollbacks(listed(cluster))[:1], _rollbacks(expected["losses"]), "the earlier rollback")


def _check_acknowledged(cluster):
    synod(cluster, "loss", "acknowledge", "--all")
    equal({loss["acknowledged"] for loss in listed(cluster)}, {True}, "whether the losses are acknowledged")


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    test("the losses are listed", check_listed, cluster, expected)
    test("health names the unacknowledged one", synod_refuses, cluster, "synod loss list", "health")
    if test("the journal's mark reveals another rollback", _check_rollback_found, release, cluster, expected):
        test("the broker lists the stored loss again", _check_listed_again, cluster, expected)
        test("the losses can be acknowledged", _check_acknowledged, cluster)


def damaged(test, release, cluster, expected):
    (cluster.server_data(1) / "synod" / "losses").unlink()
    (Path(cluster.broker_data(1)) / "replica-journal").unlink()
    if test("the ensemble starts", cluster.start_servers):
        test("a missing accepted loss is noticed", fails, "losses[0]", check_listed, cluster, expected)
        test("a missing rollback mark is noticed", fails, "has not found the rollback", _check_rollback_found, release, cluster, expected)
