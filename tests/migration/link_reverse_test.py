"""Two Synod sites exchange their roles by `synod link reverse`."""
import itertools
import json
import subprocess
import sys

import pytest

from tests import BIN
from tests.harness.drivers import Refused
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest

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


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
