"""A live link: topics that are created again, exclusions, a pause, and what `describe` says of them."""
import json
import sys

import pytest

from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.pytest_suite import run_pytest

QUICK = {"synod.link.sync.interval.ms": 200}


@pytest.fixture(name="sites", scope="module")
def two_sites(tmp_path_factory):
    """Each test has a link of its own, whose name begins the names of its topics."""
    home = tmp_path_factory.mktemp("sites")
    with SynodSite(home / "east", 21000, 1, QUICK) as east, SynodSite(home / "west", 22500, 1, QUICK) as west:
        yield east, west


def link(sites, name, topics, *options):
    """Creates the topics with 5 records each, and then the link. Returns the options for the source."""
    east, west = sites
    for topic in topics:
        east.create(topic)
        east.produce(topic, range(5))
    source = west.source_file(name, east.bootstrap())
    west.synod("link", "create", name, "--topics", f"{name}-.*", *options, *source)
    return source


def recreate(site, topic, values):
    site.synod("topic", "delete", topic)
    wait(lambda: site.synod("topic", "create", topic, code=None).startswith("Created"), f"{topic} is created again")
    site.produce(topic, values)


def values_of(site, topic):
    if topic not in site.synod("topic", "list").split():
        return None
    return site.synod("consume", topic, "--from", "earliest", "--until-end").split()


def wait_for_values(site, topic, values):
    wait(lambda: values_of(site, topic) == list(map(str, values)), f"{topic} has {values}")


def topics_of(site, name, *words):
    return {topic["topic"]: topic for topic in json.loads(site.synod("--json", "link", "describe", name, *words))["topics"]}


def commit(site, group, topic, offset):
    site.synod("group", "reset-offsets", group, "--topic", topic, "--to-offset", offset, "--execute")


def offset_of(site, group, topic):
    return site.synod("get", f"/consumers/{group}/offsets/{topic}/0", code=None).strip()


def records_of(site, topic):
    paths = [f"/synod/linked_topics/{name}" for name in site.synod("ls", "/synod/linked_topics").split()]
    return {path: record for path in paths if (record := json.loads(site.synod("get", path)))["name"] == topic}


def test_a_promoted_topic_does_not_hide_a_new_one_of_its_name(sites):
    east, west = sites
    source = link(sites, "id", ["id-new", "id-same", "id-unknown"])
    west.wait_healthy("id", 3)
    west.synod("link", "promote", "id", "id-new", "id-same", "id-unknown", *source, "--settle", "200ms", "--execute")
    # As if the source had had no ids at the promotion.
    ((path, record),) = records_of(west, "id-unknown").items()
    west.synod("set", path, json.dumps({**record, "source_id": "A" * 22}))
    west.synod("topic", "delete", "id-same")
    recreate(east, "id-new", ["a", "b"])
    recreate(east, "id-unknown", ["a", "b"])
    wait(lambda: west.faults("id") == {("id-new", "conflict"), ("id-unknown", "stranded records")}, "both new topics are reported")
    assert "id-new" in west.synod("link", "promote", "id", *source, "--execute", code=1)

    west.synod("topic", "delete", "id-new")
    wait_for_values(west, "id-new", "ab")
    assert [(record["promoted"], record["fenced"]) for record in records_of(west, "id-new").values()] == [(False, True)]
    assert {name: (topic["state"], topic["deleted"]) for name, topic in topics_of(west, "id").items()} == {
        "id-new": ("following", False), "id-same": ("promoted", True), "id-unknown": ("promoted", False)}

    east.synod("topic", "delete", "id-unknown")
    wait(lambda: "id-unknown" not in east.synod("topic", "list"), "the topic is gone")
    assert "no longer lists" in west.synod("link", "unfence", "id", *source, "--force")
    assert not any(topic["source_fenced"] for topic in topics_of(west, "id").values())
    east.produce("id-same", ["late"])

    west.synod("link", "failover", "id", "--execute")
    recreate(east, "id-new", ["c"])
    wait(lambda: any(fault["topic"] == "id-new" and "offsets 0 to 0" in fault["detail"] for fault in west.describe("id")["faults"]),
         "C7: after the link's end, all records of a new topic are stranded")


def test_topics_and_groups_are_added_and_excluded(sites):
    east, west = sites
    source = link(sites, "x", ["x-kept", "x-stopped", "x-a", "added", "taken"], "--groups", "first|second", "--exclude-topics", "x-[ab]")
    west.create("taken")
    for group in ("first", "second", "third"):
        commit(east, group, "x-kept", 1)
    west.wait_healthy("x", 2)
    wait(lambda: offset_of(west, "second", "x-kept") == "1", "the offset is copied")

    before = west.synod("get", "/synod/links/x")
    assert "give --throttle" in west.synod("link", "alter", "x", code=2)
    assert "not a regular expression" in west.synod("link", "alter", "x", "--exclude-topics", "(", code=2)
    assert "no exclusion 'x-a'" in west.synod("link", "alter", "x", "--stop-excluding-topics", "x-a", code=1)
    assert "exist here; delete or exclude them: taken" in west.synod("link", "alter", "x", "--add-topics", "added|taken", *source, code=1)
    assert "topics: added" in west.synod("link", "alter", "x", "--add-topics", "added", *source, "--check")
    assert west.synod("get", "/synod/links/x") == before

    said = west.synod("link", "alter", "--exclude-topics", "x-stopped", "--exclude-groups", "[s]econd", "x", "--add-groups", "third",
                      "--add-topics", "[a]dded", *source)
    assert "stay read-only: x-stopped" in said
    wait_for_values(west, "added", range(5))  # so the broker knows of the change
    east.produce("x-stopped", [5])
    east.produce("x-kept", [5])
    for group in ("second", "third"):
        commit(east, group, "x-kept", 6)
    wait(lambda: offset_of(west, "third", "x-kept") == "6", "the added group is copied")
    wait(lambda: west.describe("x")["lag_complete"], "the reports cover the two copied topics")
    assert (offset_of(west, "second", "x-kept"), len(values_of(west, "x-stopped"))) == ("1", 5)
    assert {name: (topic["state"], topic["lag_records"]) for name, topic in topics_of(west, "x").items()} == {
        "added": ("following", 0), "x-kept": ("following", 0), "x-stopped": ("excluded", None)}
    assert "x-stopped is excluded" in west.synod("link", "promote", "x", "x-stopped", *source, "--execute", code=1)

    west.synod("link", "alter", "x", "--throttle", "5M")
    assert west.describe("x")["excluded_topics"] == ["x-[ab]", "x-stopped"]
    assert json.loads(west.synod("get", "/synod/links/x"))["version"] == 2, "release 0.4 would drop the exclusions"
    assert "continue where they stopped: x-stopped" in west.synod(
        "link", "alter", "x", "--stop-excluding-topics", "x-stopped", "--stop-excluding-topics", "x-[ab]",
        "--stop-excluding-groups", "[s]econd")
    wait_for_values(west, "x-stopped", range(6))
    wait_for_values(west, "x-a", range(5))
    stored = json.loads(west.synod("get", "/synod/links/x"))
    assert (stored["version"], stored["throttle"] > 0) == (1, True)


def test_a_paused_link_copies_nothing_and_says_so(sites):
    east, west = sites
    east.create("p-table", 2, "cleanup.policy=compact", "delete.retention.ms=7200000")
    link(sites, "p", ["p-log"])
    commit(east, "reader", "p-log", 2)
    west.wait_healthy("p", 3)
    wait(lambda: ["reader", "p-log", "0", "2", "2", "same"] in map(str.split, west.synod("link", "describe", "p", "--groups").splitlines()),
         "describe shows the group's offset on both sides")
    wait(lambda: [each["lag_records"] for each in topics_of(west, "p", "p-table", "--partitions")["p-table"]["partitions"]] == [0, 0],
         "no lag")
    assert "has no topic other" in west.synod("link", "describe", "p", "other", code=1)

    assert "1h at the earliest, and must then be copied again: p-table" in west.synod("link", "pause", "p")
    wait(lambda: west.metric("synod_broker_link_paused").get('link="p"') == 1, "the broker knows of the pause")
    east.produce("p-log", [5])
    east.create("p-new")
    commit(east, "reader", "p-log", 4)
    # A second link of the same brokers shows that they have had the time.
    link(sites, "clock", ["clock-1"])
    commit(east, "reader", "clock-1", 3)
    wait(lambda: offset_of(west, "reader", "clock-1") == "3", "another link goes on")
    assert (len(values_of(west, "p-log")), values_of(west, "p-new"), offset_of(west, "reader", "p-log")) == (5, None, "2")
    described = west.describe("p")
    assert (described["state"], described["lag_complete"], described["faults"]) == ("paused", False, [])
    assert [topic["lag_records"] for topic in described["topics"]] == [None, None]

    west.synod("link", "resume", "p")
    wait_for_values(west, "p-log", range(6))
    wait_for_values(west, "p-new", [])
    wait(lambda: offset_of(west, "reader", "p-log") == "4", "the offset follows again")


def test_a_broker_without_the_feature_is_a_fault_and_describe_needs_no_broker(tmp_path, sites):
    east, _ = sites
    with SynodSite(tmp_path / "old", 24000, 1, {**QUICK, "synod.features.hold.back": "link.changes"}) as old:
        source = link((east, old), "old", ["old-1"])
        for words in (("pause", "old"), ("alter", "old", "--exclude-groups", "g"),
                      ("create", "second", "--topics", "a", "--exclude-topics", "b", *source)):
            assert "feature link.changes" in old.synod("link", *words, code=1)
        old.synod("link", "alter", "old", "--throttle", "5M")
        old.wait_healthy("old", 1)
        # As if the broker had been rolled back during a pause.
        old.synod("set", "/synod/links/old", json.dumps({**json.loads(old.synod("get", "/synod/links/old")), "version": 2, "paused": True}))
        assert "Link old is paused" in old.synod("health", code=None)
        wait(lambda: old.faults("old") == {("", "blocked")}, "the broker is reported")
        old.synod("link", "resume", "old")
        old.wait_healthy("old", 1)

        old.kill_broker(1, "TERM")
        wait(lambda: old.describe("old")["partitions"] == 0, "the broker's report no longer counts")
        assert [each["lag_records"] for each in topics_of(old, "old", "--partitions")["old-1"]["partitions"]] == [None]
        assert "unknown; leaders have reported 0 partitions instead of 1" in old.synod("link", "describe", "old")
        assert old.synod("link", "list").split()[-4:] == ["-", "-", "0", "copying"]


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
