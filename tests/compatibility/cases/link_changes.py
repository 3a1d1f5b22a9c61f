"""A paused link with exclusions (version 2 of its znode), and its source in the folder `source`.

Its topic had unrelated records when it was attached, so a rewind set them aside and copied it again. The permit for that stays in the
ensemble, and only the partition's rewind state says that it has been used. The ensemble also has the source's offsets as last seen.
"""
import base64
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_files, stored_topics
from tests.compatibility.cases import link
from tests.compatibility.harness import TIMEOUT, Cluster, check, equal, eventually, fails, includes, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_cluster import BASE_PORT
from tests.compatibility.stored_cluster import SETTINGS as SOURCE_SETTINGS
from tests.compatibility.stored_znodes import synod, synod_json

SINCE = (0, 5)
SERVERS, BROKERS = 1, 1
SETTINGS, BROKER_SETTINGS = {}, link.BROKER_SETTINGS
LINK, TOPIC, GROUP = link.LINK, "shop-orders", "billing"
EXCLUDED_TOPIC, EXCLUDED_GROUP, LATER = "shop-excluded", "billing-excluded", "shop-later"
# The fields of `synod link describe` that come from the stored znodes alone.
STORED = ("state", "excluded_topics", "excluded_groups", "group_offsets", "groups")


def _described(cluster):
    return synod_json(cluster, "link", "describe", LINK, "--groups")[0]


def _stored(cluster):
    found = _described(cluster)
    return {name: found[name] for name in STORED}


def _produce(kafka, topic, text):
    kafka.produce(topic, 0, batch([(stored_topics.FIRST_TIMESTAMP, b"key", text.encode(), [])]))


def _create(kafka, topic, text):
    kafka.create_topic(topic, [[1]], {"retention.ms": "-1"})
    _produce(kafka, topic, text)


def _wait_for_copy(source, copy, topic, offset):
    want = source.read(topic, 0)
    eventually(lambda: topic in copy.topics() and copy.read(topic, 0) == want, f"{topic} is copied", TIMEOUT)
    source.commit(GROUP, topic, 0, offset)
    eventually(lambda: copy.offsets(GROUP).get(f"{topic}-0") == [offset, ""], f"offset {offset} of {topic} is copied", TIMEOUT)


def _set_aside(cluster):
    return sorted(path.name for path in Path(cluster.broker_data(1)).glob("quarantine/*/*-0*"))


def _fill(release, source, copy):
    cluster = copy.cluster
    _create(source, TOPIC, "at the source")
    _create(copy, TOPIC, "unrelated")
    file = link.create_link(source.cluster, cluster, "--attach")
    eventually(lambda: [fault["reason"] for fault in _described(cluster)["faults"]] == ["diverged"], "the link finds the fault", TIMEOUT)
    synod(cluster, "link", "rewind", LINK, "--source-config", file, "--execute")
    _wait_for_copy(source, copy, TOPIC, 1)
    eventually(lambda: any(GROUP.encode() in base64.b64decode((znode["data"] or {}).get("value", ""))
                           for znode in stored_ensemble.tree(release, cluster, "/synod/link_groups").values()),
               "the source's offsets are stored", TIMEOUT)
    synod(cluster, "link", "alter", LINK, "--exclude-topics", EXCLUDED_TOPIC, "--exclude-groups", EXCLUDED_GROUP)
    synod(cluster, "link", "pause", LINK)
    records = copy.read(TOPIC, 0)
    cluster.kill_broker(1, "TERM")
    _produce(source, TOPIC, "not copied yet")
    _create(source, EXCLUDED_TOPIC, "never copied")
    source.commit(EXCLUDED_GROUP, TOPIC, 0, 1)
    return {"records": records, "stored": _stored(cluster), "set_aside": _set_aside(cluster)}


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
    equal(stored_ensemble.json_of(expected["znodes"][f"/synod/links/{LINK}"])["version"], 2, "version of the link's znode")
    linked, = (stored_ensemble.json_of(znode) for path, znode in expected["znodes"].items() if path.startswith("/synod/linked_topics/"))
    check("restart_epoch" in linked["partitions"][0], f"the partition was not copied again: {linked}")
    equal(len(expected["set_aside"]), 1, "logs in quarantine")
    return expected


def _check_resumed(source, copy):
    synod(copy.cluster, "link", "resume", LINK)
    _wait_for_copy(source, copy, TOPIC, 2)
    # The rounds that copy this topic and its offset also see the excluded ones.
    _create(source, LATER, "in a new topic")
    _wait_for_copy(source, copy, LATER, 1)
    equal((copy.topics(), copy.offsets(EXCLUDED_GROUP)), (sorted((TOPIC, LATER)), {}), "topics, and offsets of the excluded group")


def _check_not_restarted(cluster, expected):
    equal(_set_aside(cluster), expected["set_aside"], "logs in quarantine")


def _resume(test, cluster):
    source = stored_files.cluster_in(Path(cluster.data) / "source")
    try:
        return test("the source starts", source.start_all) and test(
            "the link resumes, and keeps its exclusions", _check_resumed, Kafka(source), Kafka(cluster))
    finally:
        source.down()


def compare(test, release, cluster, expected):
    if not stored_ensemble.opens(test, release, cluster, expected):
        return
    test("the link is described", lambda: includes(_stored(cluster), expected["stored"], "link"))
    if test("the broker starts", cluster.start_brokers):
        test("it has its records", lambda: same(Kafka(cluster).read(TOPIC, 0), expected["records"], "records"))
        if _resume(test, cluster):
            test("the partition is not copied a second time", _check_not_restarted, cluster, expected)


def damaged(test, release, cluster, expected):
    (Path(cluster.broker_data(1)) / f"{TOPIC}-0" / "rewind-state").unlink()
    if test("the cluster starts", cluster.start_all) and _resume(test, cluster):
        test("a missing rewind state is noticed", fails, "logs in quarantine", _check_not_restarted, cluster, expected)
