"""A cluster with a link, and the link's source in the folder `source`. One topic follows the source, and one was failed over.

The source took more records after the copy had stopped. The copy must serve what it has while the source is down, and then go on with
records, group offsets and new topics. It also has /synod/low_producer_ids, like a cluster that was upgraded from release 0.3.
"""
import json
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_files, stored_topics, web_api
from tests.compatibility.grpc_client import node_data
from tests.compatibility.harness import TIMEOUT, Cluster, attempt, check, equal, eventually, fails, http_get, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_cluster import BASE_PORT
from tests.compatibility.stored_cluster import SETTINGS as SOURCE_SETTINGS
from tests.compatibility.stored_znodes import connect, synod, synod_command, synod_json
from tests.harness import kafka_wire

SINCE = (0, 4)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "synod.link.sync.interval.ms": 200, "auto.create.topics.enable": "false"}
LINK, GROUP = "east", "billing"
FOLLOWING, PROMOTED, LATER = "shop-orders", "shop-promoted", "shop-later"
# The fields of `synod link describe` that do not depend on the brokers' progress.
DEFINITION = ("source_cluster", "topic_pattern", "group_pattern", "acls", "throttle", "ended", "following", "promoted")
# The last block that a broker of release 0.3 took, and a producer of the source whose id lies in it.
OLD_BLOCK, LOW_PRODUCER = b'{"version":1,"broker":1,"block_start":"0","block_end":"999"}', 7
NOT_ENOUGH_REPLICAS = 19


def _described(cluster):
    return synod_json(cluster, "link", "describe", LINK)[0]


def _definition(cluster):
    found = _described(cluster)
    return {**{name: found[name] for name in DEFINITION}, "states": {one["topic"]: one["state"] for one in found["topics"]}}


def _metrics(cluster):
    return {entry for entry in web_api.parse_metrics("broker", http_get(cluster.broker_admin_port(1), "/metrics")[1]) if "_link_" in entry}


def _record(text, **options):
    return batch([(stored_topics.FIRST_TIMESTAMP, b"key", text.encode(), [("header", b"value")])], **options)


def _wait_for_copy(source, copy, topic):
    def copied():
        faults = [fault for fault in _described(copy.cluster)["faults"] if fault["reason"] != "unreachable"]
        equal(faults, [], "faults of the link")
        return topic in copy.topics() and copy.high_watermark(topic, 0) >= len(want)

    want = source.read(topic, 0)
    eventually(copied, f"{topic} is copied", TIMEOUT)
    same(copy.read(topic, 0), want, f"the copy of {topic}")


def _wait_for_offset(source, copy, offset):
    source.commit(GROUP, FOLLOWING, 0, offset, "metadata")
    eventually(lambda: copy.offsets(GROUP) == {f"{FOLLOWING}-0": [offset, "metadata"]}, f"offset {offset} is copied", TIMEOUT)


def create_link(source, cluster, *options):
    """Returns the file with the source's address."""
    file = Path(cluster.data) / "links" / f"{LINK}.properties"
    file.parent.mkdir()
    file.touch(0o600)
    file.write_text(f"bootstrap.servers={source.bootstrap()}\n")
    cluster.restart_broker_with(1, {"synod.link.config.dir": file.parent})
    synod(cluster, "link", "create", LINK, "--source-config", file, "--topics", "shop-.*", "--groups", "bill.*", "--throttle", "50M",
          *options)
    return file


def _fill(release, source, copy):
    for topic in (FOLLOWING, PROMOTED, "other"):
        source.create_topic(topic, [[1]], {"retention.ms": "-1"})
        source.produce(topic, 0, _record("first " * 20, codec="zstd"))
    source.produce(FOLLOWING, 0, _record("idempotent", producer=LOW_PRODUCER, sequence=0))
    copy.new_producer()
    with connect(release, copy.cluster, 1) as connection:
        connection.do(set_data={"path": "/latest_producer_id_block", "version": -1, **node_data(OLD_BLOCK)})
    create_link(source.cluster, copy.cluster)
    copy.new_producer()  # the restarted broker takes the next block
    for topic in (FOLLOWING, PROMOTED):
        _wait_for_copy(source, copy, topic)
    _wait_for_offset(source, copy, 1)
    synod(copy.cluster, "link", "failover", LINK, PROMOTED, "--execute")
    copy.produce(PROMOTED, 0, _record("written to the copy"))
    eventually(lambda: _described(copy.cluster)["watched_partitions"] == 1, "the broker reports the promoted partition", TIMEOUT)
    expected = {"records": {topic: copy.read(topic, 0) for topic in (FOLLOWING, PROMOTED)}, "definition": _definition(copy.cluster),
                "metrics": sorted(_metrics(copy.cluster))}
    copy.cluster.kill_broker(1, "TERM")
    source.produce(FOLLOWING, 0, _record("not copied yet"))
    return expected


def write(release, cluster):
    source = Cluster(Path(cluster.data) / "source", BASE_PORT + 50, 1, 1, SOURCE_SETTINGS, BROKER_SETTINGS)
    try:
        source.up()
        expected = _fill(release, Kafka(source), Kafka(cluster))
        source.kill_broker(1, "TERM")
        stored_ensemble.freeze(release, source)
    finally:
        source.down()
    expected.update(stored_ensemble.freeze(release, cluster))
    for path in (f"/synod/links/{LINK}", "/synod/link_reports/1", "/synod/low_producer_ids"):
        check(path in expected["znodes"], f"there is no znode {path}")
    return expected


def _source(cluster):
    return stored_files.cluster_in(Path(cluster.data) / "source")


def _check_records(copy, expected):
    same({topic: copy.read(topic, 0) for topic in expected["records"]}, expected["records"], "records")
    equal(copy.offsets(GROUP), {f"{FOLLOWING}-0": [1, "metadata"]}, "offsets")


def _check_writes(copy):
    def errors(topic):
        data = [{"name": topic, "partition_data": [{"index": 0, "records": _record("written later")}]}]
        return kafka_wire.errors(copy.ask(1, "Produce", 7, acks=-1, timeout_ms=TIMEOUT * 1000, topic_data=data))
    equal((errors(FOLLOWING), errors(PROMOTED)), ({NOT_ENOUGH_REPLICAS}, set()), "error codes of the following and the promoted topic")


def _check_copying(source, copy):
    _wait_for_copy(source, copy, FOLLOWING)
    end = source.produce(FOLLOWING, 0, _record("after the upgrade"))[0] + 1
    _wait_for_copy(source, copy, FOLLOWING)
    _wait_for_offset(source, copy, end)
    source.create_topic(LATER, [[1]], {"retention.ms": "-1"})
    source.produce(LATER, 0, _record("in a new topic"))
    _wait_for_copy(source, copy, LATER)
    equal(copy.topics(), sorted((FOLLOWING, PROMOTED, LATER)), "topics of the copy")


def _check_failover(copy):
    refused = attempt(*synod_command(copy.cluster, "link", "failover", LINK, "--execute"))
    check(refused.returncode == 1 and "--producers-restarted" in refused.stdout, f"the low producer id was accepted:\n{refused.stdout}")
    synod(copy.cluster, "link", "failover", LINK, "--execute", "--producers-restarted")
    end = copy.high_watermark(FOLLOWING, 0)
    equal(copy.produce(FOLLOWING, 0, _record("after the failover"))[0], end, "offset of the next record")


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    test("the link is described", lambda: same(_definition(cluster), expected["definition"], "link"))
    if not test("the broker starts", cluster.start_brokers):
        return
    source, copy = _source(cluster), Kafka(cluster)
    test("it has its records and offsets without the source", _check_records, copy, expected)
    test("only the promoted topic is writable", _check_writes, copy)
    try:
        if test("the source starts", source.start_all):
            test("the link goes on with records, offsets and new topics", _check_copying, Kafka(source), copy)
            test("it has its metrics", lambda: equal(set(expected["metrics"]) - _metrics(cluster), set(), "missing metrics"))
            test("a failover heeds the low producer ids, and makes the topic writable", _check_failover, copy)
    finally:
        source.down()


def damaged(test, release, cluster, expected):
    def start():
        cluster.start_servers()
        with connect(release, cluster, 1) as connection:
            connection.do(set_data={"path": path, "version": -1, **node_data(json.dumps(link).encode())})
        source.start_all()
        cluster.start_brokers()

    source, path = _source(cluster), f"/synod/links/{LINK}"
    link = {**stored_ensemble.json_of(expected["znodes"][path]), "source_cluster": "A" * 22}
    try:
        if test("both clusters start", start):
            test("a link that does not go on is noticed", fails, "source gone", _check_copying, Kafka(source), Kafka(cluster))
    finally:
        source.down()
