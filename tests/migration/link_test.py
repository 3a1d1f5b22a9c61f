"""Links between Synod clusters: failover and return as in docs/links.md, an interrupted promotion, and the faults of a source."""
import json
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests import BIN
from tests.harness.drivers import Refused
from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest
from tests.harness.servers import page

QUICK = {"synod.link.sync.interval.ms": 200}
POLICY_VIOLATION = 44


@pytest.fixture(name="sites")
def two_sites(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 2, QUICK) as east, SynodSite(tmp_path / "west", 22500, 2, QUICK) as west:
        yield east, west


def refuses_records(site, topic):
    with pytest.raises(Refused, match="Not enough in-sync"):
        site.produce(topic, ["refused"], "-X", "enable.idempotence=false", "-X", "retries=0")


def wait_for_copy(source, copy, topic):
    def same():
        try:
            return copy.records(topic) == source.records(topic)
        except Refused:  # the topic or its leader is still missing
            return False
    wait(same, f"{topic} is copied")


def offset_of(site, group, topic):
    return site.synod("get", f"/consumers/{group}/offsets/{topic}/0", code=None).strip()


def linked_znode(site):
    """Of its only linked topic."""
    return "/synod/linked_topics/" + site.synod("ls", "/synod/linked_topics").strip()


def test_failover_and_return(sites):
    east, west = sites
    east.create("orders")
    east.produce("orders", range(10))
    east.synod("consume", "orders", "--group", "billing", "--count", 4)
    west.synod("link", "create", "east", "--topics", ".*", *west.source_file("east", east.bootstrap()))
    wait_for_copy(east, west, "orders")
    wait(lambda: offset_of(west, "billing", "orders") == "4", "the offset is copied")
    refuses_records(west, "orders")
    assert "at its source" in west.synod("topic", "alter", "orders", "--config", "retention.ms=1", code=1)
    assert "at its source" in west.synod("topic", "alter", "orders", "--partitions", 2, code=1)
    assert "still follow" in west.synod("link", "delete", "east", code=1)
    deletion = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 5}]}]
    assert POLICY_VIOLATION in errors([Connection(int(west.broker_host(i).split(":")[1])).ask("DeleteRecords", topics=deletion)
                                       for i in west.broker_ids()])

    for broker in west.broker_ids():
        west.kill_broker(broker, "TERM")
        assert "0.4 or later" in Path(west.broker_data(broker), "meta.properties").read_text(), "an older release could start"
    east.produce("orders", ["only-east-1", "only-east-2"])
    east.synod("consume", "orders", "--group", "billing", "--count", 8)
    for broker in east.broker_ids():
        east.kill_broker(broker)
    east.kill(1)
    west.up()
    wait(lambda: ("", "unreachable") in west.faults("east"), "the loss of the source is reported")
    assert len(west.records("orders")) == 10
    assert "Nothing was changed" in west.synod("link", "failover", "east")
    began = time.monotonic()
    west.synod("link", "failover", "east", "--execute")
    west.produce("orders", ["west-1", "west-2", "west-3"])
    print(f"from the start of failover to an acknowledged record: {time.monotonic() - began:.1f} s")
    accepted = west.synod("loss", "list")
    assert "failover, acknowledged" in accepted
    assert "orders-0 from offset 10" in accepted

    east.up()
    wait(lambda: west.faults("east") == {("orders", "stranded records")}, "C7: the records of the old site are reported")
    assert west.describe("east")["watched_partitions"] == 1
    assert "offsets 10 to 11" in west.synod("link", "delete", "east")
    from_west = east.source_file("west", west.bootstrap())
    assert "--attach" in east.synod("link", "create", "west", "--topics", ".*", *from_west, code=1)
    east.synod("link", "create", "west", "--topics", ".*", "--attach", *from_west)
    wait(lambda: east.faults("west") == {("orders", "diverged")}, "the divergence is found")
    assert "diverged" in east.synod("link", "promote", "west", *from_west, "--execute", code=1)
    shown = east.synod("link", "rewind", "west", *from_west).split("`")[1].split()[1:]
    assert [json.loads(line)["value"] for line in east.synod(*shown).splitlines()[:2]] == ["only-east-1", "only-east-2"]
    east.synod("link", "rewind", "west", *from_west, "--execute")
    wait_for_copy(west, east, "orders")
    assert offset_of(east, "billing", "orders") == "4"
    wait(lambda: "rewind_offset" not in east.synod("get", linked_znode(east)), "the permit is used up")
    wait(lambda: "orders-0-truncated" in east.synod("topic", "quarantine"), "the cut records are kept")

    east.wait_healthy("west", 1)
    east.synod("consume", "orders", "--group", "billing", "--count", 6)
    assert "billing continues at offset 10 of orders-0 here, and at 4" in east.synod("link", "promote", "west", *from_west, code=1)
    east.synod("link", "promote", "west", *from_west, "--settle", "200ms", "--execute", "--force")
    refuses_records(west, "orders")
    east.produce("orders", ["east-again"])
    assert [record[1] for record in east.records("orders").values()][9:] == ["9", "west-1", "west-2", "west-3", "east-again"]

    # After a promotion nothing has diverged, and the next one removes the old fence.
    east.synod("link", "delete", "west")
    from_east = west.source_file("east", east.bootstrap())
    west.synod("link", "create", "east", "--topics", ".*", "--attach", *from_east)
    wait_for_copy(east, west, "orders")
    wait(lambda: "unconfirmed" not in west.synod("get", linked_znode(west)), "the attached log is confirmed")
    west.synod("link", "promote", "east", *from_east, "--settle", "200ms", "--execute")
    west.produce("orders", ["west-again"])


@pytest.mark.parametrize("held_back", [None, "share.dead.letters"])
def test_a_promoted_link_is_deleted_beside_one_that_copies_acls_unless_brokers_may_be_older(tmp_path, held_back):
    settings = {**QUICK, **({"synod.features.hold.back": held_back} if held_back else {})}
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 1, settings) as west:
        east.create("t")
        source = west.source_file("east", east.bootstrap())
        west.synod("link", "create", "east", "--topics", "t", *source)
        west.wait_healthy("east", 1)
        west.synod("link", "promote", "east", *source, "--execute", "--settle", "200ms")
        west.synod("link", "create", "rights", "--topics", "none", "--acls", "--force", *source)
        assert ("would copy the fence" if held_back else "Deleted link") in west.synod("link", "delete", "east", code=None)


def test_a_promotion_can_be_interrupted_undone_and_resumed(sites):
    east, west = sites
    east.create("t", 2)
    east.produce("t", range(100))
    source = west.source_file("east", east.bootstrap())
    assert "can be created" in west.synod("link", "create", "east", "--topics", "t", "--check", *source)
    assert "no links" in west.synod("link", "list")
    assert "'.*' matches all" in west.synod("link", "create", "east", "--topics", "*", *source, code=2)
    assert "this cluster" in east.synod("link", "create", "east", "--topics", "t", *source, code=1)
    west.synod("link", "create", "east", "--topics", "t.*", "--throttle", "1K", *source)
    west.synod("link", "alter", "east", "--throttle", "none")
    west.wait_healthy("east", 2)
    promote = ["link", "promote", "east", *source, "--execute", "--settle"]
    with subprocess.Popen([BIN / "synod", "--servers", west.hosts(), *promote, "1m"], stdout=subprocess.PIPE, text=True) as running:
        assert any("must not grow" in line for line in running.stdout)
        running.send_signal(signal.SIGKILL)
    for site in sites:
        refuses_records(site, "t")
    assert west.faults("east") == {("", "fenced")}
    assert "synod link unfence" in west.synod("health", code=None)
    west.synod("link", "unfence", "east", *source)
    assert west.faults("east") == set()
    east.produce("t", ["late"])
    # As on a cluster that was upgraded (C5).
    west.synod("create", "/synod/low_producer_ids", 1 << 60)
    assert "--producers-restarted" in west.synod(*promote, "200ms", code=1)
    assert "Now writable" in west.synod(*promote, "200ms", "--producers-restarted")
    assert "No topic is left" in west.synod(*promote, "200ms")
    assert west.records("t") == east.records("t")
    assert "both clusters" in west.synod("link", "unfence", "east", *source, code=1)

    east.create("t-late")
    east.produce("t-late", ["left behind"])
    wait(lambda: west.faults("east") == {("t-late", "stranded records")}, "C7: a later topic is reported")

    # A restore of the ensemble undoes the promotion. The retired source must not delete what was written since.
    west.produce("t", ["only-west"], "-p", "0")
    znode = linked_znode(west)
    west.synod("set", znode, json.dumps(json.loads(west.synod("get", znode)) | {"promoted": False, "partitions": []}))
    wait(lambda: "unconfirmed" in west.synod("get", znode), "C3: the source's settings are no longer copied")


def test_c9_a_fault_stops_only_its_own_partitions(sites):
    east, west = sites
    for topic in ("kept", "replaced", "taken"):
        east.create(topic)
        east.produce(topic, ["first"])
    west.create("taken")
    source = west.source_file("east", east.bootstrap())
    west.synod("link", "create", "east", "--topics", ".*", "--force", *source)
    wait_for_copy(east, west, "replaced")
    before = west.records("replaced")
    east.synod("topic", "delete", "replaced")
    east.create("replaced", 1, "retention.ms=999999")
    east.produce("replaced", ["other", "records"])
    west.source_file("other", west.bootstrap())
    for name in ("missing", "other"):
        west.synod("link", "create", name, "--topics", "none", *source)
    wait(lambda: west.faults("east") == {("replaced", "source gone"), ("taken", "conflict")}, "both faults are named")
    wait(lambda: "missing.properties" in west.synod("link", "describe", "missing"), "the missing file is named")
    wait(lambda: ("", "source gone") in west.faults("other"), "another cluster is refused")
    assert "has a fault" in west.synod("health", code=None)
    wait(lambda: "has a fault" in json.dumps(page("127.0.0.1", west.base_port + 5901, "/api/v1/brokers")), "the console shows it")
    assert west.metric("synod_broker_link_faults")['link="east",reason="source gone"'] == 1

    east.synod("topic", "alter", "kept", "--partitions", 2, "--config", "retention.ms=123456789")
    east.produce("kept", ["second"], "-p", "1")
    wait_for_copy(east, west, "kept")
    wait(lambda: "123456789" in west.synod("get", "/config/topics/kept"), "the setting follows")
    assert west.records("replaced") == before
    assert "999999" not in west.synod("get", "/config/topics/replaced")

    for name in ("missing", "other"):
        west.source_file(name, east.bootstrap())
        west.wait_healthy(name, 0)
    for topic in ("replaced", "taken"):
        west.synod("topic", "delete", topic)
        wait_for_copy(east, west, topic)
    west.wait_healthy("east", 4)


def test_an_altered_record_is_repaired_before_it_is_copied(sites):
    east, west = sites
    east.create("orders")
    east.produce("orders", ["intact"])
    leader = json.loads(east.synod("get", "/brokers/topics/orders/partitions/0/state"))["leader"]
    [segment] = Path(east.broker_data(leader), "orders-0").glob("*.log")
    wait(lambda: b"intact" in segment.read_bytes(), "the record has reached the segment from the write-ahead log")
    with segment.open("r+b") as file:
        file.seek(segment.read_bytes().index(b"intact"))
        file.write(b"I")
    west.synod("link", "create", "east", "--topics", ".*", *west.source_file("east", east.bootstrap()))
    west.wait_healthy("east", 1)
    copied = wait(lambda: west.records("orders"), "the record is copied, although nothing else reads the source")
    assert [record[1] for record in copied.values()] == ["intact"]


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
