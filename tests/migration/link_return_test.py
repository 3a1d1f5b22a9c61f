"""An old site comes back after a failover with every kind of topic, by the steps of docs/links.md."""
import re
import sys

from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.pytest_suite import run_pytest
from tests.harness.servers import read_log
from tests.harness.transactional import Producer

QUICK = {"synod.link.sync.interval.ms": 200, "log.cleaner.backoff.ms": 100, "log.retention.check.interval.ms": 200,
         "min.insync.replicas": 1}
COMPACT = ("cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
EAGER = (*COMPACT, "segment.ms=100", "max.compaction.lag.ms=100")
TOPICS = {"plain": (), "committed": (), "purged": (), "passed": (), "idle": (), "grown": (), "uncompacted": COMPACT, "overwritten": EAGER,
          "superseded": COMPACT, "outdated": (*EAGER, "delete.retention.ms=100"), "stale": (*EAGER, "delete.retention.ms=100"),
          "quiet": (*EAGER, "delete.retention.ms=100")}


def put(site, topic, *pairs):
    """KEY:VALUE, each in a batch of its own. KEY: is a tombstone."""
    site.produce(topic, pairs, "-K:", "-Z", "-p", "0", "-X", "batch.num.messages=1")


def held(site, topic):
    return {offset: f"{key}:{value or ''}" for (_, offset), (key, value, *_) in site.records(topic, "read_committed").items()}


def contents(site, topic):
    """The table of a compacted topic, and the records of any other."""
    records = held(site, topic)
    if COMPACT[0] not in TOPICS.get(topic, ()):
        return records
    return {key: value for key, value in dict(pair.split(":") for pair in records.values()).items() if value}


def set_aside(site, broker):
    """The first offset that the broker has moved to quarantine, by partition."""
    lines = re.findall(r"(\S+): set aside records .* offsets (\d+) to", read_log(f"{site.data}/broker-{broker}"))
    return {name: int(first) for name, first in sorted(lines, reverse=True)}


def compact_away(site, topic, *offsets):
    def gone():
        put(site, topic, "filler:x")
        return not set(offsets) & set(held(site, topic))
    wait(gone, f"offsets {offsets} of {topic} are compacted away")


def delete_records(site, topic):
    site.synod("topic", "delete-records", topic, "--before", "end", "--execute")


def offset_of(site, group, topic):
    return site.synod("get", f"/consumers/{group}/offsets/{topic}/0", code=None).strip()


def fail_over(east, west):
    """Both sites have offsets 0 to 2 of each topic, and then go their own ways."""
    for topic, settings in TOPICS.items():
        east.create(topic, 1, *settings)
        put(east, topic, "a:1", "b:1", "c:1")
    delete_records(east, "idle")
    east.synod("consume", "plain", "--group", "reader", "--count", 1)
    west.synod("link", "create", "east", "--topics", ".*", *west.source_file("east", east.bootstrap()))
    with Producer(east.bootstrap(), "open") as producer:
        producer.begin("committed", ["in doubt"])
        wait(lambda: offset_of(west, "reader", "plain") == "1", "the offset is copied")
        west.wait_healthy("east", len(TOPICS))
        wait(lambda: len(west.records("committed")) == 4, "the open transaction is copied")
        west.kill_broker(1, "TERM")
        producer.commit()
    for topic in ("plain", "purged", "passed", "uncompacted", "overwritten", "superseded", "outdated"):
        put(east, topic, "a:east" if topic in ("overwritten", "uncompacted") else "d:east")
    east.synod("consume", "plain", "--group", "reader", "--count", 3)
    for topic in ("plain", "purged"):
        east.synod("consume", topic, "--group", "only-east", "--count", 4)
    compact_away(east, "overwritten", 0)
    delete_records(east, "purged")
    east.synod("topic", "alter", "grown", "--partitions", 2)
    east.produce("grown", ["east"], "-p", "1")
    east.create("own")

    west.source_file("east", west.bootstrap())  # the link refuses it, and so copies no more
    west.start_broker(1)
    west.wait_broker(1)
    west.synod("link", "failover", "east", "--execute")
    west.synod("link", "delete", "east")
    for topic in ("plain", "purged", "passed", "uncompacted", "overwritten"):
        put(west, topic, "e:west", "f:west")
    delete_records(west, "passed")
    put(west, "passed", "g:west")
    # The link brings these settings to east, whose compaction must wait for the rewind.
    west.synod("topic", "alter", "superseded", *(word for setting in EAGER for word in ("--config", setting)))
    for topic, pair in (("superseded", "c:west"), ("quiet", "c:west"), ("outdated", "b:"), ("stale", "b:")):
        put(west, topic, pair)
    for topic, offsets in (("superseded", [2]), ("quiet", [2]), ("outdated", [1, 3]), ("stale", [1, 3])):
        compact_away(west, topic, *offsets)
    put(west, "committed", "a:after")
    west.create("new")
    put(west, "new", "a:west")
    wait(lambda: "after" in str(held(west, "committed")), "the open transaction is aborted")


def test_every_kind_of_topic_comes_back(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 2, QUICK) as east, SynodSite(tmp_path / "west", 22500, 1, QUICK) as west:
        fail_over(east, west)
        east.kill_broker(2, "TERM")
        source = east.source_file("west", west.bootstrap())
        with Producer(east.bootstrap(), "writer") as writer, Producer(east.bootstrap(), "reader") as reader, \
                Producer(east.bootstrap(), "other") as other:
            writer.begin("plain", ["d:open"])
            reader.begin("own", []).send_offset("reader", "plain", 4)
            other.begin("own", ["open"])
            attached = east.synod("link", "create", "west", "--topics", ".*", "--attach", "--replication-factor", 1, *source)
            assert re.findall(r"the open transaction of (\S+) .* was aborted", attached) == ["reader", "writer"]
            writer.commit("_FENCED")
            reader.commit("_FENCED")
            other.commit()
        diverged = set(TOPICS) - {"idle", "grown", "stale"}
        faults = {*((topic, "diverged") for topic in diverged), ("grown", "source gone"), ("stale", "stale")}
        wait(lambda: east.faults("west") == faults, "the faults are reported")

        plan = east.synod("link", "rewind", "west", *source)
        lost = {name: int(first) for name, first in re.findall(r"(\S+): only this cluster has offsets (\d+)", plan)}
        assert lost == {"plain-0": 3, "committed-0": 4, "uncompacted-0": 3, "overwritten-0": 3, "superseded-0": 3, "outdated-0": 3,
                        "grown-1": 0}
        assert re.search(r"committed-0: only this cluster has committed the records of producer \d+ in offsets 3 to 3", plan)
        assert "passed-0: it cannot be known whether the source has had offsets 0 to 3" in plan
        again = {"purged-0", "passed-0", "overwritten-0", "outdated-0", "stale-0", "grown-1"}
        assert set(re.findall(r"(\S+): it is set aside whole", plan)) == again
        assert "`synod topic alter grown --partitions 2` at the source" in plan
        assert "stay writable: own" in plan
        assert east.faults("west") == faults

        # As if the stopped broker had been rolled back to a release that would only truncate.
        known = east.synod("get", "/synod/known_brokers/2").strip()
        east.synod("set", "/synod/known_brokers/2", known.replace("link.changes", "other"))
        assert "needs the feature link.changes" in east.synod("link", "rewind", "west", "overwritten", *source, "--execute", code=1)
        east.synod("set", "/synod/known_brokers/2", known)

        # The only replica that runs crashes with its shortened logs, before the link has filled them again.
        east.source_file("west", east.bootstrap())
        east.synod("link", "rewind", "west", *east.source_file("admin", west.bootstrap()), "--execute")
        wait(lambda: "uncompacted-0: truncating the log" in read_log(f"{east.data}/broker-1"), "the logs are cut")
        east.kill_broker(1)
        east.source_file("west", west.bootstrap())
        east.start_broker(1)
        east.wait_broker(1)
        west.synod("topic", "alter", "grown", "--partitions", 2)
        east.wait_healthy("west", len(TOPICS) + 2)
        offsets = {("reader", "plain"): "1", ("only-east", "plain"): "3", ("only-east", "purged"): "0"}
        assert {each: offset_of(east, *each) for each in offsets} == offsets
        assert "No partition has records" in east.synod("link", "rewind", "west", *source)

        wanted = {topic: contents(west, topic) for topic in (*TOPICS, "new")}
        assert wanted["overwritten"]["a"] == "1"
        assert "b" not in wanted["stale"]
        assert {topic: contents(east, topic) for topic in wanted} == wanted
        cut = {"plain-0": 3, "committed-0": 4, "uncompacted-0": 3, "superseded-0": 3}
        assert set_aside(east, 1) == {**cut, **dict.fromkeys(again - {"purged-0"}, 0)}

        # The replica that was offline learns of the rewind from its leader alone.
        east.synod("link", "promote", "west", *source, "--settle", "200ms", "--execute")
        east.synod("link", "delete", "west")
        east.start_broker(2)
        wait(lambda: east.broker_status(1)["partitions"]["under_replicated"] == 0, "the replica is in sync")
        assert set(set_aside(east, 2)) == set(set_aside(east, 1))
        wait(lambda: "truncated" in east.synod("loss", "list", code=None), "the loss is listed")
        east.synod("loss", "list")
        east.kill_broker(1, "TERM")
        assert {topic: contents(east, topic) for topic in TOPICS} == {topic: wanted[topic] for topic in TOPICS}


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
