"""Common requests for a kafka_wire.Connection. ACLs have a short form: "Allow alice Read Topic orders", with a final * on a prefix."""
from tests.harness.hosts import DEADLINE_SECONDS, equal, eventually
from tests.harness.kafka_wire import batch, errors

TYPES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5}
OPERATIONS = {name: number for number, name in enumerate(
    ("All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
     "IdempotentWrite"), 2)}
PERMISSIONS = {"Deny": 2, "Allow": 3}
DENIALS = {"Topic": 29, "Group": 30, "Cluster": 31, "TransactionalId": 53}
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
EVERY_ACL = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}


def creation(text, host="*"):
    permission, user, operation, kind, name = (text + " kafka-cluster").split()[:5]
    prefixed = name != "*" and name.endswith("*")
    return {"resource_type": TYPES[kind], "resource_name": name[:-1] if prefixed else name, "resource_pattern_type": 4 if prefixed else 3,
            "principal": f"User:{user}", "host": host, "operation": OPERATIONS[operation], "permission_type": PERMISSIONS[permission]}


def filter_of(text):
    acl = creation(text)
    return {"resource_type_filter": acl["resource_type"], "resource_name_filter": acl["resource_name"],
            "principal_filter": acl["principal"], "pattern_type_filter": acl["resource_pattern_type"],
            "operation": acl["operation"], "permission_type": acl["permission_type"]}


def grant(admin, *texts, host="*"):
    equal(errors(admin.ask("CreateAcls", creations=[creation(text, host) for text in texts])), set(), f"creating {texts[:3]}")


def revoke(admin, *texts):
    """Without texts: all ACLs. Returns how many were deleted."""
    response = admin.ask("DeleteAcls", filters=[filter_of(text) for text in texts] or [EVERY_ACL])
    equal(errors(response), set(), f"deleting {texts}")
    return sum(len(result["matching_acls"]) for result in response["filter_results"])


def listed(admin, **narrower):
    response = admin.ask("DescribeAcls", **{**EVERY_ACL, **narrower})
    equal(errors(response), set())
    return sorted((resource["resource_name"], acl["principal"]) for resource in response["resources"] for acl in resource["acls"])


def create_topics(admin, *names, replicas=(1,)):
    """Returns their ids."""
    topics = [{"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": [{"broker_ids": replicas}]} for name in names]
    response = admin.ask("CreateTopics", topics=topics)
    equal(errors(response), set())
    return [topic["topic_id"] for topic in response["topics"]]


def produce_request(*topics, records=None, **more):
    return {"acks": -1, "timeout_ms": 60000, **more,
            "topic_data": [{"name": topic, "partition_data": [{"records": records or batch(b"secret")}]} for topic in topics]}


def produce(client, *topics, **more):
    return errors(client.ask("Produce", 9, **produce_request(*topics, **more)))


def fetch_request(topic, topic_id=bytes(16), offset=0, **more):
    partitions = [{"fetch_offset": offset, "partition_max_bytes": 9999}]
    return {"topics": [{"topic": topic, "topic_id": topic_id, "partitions": partitions}], **more}


def share_request(group, topic_id, epoch, *ranges, member="m", partition=0, **more):
    """For ShareFetch or ShareAcknowledge. Each range is (first offset, last offset, one or more acknowledgement types)."""
    batches = [{"first_offset": first, "last_offset": last, "acknowledge_types": types} for first, last, *types in ranges]
    return {"group_id": group, "member_id": member, "share_session_epoch": epoch,
            "topics": [{"topic_id": topic_id, "partitions": [{"partition_index": partition, "acknowledgement_batches": batches}]}], **more}


def acquired(response):
    """(partition, offsets) for each range that a ShareFetch response lends."""
    return [(partition["partition_index"], range(each["first_offset"], each["last_offset"] + 1))
            for topic in response["responses"] for partition in topic["partitions"] for each in partition["acquired_records"]]


def share_offsets(group, topic, *offsets):
    """For AlterShareGroupOffsets: the start offsets of the first partitions."""
    partitions = [{"partition_index": index, "start_offset": offset} for index, offset in enumerate(offsets)]
    return {"group_id": group, "topics": [{"topic_name": topic, "partitions": partitions}]}


def wait_for_coordinator(admin, group):
    eventually(lambda: not errors(admin.ask("OffsetFetch", 7, group_id=group)), f"{group} has a coordinator", DEADLINE_SECONDS)
