"""Scenarios with groups of both protocols, and their offsets."""
from tests.harness.report import eventually
from tests.interop.kafka_conformance.records import ABSENT
from tests.interop.kafka_conformance.session import covers

MEMBER_ID_REQUIRED = 79


@covers("FindCoordinator")
def lookup(s):
    for kind, case in enumerate(("group", "transaction", "share group")):
        s.ask("FindCoordinator", case, key=s.name, coordinator_keys=[s.name, "other"], key_type=kind)


@covers("ListGroups", "JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "DescribeGroups", "DeleteGroups")
def classic(s):
    join = {"group_id": s.name, "session_timeout_ms": 60000, "rebalance_timeout_ms": 60000, "protocol_type": "test",
            "protocols": [{"name": "range", "metadata": b"subscription"}]}
    s.ask("JoinGroup", "no group id", **{**join, "group_id": ""})
    s.ask("JoinGroup", "short session", **{**join, "session_timeout_ms": 1})
    s.ask("JoinGroup", "unknown member", **join, member_id="stranger")
    joined = s.ask("JoinGroup", "first", **join)
    if joined["error_code"] == MEMBER_ID_REQUIRED:
        joined = s.ask("JoinGroup", "with its id", **join, member_id=joined["member_id"])
    s.ask("JoinGroup", "another protocol", **{**join, "protocol_type": "other"})
    member = {"group_id": s.name, "member_id": joined["member_id"], "generation_id": joined["generation_id"]}
    for case, change in (("valid", {}), ("wrong generation", {"generation_id": 99}), ("unknown member", {"member_id": "stranger"}),
                         ("unknown group", {"group_id": "absent"})):
        s.ask("SyncGroup", case, **{**member, **change}, protocol_type="test", protocol_name="range",
              assignments=[{"member_id": member["member_id"], "assignment": b"assignment"}])
        s.ask("Heartbeat", case, **{**member, **change})
    s.ask("DescribeGroups", "stable", groups=[s.name, "absent", s.name], include_authorized_operations=True)
    s.ask("ListGroups", "all")
    s.ask("ListGroups", "stable and classic", states_filter=["stable"], types_filter=["Classic"])
    s.ask("ListGroups", "share and streams", types_filter=["share", "streams"])
    s.ask("DeleteGroups", "in use", groups_names=[s.name, "absent"])
    for case, leaver in (("unknown member", "stranger"), ("valid", member["member_id"])):
        s.ask("LeaveGroup", case, group_id=s.name, member_id=leaver, members=[{"member_id": leaver}])
    s.ask("DescribeGroups", "empty", groups=[s.name])
    s.ask("DeleteGroups", "empty", groups_names=[s.name])


@covers("OffsetCommit", "OffsetFetch", "OffsetDelete")
def offsets(s):
    topic = s.topic()
    commits = [{"committed_offset": 5, "committed_leader_epoch": 0, "committed_metadata": "note"},
               {"partition_index": 1, "committed_metadata": "x" * 5000}, {"partition_index": 9}]
    topics = [{**each, "partitions": commits} for each in (topic, ABSENT)]
    stranger = {"member_id": "stranger", "generation_id_or_member_epoch": 3, "topics": [{**topic, "partitions": commits[:1]}]}
    s.ask("OffsetCommit", "unknown group", group_id=s.name, **stranger)
    s.ask("OffsetCommit", "without membership", group_id=s.name, topics=topics)
    s.ask("OffsetCommit", "unknown member", group_id=s.name, **stranger)
    for case, group in (("named", s.name), ("unknown group", "absent")):
        s.ask("OffsetFetch", case, group_id=group, topics=[{"name": name, "partition_indexes": [0, 1]} for name in (s.name, "absent")],
              groups=[{"group_id": group, "topics": [{**each, "partition_indexes": [0, 1]} for each in (topic, ABSENT)]}])
    if s.version_of("OffsetFetch") >= 2:
        s.ask("OffsetFetch", "all", group_id=s.name, groups=[{"group_id": s.name}])
    for case, group in (("valid", s.name), ("unknown group", "absent")):
        s.ask("OffsetDelete", case, group_id=group, topics=[{"name": name, "partitions": [{}]} for name in (s.name, "absent")])


@covers("ConsumerGroupHeartbeat", "ConsumerGroupDescribe")
def consumer(s):
    topic = s.topic()
    member = {"group_id": s.name, "member_id": "member"}
    join = {**member, "rebalance_timeout_ms": 60000, "subscribed_topic_names": [s.name], "topic_partitions": []}
    s.ask("ConsumerGroupHeartbeat", "incomplete", **member)
    s.ask("ConsumerGroupHeartbeat", "unknown assignor", **join, server_assignor="odd")
    s.ask("ConsumerGroupHeartbeat", "unknown group", **member, member_epoch=3)
    if s.version_of("ConsumerGroupHeartbeat") >= 1:
        s.ask("ConsumerGroupHeartbeat", "bad pattern", **join, subscribed_topic_regex="(")
    reply = {"member_epoch": 0}

    def assigned():
        reply.update(s.ask("ConsumerGroupHeartbeat", "assigned", **join, member_epoch=reply["member_epoch"]))
        return (reply["assignment"] or {}).get("topic_partitions")
    eventually(assigned, "the member has its partitions", 60)
    s.ask("ConsumerGroupHeartbeat", "acknowledged", **member, member_epoch=reply["member_epoch"],
          topic_partitions=[{"topic_id": topic["topic_id"], "partitions": [0, 1]}])
    s.ask("ConsumerGroupDescribe", "stable", group_ids=[s.name, "absent"], include_authorized_operations=True)
    s.ask("ConsumerGroupHeartbeat", "unknown member", group_id=s.name, member_id="stranger", member_epoch=1)
    s.ask("ConsumerGroupHeartbeat", "future epoch", **member, member_epoch=99)
    s.ask("ConsumerGroupHeartbeat", "leave", **member, member_epoch=-1)
    s.ask("ConsumerGroupDescribe", "empty", group_ids=[s.name])
