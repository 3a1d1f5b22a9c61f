"""`synod topic undelete` and `purge`, as docs/topic_backup.md describes them."""
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.kafka_sites import SynodSite, synod, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest
from tests.operations.sample_topics import contents, described, fill


@pytest.fixture(name="site", scope="module")
def shared_site(tmp_path_factory):
    with SynodSite(tmp_path_factory.mktemp("site") / "synod", 21000, 3, {"default.replication.factor": 3}) as site:
        wait(lambda: "undelete.groups" in site.synod("get", "/synod/features"), "offsets are kept")
        yield site


def kept_files(site):
    return [path for broker in site.broker_ids() for path in Path(site.broker_data(broker)).glob("quarantine/*")]


def listed(site, topic):
    return next(each for each in map(json.loads, site.synod("--json", "topic", "undelete").splitlines()) if each["topic"] == topic)


def coordinator(site, group):
    with Connection(int(site.broker_host(1).split(":")[1])) as broker:
        return Connection(wait(lambda: max(0, broker.ask("FindCoordinator", 1, key=group)["port"]), "a coordinator"))


def commit(site, group, topic, offsets):
    partitions = [{"partition_index": index, "committed_offset": offset, "committed_metadata": f"at {offset}"}
                  for index, offset in offsets.items()]

    def accepted():
        with coordinator(site, group) as broker:
            return not errors(broker.ask("OffsetCommit", 8, group_id=group, generation_id_or_member_epoch=-1,
                                         topics=[{"name": topic, "partitions": partitions}]))
    wait(accepted, f"{group} has committed")


def committed(site, group, topic):
    with coordinator(site, group) as broker:
        answer = broker.ask("OffsetFetch", 7, group_id=group, topics=[{"name": topic, "partition_indexes": [0, 1]}])
    assert not errors(answer)
    return [(each["committed_offset"], each["metadata"]) for each in answer["topics"][0]["partitions"]]


def test_b30_a_deleted_topic_comes_back_beside_a_new_one_and_can_be_purged(site):
    before = fill(site, "orders")
    first_id = site.synod("get", "/brokers/topics/orders")
    assert "brings it back until" in site.synod("topic", "delete", "orders")
    site.create("orders")
    site.produce("orders", ["new life"])
    assert json.loads(site.synod("--json", "topic", "undelete"))["topic"] == "orders"
    assert "--as" in site.synod("topic", "undelete", "orders", code=1)
    assert "letters" in site.synod("topic", "undelete", "orders", "--as", "../up", code=1)
    site.kill_broker(2)
    site.start_broker(2)
    site.wait_broker(2)
    assert all("\nsynod_broker_quarantined_replicas 0\n" in site._page(broker, "metrics") for broker in site.broker_ids())
    assert "no broker reports" in site.synod("topic", "quarantine")
    site.synod("topic", "undelete", "orders", "--as", "orders-old")
    assert contents(site, "orders-old") == before
    assert described(site, "orders-old")["settings"] == {"retention.ms": "123456789", "segment.bytes": "1048576"}
    assert json.loads(site.synod("get", "/brokers/topics/orders-old"))["topic_id"] != json.loads(first_id)["topic_id"]
    site.produce("orders-old", ["next"], "-p", "2")
    assert site.records("orders-old")[2, 10][1] == "next"
    assert "keep no deleted topic" in site.synod("topic", "undelete", "orders", code=1)

    for topic in ("orders", "orders-old"):
        site.synod("topic", "delete", topic)
        site.synod("topic", "purge", topic)
    wait(lambda: not kept_files(site), "the files are erased")
    assert "keep no deleted topic" in site.synod("topic", "undelete")


def test_b30_an_undelete_waits_for_a_stopped_broker_unless_it_is_partial(site):
    before = fill(site, "partial")
    site.kill_broker(3, "TERM")
    site.synod("topic", "delete", "partial")
    wait(lambda: len(kept_files(site)) == 2, "the running brokers keep it")
    quickly = ["--servers", site.hosts(), "--timeout", "3s", "topic", "undelete", "partial"]
    assert "6 of the 9 replicas" in synod(*quickly, code=1)
    site.start_broker(3)
    site.synod("topic", "undelete", "partial")
    assert contents(site, "partial") == before

    site.synod("topic", "delete", "partial")
    wait(lambda: len(kept_files(site)) == 3, "all brokers keep it")
    site.kill_broker(3)
    subprocess.run(["rm", "-r", Path(site.broker_data(3), "quarantine")], check=True)
    site.start_broker(3)
    wait(lambda: not site.synod("ls", "/synod/quarantine/3").strip(), "broker 3 reports the loss")
    assert "6 of 9" in site.synod("topic", "undelete")
    assert json.loads(synod("--json", *quickly, "--partial"))["partial"]
    assert contents(site, "partial") == before, "with three replicas again"
    assert "undelete --partial` ran although the brokers report 6 of the 9" in site.synod("loss", "list")

    site.kill_broker(3, "TERM")
    site.synod("topic", "delete", "partial")
    synod(*quickly, "--partial")
    site.start_broker(3)
    assert contents(site, "partial") == before, "the broker that was stopped has copied it"
    assert "no broker reports" in site.synod("topic", "quarantine")


def test_b30_names_that_are_ambiguous_are_refused(site):
    for _ in range(2):
        site.create("twice")
        site.synod("topic", "delete", "twice")
    site.create("a.b")
    for verb in ("undelete", "purge"):
        assert "choose one with --id" in site.synod("topic", verb, "twice", code=1)
    first = listed(site, "twice")["id"]
    assert "collides" in site.synod("topic", "undelete", "twice", "--id", first, "--as", "a_b", code=1)


def test_b35_groups_get_their_offsets_back_unless_they_have_new_ones_or_members(site):
    site.create("read", 2)
    for partition in "01":
        site.produce("read", range(10), "-p", partition)
    for group in ("a/b\x1b[2J", "busy", "early"):
        commit(site, group, "read", {0: 4, 1: 7})
    site.synod("topic", "delete", "read")
    site.create("read", 2)
    commit(site, "early", "read", {0: 0})
    assert "with --groups" in site.synod("topic", "undelete", "read", "--as", "reread")
    commit(site, "early", "reread", {0: 1})
    again = ["topic", "undelete", "read", "--as", "reread", "--groups"]
    with coordinator(site, "busy") as broker:
        member = broker.ask("JoinGroup", 1, group_id="busy", session_timeout_ms=120_000, rebalance_timeout_ms=120_000,
                            protocol_type="other", protocols=[{"name": "p", "metadata": b""}])["member_id"]
        said = site.synod(*again, code=1)
        assert "Group busy: not set: it has members" in said
        assert "Group early: set 1 offset; left 1" in said
        assert "\x1b" not in said
        assert not errors(broker.ask("LeaveGroup", 1, group_id="busy", member_id=member))
    assert [json.loads(line)["set"] for line in site.synod("--json", *again).splitlines()] == [0, 2, 0]
    assert committed(site, "a/b\x1b[2J", "reread") == committed(site, "busy", "reread") == [(4, "at 4"), (7, "at 7")]
    assert committed(site, "early", "reread") == [(1, "at 1"), (7, "at 7")]
    assert committed(site, "early", "read") == [(0, "at 0"), (-1, "")]


def test_b30_b35_files_that_are_gone_are_not_promised_and_offsets_skip_no_new_record(site):
    site.synod("topic", "create", "spread", "--partitions", 2, "--replication-factor", 1)
    for partition in "01":
        site.produce("spread", range(10), "-p", partition)
    commit(site, "reader", "spread", {0: 4, 1: 7})
    kept, lost = (each["leader"] for each in described(site, "spread")["partitions"])
    site.synod("topic", "delete", "spread")
    wait(lambda: listed(site, "spread")["kept_replicas"] == 2, "both are reported")
    topic_id = listed(site, "spread")["id"]
    for broker in (kept, lost):
        site.kill_broker(broker, "TERM")
    wait(lambda: "no running broker has its files" in site.synod("topic", "undelete"), "the listing promises nothing")
    subprocess.run(["rm", "-r", Path(site.broker_data(lost), "quarantine", topic_id)], check=True)
    for broker in (kept, lost):
        site.start_broker(broker)
        site.wait_broker(broker)
    wait(lambda: listed(site, "spread")["kept_replicas"] == 1, "one is reported")
    quickly = ["--servers", site.hosts(), "--timeout", "3s", "topic", "undelete", "spread"]
    assert "partitions without any: 1" in synod(*quickly, "--groups", code=1)
    assert "perhaps without some records" in synod(*quickly, "--partial")
    contents(site, "spread")
    site.produce("spread", range(10), "-p", "1")
    assert "1 lowered" in site.synod("topic", "undelete", "spread", "--groups")
    assert [offset for offset, _ in committed(site, "reader", "spread")] == [4, 0]


def test_b35_offsets_that_were_not_moved_yet_are_found_and_missing_ones_are_an_error(site):
    site.create("unmoved", 2)
    site.produce("unmoved", range(10), "-p", "0")
    site.synod("group", "reset-offsets", "jobs", "--share", "--topic", "unmoved", "--to-earliest", "--execute")
    site.synod("topic", "delete", "unmoved")
    topic_id = listed(site, "unmoved")["id"]
    # As a coordinator that is down leaves them.
    for path, data in (("", ""), ("/offsets", ""), ("/offsets/unmoved", topic_id), ("/offsets/unmoved/0", "6"),
                       ("/offsets/unmoved/0.metadata", "-1 a note")):
        site.synod("create", "--", f"/consumers/late{path}", data)
    # As a controller of release 0.4 leaves it.
    site.synod("rm", f"/synod/kept_offsets/{topic_id}")
    said = site.synod("topic", "undelete", "unmoved", "--as", "moved", "--groups", code=1)
    assert "groups that are not listed were not kept" in said
    assert "share groups have lost their progress" in said
    assert committed(site, "late", "moved")[0] == (6, "a note")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
