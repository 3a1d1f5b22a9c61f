"""Moves a loaded Apache Kafka to Synod through a link, over TLS and SCRAM, while brokers of both sides are killed. It also
backs that Kafka up meanwhile, and restores it into an empty cluster.

CI runs it with one Kafka 4.4 node. SYNOD_LINK_KAFKA=VERSION selects the full form: three nodes of that release, Kafka Streams and Spark.
"""
import itertools
import os
import sys
import time
from collections import Counter

import pytest

from tests import BIN, CLIENTS, ROOT
from tests.harness import drivers
from tests.harness.apache_kafka import KAFKA
from tests.harness.java import JAVA
from tests.harness.kafka_load import Load, librdkafka
from tests.harness.kafka_sites import PASSWORD, SCRAM, KafkaSite, SynodSite, synod, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest
from tests.harness.registries import java_class_path
from tests.harness.servers import Process

FULL = os.environ.get("SYNOD_LINK_KAFKA")
KILLED_NODES = (1, 2) if FULL else (1,)
ISOLATIONS = ("read_uncommitted", "read_committed")
EARLIEST = -2
TOPIC, GROUP, CLUSTER = 2, 3, 4
LITERAL, PREFIXED = 3, 4
READ, WRITE, DESCRIBE, DESCRIBE_CONFIGS = 3, 4, 8, 10
DENY, ALLOW = 2, 3
ACL_FIELDS = ("resource_type", "resource_name", "resource_pattern_type", "principal", "operation", "permission_type")
ACLS = [(TOPIC, "*", LITERAL, "User:link", DESCRIBE, ALLOW), (CLUSTER, "kafka-cluster", LITERAL, "User:link", DESCRIBE, ALLOW),
        (TOPIC, "*", LITERAL, "User:link", READ, ALLOW), (TOPIC, "*", LITERAL, "User:link", DESCRIBE_CONFIGS, ALLOW),
        (GROUP, "*", LITERAL, "User:link", DESCRIBE, ALLOW), (TOPIC, "orders", LITERAL, "User:app", WRITE, ALLOW),
        (TOPIC, "pay", PREFIXED, "User:eve", READ, DENY)]
SETTINGS = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS",
            **({} if FULL else {"synod.link.sync.interval.ms": 1000})}


def add_acls(acls):
    assert not errors(Connection(26001).ask("CreateAcls", creations=[dict(zip(ACL_FIELDS, acl, strict=True), host="*") for acl in acls]))


def acls_at(port):
    found = Connection(port).ask("DescribeAcls", resource_type_filter=1, pattern_type_filter=1, operation=1, permission_type=1)
    return {(each["resource_type"], each["resource_name"], each["pattern_type"], acl["principal"], acl["operation"], acl["permission_type"])
            for each in found["resources"] for acl in each["acls"]}


def count_with_streams(site, directory, first):
    """Counter.java begins without local state, so it needs the changelog and the group's offsets."""
    site.produce("words", [f"k{n % 5}:{n}" for n in range(first, first + 200)], "-K:")
    counter = Process("Kafka Streams", directory).launch([*JAVA, f"-Djava.io.tmpdir={directory}", "-cp", drivers.streams_class_path(),
                                                          "synod.interop.Counter", site.bootstrap(), "words", "counts", "0", directory])
    counter.wait_until(lambda: len(site.records("counts", "read_committed")) >= first + 200, "has counted", 180)
    counter.stop()
    counts = sorted(record[1] for record in site.records("counts", "read_committed").values())
    assert counts == sorted(f"{n}/{n // 5 + 1}" for n in range(first + 200))


def archive_with_spark(site, directory):
    """Returns all values that the runs so far have written. Spark keeps its offsets in its checkpoint, and has no group."""
    class_path = java_class_path(str(ROOT / "tests/migration/spark"), str(CLIENTS / "spark"))
    job = Process("Spark", directory).launch([*JAVA, "-Xmx1g", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED", "-cp", class_path,
                                              "Archiver", site.bootstrap(), "orders,payments", directory])
    assert job.process.wait(300) == 0, job.log()
    return sorted(line for part in directory.glob("output/part-*") for line in part.read_text().splitlines())


def read_as_groups(site, count):
    found = {}
    for driver in (librdkafka(site), drivers.Driver("java", [*drivers.java(KAFKA), site.bootstrap()])):
        found[driver.name] = [record["value"] for record in driver.ask("read_as_group", topic="orders", group=driver.name, count=count)]
        driver.end()
    return found


def fill(kafka):
    kafka.create("orders", 3, "flush.ms=100000")
    kafka.create("table", 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
    kafka.create("payments", 2, "message.timestamp.type=LogAppendTime")
    for topic in ("trimmed", "words", "counts"):
        kafka.create(topic, 2)
    kafka.wait_in_sync()
    driver = librdkafka(kafka)
    # One start lies within a batch, and the other partition is empty.
    for partition, start in ((0, 3), (1, 10)):
        kafka.produce("trimmed", range(10), "-p", str(partition), "-X", "linger.ms=200")
        driver.ask("delete_records", topic="trimmed", partition=partition, offset=start)
    driver.end()


def create_link(kafka, site, trust_store):
    source = site.source_file("old", kafka.bootstrap(26020), {
        "security.protocol": "SASL_SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": trust_store,
        "sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": f'{SCRAM} required username="link" password="{PASSWORD}";'})
    create = ["link", "create", "old", "--topics", ".*", "--acls", *source]
    for count, options, code, phrases in ((2, ["--check"], 1, ["needs Read", "needs DescribeConfigs"]),
                                          (len(ACLS), [], 0, ["flush.ms=100000 is not copied: orders", "`synod user`", "replicas need"])):
        add_acls(ACLS[:count])
        wait(lambda count=count: all(len(acls_at(26000 + node)) == count for node in kafka.nodes), "all nodes have the ACLs")
        print(said := site.synod(*create, *options, code=code))
        assert all(phrase in said for phrase in phrases)


def compare(kafka, site, load):
    for topic, isolation in itertools.product(("orders", "payments"), ISOLATIONS):
        assert site.records(topic, isolation) == kafka.records(topic, isolation), topic
    # Kafka stores a start offset once a minute, so deleted records can return when it is killed.
    assert site.records("trimmed") == {place: record for place, record in kafka.records("trimmed").items() if (0, 3) <= place < (1, 0)}
    assert set(load.orders) <= {record[1] for record in site.records("orders").values()}
    stored, visible = (Counter(record[1] for record in site.records("payments", isolation).values()) for isolation in ISOLATIONS)
    assert not [value for value in load.payments if stored[value] != 2]
    # A Kafka that is killed after it has acknowledged a commit or an abort can complete it without writing the markers. The records
    # then share the outcome of the producer's next transaction, also in an exact copy.
    aborted = {value for value in stored if value.startswith("abort")}
    wrong_outcomes = {value for value in load.payments if visible[value] != 2} | (aborted & visible.keys())
    assert len(wrong_outcomes) <= len(KILLED_NODES) < len(aborted)
    there, here = kafka.records("table"), site.records("table")
    assert all(here[place] == there[place] for place in here.keys() & there.keys())
    assert {record[0]: record for record in here.values()} == {record[0]: record for record in there.values()}


def committed(site, group):
    driver = librdkafka(site)
    try:
        return {index: offset for index, offset in enumerate(driver.ask("group_offsets", group=group, topic="orders", partitions=3))
                if offset is not None and offset >= 0}
    finally:
        driver.end()


def restore_elsewhere(kafka, backup, directory, load):
    synod(*backup)
    with SynodSite(directory, 22500, len(kafka.nodes)) as site:
        site.synod("topic", "restore", backup[2], "--groups", "--execute")
        compare(kafka, site, load)
        for group in ("java", "librdkafka"):
            assert committed(site, group) == committed(kafka, group) != {}


def test_move_from_kafka(tmp_path):
    synod("certs", tmp_path / "tls", "--host", "localhost,127.0.0.1")
    with (KafkaSite(tmp_path / "kafka", FULL or KAFKA, 3 if FULL else 1, tmp_path / "tls/hosts/localhost/keystore.pem") as kafka,
          SynodSite(tmp_path / "synod", 21000, 3, SETTINGS) as site):
        fill(kafka)
        load, follower = Load(kafka), Process("backup", tmp_path / "follower")
        backup = ["topic", "backup", tmp_path / "store", "--command-config", site.links / "old.properties", "--timeout", "60s"]
        try:
            load.advance()
            wait(lambda: (0, 1) not in kafka.records("table"), "Kafka has compacted the table")
            create_link(kafka, site, tmp_path / "tls/ca.pem")
            if FULL:
                count_with_streams(kafka, tmp_path / "streams-kafka", 0)
                assert archive_with_spark(kafka, tmp_path / "spark")
            before = read_as_groups(kafka, 30)
            # Both copies must have the start offsets before Kafka can forget them.
            wait(lambda: site.describe("old")["partitions"] >= 12, "the link has created the topics")
            wait(lambda: drivers.Kcat(site.bootstrap()).offsets_at("trimmed", 2, EARLIEST) == [3, 10], "the link has the start offsets")
            synod(*backup)
            for number in KILLED_NODES:
                follower.launch([BIN / "synod", *backup, "--follow", "--every", "500ms"])
                load.advance()
                site.kill_broker(victim := site.controller())
                kafka.nodes[number].stop()
                site.start_broker(victim)
                kafka.start_broker(number)
                kafka.wait_in_sync()
                assert follower.running(), follower.log()
                follower.stop()
            load.advance()
        finally:
            follower.stop()
            load.stop()
        site.wait_healthy("old", 14 if FULL else 12)
        promote = ["link", "promote", "old", *site.source_file("admin", kafka.bootstrap())]
        wait(lambda: "have members" not in site.synod(*promote, code=None), "the session of Kafka Streams has ended")
        began = time.monotonic()
        print(site.synod(*promote, "--execute", *([] if FULL else ["--settle", "2s"])))
        print(f"promote took {time.monotonic() - began:.1f} s; {len(load.orders)} orders and {len(load.payments)} commits")
        compare(kafka, site, load)
        restore_elsewhere(kafka, backup, tmp_path / "restored", load)

        assert acls_at(int(site.broker_host(1).split(":")[1])) == {acl for acl in ACLS if acl[0] != CLUSTER}, "and not the fence"
        login = ("security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=app", f"sasl.password={PASSWORD}",
                 f"ssl.ca.location={tmp_path}/tls/ca.pem", "ssl.endpoint.identification.algorithm=none")
        with pytest.raises(drivers.Refused, match="authorization failed"):
            drivers.Kcat(kafka.bootstrap(26020)).run(["-P", "-t", "orders", *(f"-X{each}" for each in login)], "fenced\n")
        site.produce("orders", ["new-1", "new-2"])
        site.produce("trimmed", ["next"], "-p", "1")
        assert site.records("trimmed")[1, 10][1] == "next"
        everything = sorted(record[1] for record in site.records("orders").values())
        for group, after in read_as_groups(site, len(everything) - 30).items():
            assert sorted(before[group] + after) == everything, f"{group} has repeated or skipped a record"
        if FULL:
            count_with_streams(site, tmp_path / "streams-synod", 200)
            payments = [record[1] for record in site.records("payments", "read_committed").values()]
            assert archive_with_spark(site, tmp_path / "spark") == sorted(everything + payments)
        kafka.produce("orders", ["of a super user"])
        wait(lambda: site.faults("old") == {("orders", "stranded records")}, "the forgotten producer is reported")
        assert PASSWORD not in site.logs(100_000) + site.synod("export", "/synod")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
