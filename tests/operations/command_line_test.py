"""The Kafka commands of `synod` beside a second cluster, a producer and a live group."""
import contextlib
import json
import re
import signal
import subprocess
import sys
import threading
import time

import pytest

from tests import BIN, ROOT
from tests.harness.hosts import DEADLINE_SECONDS, eventually, run
from tests.harness.kafka_wire import Connection, errors
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest, running_site
from tests.harness.transactional import Producer

KAFKA_VERBS = "topic|group|transaction|broker|link|user|cluster|loss|health|top|produce|consume"
# A backup may be given Kafka's brokers, and a link's source is another cluster.
EXEMPT = {"topic backup", "link unfence"}
# With arguments that get each command as far as its connections.
ARGUMENTS = {
    "topic create": "new", "topic list": "", "topic describe": "orders", "topic delete": "new", "topic rebalance": "",
    "topic delete-records": "orders --before 0", "topic elect": "", "topic verify": "orders", "topic accept-gaps": "orders --execute",
    "topic quarantine": "", "topic adopt": "old", "topic purge": "old", "topic undelete": "old", "topic recover": "--without 2",
    "topic restore": "{directory}/backup --execute", "topic acl add": "--allow-principal User:a --producer --topic orders",
    "topic acl remove": "--allow-principal User:a --producer --topic orders", "topic acl list": "",
    "topic alter": "orders --replication-factor 1",
    "group list": "", "group describe": "g", "group reset-offsets": "g --topic orders --to-earliest --execute", "group config": "g",
    "group dead-letters": "g", "group delete": "g",
    "transaction list": "", "transaction describe": "x", "transaction abort": "x",
    "broker list": "", "broker drain": "1", "broker maintenance": "1", "broker wait": "1", "broker disks": "", "broker verify": "1",
    "broker config": "",
    "link create": "l --topics orders --source-config {directory}/source", "link list": "", "link describe": "l",
    "link alter": "l --throttle 1M", "link pause": "l", "link resume": "l",
    "link promote": "l --source-config {directory}/source --execute",
    "link reverse": "l m --source-config {directory}/source --source-servers 127.0.0.1:1 --execute", "link failover": "l --execute",
    "link rewind": "l --source-config {directory}/source", "link delete": "l",
    "user add": "a --password-file {directory}/source", "user passwd": "a --password-file {directory}/source", "user delete": "a",
    "user list": "", "user describe": "a", "user quota": "a --produce 1M",
    "cluster secure": "", "cluster unsecure": "", "loss list": "", "loss acknowledge": "--all",
    "health": "", "top": "--once", "produce": "orders one", "consume": "orders --until-end",
}


def cluster(request, base_port):
    for site in running_site(request, base_port):
        site.start_ensemble(1)
        site.start_brokers([1], {"group.initial.rebalance.delay.ms": 0, "log.cleaner.backoff.ms": 200})
        for topic in ("orders", "old"):
            site.synod("topic", "create", topic, "--partitions", 2)
        site.synod("topic", "delete", "old")
        yield site


@pytest.fixture(scope="module")
def production(request):
    yield from cluster(request, 21000)


@pytest.fixture(scope="module")
def staging(request):
    yield from cluster(request, 23000)


@contextlib.contextmanager
def running(site, *words, **options):
    with subprocess.Popen([f"{BIN}/synod", "--servers", site.connect_string(), *words], **options) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.fixture
def busy(production, request):
    """The name of a topic with two partitions, to which a producer appends without a pause."""
    topic, stop = re.sub(r"\W", "_", request.node.name)[:200], threading.Event()
    production.synod("topic", "create", topic, "--partitions", 2)
    production.synod("produce", topic, "-K", ":", stdin="".join(f"{number}:first\n" for number in range(200)))
    with running(production, "produce", topic, "-K", ":", stdin=subprocess.PIPE, bufsize=0) as producer:
        def feed():
            while not stop.wait(0.002):
                producer.stdin.write(b"".join(b"%d:later\n" % number for number in range(10)))

        feeder = threading.Thread(target=feed)
        feeder.start()
        try:
            eventually(lambda: sum(ends(production, topic).values()) > 200, "the producer writes", DEADLINE_SECONDS)
            yield topic
        finally:
            stop.set()
            feeder.join()


def records(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def ends(site, topic):
    described, = records(site.synod("--json", "topic", "describe", topic))
    return {row["partition"]: row["end_offset"] for row in described["partitions"]}


def test_the_table_has_every_command():
    page = (ROOT / "docs/reference/commands.md").read_text(encoding="utf-8")
    usages = re.findall(rf"^`synod ((?:{KAFKA_VERBS})(?: [a-z-]+)*) \[OPTIONS\](.*)", page, re.M)
    assert {name for name, rest in usages if "SUBCOMMAND" not in rest} == ARGUMENTS.keys() | EXEMPT


def test_a_command_refuses_the_brokers_of_another_cluster_or_leaves_the_ensemble_alone(production, staging, tmp_path):
    (tmp_path / "source").write_text(f"bootstrap.servers={staging.broker(1).address}\n")
    staging.synod("topic", "backup", tmp_path / "backup")
    wrong, refused = {}, set()
    for command, arguments in ARGUMENTS.items():
        with Proxy(0, production.coordinator(1).port) as ensemble:
            done = run("synod", "--servers", ensemble.address, "--brokers", staging.broker(1).address, *command.split(),
                       *arguments.format(directory=tmp_path).split(), code=None)
            if "do not belong to the ensemble" in done.stderr and done.returncode != 0:
                refused.add(command)
            elif ensemble.connections > 0 or done.returncode == 2:
                wrong[command] = done.stderr
    assert not wrong
    assert {"topic purge", "topic restore", "broker drain", "link failover", "user add", "health"} <= refused
    assert "old" in production.synod("topic", "undelete").stdout


def test_bootstrap_servers_in_a_file_are_compared_too(production, staging, tmp_path):
    (tmp_path / "client").write_text(f"bootstrap.servers={staging.broker(1).address}\n")
    assert "do not belong" in production.synod("--command-config", tmp_path / "client", "topic", "purge", "old", code=1).stderr
    assert "old" in production.synod("--brokers", production.broker(1).address, "topic", "undelete").stdout


def test_a_frozen_broker_does_not_hold_up_a_wait_for_the_whole_timeout(staging):
    staging.broker(1).process.send_signal(signal.SIGSTOP)
    try:
        assert "does not answer" in staging.synod("--timeout", "1h", "broker", "wait", 1, "--wait", "1s", code=3).stderr
    finally:
        staging.broker(1).process.send_signal(signal.SIGCONT)


def test_brokers_that_do_not_answer_allow_reads_but_no_change(production):
    with Proxy(0, production.broker(1).port) as brokers:
        brokers.cut()
        named = ("--brokers", brokers.address, "--timeout", "1s")
        assert "Nothing was changed" in production.synod(*named, "topic", "purge", "old", code=3).stderr
        listed = production.synod(*named, "topic", "undelete")
    assert "old" in listed.stdout
    assert "cannot confirm" in listed.stderr


def test_brokers_that_do_not_answer_allow_a_change_only_before_the_first_cluster_exists(site):
    site.base_port = 25000
    site.start_ensemble(1)
    add = ("--brokers", site.broker(1).address, "--timeout", "1s", "user", "add")
    site.synod(*add, "first", stdin="password\n")
    site.start_brokers([2], {"zookeeper.connect": site.connect_string() + "/kafka"})
    assert "Nothing was changed" in site.synod(*add, "second", stdin="password\n", code=3).stderr


def test_addresses_that_were_tried_are_no_members(production):
    with Proxy(0, production.coordinator(1).port) as other:
        other.cut()
        done = run("synod", "--servers", f"{production.connect_string()},{other.address}", "ensemble", "status")
    assert "1 of 1 servers ready" in done.stdout


@pytest.mark.parametrize("end", [["--until-end"], ["--until", "now"], ["--until-end", "--group", "alone"]], ids=["end", "time", "group"])
def test_the_end_is_fixed_when_the_command_begins(production, busy, end):
    """The output is not read until the topic has grown, so the command cannot have finished before."""
    production.synod("produce", busy, "-K", ":", stdin="".join(f"{number}:{'x' * 1000}\n" for number in range(500)))
    before = ends(production, busy)
    with running(production, "consume", busy, *end, "-f", r"%p %o %s\n", stdout=subprocess.PIPE, text=True) as reader:
        first = reader.stdout.readline()
        begun = ends(production, busy)
        eventually(lambda: all(now > begun[partition] for partition, now in ends(production, busy).items()), "both grow", DEADLINE_SECONDS)
        read = [tuple(map(int, line.split()[:2])) for line in [first, *reader.stdout]]
        assert reader.wait(DEADLINE_SECONDS) == 0
    for partition in before:
        offsets = [offset for one, offset in read if one == partition]
        assert offsets == list(range(len(offsets)))
        assert before[partition] <= len(offsets) <= begun[partition]


def test_the_last_records_are_exactly_that_many(production, busy):
    assert len(production.synod("consume", busy, "--from=-30", "--until-end").stdout.splitlines()) == 60


def test_a_read_beside_a_member_of_its_group_is_refused_and_takes_nothing_from_it(production, busy):
    with running(production, "consume", busy, "--group", "live", stdout=subprocess.DEVNULL):
        eventually(lambda: "Stable" in production.synod("group", "describe", "live", code=None).stdout, "it reads", DEADLINE_SECONDS)
        done = production.synod("consume", busy, "--group", "live", "--until-end", code=1)
        assert (done.stdout, "not all records can be read" in done.stderr) == ("", True)
        assert production.synod("consume", busy, "--until-end").stdout.count("first") == 200
        assert "live" in production.synod("group", "list").stdout


def test_committed_records_behind_an_open_transaction_are_awaited_or_missed_with_an_error(production):
    production.synod("topic", "create", "held")
    production.synod("produce", "held", "a")
    with Producer(production.broker(1).address, "slow") as producer:
        producer.begin("held", "b")
        assert production.synod("consume", "held", "--until-end").stdout == "a\n"
        production.synod("produce", "held", "c")
        assert production.synod("--timeout", "2s", "consume", "held", "--until-end", code=1).stdout == "a\n"
        with running(production, "--timeout", "60s", "consume", "held", "--until-end", stdout=subprocess.PIPE) as reader:
            producer.commit()
            assert (reader.stdout.read(), reader.wait()) == (b"a\nb\nc\n", 0)


def test_the_last_records_of_a_compacted_topic(production):
    settings = ("cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
    production.synod("topic", "create", "compacted", *(f"--config={setting}" for setting in settings))
    for lines in ("".join(f"{'same' if number % 6 else number}:{number}\n" for number in range(60)), "same:last\n"):
        production.synod("produce", "compacted", "-K", ":", stdin=lines)

    def read(*options):
        return production.synod("consume", "compacted", "--until-end", *options).stdout.split()

    eventually(lambda: len(read()) < 20, "it is compacted", DEADLINE_SECONDS)
    assert len(read("--from=-5")) == 5


def test_a_commit_beyond_the_end_has_no_lag(production):
    production.synod("topic", "create", "short")
    with Connection(production.broker(1).port) as client:
        offsets = [{"name": "short", "partitions": [{"partition_index": 0, "committed_offset": 99}]}]
        assert not errors(client.ask("OffsetCommit", 7, group_id="far", topics=offsets))
    assert [row["lag"] for row in records(production.synod("--json", "group", "list")) if row["group"] == "far"] == [None]


def test_a_copy_says_when_retention_will_delete_it(production):
    production.synod("topic", "create", "copy", "--config", "retention.ms=1h")

    def copy(age_seconds):
        record = {"value": "v", "timestamp_ms": int(1000 * (time.time() - age_seconds))}
        return production.synod("produce", "copy", "--from-json", stdin=json.dumps(record) + "\n").stderr

    assert "retention" not in copy(60)
    assert "retention can delete it at once" in copy(7200)
    production.synod("topic", "alter", "copy", "--config", "retention.ms=-1")
    eventually(lambda: "retention" not in copy(7200), "the broker knows the setting", DEADLINE_SECONDS)


def test_a_copy_keeps_a_timestamp_of_0_and_a_zero_byte_in_the_name_of_a_header(production):
    production.synod("topic", "create", "odd", "--partitions", 5, "--config", "retention.ms=-1")
    records = [{"key": "k", "value": str(number), "timestamp_ms": time_ms, "headers": [{"name": f"a\0{number}", "value": "b"}]}
               for number, time_ms in enumerate([5, 0, 0, 7])]
    production.synod("produce", "odd", "--from-json", stdin="".join(json.dumps(record) + "\n" for record in records))
    read = [json.loads(line) for line in production.synod("--json", "consume", "odd", "--until-end").stdout.splitlines()]
    assert [{name: each[name] for name in records[0]} for each in read] == records
    assert len({each["partition"] for each in read}) == 1
    assert "created the topic" in production.synod("produce", "new", "--from-json", stdin=json.dumps(records[1]) + "\n").stderr


def test_the_credentials_may_come_through_a_pipe(production):
    production.synod("--auth-file", "/dev/stdin", "loss", "list", stdin="user:password\n")


def test_several_topics(production):
    for topic in ("a", "b"):
        production.synod("topic", "create", topic)
        production.synod("produce", topic, f"of-{topic}")
    assert sorted(production.synod("consume", "a", "b", "--until-end").stdout.split()) == ["of-a", "of-b"]
    assert re.findall("^Topic (.*)", production.synod("topic", "describe", "a", "b").stdout, re.M) == ["a", "b"]
    assert "missing" in production.synod("topic", "delete", "a", "missing", "b", code=1).stderr
    assert not {"a", "b"} & {row["topic"] for row in records(production.synod("--json", "topic", "list"))}


def test_offsets_from_a_file(production, tmp_path):
    production.synod("topic", "create", "ledger", "--partitions", 2)
    for partition in (0, 1):
        production.synod("produce", "ledger", "--partition", partition, "a", "b", "c")
    file = tmp_path / "offsets.csv"
    reset = ("group", "reset-offsets", "books", "--from-file", file, "--execute")
    for text, problem in (("ledger,0\n", "line 1 must be"), ('ledger,,"1,234"\n', "line 1 must be"), ("", "no line"),
                          ("ledger,0,1\nledger,0,2\n", "line 2 names ledger/0 again")):
        file.write_text(text)
        assert problem in production.synod(*reset, code=2).stderr
    file.write_bytes(b'\xef\xbb\xbfledger,0,2\r\n"ledger",1,99\r\n')
    assert "ledger/1 has no offset 99" in production.synod("--json", *reset).stderr
    assert production.synod("consume", "ledger", "--group", "books", "--until-end").stdout == "c\n"


def test_unhealthy_partitions_are_filtered(staging):
    staging.start_brokers([2])
    staging.synod("topic", "create", "twice", "--replication-factor", 2)

    def listed(flag):
        return {row["topic"] for row in records(staging.synod("--json", "topic", "describe", flag))}

    eventually(lambda: listed("--under-replicated-partitions") == set(), "all are in sync", DEADLINE_SECONDS)
    staging.broker(2).process.terminate()
    eventually(lambda: listed("--under-replicated-partitions") == {"twice"}, "the topic is listed", DEADLINE_SECONDS)
    assert listed("--unavailable-partitions") == set()


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
