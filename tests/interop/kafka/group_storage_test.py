"""What the offsets of groups look like from outside: to a monitor that reads __consumer_offsets with kafka-python, and to an ensemble with
a memory limit."""
import contextlib
import struct
import sys

from kafka import KafkaConsumer, TopicPartition
from kazoo.client import KazooClient
from kazoo.exceptions import SystemZookeeperError

from tests.harness.brokers import Brokers
from tests.harness.ensemble import Scratch, arguments
from tests.harness.kafka_requests import wait_for_coordinator
from tests.harness.kafka_wire import Connection, errors
from tests.harness.report import Report, check, equal, eventually
from tests.harness.servers import page
from tests.interop.kafka.offsets_topic_apis import OFFSETS, check_every_api

PARTITIONS = 200
MEMORY_LIMIT_MB = 16
POLICY_VIOLATION = 44
DEADLINE_SECONDS = 60


def connect(cluster):
    return Connection(int(cluster.broker_host(1).split(":")[1]))


def commit(broker, group, offset, partitions=1):
    wait_for_coordinator(broker, group)
    topics = [{"name": "t", "partitions": [{"partition_index": number, "committed_offset": offset, "committed_leader_epoch": 0}
                                           for number in range(partitions)]}]
    return errors(broker.ask("OffsetCommit", 9, group_id=group, generation_id_or_member_epoch=-1, topics=topics))


def a_monitor_finds_the_offsets_topic_and_reads_it_to_the_end(cluster):
    broker = connect(cluster)
    equal([commit(broker, group, 5) for group in "ab"], [set(), set()])
    eventually(lambda: [(topic["name"], bool(topic["is_internal"])) for topic in broker.ask("Metadata")["topics"]]
               == [("t", False), (OFFSETS, True)], "Metadata lists the topic as internal", DEADLINE_SECONDS)
    equal([topic["name"] for topic in broker.ask("DescribeTopicPartitions", topics=[], response_partition_limit=2000)["topics"]],
          [OFFSETS, "t"])

    monitor = KafkaConsumer(bootstrap_servers=cluster.bootstrap(), auto_offset_reset="none")
    equal(monitor.topics(), {"t"})
    partitions = [TopicPartition(OFFSETS, number) for number in monitor.partitions_for_topic(OFFSETS)]
    equal(len(partitions), 50)
    monitor.assign(partitions)
    monitor.seek_to_beginning()
    read, committed = dict.fromkeys(partitions, 0), {}

    def caught_up():
        for partition, records in monitor.poll(100).items():
            read[partition] = records[-1].offset + 1
            committed.update({chr(record.key[4]): struct.unpack_from(">hq", record.value)[1] for record in records})
        return read == monitor.end_offsets(partitions)
    eventually(caught_up, "each partition is empty, or its last record is just below its end", DEADLINE_SECONDS)
    equal(committed, {"a": 5, "b": 5})
    equal(commit(broker, "c", 6), set())
    eventually(caught_up, "the monitor has read a partition that was empty", DEADLINE_SECONDS)
    equal(committed, {"a": 5, "b": 5, "c": 6})
    monitor.close()


def every_api_answers_for_the_offsets_topic(cluster):
    check_every_api(connect(cluster))


def new_groups_are_refused_before_the_ensemble_is_full(cluster):
    broker, run = connect(cluster), 0
    while not (refusal := commit(broker, f"run-{run}", 5, PARTITIONS)) and run < 1000:
        run += 1
    equal(refusal, {POLICY_VIOLATION})
    equal(commit(broker, "run-0", 6, PARTITIONS), set(), "an existing group")
    lines = page("127.0.0.1", cluster.base_port + 5921, "/metrics", timeout=DEADLINE_SECONDS).splitlines()
    stored, budget, refused = (float(next(line for line in lines if line.startswith(f"synod_broker_groups_{name} ")).split()[1])
                               for name in ("stored_bytes", "budget_bytes", "refused_total"))
    equal((round(budget / 2**20, 2), refused), (MEMORY_LIMIT_MB / 4, 1))
    check(budget <= stored < 1.1 * budget, f"groups use {stored} bytes of {budget}")

    client = KazooClient(cluster.hosts())
    client.start(DEADLINE_SECONDS)
    client.create("/lock", b"x" * 1000, ephemeral=True)
    client.stop()
    cluster.kill_broker(1, "TERM")
    cluster.start_broker(1)
    cluster.wait_broker(1)
    equal(commit(connect(cluster), "run-1", 6, PARTITIONS), set(), "an existing group after a restart")


def a_full_ensemble_still_elects_leaders_and_takes_existing_offsets(cluster):  # L11
    client, made = KazooClient(cluster.hosts()), 0
    client.start(DEADLINE_SECONDS)
    with contextlib.suppress(SystemZookeeperError):
        while made < 2 * MEMORY_LIMIT_MB:
            client.create(f"/fill-{made}", bytes(1_000_000))
            made += 1
    check(made <= MEMORY_LIMIT_MB, "the ensemble is full")
    equal(commit(connect(cluster), "run-0", 10**12, PARTITIONS), set(), "offsets with more digits")
    cluster.kill_broker(1, "TERM")
    cluster.start_broker(1)
    cluster.wait_broker(1)
    broker = connect(cluster)
    eventually(lambda: {partition["leader_id"] for topic in broker.ask("Metadata")["topics"] for partition in topic["partitions"]} == {1},
               "the restarted broker leads every partition", DEADLINE_SECONDS)
    equal(commit(broker, "run-1", 10**12, PARTITIONS), set(), "offsets after a restart")
    with contextlib.suppress(SystemZookeeperError):
        client.create("/more")
    equal(client.exists("/more"), None, "the ensemble is still full")
    client.stop()


def main():
    given = arguments(__doc__, 21300).parse_args()
    report, scratch = Report(given.only), Scratch("kafka-group-storage", given.data)
    cluster = Brokers(scratch.path, given.base_port, servers=1, brokers=1, settings={"memoryLimitMb": MEMORY_LIMIT_MB})
    try:
        cluster.up()
        topic = {"name": "t", "num_partitions": PARTITIONS, "replication_factor": 1}
        equal(errors(connect(cluster).ask("CreateTopics", topics=[topic], timeout_ms=DEADLINE_SECONDS * 1000)), set())
        for test in (a_monitor_finds_the_offsets_topic_and_reads_it_to_the_end, every_api_answers_for_the_offsets_topic,
                     new_groups_are_refused_before_the_ensemble_is_full, a_full_ensemble_still_elects_leaders_and_takes_existing_offsets):
            report.run(test.__name__, test, cluster)
    finally:
        cluster.down()
    scratch.end(report.failed)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
