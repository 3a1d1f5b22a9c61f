"""Slow lines, on which a transfer outlasts its timeout, and what a link does while it is paused or overtaken by retention."""
import json
import os
import sys

import pytest

from tests.harness.hosts import TOKEN, run
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest
from tests.migration.mirrors import Mirror
from tests.migration.scripted_leader import ScriptedLeader

RATE = 100_000


def noise(size):
    return os.urandom(size // 2).hex()


def test_a_mirror_and_a_backup_outlast_their_timeout(site):
    server, = site.start_ensemble(1)
    with Proxy(0, server.port) as line, ScriptedLeader(20100) as leader:
        line.up.rate = line.down.rate = RATE
        server.address = line.address
        leader.listen()
        with Mirror(site, leader.source, timeout=2) as mirror:
            leader.synchronize(leader.greet())
            mirror.wait_for_zxid(leader.zxid)
            leader.create(b"/large", noise(3 * RATE).encode())
            mirror.wait_for_zxid(leader.zxid)
            assert "no response in time" not in mirror.messages()
        backup = ("synod", "--servers", line.address, "--auth", f"digest:{TOKEN}", "--timeout", "2s", "backup")
        run(*backup, f"{site.path}/whole")
        assert os.path.getsize(f"{site.path}/whole") > RATE

        # A line that all but stops in the middle of a response.
        def stall(direction, _, offset):
            direction.rate = 10 if direction is line.down and offset > RATE else direction.rate
            return 0
        line.hold = stall
        assert "no response in time" in run(*backup, f"{site.path}/stalled", code=3).stderr


def test_a_restore_and_a_follower_outlast_their_timeouts(site):
    site.start_ensemble(1)
    with Proxy(0, site.broker(1).port) as line:
        site.start_brokers([1], {"advertised.listeners": f"PLAINTEXT://{line.address}"})
        site.synod("topic", "create", "alone", "--partitions", 1, "--replication-factor", 1)
        site.synod("produce", "alone", stdin=noise(9 * RATE))
        site.synod("topic", "backup", f"{site.path}/store", "--topics", "alone")
        # The socket takes the request at once.
        line.up.rate = 2 * RATE
        site.synod("--timeout", "3s", "topic", "restore", f"{site.path}/store", "alone", "--as", "again", "--execute")

        follower, = site.start_brokers([2])
        site.synod("topic", "create", "both", "--partitions", 2, "--replication-factor", 2)
        partitions = json.loads(site.synod("--json", "topic", "describe", "both").stdout)["partitions"]
        both = ("both", "--partition", next(each["partition"] for each in partitions if each["leader"] == 1))
        site.synod("produce", *both, "first")
        line.down.rate = RATE
        line.up.rate = float("inf")
        # A follower's timeout is 5.5 s.
        site.synod("--timeout", "25s", "produce", *both, stdin=noise(7 * RATE))
        assert "no response within" not in follower.log()


@pytest.fixture(name="sites", scope="module")
def two_sites(tmp_path_factory):
    path, quick = tmp_path_factory.mktemp("sites"), {"synod.link.sync.interval.ms": 200, "log.retention.check.interval.ms": 200,
                                                     "log.cleaner.backoff.ms": 100}
    with SynodSite(path / "east", 22500, 1, quick, distant=True) as east, SynodSite(path / "west", 24000, 1, quick) as west:
        yield east, west


def ends(site, topic):
    return sum(int(end) for labels, end in site.metric("synod_partition_high_watermark").items() if f'"{topic}"' in labels)


def test_a_slow_line_gets_small_responses(sites):
    east, west = sites
    east.create("orders")
    east.produce("orders", [noise(1000) for _ in range(2000)], "-X", "batch.num.messages=10")
    east.proxies[0].down.rate = RATE
    west.synod("link", "create", "slow", "--topics", "orders", *west.source_file("slow", east.far_bootstrap()))
    assert wait(lambda: ends(west, "orders"), "the first records arrive") < 1000
    east.proxies[0].down.rate = float("inf")
    wait(lambda: ends(west, "orders") == 2000, "the rest arrives")
    west.synod("link", "failover", "slow", "--execute")
    west.synod("link", "delete", "slow")


def test_offsets_that_expire_during_a_pause_are_listed_once(sites):
    east, west = sites

    def losses():
        return [loss for loss in map(json.loads, west.synod("--json", "loss", "list").splitlines()) if loss["kind"] == "not-copied"]

    def missed():
        return sorted((each["topic"], each["from_offset"], each["end_offset"]) for loss in losses() for each in loss["partitions"])

    for topic in ("t-empty", "t-trimmed"):
        east.create(topic)
    east.produce("t-trimmed", range(10))
    east.synod("topic", "delete-records", "t-trimmed", "--before", 4, "--execute")
    west.synod("link", "create", "east", "--topics", "t-.*", *west.source_file("east", east.far_bootstrap()))
    wait(lambda: ends(west, "t-trimmed") == 10, "the first copy begins at the source's start")
    west.wait_healthy("east", 2)

    west.synod("link", "pause", "east")
    wait(lambda: west.describe("east")["lag_seconds"] > 0, "the lag is not 0")
    # The next leader has to know that the empty log was following.
    wait(lambda: "current_ms" in "".join(west.synod("get", f"/synod/linked_topics/{name}")
                                         for name in west.synod("ls", "/synod/linked_topics").split()), "that is stored")
    west.kill_broker(1)
    connections = east.proxies[0].connections
    west.start_broker(1)
    west.wait_broker(1)
    for topic in ("t-empty", "t-trimmed"):
        east.produce(topic, range(10))
        east.synod("topic", "delete-records", topic, "--before", ends(east, topic) - 3, "--execute")
        east.expire(topic)
    state = wait(lambda: (now := west.describe("east"))["partitions"] == 2 and now["lag_seconds"] > 0 and now, "it reports")
    assert (state["fault_count"], ends(west, "t-trimmed"), east.proxies[0].connections, missed()) == (0, 10, connections, [])

    west.synod("link", "resume", "east")
    wait(lambda: (ends(west, "t-empty"), ends(west, "t-trimmed")) == (10, 20), "the copy goes on")
    wait(lambda: len(missed()) >= 2, "the losses are listed")
    assert missed() == [("t-empty", 7, 10), ("t-trimmed", 17, 20)], "a requested deletion is no loss"
    assert not any(loss["acknowledged"] for loss in losses())
    wait(lambda: "loss" in west.synod("health", code=None), "health warns")


def test_offsets_that_expire_after_a_rewind_to_an_empty_log_are_listed(sites):
    east, west = sites
    for site in sites:
        site.create("rewound")
    west.produce("rewound", range(3))
    source = west.source_file("back", east.far_bootstrap())
    west.synod("link", "create", "back", "--topics", "rewound", "--attach", *source)
    wait(lambda: west.faults("back") == {("rewound", "diverged")}, "the copy has diverged")
    west.synod("link", "rewind", "back", "--execute", *source)
    wait(lambda: (now := west.describe("back"))["partitions"] == 1 and now["lag_seconds"] + now["fault_count"] == 0
         and not west.records("rewound"), "the empty log follows")
    west.synod("link", "pause", "back")
    wait(lambda: west.describe("back")["lag_seconds"] > 0, "the link is paused")
    west.kill_broker(1)
    west.start_broker(1)
    west.wait_broker(1)
    east.produce("rewound", range(10))
    east.expire("rewound")
    west.synod("link", "resume", "back")
    wait(lambda: "rewound-0 offsets 0 to 9" in west.synod("loss", "list"), "the loss is listed")


def test_a_longer_time_for_tombstones_does_not_hide_that_one_was_missed(sites):
    east, west = sites

    def put(*pairs):
        for pair in pairs:
            east.produce("table", [pair], "-K", ":", "-Z")

    def keys():
        return {record[0] for record in east.records("table").values()}

    east.create("table", 1, "cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=1", "min.cleanable.dirty.ratio=0")
    put("deleted:1")
    source = west.source_file("tables", east.far_bootstrap())
    west.synod("link", "create", "tables", "--topics", "table", *source)
    wait(lambda: ends(west, "table") == 1, "the value is copied")
    west.synod("link", "pause", "tables")
    wait(lambda: west.describe("tables")["lag_seconds"] > 0, "the link is paused")
    put("deleted:")
    wait(lambda: put("other:1") or "deleted" not in keys(), "the tombstone is removed")
    east.synod("topic", "alter", "table", "--config", "delete.retention.ms=86400000")
    west.synod("link", "resume", "tables")
    wait(lambda: "86400000" in west.synod("topic", "describe", "table"), "the setting is copied")
    wait(lambda: west.faults("tables") == {("table", "stale")}, "the copy is stale")
    assert "stale_before_ms" in "".join(west.synod("get", f"/synod/linked_topics/{name}")
                                        for name in west.synod("ls", "/synod/linked_topics").split())
    west.synod("link", "rewind", "tables", "--execute", *source)
    wait(lambda: west.records("table") == east.records("table") and not west.faults("tables"), "it is copied again")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
