"""After a failover, the link names the records that only the source has, whatever has happened to either site's logs (C7)."""
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.pytest_suite import run_pytest
from tests.harness.transactional import Producer

QUICK = {"synod.link.sync.interval.ms": 200}


@pytest.fixture(name="sites")
def two_sites(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 1, QUICK) as west:
        east.create("orders", 2)
        east.produce("orders", range(10), "-p", "0")
        west.synod("link", "create", "east", "--topics", "[a-z]+", "--throttle", "5M", *west.source_file("east", east.bootstrap()))
        yield east, west


def lose_records(site, topic):
    """Broker 2 has missed records, and is elected in place of broker 1."""
    site.kill_broker(1, "TERM")
    site.start_broker(2)
    site.wait_broker(2)
    site.synod("topic", "elect", topic, "--unclean", "--force")


def test_a_failover_right_after_a_rewind_finds_every_partition_rewound(sites):
    east, west = sites
    west.wait_healthy("east", 2)
    west.synod("link", "failover", "east", "--execute")
    west.synod("link", "delete", "east")
    for partition in "01":
        east.produce("orders", ["only at east"], "-p", partition)
    source = east.source_file("west", west.bootstrap())
    east.synod("link", "create", "west", "--topics", "orders", "--attach", *source)
    east.synod("link", "rewind", "west", *source, "--execute")
    east.synod("link", "failover", "west", "--execute")
    assert east.records("orders") == west.records("orders")
    wait(lambda: east.describe("west")["watched_partitions"] == 2, "the source's ends are compared")
    assert not east.faults("west")


def test_a_failover_reports_the_partitions_whose_leader_has_missed_a_rewind(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 2, QUICK) as west:
        for site, count in ((east, 2), (west, 5)):
            site.synod("topic", "create", "orders", "--partitions", 4, "--replication-factor", 1)
            for partition in "0123":
                site.produce("orders", range(count), "-p", partition)
        west.synod("link", "create", "east", "--topics", "orders", "--attach", *west.source_file("east", east.bootstrap()))
        wait(lambda: len(west.describe("east")["faults"]) == 4, "the logs are compared")
        west.kill_broker(2, "TERM")

        def states():
            return [json.loads(west.synod("get", f"/brokers/topics/orders/partitions/{index}/state")) for index in range(4)]

        wait(lambda: sum(state["leader"] == -1 for state in states()) == 2, "two partitions are offline")
        cut, copied_again = (index for index, state in enumerate(states()) if state["leader"] == -1)
        # The permits of a rewind that has compared the logs just before the broker stopped.
        path = "/synod/linked_topics/" + west.synod("ls", "/synod/linked_topics").strip()
        topic = json.loads(west.synod("get", path))
        floor = topic["epoch_floor"] = topic["epoch_floor"] + 2000
        topic["partitions"][cut] = {"partition": cut, "rewind_offset": 0, "rewind_epoch": 0}
        topic["partitions"][copied_again] = {"partition": copied_again, "restart_epoch": floor}
        west.synod("set", path, json.dumps(topic))
        wait(lambda: all(state["leader_epoch"] >= floor for state in states()), "the epochs have reached the floor")
        west.synod("link", "failover", "east", "--execute")
        west.start_broker(2)
        wait(lambda: "failover_epoch" not in west.synod("get", path), "the leader has looked at its logs")
        assert "promoted_at" not in west.synod("get", path)
        wait(lambda: west.synod("link", "describe", "east").count("may lack any of its records") == 4, "every partition is reported")


def test_a_rewind_waits_for_a_leader_before_it_compares_the_logs(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 2, QUICK) as west:
        for site in (east, west):
            site.synod("topic", "create", "orders", "--partitions", 2, "--replication-factor", 1)
            for partition in "01":
                site.produce("orders", [site.bootstrap()], "-p", partition)
        source = west.source_file("east", east.bootstrap())
        west.synod("link", "create", "east", "--topics", "orders", "--attach", *source)
        west.kill_broker(2, "TERM")
        assert "cannot compare the logs within --wait" in west.synod("link", "rewind", "east", *source, "--wait", "100ms", code=3)
        with ThreadPoolExecutor() as pool:
            rewind = pool.submit(west.synod, "link", "rewind", "east", *source, "--execute")
            west.start_broker(2)
            rewind.result()
        west.wait_healthy("east", 2)
        assert west.records("orders") == east.records("orders")


def test_a_failover_does_not_understate_what_only_the_source_has(sites):
    east, west = sites
    for site, count in ((east, 2), (west, 5)):
        site.create("Diverged")
        site.produce("Diverged", range(count))
    west.synod("link", "create", "other", "--topics", "Diverged", "--attach", *west.source_file("other", east.bootstrap()))
    wait(lambda: west.faults("other") == {("Diverged", "diverged")}, "the logs are compared")
    assert "Diverged has diverged" in west.synod("link", "failover", "other", "--execute")
    wait(lambda: west.faults("other") == {("Diverged", "stranded records")}, "the shorter source's records are reported")

    with Producer(east.bootstrap(), "payer") as payer:
        payer.begin("orders", ["open"])
        wait(lambda: len(west.records("orders")) == 11, "the open transaction is copied")
        west.synod("link", "failover", "east", "--execute")
        payer.commit()
    wait(lambda: "may have committed transactions from offset 10 " in west.synod("link", "describe", "east"), "it is named")


def test_the_stranded_records_of_a_busy_source_begin_where_the_copy_ends(sites):
    east, west = sites
    west.wait_healthy("east", 2)
    with subprocess.Popen(["yes"], stdout=subprocess.PIPE) as lines, \
            subprocess.Popen(["kcat", "-P", "-b", east.bootstrap(), "-t", "orders", "-p", "0", "-X", "batch.num.messages=1",
                              "-X", "max.in.flight=1", "-X", "acks=1"], stdin=lines.stdout) as producer:
        try:
            wait(lambda: len(west.synod("consume", "orders", "--count", 20).splitlines()) >= 20, "the link is busy")
            west.synod("link", "failover", "east", "--execute")
            end = len(west.records("orders"))
            wait(lambda: f"the source has offsets {end} to" in west.synod("link", "describe", "east"), "the rest is stranded")
        finally:
            producer.kill()
            lines.kill()


def test_a_failover_without_a_leader_warns_and_the_leader_later_stores_where_the_copy_ends(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 2, QUICK) as west:
        east.create("orders", 2)
        for partition in "01":
            east.produce("orders", range(3), "-p", partition)
        west.synod("link", "create", "east", "--topics", "orders", *west.source_file("east", east.bootstrap()))
        west.wait_healthy("east", 2)
        assert "reported the lag" not in west.synod("link", "failover", "east")
        west.kill_broker(2, "TERM")
        wait(lambda: "no broker has reported the lag of 1 partition" in west.synod("link", "failover", "east"), "it warns")
        west.synod("link", "failover", "east", "--execute")
        west.start_broker(2)
        west.wait_broker(2)
        for partition in "01":
            west.produce("orders", ["only at west"], "-p", partition)
            east.produce("orders", ["only at east"], "-p", partition)
        wait(lambda: west.synod("link", "describe", "east").count("the source has offsets 3 to 3") == 2, "one record of each is stranded")


def test_a_failover_ends_the_pause_of_its_link(sites):
    east, west = sites
    west.wait_healthy("east", 2)
    west.synod("link", "pause", "east")
    west.synod("link", "failover", "east", "--execute")
    east.produce("orders", ["late"], "-p", "1")
    wait(lambda: west.faults("east") == {("orders", "stranded records")}, "the late record is reported")


def test_records_at_offsets_that_the_source_has_used_again_are_stranded(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 2, QUICK) as east, SynodSite(tmp_path / "west", 22500, 1, QUICK) as west:
        east.create("orders")
        east.produce("orders", range(5))
        west.synod("link", "create", "east", "--topics", "orders", *west.source_file("east", east.bootstrap()))
        east.kill_broker(2, "TERM")
        east.produce("orders", range(5))
        wait(lambda: "orders" in west.synod("topic", "list") and len(west.records("orders")) == 10, "all is copied")
        west.synod("link", "failover", "east", "--execute")
        lose_records(east, "orders")
        east.produce("orders", ["new"] * 3)
        wait(lambda: "the source has offsets 5 to 7" in west.synod("link", "describe", "east"), "the new records are reported")


def test_an_unclean_election_after_the_failover_is_not_taken_for_a_complete_copy(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 2, QUICK) as west:
        east.create("orders")
        west.synod("link", "create", "east", "--topics", "orders", "--replication-factor", 2, *west.source_file("east", east.bootstrap()))
        west.wait_healthy("east", 1)
        west.kill_broker(2, "TERM")
        east.produce("orders", range(5))
        wait(lambda: len(west.records("orders")) == 5, "all is copied")
        west.synod("link", "failover", "east", "--execute")
        wait(lambda: west.describe("east")["watched_partitions"] == 1, "the source's end is compared")
        assert not west.faults("east")
        lose_records(west, "orders")
        wait(lambda: "has had an unclean election here" in west.synod("link", "describe", "east"), "it is reported")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
