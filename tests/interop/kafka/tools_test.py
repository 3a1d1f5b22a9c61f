"""Kafka's command-line tools, run on a whole cluster, which includes __consumer_offsets."""
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness import drivers
from tests.harness.kafka_requests import create_topics, produce, wait_for_coordinator
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest, running_site
from tests.harness.report import eventually

OFFSETS = "__consumer_offsets"
GROUPS, REASSIGN = "consumer.group.ConsumerGroupCommand", "reassign.ReassignPartitionsCommand"
# Tool, arguments, and a part of its output.
COMMANDS = [
    ("TopicCommand", "--list", OFFSETS),
    ("TopicCommand", "--describe", "Partition: 49"),
    ("GetOffsetShell", "", f"{OFFSETS}:49:"),
    ("GetOffsetShell", "--time max-timestamp", "t:0:0"),
    ("LogDirsCommand", "--describe", '"t-0"'),
    ("LeaderElectionCommand", "--election-type preferred --all-topic-partitions", ""),
    ("LeaderElectionCommand", "--election-type unclean --all-topic-partitions", ""),
    ("LeaderElectionCommand", f"--election-type preferred --topic {OFFSETS} --partition 0", "already elected"),
    ("TransactionsCommand", "list", "TransactionalId"),
    ("TransactionsCommand", "find-hanging --broker-id 1", "ProducerId"),
    ("TransactionsCommand", f"find-hanging --topic {OFFSETS}", "ProducerId"),
    ("ConfigCommand", "--describe --all --entity-type topics", OFFSETS),
    ("ConfigCommand", "--describe --all --entity-type brokers", "broker 2"),
    ("ConfigCommand", "--describe --all --entity-type groups", "group g"),
    ("ConfigCommand", "--describe --entity-type users", ""),
    (REASSIGN, "--list", "No partition reassignments"),
    (GROUPS, "--describe --all-groups", OFFSETS),
    (GROUPS, "--reset-offsets --all-groups --all-topics --to-latest --execute", OFFSETS),
    ("GroupsCommand", "--list", "Classic"),
    ("BrokerApiVersionsCommand", "", "DescribeProducers"),
    ("FeatureCommand", "describe", "Feature"),
    ("consumer.ConsoleConsumer", "--include .* --from-beginning --max-messages 3 --command-property exclude.internal.topics=false",
     "total of 3 messages"),
]


@pytest.fixture(scope="module")
def hosts(request):
    yield from running_site(request)


@pytest.fixture(scope="module")
def cluster(hosts):
    hosts.start_ensemble(1)
    brokers = [Connection(broker.port) for broker in hosts.start_brokers([1, 2])]
    eventually(lambda: {partition["leader_id"] for topic in brokers[0].ask("Metadata")["topics"] for partition in topic["partitions"]}
               == {1, 2}, "both brokers coordinate groups", 60)
    create_topics(brokers[0], "t", replicas=(1, 2))
    assert not produce(brokers[0], "t")
    coordinator = brokers[brokers[0].ask("FindCoordinator", 3, key="g")["node_id"] - 1]
    wait_for_coordinator(coordinator, "g")
    offsets = [{"name": name, "partitions": [{}]} for name in ("t", OFFSETS)]
    assert not errors(coordinator.ask("OffsetCommit", 9, group_id="g", topics=offsets))
    return hosts


def command(tool):
    return [*drivers.tools(drivers.JAVA_VERSIONS[-1])[:-1], f"org.apache.kafka.tools.{tool}"]


def run(cluster, tool, arguments, succeeds=True):
    done = subprocess.run([*command(tool), "--bootstrap-server", cluster.broker(1).address, *arguments.split()], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", timeout=50, check=False)
    assert (done.returncode == 0 and "Exception" not in done.stdout) == succeeds, done.stdout
    return done.stdout


@pytest.mark.parametrize(("tool", "arguments", "expected"), COMMANDS)
def test_a_tool_succeeds(cluster, tool, arguments, expected):
    assert expected in run(cluster, tool, arguments)


def test_a_plan_may_keep_the_offsets_topic_but_not_move_it(cluster):
    file = Path(cluster.path, "plan.json")
    file.write_text(json.dumps({"version": 1, "topics": [{"topic": "t"}, {"topic": OFFSETS}]}), encoding="utf-8")
    plans = run(cluster, REASSIGN, f"--generate --broker-list 1,2 --topics-to-move-json-file {file}")
    current = next(line for line in plans.splitlines() if line.startswith("{"))
    file.write_text(current, encoding="utf-8")
    assert "Successfully started" in run(cluster, REASSIGN, f"--execute --reassignment-json-file {file}")
    assert f"{OFFSETS}-49 is completed" in run(cluster, REASSIGN, f"--verify --reassignment-json-file {file}")
    file.write_text(current.replace('"replicas":[1]', '"replicas":[2]'), encoding="utf-8")
    assert "read-only view" in run(cluster, REASSIGN, f"--execute --reassignment-json-file {file}", succeeds=False)


def test_a_share_group_is_read_described_reset_and_deleted(cluster):
    def groups(arguments):
        return run(cluster, "consumer.group.ShareGroupCommand", arguments)

    def read():
        return run(cluster, "consumer.ConsoleShareConsumer", "--topic t --group s --max-messages 1").splitlines()[0]

    def start_and_lag():
        header, row = (line.split() for line in groups("--describe --group s").splitlines() if "GROUP" in line or line.startswith("s "))
        return [row[header.index(column)] for column in ("START-OFFSET", "LAG")]
    run(cluster, "ConfigCommand", "--alter --group s --add-config share.auto.offset.reset=earliest")
    assert read() == "secret"
    assert start_and_lag() == ["1", "0"]
    assert groups("--list").split() == ["s"]
    assert "Empty" in groups("--describe --group s --state")
    groups("--reset-offsets --group s --topic t --to-earliest --execute")
    assert start_and_lag() == ["0", "1"]
    assert read() == "secret"
    assert "Successful" in groups("--delete-offsets --group s --topic t")
    assert "successful" in groups("--delete --group s")
    assert groups("--list").split() == []


def test_replicas_are_verified(cluster):
    output = Path(cluster.path, "verification")
    words = [*command("ReplicaVerificationTool"), "--broker-list", cluster.broker(1).address, "--report-interval-ms", "100"]
    with output.open("w", encoding="utf-8") as file, subprocess.Popen(words, stdout=file, stderr=file) as tool:
        try:
            eventually(lambda: tool.poll() is not None or " partitions" in output.read_text(encoding="utf-8"), "a report", 50)
        finally:
            tool.kill()
    assert "max lag is 0" in output.read_text(encoding="utf-8")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
