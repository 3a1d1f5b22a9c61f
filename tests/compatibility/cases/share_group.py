"""A share group with a member, its own settings, and records in every state: accepted, rejected, released, on loan and not yet lent."""
from tests.compatibility import stored_ensemble, stored_topics
from tests.compatibility.harness import TIMEOUT, equal, eventually, fails, program, run, same
from tests.compatibility.kafka_client import GROUP_KEY, Kafka, batch
from tests.compatibility.stored_znodes import synod
from tests.harness import kafka_wire
from tests.harness.kafka_requests import ACCEPT, REJECT, RELEASE, share_request

SINCE = (0, 5)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
LASTING_MEMBERS = {"group.share.session.timeout.ms": 1_800_000, "group.share.max.session.timeout.ms": 1_800_000}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, **LASTING_MEMBERS}
TOPIC, GROUP, RECORDS = "jobs", "workers/ü", 8
MEMBER = {"group_id": GROUP, "member_id": "m"}
NEXT_DELIVERIES = {1: 2, 4: 2, 5: 1, 6: 1, 7: 1}


def _described(kafka):
    (group,) = kafka.ask_coordinator(GROUP_KEY, GROUP, "ShareGroupDescribe", 1, group_ids=[GROUP])["groups"]
    (offsets,) = kafka.ask_coordinator(GROUP_KEY, GROUP, "DescribeShareGroupOffsets", 1, groups=[{"group_id": GROUP}])["groups"]
    return {"members": [[member["member_id"], member["subscribed_topic_names"]] for member in group["members"]],
            "start_offsets": [[topic["topic_name"], each["start_offset"]] for topic in offsets["topics"] for each in topic["partitions"]]}


def _borrow(cluster, topic_id, count):
    """Returns (the connection, which holds the locks; {offset: its delivery count})."""
    worker = kafka_wire.Connection(int(cluster.broker_host(1).split(":")[1]))

    def fetch():
        response = worker.ask("ShareFetch", 2, **share_request(GROUP, topic_id, 0, max_records=count, max_wait_ms=1000))
        return {offset: lent["delivery_count"] for topic in response["responses"] for partition in topic["partitions"]
                for lent in partition["acquired_records"] for offset in range(lent["first_offset"], lent["last_offset"] + 1)}
    return worker, eventually(fetch, "records are lent", TIMEOUT)


def fill(cluster):
    """Returns (the connection that holds the last lock; what to expect)."""
    kafka = Kafka(cluster)
    kafka.create_topic(TOPIC, [[1]], {"retention.ms": "-1"})
    for number in range(RECORDS):
        kafka.produce(TOPIC, 0, batch([(1, None, b"job %d" % number, [])]))
    run(program("synod"), "--brokers", cluster.bootstrap(), "group", "config", GROUP, "--config", "share.auto.offset.reset=earliest")
    joined = kafka.ask_coordinator(GROUP_KEY, GROUP, "ShareGroupHeartbeat", 1, **MEMBER, subscribed_topic_names=[TOPIC])
    topic_id = joined["assignment"]["topic_partitions"][0]["topic_id"]
    worker, lent = _borrow(cluster, topic_id, 6)
    equal(lent, dict.fromkeys(range(6), 1), "the first deliveries")
    outcomes = share_request(GROUP, topic_id, 1, (0, 4, ACCEPT, RELEASE, ACCEPT, REJECT, RELEASE))
    equal(kafka_wire.errors(worker.ask("ShareAcknowledge", 2, **outcomes)), set(), "error codes of the acknowledgements")
    group = _described(kafka)
    equal(group, {"members": [["m", [TOPIC]]], "start_offsets": [[TOPIC, 1]]}, "the group")
    return worker, {"group": group, "topic_id": topic_id.hex(), "epoch": joined["member_epoch"]}


def write(release, cluster):
    worker, expected = fill(cluster)
    with worker.socket, worker.file:
        cluster.kill_broker(1, "KILL")
    return {**expected, **stored_ensemble.freeze(release, cluster)}


def check_member(kafka, expected):
    kafka.ask_coordinator(GROUP_KEY, GROUP, "ShareGroupHeartbeat", 1, **MEMBER, member_epoch=expected["epoch"])


def check_deliveries(cluster, expected, want):
    _, lent = _borrow(cluster, bytes.fromhex(expected["topic_id"]), RECORDS)
    equal(lent, want, "offsets and their delivery counts")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        kafka = Kafka(cluster)
        test("the group has its member and its start offset", lambda: same(_described(kafka), expected["group"], "group"))
        test("its member need not join again", check_member, kafka, expected)
        test("only unfinished records are lent, and ended deliveries count", check_deliveries, cluster, expected, NEXT_DELIVERIES)


def damaged(test, release, cluster, expected):
    if test("the ensemble starts", cluster.start_servers):
        progress, = (path for path in expected["znodes"] if path.startswith("/synod/shares/") and path.count("/") == 7)
        synod(cluster, "delete", progress)
        if test("the broker starts", cluster.start_brokers):
            test("lost progress is noticed", fails, "delivery counts", check_deliveries, cluster, expected, NEXT_DELIVERIES)
