"""B53: clients use up each resource of a broker that has 2 GiB. It serves a quiet client throughout, and health names them."""

import contextlib
import random
import socket
import struct
import sys

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from tests.harness.hosts import eventually
from tests.harness.kafka_requests import create_topics, fetch_request, produce, share_request, wait_for_coordinator
from tests.harness.kafka_wire import Connection, encode, errors
from tests.harness.pytest_suite import run_pytest
from tests.overload.holders import GREEDY, QUIET, health_names, served_throughout, start_capped

PARTITIONS = 100
POLICY_VIOLATION, UNKNOWN_TOPIC_ID, SHARE_SESSION_LIMIT_REACHED = 44, 100, 133
BUFFERS = "synod.max.client.buffer.bytes"


class Cluster:
    """One broker with the topics `quiet` and `wide`."""

    def __init__(self, site, stack):
        self.site, self.stack = site, stack

    def start(self, settings=None, *limits):
        self.broker = start_capped(self.site.broker(1).configure(self.site.start_ensemble(1), settings), *limits)
        self.quiet = self.connect(QUIET)
        (self.quiet_id,) = create_topics(self.quiet, "quiet")
        wide = {"name": "wide", "num_partitions": PARTITIONS, "replication_factor": 1}
        self.wide_id = self.quiet.ask("CreateTopics", topics=[wide], timeout_ms=60_000)["topics"][0]["topic_id"]
        eventually(lambda: not produce(self.quiet, "quiet"), "the topic takes records")
        eventually(lambda: not errors(self.quiet.ask("ShareFetch", **share_request("g", self.quiet_id, 0))), "share groups work")

    def connect(self, source=GREEDY):
        return self.stack.enter_context(Connection(self.broker.port, source=source))

    @contextlib.contextmanager
    def quiet_client(self):
        """At the end it must also get a new connection, fetch session and share session."""

        def request():
            assert not produce(self.quiet, "quiet")

        with served_throughout(request):
            yield
        client = self.connect(QUIET)
        fetched = client.ask("Fetch", 12, **fetch_request("quiet", session_epoch=0))
        assert not errors(fetched) and fetched["session_id"] != 0
        assert not errors(client.ask("ShareFetch", **share_request("g", self.quiet_id, 0, member="late")))

    def await_drops(self):
        self.broker.wait_until(lambda: f"closing a connection from {GREEDY} that holds" in self.broker.log(), "closes the largest holder")


@pytest.fixture
def cluster(site):
    with contextlib.ExitStack() as stack:
        yield Cluster(site, stack)


def share_session(member, topic_id, partitions):
    topics = [{"topic_id": topic_id, "partitions": [{"partition_index": index} for index in range(partitions)]}]
    return {"group_id": "greedy", "member_id": str(member), "share_session_epoch": 0, "topics": topics}


def fetch_session(topic, partitions):
    return {"session_epoch": 0, "topics": [{"topic": topic, "partitions": [{"partition": index} for index in range(partitions)]}]}


def test_requests_that_are_never_finished(site, cluster):
    cluster.start()
    most = struct.pack(">i", 100 << 20) + bytes(90 << 20)
    with cluster.quiet_client():
        for _ in range(25):
            with contextlib.suppress(ConnectionError):
                cluster.connect().socket.sendall(most)
        cluster.await_drops()
        health_names(site, BUFFERS, GREEDY)


def test_responses_that_are_not_read(site, cluster):
    cluster.start({BUFFERS: 8 << 20})
    requests = encode("Metadata", 9, topics=None) * 3000
    with cluster.quiet_client():
        for _ in range(20):
            link = cluster.connect().socket
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
            link.sendall(requests)
        cluster.await_drops()
        health_names(site, BUFFERS, GREEDY)


def test_batches_that_wait_for_validation(site, cluster):
    cluster.start()
    builder = DefaultRecordBatchBuilder(2, DefaultRecordBatchBuilder.CODEC_GZIP, False, -1, -1, -1, 1 << 30)
    builder.append(0, None, None, random.Random(1).randbytes(800_000) + bytes(60 << 20), [])
    records = bytes(builder.build())
    partitions = [{"index": index, "records": records} for index in range(50)]
    request = encode("Produce", 9, acks=1, timeout_ms=60_000, topic_data=[{"name": "wide", "partition_data": partitions}])

    def send_and_leave():
        with Connection(cluster.broker.port, source=GREEDY) as client, contextlib.suppress(ConnectionError):
            client.socket.sendall(request)

    with cluster.quiet_client(), served_throughout(send_and_leave):
        health_names(site, "batches waiting for validation", GREEDY)


def test_transactional_ids(site, cluster):
    cluster.start({"synod.max.transactional.ids": 100})
    with cluster.quiet_client():
        client = cluster.connect()
        for number in range(300):
            eventually(
                lambda name=f"t{number}": not errors(client.ask("InitProducerId", 1, transactional_id=name, transaction_timeout_ms=60_000)),
                "the id is initialized",
            )
        health_names(site, "synod.max.transactional.ids", "User:ANONYMOUS")


@pytest.mark.parametrize("settings", [None, {"max.connections": 300}])
def test_connections(site, cluster, settings):
    cluster.start(settings, "--nofile=1024")
    with cluster.quiet_client():
        assert any(cluster.connect().exchange(encode("ApiVersions", 0)) is None for _ in range(600))
        health_names(site, "max.connections", GREEDY)


@pytest.mark.parametrize(("partitions", "key"), [(1, "group.share.max.share.sessions"), (PARTITIONS, "synod.max.share.session.partitions")])
def test_share_sessions(site, cluster, partitions, key):
    cluster.start({"synod.max.share.session.partitions": 20_000})
    with cluster.quiet_client():
        client = cluster.connect()
        codes = (client.ask("ShareFetch", **share_session(member, cluster.wide_id, partitions))["error_code"] for member in range(2001))
        assert SHARE_SESSION_LIMIT_REACHED in codes
        health_names(site, key, GREEDY)


def test_fetch_sessions(site, cluster):
    cluster.start({"synod.max.fetch.session.partitions": 5000})
    with cluster.quiet_client():
        client = cluster.connect()
        assert sum(client.ask("Fetch", 12, **fetch_session("wide", PARTITIONS))["session_id"] != 0 for _ in range(60)) == 50
        health_names(site, "synod.max.fetch.session.partitions", GREEDY)


def test_partitions_that_do_not_exist_are_not_charged(cluster):
    cluster.start({"synod.max.share.session.partitions": 1000, "synod.max.fetch.session.partitions": 1000})
    with cluster.quiet_client():
        client = cluster.connect()
        for member in range(3):
            assert errors(client.ask("ShareFetch", **share_session(member, bytes([1]) * 16, 1000))) == {UNKNOWN_TOPIC_ID}
        assert client.ask("Fetch", 12, **fetch_session("absent", 1000))["session_id"] == 0


def test_groups(site, cluster):
    cluster.start({"synod.max.groups.bytes": 100_000})
    topics = [{"name": "quiet", "partitions": [{"committed_offset": 1, "committed_metadata": "x" * 1000}]}]
    with cluster.quiet_client():
        client = cluster.connect()
        wait_for_coordinator(client, "g0")
        commits = (client.ask("OffsetCommit", 8, group_id=f"g{n}", generation_id_or_member_epoch=-1, topics=topics) for n in range(1000))
        assert any(POLICY_VIOLATION in errors(response) for response in commits)
        health_names(site, "synod.max.groups.bytes", "User:ANONYMOUS")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
