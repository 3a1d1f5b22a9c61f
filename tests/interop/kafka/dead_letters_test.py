"""Q8: dead-letter topics on three brokers, while leaders and workers are killed, and `synod group dead-letters`."""
import contextlib
import itertools
import json
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_requests import ACCEPT, REJECT, RELEASE, acquired, grant, share_request
from tests.harness.kafka_wire import Connection, batch, errors
from tests.harness.pytest_suite import run_pytest, running_site

JOBS = int(os.environ.get("SYNOD_JOBS", "10000"))
TOPIC_AUTHORIZATION_FAILED = 29
TAKES_LETTERS = ("--config", "errors.deadletterqueue.group.enable=true")


@pytest.fixture(scope="module")
def hosts(request):
    yield from running_site(request)


@pytest.fixture(scope="module")
def cluster(hosts):
    hosts.start_ensemble(1)
    hosts.start_brokers([1, 2, 3], {"min.insync.replicas": 2, "default.replication.factor": 3, "allow.everyone.if.no.acl.found": "true",
                                    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
                                    "errors.deadletterqueue.auto.create.topics.enable": "true"})
    wait(lambda: "share.dead.letters" in hosts.synod("get", "/synod/features", code=None).stdout, "the feature is enabled")
    return hosts


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def describe(cluster, topic):
    with Connection(next(broker for broker in cluster.brokers.values() if broker.running()).port) as client:
        reply = client.ask("Metadata", topics=[{"name": topic}])
    if reply is None:
        raise ConnectionError("the broker was killed")
    return reply["topics"][0]


def leader_of(cluster, topic):
    return next((cluster.brokers.get(each["leader_id"]) for each in describe(cluster, topic)["partitions"]), None)


def make_queue(cluster, name, jobs, *settings):
    """A topic and a group of that name. Each job's value is its offset."""
    cluster.synod("topic", "create", name)
    cluster.synod("produce", name, "-H", "kind=job", stdin="".join(f"{offset}\n" for offset in range(jobs)))
    cluster.synod("group", "reset-offsets", name, "--share", "--topic", name, "--to-earliest", "--execute")
    cluster.synod("group", "config", name, *(f"--config=errors.deadletterqueue.{setting}" for setting in settings))


def letters(cluster, group, *options, code=0):
    return [json.loads(line) for line in cluster.synod("--json", "group", "dead-letters", group, *options, code=code).stdout.splitlines()]


def lag(cluster, group):
    with contextlib.suppress(OSError):
        for broker in cluster.brokers.values():
            with Connection(broker.port) as client:
                reply = client.ask("DescribeShareGroupOffsets", groups=[{"group_id": group}])
            if not errors(reply):
                return reply["groups"][0]["topics"][0]["partitions"][0]["lag"]
    return None


@contextlib.contextmanager
def workers(cluster, name, decide, count=1):
    """Yields the offsets whose acceptance was confirmed. `decide(offset)` is an acknowledgement type. A worker dies every 200 fetches."""
    accepted, ended, numbers = set(), threading.Event(), itertools.count()

    def live():
        topic, leader, member, answers = describe(cluster, name), leader_of(cluster, name), str(next(numbers)), []
        if leader is None:
            return
        with Connection(leader.port) as client:
            for epoch in range(200):
                request = share_request(name, topic["topic_id"], epoch, *((offset, offset, kind) for offset, kind in answers),
                                        member=member, max_records=100, max_bytes=1 << 20, max_wait_ms=100, share_acquire_mode=1)
                reply = client.ask("ShareFetch", **request)
                lines = [line for each in (reply or {}).get("responses", []) for line in each["partitions"]]
                if ended.is_set() or not reply or errors(reply) or any(line["acknowledge_error_code"] for line in lines):
                    return
                accepted.update(offset for offset, kind in answers if kind == ACCEPT)
                answers = [(offset, decide(offset)) for _, offsets in acquired(reply) for offset in offsets]

    def work():
        while not ended.wait(0.05):
            with contextlib.suppress(OSError, EOFError):
                live()

    with ThreadPoolExecutor(count) as pool:
        running = [pool.submit(work) for _ in range(count)]
        try:
            yield accepted
        finally:
            ended.set()
        for each in running:
            each.result()


def test_every_poisonous_job_has_a_letter_and_no_accepted_job(cluster):
    cluster.synod("topic", "create", "dlq.work", *TAKES_LETTERS)
    make_queue(cluster, "work", JOBS, "topic.name=dlq.work", "copy.record.enable=true")
    poison = set(range(37, JOBS, 100))
    with workers(cluster, "work", lambda offset: ACCEPT if offset not in poison else REJECT if offset % 400 == 37 else RELEASE,
                 4) as accepted:
        for share, topic in ((0.2, "work"), (0.5, "dlq.work"), (0.8, "work")):
            wait(lambda share=share: len(accepted) > share * JOBS, "the workers get on")
            victim = wait(lambda topic=topic: leader_of(cluster, topic), "there is a leader")
            victim.stop()
            victim.start().wait_ready()
        wait(lambda: lag(cluster, "work") == 0, "every job is finished")
    found = letters(cluster, "work")
    assert sorted(letter["offset"] for letter in found) == sorted(poison)
    assert all(letter["value"] == str(letter["offset"]) for letter in found)
    assert {letter["reason"] for letter in found} == {"Offset rejected by client.", "Offset delivery count exceeded the threshold."}


def test_health_names_a_queue_that_waits_and_its_letters_are_sent_back_once(cluster):
    cluster.synod("topic", "create", "dlq.closed")
    make_queue(cluster, "held", 3, "topic.name=dlq.closed")
    with workers(cluster, "held", lambda offset: REJECT if offset == 1 else ACCEPT) as accepted:
        wait(lambda: accepted == {0, 2}, "the other jobs are done")
    wait(lambda: "held wait for a dead-letter topic (dlq.closed: it lacks" in " ".join(cluster.synod("health", code=None).stdout.split()),
         "health names the queue")
    assert "\nsynod_broker_share_stalled_partitions 1\n" in leader_of(cluster, "held").page("/metrics")
    cluster.synod("topic", "alter", "dlq.closed", *TAKES_LETTERS)
    wait(lambda: lag(cluster, "held") == 0, "the letter is written without a worker")
    assert "dead-letter" not in cluster.synod("health", code=None).stdout

    assert [(letter["offset"], letter["value"]) for letter in letters(cluster, "held", "--resend")] == [(1, None)]
    assert letters(cluster, "held", "--resend") == [] and len(letters(cluster, "held", "--all")) == 1
    assert cluster.synod("consume", "held", "--until-end", "--format", "%s %h\\n").stdout.splitlines()[2:] == ["2 kind=job", "1 kind=job"]


def test_health_names_letters_that_a_new_leader_has_not_taken_up(cluster):
    cluster.synod("topic", "create", "dlq.shut")
    make_queue(cluster, "left", 2, "topic.name=dlq.shut")
    with workers(cluster, "left", lambda offset: ACCEPT if offset else REJECT) as accepted:
        wait(lambda: accepted == {1}, "both jobs are acknowledged")
    leader = leader_of(cluster, "left")
    leader.stop()
    leader.start().wait_ready()
    wait(lambda: "left wait for a dead-letter topic" in " ".join(cluster.synod("health", code=None).stdout.split()), "health names it")
    cluster.synod("topic", "alter", "dlq.shut", *TAKES_LETTERS)
    with workers(cluster, "left", lambda _: ACCEPT):
        wait(lambda: lag(cluster, "left") == 0, "the letter is written")
    assert [letter["offset"] for letter in letters(cluster, "left")] == [0]


def test_a_record_is_sent_back_whatever_its_time_but_not_that_of_a_later_topic(cluster):
    def reject_until(count):
        with workers(cluster, "reused", lambda _: REJECT):
            wait(lambda: len(letters(cluster, "reused", "--all", code=None)) == count, "it has a letter")

    make_queue(cluster, "reused", 0, "topic.name=dlq.reused")
    cluster.synod("produce", "reused", "--from-json", stdin=json.dumps({"value": "x", "timestamp_ms": int(time.time() + 600) * 1000}))
    reject_until(1)
    cluster.synod("group", "dead-letters", "reused", "--resend")
    assert cluster.synod("consume", "reused", "--until-end").stdout == "x\nx\n"
    reject_until(2)
    cluster.synod("topic", "delete", "--force", "reused")
    cluster.synod("topic", "undelete", "reused")
    cluster.synod("group", "reset-offsets", "reused", "--share", "--topic", "reused", "--to-latest", "--execute")
    cluster.synod("group", "dead-letters", "reused", "--resend")
    reject_until(3)
    cluster.synod("topic", "delete", "--force", "reused")
    cluster.synod("topic", "create", "reused")
    cluster.synod("produce", "reused", stdin="a\nb\nc\n")
    cluster.synod("group", "reset-offsets", "reused", "--share", "--topic", "reused", "--to-latest", "--execute")
    assert "created again" in cluster.synod("group", "dead-letters", "reused", "--resend", code=1).stderr
    assert cluster.synod("consume", "reused", "--until-end").stdout == "a\nb\nc\n"


def test_letters_fit_the_segments_of_their_topic(cluster):
    cluster.synod("topic", "create", "dlq.small", *TAKES_LETTERS, "--config", "segment.bytes=1000")
    make_queue(cluster, "small", 20, "topic.name=dlq.small")
    with workers(cluster, "small", lambda _: REJECT):
        wait(lambda: len(letters(cluster, "small")) == 20, "all have letters")


def test_a_large_compressed_record_is_sent_back_and_an_obstacle_passes_no_letter(cluster):
    make_queue(cluster, "large", 1, "topic.name=dlq.large")
    cluster.synod("topic", "alter", "large", "--config", "max.message.bytes=50000")
    cluster.synod("produce", "large", "--compression", "zstd", stdin="x" * 500_000 + "\n")
    with workers(cluster, "large", lambda _: REJECT):
        wait(lambda: lag(cluster, "large") == 0, "both have letters")
    cluster.synod("group", "delete", "large", "--topic", "large", "--force")
    assert "does not read large/0" in cluster.synod("group", "dead-letters", "large", "--resend", code=1).stderr
    cluster.synod("group", "reset-offsets", "large", "--share", "--topic", "large", "--to-latest", "--execute")
    assert len(letters(cluster, "large", "--resend")) == 2
    assert [len(line) for line in cluster.synod("consume", "large", "--until-end").stdout.splitlines()] == [1, 500_000] * 2


def test_a_topic_is_created_for_letters_and_only_its_writers_may_choose_it(cluster):
    make_queue(cluster, "own", 2, "topic.name=dlq.new")
    with Connection(cluster.broker(1).port) as admin, Connection(cluster.broker(1).port, source="127.0.0.2") as stranger:
        grant(admin, "Allow * All Topic dlq.new", "Deny * Write Topic dlq.new", "Allow * All Cluster")
        grant(admin, "Deny * ClusterAction Cluster", host="127.0.0.2")
        with workers(cluster, "own", lambda _: REJECT):
            wait(lambda: lag(cluster, "own") == 0, "the brokers need no Write")
        assert len(letters(cluster, "own")) == 2
        forged = {"acks": -1, "dead_letters": True, "topic_data": [{"name": "dlq.new", "partition_data": [{"records": batch(b"x")}]}]}
        assert errors(stranger.ask("Produce", 9, **forged)) == {TOPIC_AUTHORIZATION_FAILED}
    for group, setting in (("other", "topic.name=dlq.new"), ("own", "copy.record.enable=true")):
        refused = cluster.synod("group", "config", group, f"--config=errors.deadletterqueue.{setting}", code=1)
        assert "needs Write on the dead-letter topic dlq.new" in refused.stderr


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
