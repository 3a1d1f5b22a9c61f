"""Two Synod sites exchange their roles: by `synod link reverse`, and by a failover and a rewind."""
import itertools
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests import BIN
from tests.harness.drivers import Refused
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.kafka_wire import Connection, errors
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


def reverse(copy, source, name, new_name, *options, code=0):
    return copy.synod("link", "reverse", name, new_name, "--source-config", copy.links / f"{name}.properties",
                      "--source-servers", source.hosts(), "--settle", "200ms", *options, code=code)


def unfence(copy, code=0):
    return copy.synod("link", "unfence", "east", "--source-config", copy.links / "east.properties", "--force", code=code)


def links_of(site):
    return [json.loads(line)["link"] for line in site.synod("--json", "link", "list").splitlines()]


def writes_to(site, topic, value):
    try:
        site.produce(topic, [value], "-p", "0", "-X", "enable.idempotence=false", "-X", "retries=0")
    except Refused:
        return False
    return True


def check_roles(active, copy, topics, value):
    for topic in topics:
        assert not writes_to(copy, topic, "refused")
        active.produce(topic, [value], "-p", "0")
        wait(lambda topic=topic: copy.records(topic) == active.records(topic), f"{topic} is copied")


def test_the_roles_are_exchanged_twice(sites):
    east, west = sites
    east.create("emptied")
    east.produce("emptied", range(5))
    deletion = [{"name": "emptied", "partitions": [{"partition_index": 0, "offset": 5}]}]
    assert not any(errors([Connection(int(east.broker_host(1).split(":")[1])).ask("DeleteRecords", topics=deletion, timeout_ms=30000)]))
    east.synod("consume", "orders", "--group", "billing", "--count", 4)
    west.wait_healthy("east", 3)

    assert "--source-servers" in reverse(west, west, "east", "west", "--execute", code=1)
    assert "Nothing was changed" in reverse(west, east, "east", "west")
    assert "west.properties" in reverse(west, east, "east", "west", "--execute", code=1)
    assert (links_of(east), writes_to(east, "orders", "before the fence")) == ([], True)

    east.source_file("west", west.bootstrap())
    with subprocess.Popen([BIN / "synod", "--servers", west.hosts(), "link", "reverse", "east", "west", "--source-servers", east.hosts(),
                           "--source-config", west.links / "east.properties", "--execute"], stdout=subprocess.PIPE, text=True) as running:
        assert any("The source is fenced" in line for line in running.stdout)
        running.kill()
    assert (west.faults("east"), east.faults("west")) == ({("", "fenced")}, {("", "empty")})
    assert all("Health: warning" in site.synod("health", code=None) for site in sites)
    reverse(west, east, "east", "west", "--execute")
    assert (links_of(east), links_of(west)) == (["west"], [])
    assert {key: east.describe("west")[key] for key in ("topic_pattern", "throttle", "following", "fault_count")} == {
        "topic_pattern": "[a-z]+", "throttle": 5 << 20, "following": 2, "fault_count": 0}
    assert "active site" in reverse(west, east, "east", "west", "--execute"), "a second run finds the work done"
    check_roles(west, east, ["orders", "emptied"], "at west")
    west.synod("consume", "orders", "--group", "billing", "--count", 3)

    reverse(east, west, "west", "east", "--execute")
    check_roles(east, west, ["orders", "emptied"], "at east again")
    assert [record[1] for _, record in sorted(west.records("orders").items())] == [
        *map(str, range(10)), "before the fence", "at west", "at east again"]
    assert east.synod("consume", "orders", "--group", "billing", "--count", 1).split()[0] == "7"
    assert all("Health: ok" in site.synod("health") for site in sites)


def test_it_goes_on_after_a_promotion_but_not_after_a_loss(sites):
    east, west = sites
    east.create("other")
    east.source_file("west", west.bootstrap())
    west.wait_healthy("east", 3)
    west.synod("link", "promote", "east", "orders", "--source-config", west.links / "east.properties", "--settle", "200ms", "--execute")
    west.produce("orders", ["after the promotion"], "-p", "0")
    west.synod("link", "failover", "east", "other", "--execute")
    east.produce("other", ["only at east"])
    assert "other-0" in reverse(west, east, "east", "west", "--execute", code=1)
    assert links_of(east) == []

    for site in sites:
        site.synod("topic", "delete", "other")
    west.create("own")
    assert "the source lacks or has deleted: own" in reverse(west, east, "east", "west", "--execute")
    check_roles(west, east, ["orders"], "at west")


def test_it_goes_on_although_the_topics_that_it_has_attached_are_being_copied(sites):
    east, west = sites
    east.source_file("west", west.bootstrap())
    west.wait_healthy("east", 2)
    west.synod("link", "promote", "east", "--source-config", west.links / "east.properties", "--settle", "200ms", "--execute")
    paths = ["/synod/links/east", *(f"/synod/linked_topics/{name}" for name in west.synod("ls", "/synod/linked_topics").split())]
    old_link = {path: west.synod("get", path).strip() for path in paths}
    reverse(west, east, "east", "west", "--execute")
    check_roles(west, east, ["orders"], "at west")

    # Hundreds of topics take several transactions. This is the state before the last one.
    east.synod("set", "/synod/links/west", json.dumps({**json.loads(east.synod("get", "/synod/links/west")), "topics": "", "groups": ""}))
    for path, data in old_link.items():
        west.synod("create", "-p", path, data)
    reverse(west, east, "east", "west", "--execute")
    assert (east.describe("west")["topic_pattern"], links_of(west)) == ("[a-z]+", [])
    check_roles(west, east, ["orders"], "afterwards")


def test_records_that_are_copied_back_before_it_has_ended_are_not_stranded(sites):
    east, west = sites
    east.source_file("west", west.bootstrap())
    west.wait_healthy("east", 2)
    west.synod("acl", "set", "/synod/linked_topics", "world:anyone:crwa")  # the last step deletes its children
    assert "Run the command again" in reverse(west, east, "east", "west", "--execute", code=1)
    check_roles(west, east, ["orders"], "at west")
    assert "run an interrupted `synod link reverse` again" in west.synod("link", "describe", "east")
    assert not west.faults("east")
    west.synod("link", "resume", "east")
    assert "follow a link at the source, so they would stay read-only: orders" in unfence(west, code=1)
    west.synod("acl", "set", "/synod/linked_topics", "world:anyone:cdrwa")
    reverse(west, east, "east", "west", "--execute")
    assert (east.describe("west")["state"], links_of(west)) == ("copying", [])


def test_it_can_be_given_up_until_a_topic_is_attached(sites):
    east, west = sites
    east.source_file("west", west.bootstrap())
    west.wait_healthy("east", 2)
    east.synod("create", "-p", "/synod/linked_topics", "")
    east.synod("acl", "set", "/synod/linked_topics", "world:anyone:drwa")  # attaching creates its children
    assert "Run the command again" in reverse(west, east, "east", "west", "--execute", code=1)
    assert "synod link resume east" in unfence(west)
    assert writes_to(east, "orders", "at east again")
    assert "retention.bytes" not in east.synod("get", "/config/topics/orders")


def test_a_topic_that_either_site_hides_is_not_left_out_silently(tmp_path):
    secured = {**QUICK, "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true"}
    with SynodSite(tmp_path / "east", 21000, 1, secured) as east, SynodSite(tmp_path / "west", 22500, 1, secured) as west:
        def hide(site, topic):
            site.synod("topic", "acl", "add", "--topic", topic, "--deny-principal", "User:*", "--operation", "Describe")

        for site, topic in itertools.product((east, west), ("near", "far")):
            site.create(topic)
        east.create("orders")
        source = west.source_file("east", east.bootstrap())
        hide(west, "near")
        hide(east, "near")
        hide(east, "far")
        assert "these topics here: near" in west.synod("link", "create", "east", "--topics", "near", "--attach", *source, code=1)
        assert "at the source: far" in west.synod("link", "create", "east", "--topics", "far", "--attach", *source, code=1)
        west.synod("link", "create", "east", "--topics", "orders", *source)
        west.wait_healthy("east", 1)
        hide(west, "orders")
        assert "these topics here: orders" in reverse(west, east, "east", "west", "--execute", code=1)
        west.synod("topic", "acl", "remove", "--topic", "orders", "--deny-principal", "User:*", "--operation", "Describe")
        west.synod("link", "promote", "east", *source, "--settle", "200ms", "--execute")
        hide(east, "orders")
        assert "at the source: orders" in unfence(west, code=1)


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


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
