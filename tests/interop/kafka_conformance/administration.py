"""Scenarios about the cluster, topics, settings, ACLs, quotas and credentials."""
from tests.harness.kafka_requests import creation, filter_of
from tests.interop.kafka_conformance.session import SOFTWARE, UNKNOWN_ID, covers

TOPIC, BROKER, LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32


@covers("ApiVersions", "DescribeCluster", "UnregisterBroker", "ListConfigResources", "DescribeDelegationToken", "SaslHandshake",
        "SaslAuthenticate")
def cluster(s):
    cluster_id = s.ask("DescribeCluster", "brokers", include_cluster_authorized_operations=True, include_fenced_brokers=True)["cluster_id"]
    for kind in (2, 3):
        s.ask("DescribeCluster", f"endpoint type {kind}", endpoint_type=kind)
    s.ask("ApiVersions", "valid", **SOFTWARE, cluster_id=cluster_id, node_id=1)
    s.ask("ApiVersions", "nameless")
    s.ask("ApiVersions", "another broker", **SOFTWARE, cluster_id=cluster_id, node_id=2)
    s.ask("ApiVersions", "another cluster", **SOFTWARE, cluster_id="another", node_id=1)
    s.ask("ApiVersions", "no cluster id", **SOFTWARE, node_id=1)
    s.ask("UnregisterBroker", "unknown", broker_id=9)
    for kind in (BROKER, LOGGER, CLIENT_METRICS, 99):
        s.ask("ListConfigResources", f"type {kind}", resource_types=[kind])
    s.ask("DescribeDelegationToken", "all")
    s.ask("SaslHandshake", "plaintext", mechanism="PLAIN")
    s.ask("SaslAuthenticate", "plaintext")


@covers("Metadata", "DescribeTopicPartitions", "ElectLeaders", "AlterPartitionReassignments", "ListPartitionReassignments",
        "CreatePartitions")
def partitions(s):
    topic = s.topic(3)
    names = [{"name": name} for name in (s.name, "absent", "bad name", s.name)]
    s.ask("Metadata", "by name", topics=names, allow_auto_topic_creation=False, include_topic_authorized_operations=True,
          include_cluster_authorized_operations=True)
    if s.version_of("Metadata") >= 12:
        s.ask("Metadata", "by id", topics=[{"topic_id": each} for each in (topic["topic_id"], UNKNOWN_ID)])
    for limit in (0, 2, 3):
        s.ask("DescribeTopicPartitions", f"limit {limit}", topics=[*names, {"name": "zero"}], response_partition_limit=limit)
    for case, name, index in (("resumed", s.name, 2), ("foreign cursor", "other", 0), ("negative cursor", s.name, -1)):
        s.ask("DescribeTopicPartitions", case, topics=names, cursor={"topic_name": name, "partition_index": index})
    for kind in (0, 1):
        s.ask("ElectLeaders", f"type {kind}", election_type=kind,
              topic_partitions=[{"topic": name, "partitions": [0, 9]} for name in (s.name, "absent")])
    for replicas in ([1], [9], [1, 1], [], None):
        s.ask("AlterPartitionReassignments", f"to {replicas}", allow_replication_factor_change=replicas != [1],
              topics=[{"name": name, "partitions": [{"replicas": replicas}]} for name in (s.name, "absent")])
    s.ask("ListPartitionReassignments", "all")
    for count in (2, 3, 4):
        s.ask("CreatePartitions", f"to {count}", timeout_ms=30000, topics=[{"name": name, "count": count} for name in (s.name, "absent")])


@covers("DescribeConfigs", "AlterConfigs", "IncrementalAlterConfigs")
def settings(s):
    s.topic(1)

    def alter(case, kind, name, key, value):
        api = "AlterConfigs" if s.api == "AlterConfigs" else "IncrementalAlterConfigs"
        s.ask(api, case, resources=[{"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value}]}])

    def describe(case, kind, name, *keys):
        s.ask("DescribeConfigs", case, include_synonyms=True,
              resources=[{"resource_type": kind, "resource_name": name, "configuration_keys": list(keys) or None}])
    alter("list", TOPIC, s.name, "cleanup.policy", "compact, delete")
    alter("boolean", TOPIC, s.name, "unclean.leader.election.enable", "TRUE")
    alter("ratio", TOPIC, s.name, "min.cleanable.dirty.ratio", ".250")
    alter("bad value", TOPIC, s.name, "retention.ms", "soon")
    alter("unknown key", TOPIC, s.name, "odd", "1")
    alter("unknown topic", TOPIC, "absent", "retention.ms", "1")
    alter("group", GROUP, s.name, "consumer.session.timeout.ms", "50000")
    alter("group out of bounds", GROUP, s.name, "consumer.session.timeout.ms", "1")
    alter("read-only", BROKER, "1", "log.dirs", "elsewhere")
    describe("topic", TOPIC, s.name)
    describe("unknown topic", TOPIC, "absent")
    describe("group", GROUP, s.name, "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms")
    describe("broker", BROKER, "1", "auto.create.topics.enable", "num.partitions", "max.connections.per.ip", "message.max.bytes")
    describe("another broker", BROKER, "9")


@covers("CreateAcls", "DescribeAcls", "DeleteAcls")
def acls(s):
    acl = f"Allow alice Read Group {s.name}/a*"
    for case, change in (("valid", {}), ("repeated", {}), ("no name", {"resource_name": ""}), ("bad principal", {"principal": "alice"}),
                         ("no host", {"host": "", "resource_name": "other"}), ("misnamed cluster", {"resource_type": 4})):
        s.ask("CreateAcls", case, creations=[{**creation(acl), **change}])
    s.ask("DescribeAcls", "exact", **filter_of(acl))
    s.ask("DescribeAcls", "matching", **{**filter_of(acl), "resource_name_filter": f"{s.name}/ab", "pattern_type_filter": 2})
    for case in ("present", "absent"):
        s.ask("DeleteAcls", case, filters=[filter_of(acl)])


@covers("AlterClientQuotas", "DescribeClientQuotas", "AlterUserScramCredentials", "DescribeUserScramCredentials")
def users(s):
    for kind, name in (("user", s.name), ("ip", "127.0.0.9"), ("odd", s.name)):
        for key in ("producer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"):
            s.ask("AlterClientQuotas", f"{key} of {kind}",
                  entries=[{"entity": [{"entity_type": kind, "entity_name": name}], "ops": [{"key": key, "value": 50}]}])
        s.ask("DescribeClientQuotas", kind, components=[{"entity_type": kind, "match": name}])
    for iterations in (1, 4096):
        s.ask("AlterUserScramCredentials", f"{iterations} iterations",
              upsertions=[{"name": s.name, "mechanism": 1, "iterations": iterations, "salt": b"s" * 16, "salted_password": b"p" * 32}])
    s.ask("DescribeUserScramCredentials", "two users", users=[{"name": s.name}, {"name": "absent"}])
    s.ask("AlterUserScramCredentials", "delete", deletions=[{"name": name, "mechanism": 1} for name in (s.name, "absent")])


# The last scenario: once a topic was deleted, Synod's new topics begin with a higher leader epoch.
@covers("CreateTopics", "DeleteTopics")
def topics(s):
    new = {"name": s.name, "num_partitions": 1, "replication_factor": 1}
    for case, change in (("bad name", {"name": "bad name"}), ("no partitions", {"num_partitions": 0}),
                         ("too many replicas", {"replication_factor": 2}), ("unknown key", {"configs": [{"name": "odd", "value": "1"}]})):
        s.ask("CreateTopics", case, topics=[{**new, **change}])
    s.ask("CreateTopics", "repeated", topics=[new, new])
    s.ask("CreateTopics", "validate only", topics=[new], validate_only=True)
    for case in ("valid", "existing"):
        s.ask("CreateTopics", case, topics=[new])
    s.ask("DeleteTopics", "valid and unknown", timeout_ms=30000, topic_names=[s.name, "absent"],
          topics=[{"name": s.name}, {"name": "absent"}, {"topic_id": UNKNOWN_ID}])
    s.topic(1)
    s.replies["created again"] = {"/leader_epoch is 0": s.ask(
        "Metadata", None, topics=[{"name": s.name}])["topics"][0]["partitions"][0]["leader_epoch"] == 0}
