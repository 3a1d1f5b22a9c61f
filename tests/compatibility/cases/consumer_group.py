"""A KIP-848 group in the middle of a rebalance: a static member is away, and another has yet to give up a partition to a new one."""
import base64
import json

from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, same
from tests.compatibility.kafka_client import GROUP_KEY, Kafka
from tests.compatibility.kafka_members import LASTING_MEMBERS, Member, state_of

SINCE = (0, 3)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, **LASTING_MEMBERS}
TOPIC, GROUP, PARTITIONS = "orders", "shipping/ü", 6
STATIC = {"instance_id": "instance", "subscribed_topic_names": [TOPIC]}
AWAY = -2


def _described(kafka):
    """The group, and its epoch. Target assignments are not stored: a new group coordinator computes them, and raises the epoch."""
    found = kafka.ask_coordinator(GROUP_KEY, GROUP, "ConsumerGroupDescribe", 1, group_ids=[GROUP])["groups"][0]
    members = {member["member_id"]: {**member, "target_assignment": None} for member in found["members"]}
    group = {"state": found["group_state"], "assignor": found["assignor_name"], "members": members, "offsets": kafka.offsets(GROUP)}
    return json.loads(json.dumps(group, default=bytes.hex)), found["group_epoch"]


def _partitions(member):
    return [partition for partitions in member.owned.values() for partition in partitions]


def _settle(members):
    def settled():
        for member in members:
            member.heartbeat()
        return all(len(_partitions(member)) == PARTITIONS // len(members) for member in members)
    eventually(settled, "the members have equal shares", TIMEOUT)
    equal(sorted(partition for member in members for partition in _partitions(member)), list(range(PARTITIONS)), "assigned partitions")


def _commit(member, offset):
    partitions = [{"partition_index": number, "committed_offset": offset, "committed_metadata": member.id}
                  for number in _partitions(member)]
    member.kafka.ask_coordinator(GROUP_KEY, GROUP, "OffsetCommit", 9, group_id=GROUP, member_id=member.id,
                                 generation_id_or_member_epoch=member.epoch, topics=[{"name": TOPIC, "partitions": partitions}])


def write(release, cluster):
    kafka = Kafka(cluster)
    kafka.create_topic(TOPIC, [[1]] * PARTITIONS, {})
    revoking, static, new = (Member(kafka, GROUP, name) for name in ("revoking", "static", "new"))
    revoking.join(subscribed_topic_names=[], subscribed_topic_regex="ord.*", rack_id="rack-a", server_assignor="uniform")
    static.join(**STATIC)
    _settle([revoking, static])
    _commit(revoking, 5)
    _commit(static, 7)
    static.epoch = AWAY
    static.heartbeat(instance_id=STATIC["instance_id"])
    new.join(subscribed_topic_names=[TOPIC])
    eventually(lambda: revoking.heartbeat() and len(_partitions(revoking)) == 2, "a partition is being revoked", TIMEOUT)
    group, epoch = _described(kafka)
    equal((group["state"], len(group["offsets"])), ("Reconciling", PARTITIONS), "state and number of offsets")
    cluster.kill_broker(1, "KILL")
    expected = stored_ensemble.freeze(release, cluster)
    state, = (znode for path, znode in expected["znodes"].items() if path.startswith("/consumers/") and path.endswith("/state"))
    equal(base64.b64decode(state["data"]["value"])[0], 3, "version of the group's state")
    return {"group": group, "epoch": epoch, "members": [state_of(revoking), state_of(new)], **expected}


def _check_group(kafka, expected):
    group, epoch = _described(kafka)
    same(group, expected["group"], "group")
    check(epoch >= expected["epoch"], f"the group's epoch fell from {expected['epoch']} to {epoch}")


def _check_rebalance(kafka, expected):
    revoking, new = (Member(kafka, **state) for state in expected["members"])
    new.heartbeat()
    equal(_partitions(new), [], "partitions of the new member before the others have given them up")
    _commit(revoking, 9)
    successor = Member(kafka, GROUP, "successor")
    successor.join(**STATIC)
    _settle([revoking, successor, new])
    equal(sorted(_described(kafka)[0]["members"]), ["new", "revoking", "successor"], "members")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        kafka = Kafka(cluster)
        test("the group has its members, assignments and offsets", _check_group, kafka, expected)
        test("its members finish the rebalance without joining again", _check_rebalance, kafka, expected)
