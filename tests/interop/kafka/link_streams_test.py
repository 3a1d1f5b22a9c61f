"""Failover, return and reverse, twice, between distant sites, under Kafka Streams with exactly-once and a compacted store (Tally.java)."""
import contextlib
import itertools
import re
import subprocess
import sys
import tempfile

from tests.harness import drivers
from tests.harness.java import JAVA
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.pytest_suite import run_pytest

SETTINGS = {"synod.link.sync.interval.ms": 500, "log.cleaner.backoff.ms": 200, "log.retention.check.interval.ms": 500,
            "group.initial.rebalance.delay.ms": 0}
CHANGELOG, REPARTITION = "tally-counts-changelog", "tally-grouped-repartition"
TOPICS = ("words", "totals", CHANGELOG, REPARTITION)
PARTITIONS = 2
ROUNDS = itertools.count()


def committed(site, topic):
    return site.records(topic, "read_committed")


def table(site):
    return {key: int(value) for _, (key, value, *_) in sorted(committed(site, CHANGELOG).items())}


@contextlib.contextmanager
def tally(site, directory):
    state = tempfile.mkdtemp(dir=directory)
    words = [*JAVA, "-Xmx256m", f"-Djava.io.tmpdir={state}", "-cp", drivers.streams_class_path(), "synod.interop.Tally"]
    with subprocess.Popen([*words, site.bootstrap(), state], stdin=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def count_words(site, process, rounds):
    """Each round has words of its own, and words that all have. So compaction removes some of its records, and keeps others."""
    for number in itertools.islice(ROUNDS, rounds):
        own = {f"round-{number}-{i}" for i in range(6)}
        site.produce("words", [*(f"common-{i % 7}" for i in range(50)), *own], "-X", "sticky.partitioning.linger.ms=0")

        def counted(own=own):
            assert process.poll() is None, "the application has ended"
            return own <= {key for key, *_ in committed(site, "totals").values()}
        wait(counted, f"round {number} is counted")


def wait_until_stopped(site):
    wait(lambda: "Empty" in site.synod("group", "describe", "tally", code=None), "the application has left its group")


def listed_offsets(plan):
    """(topic, partition, offset)"""
    ranges = re.findall(r"(\S+)-(\d+): [^\n]*offsets (\d+) to (\d+);", plan)
    return {(topic, int(partition), offset) for topic, partition, first, last in ranges for offset in range(int(first), int(last) + 1)}


def fail_over(east, west, directory):
    with tally(east, directory) as process:
        count_words(east, process, 3)
        west.wait_healthy("east", len(TOPICS) * PARTITIONS)
        count_words(east, process, 1)
        for proxy in east.proxies:
            proxy.cut()
        count_words(east, process, 3)
        east.produce("words", (f"common-{i % 7}" for i in range(5000)))
        east.kill_broker(1)
    west.synod("link", "failover", "east", "--execute")


def bring_back(east, west, directory):
    with tally(west, directory) as process:
        count_words(west, process, 3)
        east.start_broker(1)
        east.wait_broker(1)
        for proxy in east.proxies:
            proxy.redirect(east.base_port + 6931)
        wait_until_stopped(east)
        west.synod("link", "delete", "east")
        source = east.source_file("west", west.far_bootstrap())
        east.synod("link", "create", "west", "--topics", ".*", "--attach", *source)
        before = {topic: committed(east, topic) for topic in ("words", "totals", CHANGELOG)}
        plan = east.synod("link", "rewind", "west", *source, "--execute")
        print(plan)
        count_words(west, process, 2)
        process.stdin.close()
        assert process.wait(60) == 0
    wait_until_stopped(west)
    east.wait_healthy("west", len(TOPICS) * PARTITIONS)
    for topic in ("words", "totals", REPARTITION):
        wait(lambda topic=topic: committed(east, topic) == committed(west, topic), f"{topic} is the same at both sites")
    wait(lambda: table(east) == table(west), "the tables are the same")

    listed = listed_offsets(plan)
    for topic in ("words", "totals"):
        now = committed(east, topic)
        missing = {(topic, *place) for place, record in before[topic].items() if now.get(place) != record}
        assert missing and missing == listed & {(topic, *place) for place in before[topic]}
    keys = {record[0] for place, record in before[CHANGELOG].items() if (CHANGELOG, *place) not in listed}
    assert keys and keys <= set(table(east))
    return source


def test_two_failovers(tmp_path):
    with (SynodSite(tmp_path / "east", 21000, 1, SETTINGS, distant=True) as east,
          SynodSite(tmp_path / "west", 22500, 1, SETTINGS, distant=True) as west):
        for topic in ("words", "totals"):
            east.create(topic, PARTITIONS)
        west.synod("link", "create", "east", "--topics", ".*", *west.source_file("east", east.far_bootstrap()))
        for _ in range(2):
            fail_over(east, west, tmp_path)
            source = bring_back(east, west, tmp_path)
            east.synod("link", "reverse", "west", "east", *source, "--source-servers", west.hosts(), "--settle", "1s", "--execute")
            west.wait_healthy("east", len(TOPICS) * PARTITIONS)
        with tally(east, tmp_path) as process:
            count_words(east, process, 2)
            process.stdin.close()
            assert process.wait(60) == 0
        wait(lambda: table(east) == table(west), "the tables are the same")
        # The store was restored from the changelog five times, and each count went on from it.
        assert table(west) == {key: int(value) for _, (key, value, *_) in sorted(committed(west, "totals").items())}


def test_rewind_takes_no_round_trip_for_each_partition_or_group(tmp_path):
    partitions, groups = 200, 50
    with SynodSite(tmp_path / "east", 21000, 1, SETTINGS) as east, SynodSite(tmp_path / "west", 22500, 1, SETTINGS, distant=True) as west:
        def fill(site):
            site.produce("t", (f"{key}:v" for key in range(20 * partitions)), "-K:")
        east.create("t", partitions)
        fill(east)
        for group in range(groups):
            east.synod("consume", "t", "--group", f"g{group}", "--count", 1)
        west.synod("link", "create", "east", "--topics", ".*", *west.source_file("east", east.bootstrap()))
        west.wait_healthy("east", partitions)
        west.synod("link", "failover", "east", "--execute")
        west.synod("link", "delete", "east")
        for site in (east, west):
            fill(site)
        east.synod("link", "create", "west", "--topics", ".*", "--attach", *east.source_file("west", west.bootstrap()))
        directions = []
        west.proxies[0].hold = lambda direction, *_: directions.append(id(direction)) or 0
        plan = east.synod("link", "rewind", "west", *east.source_file("far", west.far_bootstrap()), "--execute")
        assert plan.count("only this cluster has offsets") == partitions
        round_trips = len(list(itertools.groupby(directions))) // 2
        print(f"{round_trips} round trips")
        assert 0 < round_trips < groups / 2
        east.wait_healthy("west", partitions)
        assert east.records("t") == west.records("t")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
