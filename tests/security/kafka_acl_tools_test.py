"""A14: Kafka's kafka-acls and kafka-configs tools, `synod topic acl`, and a transactional producer."""
import contextlib
import json
import os
import subprocess
import sys

from tests import BIN
from tests.harness import drivers
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.kafka_requests import DENIALS, create_topics, grant, listed, revoke, wait_for_coordinator
from tests.harness.kafka_wire import errors
from tests.harness.report import raises
from tests.security import kafka_site
from tests.security.kafka_acl_site import connect, start


def client_properties(site, user):
    path = os.path.join(site.path, f"{user}.properties")
    with open(path, "w", encoding="utf-8") as file:
        entry = kafka_site.password_entry(kafka_site.PLAIN_MODULE, user)
        file.write(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={entry}\n")
    return path


def run_tool(site, broker, version, tool, commands):
    """Runs each (user, options) in one JVM, until one fails; returns their outputs."""
    script = "".join("\t".join(["--bootstrap-server", kafka_site.address(broker, "SASL_PLAINTEXT"), "--command-config",
                                client_properties(site, user), *options.split()]) + "\n" for user, options in commands)
    package = "kafka.admin" if version.startswith("3.") else "org.apache.kafka.tools"
    done = subprocess.run([*drivers.tools(version), f"{package}.{tool}"], input=script,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=4 * DEADLINE_SECONDS, check=False)
    outputs = done.stdout.split("=====")
    equal(len(outputs), len(commands), f"the commands that ran, of which the last must fail: {done.stdout}")
    return outputs


def test_kafka_acls_tool(site):
    (broker,) = start(site)
    create_topics(connect(broker, "admin"), "orders-eu")
    for version in drivers.JAVA_VERSIONS:
        producer = "--allow-principal User:alice --producer --topic orders- --resource-pattern-type prefixed"
        commands = (f"--add {producer}", "--add --allow-principal User:bob --consumer --topic * --group g",
                    "--add --deny-principal User:bob --deny-host 10.0.0.1 --cluster", "--list",
                    "--list --topic orders-eu --resource-pattern-type match", f"--remove --force {producer}",
                    "--remove --force --cluster --group g --topic *", "--list")
        outputs = run_tool(site, broker, version, "AclCommand", [*(("admin", options) for options in commands), ("alice", "--list")])
        equal([outputs[step].count("principal=") for step in (3, 4, 7)], [7, 5, 0], "".join(outputs))
        check("(principal=User:bob, host=10.0.0.1, operation=ALL, permissionType=DENY)" in outputs[3], outputs[3])
        check("ClusterAuthorizationException" in outputs[8], outputs[8])


def test_kafka_configs_tool(site):
    (broker,) = start(site)
    for number, version in enumerate(drivers.JAVA_VERSIONS):
        entity = f"--entity-type users --entity-name user{number}"
        commands = (f"--alter {entity} --add-config SCRAM-SHA-512=[iterations=8192,password=secret]",
                    f"--alter {entity} --add-config producer_byte_rate=1024,consumer_byte_rate=2048",
                    f"--alter {entity} --delete-config consumer_byte_rate", f"--describe {entity}")
        denied = ("alice", f"--alter {entity} --delete-config SCRAM-SHA-512")
        outputs = run_tool(site, broker, version, "ConfigCommand", [*(("admin", options) for options in commands), denied])
        check("producer_byte_rate=1024.0" in outputs[3] and "SCRAM-SHA-512=iterations=8192" in outputs[3], outputs[3])
        check("ClusterAuthorizationException" in outputs[4], outputs[4])
        stored = [json.loads(line) for line in site.synod("--json", "user", "describe", f"user{number}").stdout.splitlines()]
        equal(stored, [{"user": f"user{number}", "credentials": [{"mechanism": "SCRAM-SHA-512", "iterations": 8192}]},
                       {"user": f"user{number}", "producer_byte_rate": 1024}])


def test_synod_topic_acl(site):
    (broker,) = start(site)
    create_topics(connect(broker, "admin"), "orders")

    def synod(user, command, **options):
        return site.synod("--command-config", client_properties(site, user), *command.split(), **options)

    def acls(command):
        return [" ".join(json.loads(line).values()) for line in synod("admin", f"--json topic acl {command}").stdout.splitlines()]

    synod("alice", "produce orders", stdin="early\n", code=1)
    check("not authorized" in synod("alice", "topic acl add --allow-principal User:alice --cluster", code=1).stderr, "the reason")
    equal(acls("list"), [])
    check("not authorized" in synod("alice", "topic acl list", code=1).stderr, "a denied list is not an empty list")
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
                  "add --allow-principal User:a --consumer --topic t", "remove --topic orders",
                  "add --allow-principal User:a --operation Read --transactional-id x",
                  "add --allow-principal User:a --consumer --topic t --group g --transactional-id x"):
        synod("admin", f"topic acl {words}", code=2)
    equal(len(acls("remove --allow-principal User:bob --consumer --topic orders --group g")), 3)
    equal(acls("remove --force --cluster"), denial)
    equal(len(acls("list")), 3)
    synod("bob", "topic acl list --topic orders", code=1)
    acls("add --allow-principal User:bob --operation Describe --cluster")
    equal(synod("bob", "topic acl list --topic absent").stdout, "")
    of_id = [f"TransactionalId x literal User:bob Allow {operation} *" for operation in ("Describe", "Write")]
    equal(acls("add --allow-principal User:bob --producer --consumer --topic t --group g --transactional-id x")[5:], of_id)
    equal(acls("list --transactional-id x"), of_id)
    check("does not exist" in synod("bob", "transaction describe x", code=1).stderr, "the broker applies the ACL")
    equal(acls("remove --force --transactional-id x"), of_id)
    check("AUTHORIZATION_FAILED" in synod("bob", "transaction describe x", code=1).stderr, "the ACL is gone")


def test_commands_of_a_user_with_few_rights(site):
    (broker,) = start(site)
    admin, children = connect(broker, "admin"), []
    create_topics(admin, "orders", "secret")

    def synod(user, command, **options):
        return site.synod("--command-config", client_properties(site, user), *command.split(), **options)

    def started(command):
        words = ["--servers", site.connect_string(), "--command-config", client_properties(site, "bob"), *command.split()]
        children.append(subprocess.Popen([os.path.join(BIN, "synod"), *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         stderr=subprocess.PIPE, bufsize=0))
        return children[-1]

    def is_refused(child, reason):
        code, said = child.wait(DEADLINE_SECONDS), child.stderr.read().decode()
        check(code == 1 and reason in said, f"{child.args} exited with {code}: {said}")

    def feed(child):
        with contextlib.suppress(BrokenPipeError):
            child.stdin.write(b"more\n")
        return child.poll() is not None

    for topic in ("orders", "secret"):
        synod("admin", f"produce {topic} one")
        synod("admin", f"group reset-offsets of-{topic} --topic {topic} --to-earliest --execute")
    grant(admin, "Allow bob Describe Topic orders", "Allow bob Describe Group of-*", "Allow alice Describe Cluster")
    described = synod("bob", "topic describe orders")
    check("END" in described.stdout and "lacks DescribeConfigs" in described.stderr, described)
    described = synod("bob", "--json topic describe orders")
    topic = json.loads(described.stdout)
    equal((topic["partitions"][0]["end_offset"], topic["settings"], json.loads(described.stderr)["warning"]), (1, None, "NotAuthorized"))
    check("END" in synod("bob", "topic describe orders --settings", code=1).stdout, "the rest is shown")
    for command in ("topic list", "broker list", "transaction list", "group describe of-orders", "group describe of-secret"):
        synod("bob", command)
    for user, in_json, in_table in (("bob", [1, None], ["1", "-"]), ("alice", [None, None], ["unknown", "unknown"])):
        equal([json.loads(line)["lag"] for line in synod(user, "--json group list").stdout.splitlines()], in_json)
        equal([line.split()[-1] for line in synod(user, "group list").stdout.splitlines()[1:]], in_table)
    check("needs Delete" in synod("bob", "group delete of-orders --topic orders", code=1).stderr, "the missing right")
    wait_for_coordinator(admin, "of-jobs")
    for topic in ("orders", "secret"):
        equal(errors(admin.ask("ShareGroupHeartbeat", group_id="of-jobs", member_id=topic, subscribed_topic_names=[topic])), set())
    check("Stable, hidden members, share group, lag unknown" in synod("bob", "group describe of-jobs").stdout, "what bob may see")
    check(["of-jobs", "Stable", "share", "share", "unknown"] in map(str.split, synod("bob", "group list").stdout.splitlines()), "the list")

    try:
        for right in ("Describe", "Write"):  # the second gets bob a producer ID
            grant(admin, f"Allow bob {right} Topic other")
            writer = started("produce orders")
            eventually(lambda writer=writer: feed(writer), "a producer stops although its input does not end", DEADLINE_SECONDS)
            is_refused(writer, "needs Write")
        is_refused(started("consume orders"), "topic orders: Broker: Topic authorization failed")
        grant(admin, "Allow bob Read Topic orders", "Allow bob Read Group mine")
        alone = synod("bob", "consume orders -e")
        equal((alone.stdout, alone.stderr), ("one\n", ""), "without a group")
        for words in ("-g other", "-g other -p 0", "-g of-orders", "-g of-orders -p 0", "-g of-orders -p 0 -e"):
            is_refused(started(f"consume orders {words}"), "Group authorization failed")
        member, reader = started("consume orders -g mine"), started("consume orders")
        equal([child.stdout.readline() for child in (member, reader)], [b"one\n"] * 2)
        revoke(admin, "Allow bob Read Group mine")
        synod("admin", "produce orders two")
        is_refused(member, "group mine: Broker: Group authorization failed")
        revoke(admin)
        is_refused(reader, "Topic authorization failed")

        grant(admin, "Allow bob Read Topic orders")
        reader = started("consume orders")
        equal(reader.stdout.readline(), b"one\n")
        broker.stop()
        start(site, kafka_site.plain("SASL_PLAINTEXT", "admin"))
        is_refused(reader, "refused the credentials")
    finally:
        for child in children:
            child.kill()


def test_a_transaction_needs_each_permission(site):
    """With a topic on each of two brokers, so that the brokers' own requests cross an authenticated connection."""
    brokers = start(site, numbers=(1, 2))
    admins = [connect(broker, "admin") for broker in brokers]
    for version in drivers.JAVA_VERSIONS:
        for number, admin in enumerate(admins, 1):
            create_topics(admin, f"{version}-out{number}", replicas=(number,))
        create_topics(admins[0], f"{version}-in")
        client = drivers.Driver(version, [*drivers.java(version), kafka_site.address(brokers[0], "PLAINTEXT")])

        def transact(client=client, name=version):
            producer = drivers.TransactionalProducer(client, name).begin().send(f"{name}-out1", "x").send(f"{name}-out2", "x")
            producer.send_offset(name, f"{name}-in", 7).commit()

        try:
            for need in (f"Write TransactionalId {version}", f"Write Topic {version}-out*", f"Read Group {version}",
                         f"Read Topic {version}-in"):
                error, kind = raises(drivers.Refused, transact), need.split()[1]
                # Java has no exception class for a denied topic in TxnOffsetCommit.
                check(error.number == DENIALS[kind] or f"{kind} authorization failed" in str(error), f"without {need}: {error}")
                grant(admins[0], f"Allow ANONYMOUS {need}")
                eventually(lambda: listed(admins[0]) == listed(admins[1]), "both brokers have the ACL", DEADLINE_SECONDS)
            transact()
        finally:
            client.end()


if __name__ == "__main__":
    sys.exit(main("kafka_acl_tools", [test_kafka_acls_tool, test_kafka_configs_tool, test_synod_topic_acl,
                                      test_commands_of_a_user_with_few_rights, test_a_transaction_needs_each_permission]))
