"""A14: ACLs as they are stored, changed and kept."""
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.kafka_requests import DENIALS, EVERY_ACL, create_topics, creation, filter_of, grant, listed, produce, revoke
from tests.harness.kafka_wire import errors
from tests.security import kafka_site
from tests.security.kafka_acl_site import connect, settings, start

DENIED = {DENIALS["Topic"]}
INVALID_REQUEST, POLICY_VIOLATION, SECURITY_DISABLED = 42, 44, 54
ALLOW_EVERYONE = {"allow.everyone.if.no.acl.found": "true"}


def kafka_json(permission, user):
    """As Kafka 3.9 writes it."""
    entry = {"principal": f"User:{user}", "permissionType": permission, "operation": "Write", "host": "*"}
    return json.dumps({"acls": [entry], "version": 1})


def test_cve_2024_27309_removing_one_acl_keeps_the_others(site):
    (broker,) = start(site)
    admin, alice, bob = (connect(broker, user) for user in ("admin", "alice", "bob"))
    create_topics(admin, "t")
    grant(admin, "Allow * Write Topic *", "Deny alice Write Topic t", "Deny bob Write Topic t", "Allow bob Read Topic t")
    equal(revoke(admin, "Deny bob Write Topic t"), 1)
    equal((produce(alice, "t"), produce(bob, "t")), (DENIED, set()))
    equal(revoke(admin, "Allow bob Read Topic t"), 1)
    equal(json.loads(site.synod("get", "/kafka-acl/Topic/t").stdout), json.loads(kafka_json("Deny", "alice")))
    grant(admin, "Deny bob Write Topic t", host="::ffff:127.0.0.2")
    equal((produce(connect(broker, "bob", source="127.0.0.2"), "t"), produce(bob, "t")), (DENIED, set()))
    equal(listed(admin, resource_name_filter="t", pattern_type_filter=2), [("*", "User:*"), ("t", "User:alice"), ("t", "User:bob")])
    equal(revoke(admin), 3)
    equal(site.synod("ls", "/kafka-acl/Topic").stdout.strip(), "")
    check(" error " not in broker.log() and "User:ANONYMOUS" not in broker.log(), "the broker does not deny its own requests")


def check_listed(broker, condition, what):
    """A broker lists every acknowledged change, unless it has waited a second for the ensemble in vain."""
    admin, begun = connect(broker, "admin"), time.monotonic()
    if not condition(listed(admin)):
        check(time.monotonic() - begun >= 1, what)
        eventually(lambda: condition(listed(admin)), what, DEADLINE_SECONDS)


def test_concurrent_changes_through_different_brokers_lose_nothing(site):
    brokers = start(site, numbers=(1, 2, 3))

    def change(number):
        admin = connect(brokers[number % 3], "admin")
        for turn in range(10):
            # The znode of "churn" is deleted and created again all the time.
            grant(admin, f"Allow u{number}-{turn} Read Topic shared", f"Allow u{number} Read Topic churn")
            check_listed(brokers[turn % 3], lambda acls: ("churn", f"User:u{number}") in acls, "another broker lists the new ACL")
            equal(revoke(connect(brokers[(turn + 1) % 3], "admin"), f"Allow u{number} Read Topic churn"), 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(change, range(4)))
    expected = sorted(("shared", f"User:u{number}-{turn}") for number in range(4) for turn in range(10))
    for broker in brokers:
        check_listed(broker, lambda acls: acls == expected, f"{broker.name} lists all ACLs that were added and not removed")


def test_limits_and_invalid_acls(site):
    (broker,) = start(site)
    admin, good = connect(broker, "admin"), creation("Deny alice Read Topic t")
    bad = [{"resource_name": name} for name in ("", "x" * 5000)] + [{"host": "", "permission_type": 3}] + [
        {"resource_type": 4}, {"resource_type": 1}, {"resource_pattern_type": 2}, {"operation": 1}, {"operation": 99},
        {"permission_type": 0}, {"principal": "alice"}, {"host": "10.0.0.0/33"}, {"host": "example"},
        {"principal": "user:alice"}, {"resource_name": "t*"}, {"resource_name": "*", "resource_pattern_type": 4}]
    results = admin.ask("CreateAcls", creations=[*({**good, **change} for change in bad), good])["results"]
    equal([result["error_code"] for result in results], [INVALID_REQUEST] * len(bad) + [0])
    equal(errors(admin.ask("DeleteAcls", filters=[{**EVERY_ACL, "operation": 0}])), {INVALID_REQUEST})
    equal(errors(admin.ask("DeleteAcls", filters=[EVERY_ACL] * 1001)), {POLICY_VIOLATION})
    too_large = [creation(f"Allow {'u' * 4000}{number} Read Topic t") for number in range(140)]
    equal(errors(admin.ask("CreateAcls", creations=too_large)), {POLICY_VIOLATION})
    equal(listed(admin), [("t", "User:alice")])

    # More resources, and more bytes, than one transaction takes.
    grant(admin, *(f"Allow {'u' * 3000} Read Topic p{number}-*" for number in range(450)), "Allow alice Write Topic p7*")
    create_topics(admin, "p7-a", "p8-a")
    equal((produce(connect(broker, "alice"), "p7-a"), produce(connect(broker, "alice"), "p8-a")), (set(), DENIED))
    equal(kafka_site.metric(broker, "synod_broker_acls"), 452)
    equal(revoke(admin), 452)


def test_acls_hold_from_the_start_and_through_outages(site):
    (server,) = site.start_ensemble(1)
    site.synod("create", "-p", "/kafka-acl-extended/prefixed/Topic/t", kafka_json("Deny", "alice"))
    site.synod("create", "-p", "/kafka-acl/Topic/t1", kafka_json("Allow", "*"))
    broker = site.broker(1).configure([server], settings(site.broker(1), ALLOW_EVERYONE)).start()

    def first_connection():
        try:
            return connect(broker, "alice")
        except ConnectionRefusedError:
            return None

    alice = eventually(first_connection, "the broker listens", DEADLINE_SECONDS)
    equal(produce(alice, "t1"), DENIED)
    broker.wait_ready()
    admin, bob = connect(broker, "admin"), connect(broker, "bob")
    create_topics(admin, "t1", "open")
    equal((produce(bob, "t1"), produce(alice, "open")), (set(), set()))

    cluster_id = site.synod("get", "/cluster/id").stdout.strip()
    for path in ("/cluster/id", "/kafka-acl-extended"):
        site.synod("rm", "-r", path)
    site.synod("create", "-p", "/brokers/topics/marker", "damaged")
    eventually(lambda: "/brokers/topics/marker" in broker.page("/status"), "the broker has seen the deletions", DEADLINE_SECONDS)
    equal(produce(alice, "t1"), DENIED, "without /cluster/id")
    check(errors(admin.ask("CreateAcls", creations=[creation("Allow alice Read Topic t1")])), "nothing is changed meanwhile")
    server.stop()
    equal((produce(alice, "t1"), listed(admin)), (DENIED, [("t", "User:alice"), ("t1", "User:*")]), "without the ensemble")
    server.start().wait_ready()
    site.synod("create", "/cluster/id", cluster_id)
    eventually(lambda: listed(admin) == [("t1", "User:*")], "the deletion applies once the id is back", DEADLINE_SECONDS)


def test_an_unreadable_znode_denies(site):
    (broker,) = start(site, ALLOW_EVERYONE)
    admin, alice = connect(broker, "admin"), connect(broker, "alice")
    create_topics(admin, "t", "other")
    grant(admin, "Allow * All Topic *", "Allow alice Write Topic t")
    for damage in ("", kafka_json("Deny", "bob")[:-1], kafka_json("Dney", "bob")):
        site.synod("set", "/kafka-acl/Topic/t", damage)
        eventually(lambda: produce(alice, "t") == DENIED, f"{damage!r} denies", DEADLINE_SECONDS)
        equal((produce(alice, "other"), produce(admin, "t")), (set(), set()))
        check("/kafka-acl/Topic/t" in broker.page("/status"), "the znode is named")
        check(errors(admin.ask("CreateAcls", creations=[creation("Allow alice Read Topic t")])), "it is not overwritten")
        check(errors(admin.ask("DeleteAcls", filters=[filter_of("Deny bob Write Topic t")])), "nor edited")
        equal(errors(admin.ask("DeleteAcls", filters=[{**EVERY_ACL, "resource_name_filter": "t"}])), set())
        equal(produce(alice, "t"), set())
        grant(admin, "Allow alice Write Topic t")

    for path, topic in (("/kafka-acl/Topic/t", "t"), ("/kafka-acl/Topic", "other")):
        site.synod("acl", "set", path, "world:anyone:a")
        broker.stop()
        broker.start().wait_ready()
        equal(produce(connect(broker, "alice"), topic), DENIED, f"{path} is closed to the broker")


def test_names_that_no_znode_can_have(site):
    (broker,) = start(site)
    admin, alice = connect(broker, "admin"), connect(broker, "alice")
    eventually(lambda: not errors(admin.ask("Metadata", topics=[{"name": "__consumer_offsets"}])),
               "the feature consumer.groups is in force", DEADLINE_SECONDS)

    def allowed():
        names = ("team/a", "team/secret", "team%2Fa", "team", "..", "\U0001F600")
        response = alice.ask("DescribeConfigs", resources=[{"resource_type": 32, "resource_name": name} for name in names])
        equal(errors(response), {DENIALS["Group"]})
        return [result["resource_name"] for result in response["results"] if not result["error_code"]]

    acls = [f"Allow alice All Group {name}" for name in ("team/*", "..", "\U0001F600")] + ["Deny alice All Group team/secret"]
    grant(admin, *acls, "Allow bob Read Group team*")
    equal(allowed(), ["team/a", "..", "\U0001F600"])
    equal(listed(admin, resource_name_filter="team/a", pattern_type_filter=2), [("team", "User:bob"), ("team/", "User:alice")])
    equal(revoke(admin, *acls), 4)
    equal(allowed(), [])
    equal(json.loads(site.synod("get", "/kafka-acl-extended/prefixed/Group/team").stdout)["version"], 1)


def test_a15_without_an_authorizer(site):
    (broker,) = start(site, {"authorizer.class.name": None})
    kafka_site.wait_for_log(broker, "there is no authorizer, so every client .* can fetch as a follower")
    client = connect(broker)
    check(29 in [api["api_key"] for api in client.ask("ApiVersions", 0)["api_keys"]], "DescribeAcls is announced")
    for version in range(4):
        for name, request in (("CreateAcls", {"creations": [{}]}), ("DeleteAcls", {"filters": [{}]}), ("DescribeAcls", {})):
            equal(errors(client.ask(name, version, **request)), {SECURITY_DISABLED})
    for command in ("list", "add --allow-principal User:a --topic t"):
        check("authorizer.class.name" in site.synod("--brokers", broker.address, "topic", "acl", *command.split(), code=1).stderr, command)
    standard = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    run("synod-broker", "--verify", broker.config, "--override", standard)
    for line in ("authorizer.class.name=a.B", "super.users=admin", "allow.everyone.if.no.acl.found=yes",
                 "authorizer.zookeeper.url=other:2181"):
        done = run("synod-broker", "--verify", broker.config, "--override", standard, "--override", line, code=None)
        check(done.returncode != 0 and line.split("=")[0] in done.stdout + done.stderr, f"{line} stops the start")


if __name__ == "__main__":
    sys.exit(main("kafka_acls", [
        test_cve_2024_27309_removing_one_acl_keeps_the_others, test_concurrent_changes_through_different_brokers_lose_nothing,
        test_limits_and_invalid_acls, test_acls_hold_from_the_start_and_through_outages, test_an_unreadable_znode_denies,
        test_names_that_no_znode_can_have, test_a15_without_an_authorizer]))
