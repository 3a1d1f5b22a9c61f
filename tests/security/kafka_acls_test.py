#!/usr/bin/python3
"""A14: ACLs as they are stored, changed and kept, and the tools that manage them."""
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import kafka_site
from harness import CLIENTS, DEADLINE_SECONDS, ROOT, check, equal, eventually, main, run
from kafka_acl_site import DENIALS, EVERY_ACL, connect, create_topics, creation, filter_of, grant, listed, produce, revoke, settings, start
from kafka_wire import errors

sys.path.append(os.path.join(ROOT, "tests", "interop", "kafka"))

import drivers  # noqa: E402

DENIED = {DENIALS["Topic"]}
INVALID_REQUEST, POLICY_VIOLATION, SECURITY_DISABLED = 42, 44, 54
ALLOW_EVERYONE = {"allow.everyone.if.no.acl.found": "true"}


def kafka_json(permission, user):
    """As Kafka 3.9 writes it."""
    entry = {"principal": f"User:{user}", "permissionType": permission, "operation": "Write", "host": "*"}
    return json.dumps({"acls": [entry], "version": 1})


def client_properties(site, user):
    path = os.path.join(site.path, f"{user}.properties")
    with open(path, "w", encoding="utf-8") as file:
        entry = kafka_site.password_entry(kafka_site.PLAIN_MODULE, user)
        file.write(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={entry}\n")
    return path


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


def test_concurrent_changes_through_different_brokers_lose_nothing(site):
    brokers = start(site, numbers=(1, 2, 3))

    def change(number):
        admin = connect(brokers[number % 3], "admin")
        for turn in range(10):
            # The znode of "churn" is deleted and created again all the time.
            grant(admin, f"Allow u{number}-{turn} Read Topic shared", f"Allow u{number} Read Topic churn")
            check(("churn", f"User:u{number}") in listed(connect(brokers[turn % 3], "admin")), "another broker lists the new ACL")
            equal(revoke(connect(brokers[(turn + 1) % 3], "admin"), f"Allow u{number} Read Topic churn"), 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(change, range(4)))
    for broker in brokers:
        equal(listed(connect(broker, "admin")), sorted(("shared", f"User:u{number}-{turn}") for number in range(4) for turn in range(10)))


def test_limits_and_invalid_acls(site):
    (broker,) = start(site)
    admin, good = connect(broker, "admin"), creation("Deny alice Read Topic t")
    bad = [{"resource_name": name} for name in ("", "a/b", "..", "a\nb", "x" * 5000)] + [
        {"resource_type": 4}, {"resource_type": 1}, {"resource_pattern_type": 2}, {"operation": 1}, {"operation": 99},
        {"permission_type": 0}, {"principal": "alice"}, {"host": "10.0.0.0/8"}, {"host": "example"}]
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


def test_kafka_acls_tool(site):
    (broker,) = start(site)
    create_topics(connect(broker, "admin"), "orders-eu")
    for version in drivers.JAVA_VERSIONS:
        def lines(user, *commands):
            common = ["--bootstrap-server", kafka_site.address(broker, "SASL_PLAINTEXT"), "--command-config", client_properties(site, user)]
            return "".join("\t".join([*common, *command.split()]) + "\n" for command in commands)

        producer = "--allow-principal User:alice --producer --topic orders- --resource-pattern-type prefixed"
        script = lines("admin", f"--add {producer}", "--add --allow-principal User:bob --consumer --topic * --group g",
                       "--add --deny-principal User:bob --deny-host 10.0.0.1 --cluster", "--list",
                       "--list --topic orders-eu --resource-pattern-type match", f"--remove --force {producer}",
                       "--remove --force --cluster --group g --topic *", "--list") + lines("alice", "--list")
        tool = "kafka.admin.AclCommand" if version.startswith("3.") else "org.apache.kafka.tools.AclCommand"
        done = subprocess.run([*drivers.tools(version, os.path.join(CLIENTS, "kafka")), tool], input=script, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=4 * DEADLINE_SECONDS, check=False)
        outputs = done.stdout.split("=====")
        equal(len(outputs), 9, done.stdout)
        equal([outputs[step].count("principal=") for step in (3, 4, 7)], [7, 5, 0], done.stdout)
        check("(principal=User:bob, host=10.0.0.1, operation=ALL, permissionType=DENY)" in outputs[3], outputs[3])
        check("ClusterAuthorizationException" in outputs[8], outputs[8])


def test_synod_topic_acl(site):
    (broker,) = start(site)
    create_topics(connect(broker, "admin"), "orders")

    def synod(user, command, **options):
        return site.synod("--command-config", client_properties(site, user), *command.split(), **options)

    def acls(command):
        return [" ".join(json.loads(line).values()) for line in synod("admin", f"--json topic acl {command}").stdout.splitlines()]

    synod("alice", "produce orders", stdin="early\n", code=1)
    check("not authorized" in synod("alice", "topic acl add --allow-principal User:alice --cluster", code=1).stderr, "the reason")
    equal(acls("add --allow-principal User:alice --producer --topic ord --resource-pattern-type prefixed"),
          [f"Topic ord prefixed User:alice Allow {operation} *" for operation in ("Create", "Describe", "Write")])
    equal(acls("add --allow-principal User:bob --consumer --topic orders --group g"),
          ["Group g literal User:bob Allow Read *", *(f"Topic orders literal User:bob Allow {name} *" for name in ("Describe", "Read"))])
    denial = ["Cluster kafka-cluster literal User:* Deny ClusterAction 10.0.0.1"]
    equal(acls("add --deny-principal User:* --deny-host 10.0.0.1 --operation CLUSTER_ACTION --cluster"), denial)
    synod("alice", "produce orders", stdin="hello\n")
    consumer = ["kcat", "-b", kafka_site.address(broker, "SASL_PLAINTEXT"), "-Xsecurity.protocol=SASL_PLAINTEXT", "-Xsasl.mechanism=PLAIN",
                "-Xsasl.username=bob", f"-Xsasl.password={kafka_site.password_of('bob')}", "-Xauto.offset.reset=earliest", "-c1", "-G", "g"]
    equal(subprocess.run([*consumer, "orders"], capture_output=True, text=True, timeout=DEADLINE_SECONDS, check=True).stdout, "hello\n")
    equal([len(acls(f"list {words}")) for words in ("", "--topic orders", "--topic orders --resource-pattern-type match")], [7, 2, 5])
    equal(acls("list --principal User:*"), denial)
    for words in ("add --topic t", "add --allow-principal alice --topic t", "add --allow-principal User:a --operation Write --group g",
                  "add --allow-principal User:a --consumer --topic t", "remove --topic orders"):
        synod("admin", f"topic acl {words}", code=2)
    equal(len(acls("remove --allow-principal User:bob --consumer --topic orders --group g")), 3)
    equal(acls("remove --force --cluster"), denial)
    equal(len(acls("list")), 3)


def test_a15_without_an_authorizer(site):
    (broker,) = start(site, {"authorizer.class.name": None})
    kafka_site.wait_for_log(broker, "there is no authorizer, so every client .* can fetch as a follower")
    client = connect(broker)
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
        test_kafka_acls_tool, test_synod_topic_acl, test_a15_without_an_authorizer]))
