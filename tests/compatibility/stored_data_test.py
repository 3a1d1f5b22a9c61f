"""Opens the stored cluster and the stored cases of every release with the current programs and compares all content.

    stored_data_test.py WALL_CLOCK_LIBRARY      the library built from tests/support/wall_clock.cc

A release's main cluster (cluster.tar.xz) has three coordinators and three brokers. It is started with the release's configuration files,
and compared with what clients recorded when it was written (expected.json.xz):

    znodes      of every kind, in the snapshot and in the log after it: data, every Stat field, ACL, mode and TTL, on each coordinator.
                Sequence counters continue, and quotas and ACLs are enforced.
    sessions    of both protocols resume on each coordinator and own their ephemeral nodes. A repeated gRPC write gets its stored reply.
    watches     the events after a cursor, on each coordinator, with and without credentials.
    topics      with several segments, every codec, compaction and an idempotent producer, after a graceful shutdown and after a crash:
                replicas, settings, and every record's offset, key, value, headers, timestamp and codec. Duplicates are recognised.
    groups      offsets, metadata, members, assignment and generation.
    the export  (export.jsonl.xz) imports to the same data, ACLs, modes and TTLs.

A silent repair is a failure. Each coordinator must pass --verify, and must report its recorded identity, snapshot and log when started
without its peers. Brokers must not fetch stored records from each other, and must not log anything about a partition's directory.

The other archives are small clusters in states that this one does not reach. Each module in cases/ says what it stores and checks.
The scenarios named `damaged` show that the checks can fail.

The servers' wall clock is set to one hour after the data was written, so the result does not depend on the date of the run. The oldest
main cluster is also opened twenty years later. SYNOD_STORED_REPEATS=0, which CI sets, leaves out the archives that having() calls repeats.
"""
import copy
import os
import shutil
import sys
from pathlib import Path

from tests.compatibility import stored_cases, stored_cluster, stored_topics, stored_znodes
from tests.compatibility.harness import HOUR, Report, Scratch, check, equal, fails, number, releases, wall_clock
from tests.compatibility.kafka_client import Kafka, batch

YEAR = 365 * 24 * HOUR


def start_brokers(cluster, expected):
    cluster.start_brokers()
    equal(Kafka(cluster).topics(), sorted(expected["topics"]), "topics")
    for topic in expected["topics"]:
        Kafka(cluster).wait_in_sync(topic)


def compare(test, release, cluster, expected):
    """Checks that change the content come after those that compare it. Returns whether the cluster started."""
    for server in cluster.ids():
        test(f"server {server} passes --verify", stored_znodes.check_verify, cluster, server)
        test(f"server {server} loads its own disk", stored_znodes.check_alone, release, cluster, server, expected["servers"][str(server)])
    if not test("the ensemble starts", cluster.start_servers):
        return False
    for server in cluster.ids():
        test(f"server {server} has every znode", stored_znodes.check_tree, release, cluster, server, expected)
        test(f"server {server} replays the watch history", stored_znodes.check_history, release, cluster, server, expected)
        test(f"server {server} resumes the sessions", stored_znodes.check_sessions, release, cluster, server, expected)
    if not test("the brokers start", start_brokers, cluster, expected):
        return False
    kafka = Kafka(cluster)
    for topic, want in expected["topics"].items():
        test(f"topic {topic} has its settings and records", stored_topics.check_topic, kafka, topic, want)
    test("groups have their offsets and members", stored_topics.check_groups, kafka, expected)
    test("no replica was fetched again", stored_topics.check_nothing_fetched, kafka, expected)
    for broker in cluster.broker_ids():
        test(f"broker {broker} repaired nothing", stored_topics.check_nothing_recovered, cluster, broker)
    test("counters, quotas and ACLs act", stored_znodes.check_rules, release, cluster, expected)
    test("the export imports", stored_znodes.check_import, release, cluster, expected)
    test("closed sessions lose their ephemerals", stored_znodes.check_closing, release, cluster, expected)
    return True


def flip_byte(path, position):
    data = bytearray(path.read_bytes())
    data[position] ^= 0xFF
    path.write_bytes(data)


def check_clocks(release, cluster, now):
    """Shows that the preloaded library sets the clock that the servers read."""
    with stored_znodes.connect(release, cluster, 1) as connection:
        created = int(connection.do(create={"path": "/now"})["result"]["stat"]["ctime_ms"]) / 1000
    appended = Kafka(cluster).produce("append-time", 0, batch([(0, None, b"now", [])]))[1] / 1000
    check(all(now <= seen < now + HOUR for seen in (created, appended)), f"the servers' clocks say {created} and {appended}, set to {now}")


def an_hour_later(test, release, cluster, expected, now):
    if compare(test, release, cluster, expected):
        # Not in the other scenario: brokers forget a silent producer after producer.id.expiration.ms, which is at most 25 days.
        test("duplicate batches are recognised", stored_topics.check_producer, Kafka(cluster), expected)
        test("the servers' clocks are set", check_clocks, release, cluster, now)


def twenty_years_later(test, release, cluster, expected, now):
    if compare(test, release, cluster, expected):
        test("the servers' clocks are set", check_clocks, release, cluster, now)


def damaged(test, release, cluster, expected, _):
    """The checks must notice damage that the cluster repairs by itself, and any change of the expected content."""
    flip_byte(max((cluster.server_data(1) / "synod" / "snapshot").rglob("*.sst"), key=lambda path: path.stat().st_size), 100)
    test("--verify finds a corrupt snapshot", fails, "--verify", stored_znodes.check_verify, cluster, 1)
    test("a server that lost its snapshot is noticed", fails, "status of server 1", stored_znodes.check_alone, release, cluster, 1,
         expected["servers"]["1"])
    flip_byte(Path(cluster.broker_data(1)) / "idempotent-0" / "checkpoint", 40)
    # Broker 1 left first, so it is not in the stored in-sync sets and must follow.
    shutil.rmtree(Path(cluster.broker_data(1)) / "compacted-0")
    # B10: broker 2 is its stored leader. Only broker 3 still has the records.
    shutil.rmtree(Path(cluster.broker_data(2)) / "compacted-0")
    if not test("the ensemble starts", cluster.start_servers):
        return
    wrong = copy.deepcopy(expected)
    wrong["znodes"]["/in-log/a"]["stat"]["version"] += 1
    wrong["history"]["super"].pop()
    wrong["topics"]["codecs"]["records"][1][-1]["headers"][0][0] = "other"
    wrong["groups"][stored_topics.MEMBER_GROUP]["offsets"]["codecs-1"][0] += 1
    wrong["producer"]["batches"][0][0]["offset"] += 1
    test("another Stat is noticed", fails, "/in-log/a", stored_znodes.check_tree, release, cluster, 2, wrong)
    test("another history is noticed", fails, "length of events", stored_znodes.check_history, release, cluster, 2, wrong)
    if not test("the brokers start", start_brokers, cluster, expected):
        return
    kafka = Kafka(cluster)
    test("a leader's lost directory loses no record", stored_topics.check_topic, kafka, "compacted", expected["topics"]["compacted"])
    test("a rebuilt checkpoint is noticed", fails, "idempotent-0", stored_topics.check_nothing_recovered, cluster, 1)
    test("another header is noticed", fails, "headers", stored_topics.check_topic, kafka, "codecs", wrong["topics"]["codecs"])
    test("another committed offset is noticed", fails, "codecs-1", stored_topics.check_groups, kafka, wrong)
    test("another offset of a duplicate is noticed", fails, "duplicate", stored_topics.check_producer, kafka, wrong)
    test("a replica fetched again is noticed", fails, "fetched", stored_topics.check_nothing_fetched, kafka, expected)


def having(archive, since=(0, 1)):
    """The releases whose archive of this name is to be opened.

    The first release that has it holds its oldest formats, and the newest release holds all later ones, so those between are repeats.
    The main cluster of the release before the newest is none, because many users upgrade from it.
    """
    found = releases(since)
    if os.environ.get("SYNOD_STORED_REPEATS") != "0":
        return found
    newest = found[-2:] if archive == "cluster" else found[-1:]
    return [release for release in found if release == found[0] or release in newest]


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    report, scratch = Report(), Scratch("stored-data")

    def named(prefix):
        return lambda name, *arguments: report.run(f"{prefix}: {name}", *arguments)

    # The last two test the current programs' use of the clock and the checks themselves, so one release is enough.
    oldest = releases()[:1]
    for scenario, age, chosen in ((an_hour_later, HOUR, having("cluster")), (twenty_years_later, 20 * YEAR, oldest),
                                  (damaged, HOUR, oldest)):
        for release in chosen:
            cluster, expected = stored_cluster.unpack(release, Path(scratch.path) / release.name / scenario.__name__)
            now = expected["written_at"] + age
            with wall_clock(sys.argv[1], cluster, now):
                scenario(named(f"{release.name} {scenario.__name__}"), release, cluster, expected, now)
    for name, case in stored_cases.CASES.items():
        if name in stored_cases.BUCKETS:  # stored_bucket_test.py checks them
            continue
        if number(newest := releases()[-1]) < case.SINCE:
            stored_cases.record(newest, name, Path(scratch.path) / "unreleased" / name, Path(scratch.path))
            cluster, expected = stored_cases.unpack(Path(scratch.path), name, Path(scratch.path) / name)
            with wall_clock(sys.argv[1], cluster, expected["written_at"] + HOUR):
                case.compare(named(f"unreleased {name}"), newest, cluster, expected)
            continue
        runs = [(release, name, case.compare) for release in having(name, case.SINCE)]
        if hasattr(case, "damaged"):
            runs.append((releases(case.SINCE)[0], f"{name}-damaged", case.damaged))
        for release, title, scenario in runs:
            cluster, expected = stored_cases.unpack(release, name, Path(scratch.path) / release.name / title)
            with wall_clock(sys.argv[1], cluster, expected["written_at"] + HOUR):
                scenario(named(f"{release.name} {title}"), release, cluster, expected)
    scratch.end(report.failed)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
