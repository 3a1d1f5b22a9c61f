"""`synod link promote`: its round trips to a distant source, and its account of the source's topics and groups."""
import base64
import contextlib
import json
import signal
import struct
import subprocess
import sys
import threading

import pytest

from tests import BIN
from tests.harness.bulk import Bulk
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.kafka_wire import APIS, Connection, batch
from tests.harness.pytest_suite import run_pytest

OPEN_UNLESS_DENIED = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true"}
AT_ONCE = ("--execute", "--settle", "1ms")


@pytest.fixture(name="sites", scope="module")
def two_sites(tmp_path_factory):
    directory = tmp_path_factory.mktemp("sites")
    with (SynodSite(directory / "east", 21000, 2, OPEN_UNLESS_DENIED, distant=True) as east,
          SynodSite(directory / "west", 22500, 1, {"synod.link.sync.interval.ms": 300}) as west):
        for proxy in east.proxies:
            proxy.set_round_trip(0.04)
        yield east, west


class Traffic:
    """The requests that pass the proxies. A round trip begins with a request while no other is unanswered, at any broker."""

    def __init__(self, proxies):
        self.keys, self.round_trips, self.unanswered = [], 0, 0
        self.lock, self.stream = threading.Lock(), threading.local()  # a proxy has a thread for each stream
        for proxy in proxies:
            proxy.hold = lambda direction, data, _, proxy=proxy: self.see(direction is proxy.up, data)

    def see(self, is_request, data):
        data = getattr(self.stream, "rest", b"") + data
        with self.lock:
            while len(data) >= 4 and len(data) >= (size := 4 + struct.unpack_from(">i", data)[0]):
                if is_request:
                    self.keys.append(struct.unpack_from(">h", data, 4)[0])
                    self.round_trips += self.unanswered == 0
                self.unanswered += 1 if is_request else -1
                data = data[size:]
        self.stream.rest = data
        return 0

    def fetches(self):
        return self.keys.count(APIS["Fetch"].key)


@contextlib.contextmanager
def unreachable(site):
    """For the links that use its proxies."""
    for proxy in site.proxies:
        proxy.cut()
    yield
    for broker, proxy in enumerate(site.proxies, 1):
        proxy.redirect(site.base_port + 6930 + broker)


def fill(site, topics, offsets, partitions=1):
    with Bulk(site) as bulk:
        bulk.create(topics, partitions)
        bulk.produce(topics, batch(b"record"))
        if offsets:
            bulk.commit(offsets)


def link(west, name, bootstrap, partitions, offsets, *options):
    """Of the topics and groups whose names begin with `name`."""
    source = west.source_file(name, bootstrap)
    west.synod("link", "create", name, "--topics", name + ".*", "--groups", name + ".*", *source, *options)
    west.wait_healthy(name, partitions)
    with Bulk(west) as bulk:
        wait(lambda: not offsets or bulk.committed(offsets) == offsets, "the offsets are copied")
    return source


def start_promotion(west, name, *options):
    """Returns during its quiet wait."""
    running = subprocess.Popen([BIN / "synod", "--servers", west.hosts(), "--json", "link", "promote", name, "--execute", *options],
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert any("must not grow" in line for line in running.stdout)
    return running


def interrupt_promotion(west, name, *options):
    with start_promotion(west, name, "--settle", "1m", *options) as running:
        running.kill()


def account(output):
    """{(resource, name): reason}"""
    lines = map(json.loads, output.splitlines())
    entries = [((line["resource"], name), line["reason"]) for line in lines for name in line.get("names", ())]
    assert len(dict(entries)) == len(entries), "each is named once"
    return dict(entries)


def test_round_trips_do_not_grow_with_topics_or_groups(sites):
    east, west = sites
    topics = [f"wide-{number}" for number in range(50)]
    offsets = {topic: {(topic, 1): 1} for topic in topics}
    fill(east, topics, offsets, partitions=2)
    link(west, "wide", east.bootstrap(), 100, offsets)
    far = west.source_file("far", east.far_bootstrap())
    assert "and 30 more; --json lists all" in west.synod("link", "promote", "wide", *far)

    first = Traffic(east.proxies)
    interrupt_promotion(west, "wide", *far)
    assert first.fetches() == 100
    assert APIS["Fetch"].key not in first.keys[-first.keys[::-1].index(APIS["IncrementalAlterConfigs"].key):], "behind the fence"
    rerun = Traffic(east.proxies)
    moved = account(west.synod("--json", "link", "promote", "wide", *far, *AT_ONCE))
    assert {name for name, reason in moved.items() if reason == "moved"} == {(kind, name) for kind in ("topic", "group") for name in topics}
    assert rerun.fetches() == 0
    undo = Traffic(east.proxies)
    west.synod("link", "unfence", "wide", *far, "--force")
    trips = [each.round_trips for each in (first, rerun, undo)]
    print("round trips:", trips)
    assert max(trips) < len(topics)


def test_every_topic_and_group_is_accounted_for(sites):
    east, west = sites
    offsets = {"all-moves": {("all-a", 0): 1}, "all-earlier": {("all-earlier", 0): 1}, "all-both": {("all-a", 0): 1}}
    fill(east, ["all-a", "all-earlier", "all-excluded", "other", "__own"], offsets | {"unselected": {("all-a", 0): 1}})
    with Bulk(east) as bulk:
        bulk.commit({"all-both": {("other", 0): 1}, "all-excluded": {("all-a", 0): 1}})
    source = link(west, "all", east.bootstrap(), 2, offsets, "--exclude-topics", "all-excluded", "--exclude-groups", "all-excluded")
    assert account(west.synod("--json", "link", "promote", "all", "all-earlier", *source, *AT_ONCE))["topic", "all-a"] == "still following"

    west.synod("link", "pause", "all")
    assert "`synod link resume all`" in west.synod("link", "promote", "all", *source, *AT_ONCE, code=1)
    west.synod("link", "resume", "all")

    with start_promotion(west, "all", *source, "--settle", "1m") as running:
        fill(east, ["all-new"], {})
        assert "all-new" in running.stdout.read()
    assert running.returncode == 1
    wait(lambda: [west.describe("all")[key] for key in ("partitions", "lag_records", "fault_count")] == [2, 0, 1], "all-new is copied")
    assert west.faults("all") == {("", "fenced")}
    with start_promotion(west, "all", *source, "--settle", "2s") as running:
        running.send_signal(signal.SIGSTOP)
        fill(east, ["late"], {"all-late": {("late", 0): 1}})
        running.send_signal(signal.SIGCONT)
        found = account(running.stdout.read())
    assert running.returncode == 0
    assert {name: reason for name, reason in found.items() if not name[1].startswith("wide")} == {
        ("topic", "all-a"): "moved", ("topic", "all-new"): "moved", ("topic", "all-earlier"): "promoted earlier",
        ("topic", "all-excluded"): "excluded", ("topic", "other"): "not selected", ("topic", "late"): "not selected",
        ("topic", "__own"): "internal", ("group", "all-moves"): "moved", ("group", "all-both"): "also has offsets in other topics",
        ("group", "all-earlier"): "offsets only in other topics", ("group", "all-late"): "offsets only in other topics",
        ("group", "all-excluded"): "excluded", ("group", "unselected"): "not selected"}


def test_a_recreated_topic_is_not_left_behind(sites):
    east, west = sites
    fill(east, ["again-kept", "again-replaced"], {})
    source = link(west, "again", east.bootstrap(), 2, {})
    west.synod("link", "failover", "again", "again-replaced", "--execute")
    east.synod("topic", "delete", "again-replaced")
    fill(east, ["again-replaced"], {})
    assert "again-replaced were created again" in west.synod("link", "promote", "again", *source, *AT_ONCE, code=1)
    named = account(west.synod("--json", "link", "promote", "again", "again-kept", *source, *AT_ONCE))
    assert named["topic", "again-replaced"] == "recreated at the source"
    assert "again-replaced were created again" in west.synod("link", "promote", "again", *source, *AT_ONCE, code=1)


def test_another_log_of_the_same_length_is_found_before_and_behind_the_fence(sites):
    """As at Kafka before 2.8, which has no topic ids, and while the link cannot notice."""
    east, west = sites
    fill(east, ["twin"], {})
    for broker in east.broker_ids():  # for a later leader epoch than a new topic has
        east.kill_broker(broker, "TERM")
    east.up()
    east.produce("twin", ["second"])
    link(west, "twin", east.far_bootstrap(), 1, {})
    near = west.source_file("near", east.bootstrap())
    interrupt_promotion(west, "twin", *near)
    with unreachable(east):
        with Connection(int(west.broker_host(1).split(":")[1])) as broker:
            topic_id = broker.ask("Metadata", 12, topics=[{"name": "twin"}])["topics"][0]["topic_id"]
        znode = "/synod/linked_topics/" + base64.urlsafe_b64encode(topic_id).decode().rstrip("=")
        west.synod("set", znode, json.dumps(json.loads(west.synod("get", znode)) | {"source_id": "A" * 22}))
        east.synod("topic", "delete", "twin")
        fill(east, ["twin"], {})
        east.produce("twin", ["other"])
        refusal = west.synod("link", "promote", "twin", *near, *AT_ONCE, code=1)
        assert "twin-0 has diverged" in refusal
        assert "Fencing" not in refusal
        east.synod("topic", "alter", "twin", "--config", "synod.read.only=true")
        refusal = west.synod("link", "promote", "twin", *near, *AT_ONCE, code=1)
        assert "twin-0 has diverged" in refusal
        assert "last batches of" not in refusal


def test_it_waits_for_a_group_that_was_set_back(sites):
    east, west = sites
    offsets = {"back": {("back", 0): 1}}
    fill(east, ["back"], offsets)
    link(west, "back", east.far_bootstrap(), 1, offsets)
    near = west.source_file("near", east.bootstrap())
    with unreachable(east), Bulk(east) as bulk:
        bulk.commit({"back": {("back", 0): 0}})
        refusal = west.synod("link", "promote", "back", *near, *AT_ONCE, "--wait", "1ms", code=None)
    assert "has yet to set back 1 offset" in refusal
    assert "Fencing" not in refusal
    west.synod("link", "promote", "back", *near, *AT_ONCE)
    with Bulk(west) as bulk:
        assert bulk.committed(["back"]) == {"back": {("back", 0): 0}}


def test_what_is_hidden_is_not_taken_for_absent(sites):
    east, west = sites
    offsets = {"seen": {("seen", 0): 1}}
    fill(east, ["seen", "seen-by-nobody"], offsets)

    def acl(verb, *words):
        east.synod("topic", "acl", verb, "--deny-principal", "User:*", "--operation", "Describe", *words)

    def plan_says(text, code):
        wait(lambda: text in west.synod("link", "promote", "seen", *near, code=None), text)
        west.synod("link", "promote", "seen", *near, code=code)
    acl("add", "--topic", "seen-by-nobody")
    link(west, "seen", east.far_bootstrap(), 1, offsets)
    near = west.source_file("near", east.bootstrap())
    assert account(west.synod("--json", "link", "promote", "seen", *near))["topic", "seen-by-nobody"] == "hidden from --source-config"
    with unreachable(east):  # so that the link's own faults do not refuse first
        east.synod("topic", "acl", "add", "--allow-principal", "User:*", "--cluster")
        acl("add", "--cluster")
        plan_says("finding them needs Describe on the cluster", 0)
        acl("add", "--group", "seen")
        plan_says("may not describe them at the source: seen", 1)
        acl("add", "--topic", "seen")
        plan_says("may not describe these topics at the source: seen", 1)
        assert "may not describe these topics at the source: seen" in west.synod("link", "rewind", "seen", *near, code=1)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
