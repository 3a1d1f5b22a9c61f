"""L14, L19: clients use up each resource of a coordinator that has 2 GiB. It serves a quiet client throughout, and health names them."""

import collections
import concurrent.futures
import contextlib
import queue
import sys
import time

import grpc
import pytest

from tests.harness import wire
from tests.harness.coordinator_clients import Caller, ZooKeeper
from tests.harness.grpc_client import Grpc, protos
from tests.harness.hosts import eventually
from tests.harness.kafka_wire import varint
from tests.harness.pytest_suite import run_pytest
from tests.harness.servers import connect, read_frame
from tests.overload.holders import GREEDY, QUIET, health_names, process_figure, served_throughout, start_capped

LIST_WITH_DATA = 506
BUFFERS = "memory for unread replies and unfinished requests"
LARGE_READ = {"multi_read": {"operations": [{"get_data": {"path": f"/table/{number}"}} for number in range(3)]}}


def read(path, watch=False):
    return wire.string(path) + wire.boolean(watch)


def field(number, content):
    return varint(number << 3 | 2) + varint(len(content)) + content


@pytest.fixture
def held():
    with contextlib.ExitStack() as stack:
        yield stack


def start(site, settings=None):
    server = site.coordinator(1)
    return start_capped(server.configure([server], {"maxClientCnxns": 0, "maxSessionTimeout": 600_000, **(settings or {})}))


@contextlib.contextmanager
def quiet_client(server, megabytes=0):
    """It first fills /table. At the end it must also get a new session with a watch."""
    with ZooKeeper(server.port, Caller(source=QUIET)) as client:
        assert client.create("/table") == "Ok"
        assert {client.create(f"/table/{number}", bytes(1_000_000)) for number in range(megabytes)} <= {"Ok"}

        def request():
            assert client.get("/table/0" if megabytes else "/table") == "Ok"

        with served_throughout(request):
            yield
    with ZooKeeper(server.port, Caller(source=QUIET)) as client:
        assert client.call(wire.EXISTS, read("/table", True))[0] == "Ok"


def greedy(server, clickhouse=False):
    client = ZooKeeper(server.port, Caller(source=GREEDY), read_only=clickhouse, timeout=600_000)
    assert not clickhouse or client.get("/keeper/feature_flags") == "Ok"
    return client


def await_drops(server, address):
    server.wait_until(lambda: f"closing a connection from {address} that holds" in server.log(), "closes the largest holder")


def test_listings_that_are_not_read(site, held):
    server = start(site)
    with quiet_client(server, 60):
        for client in [held.enter_context(greedy(server)) for _ in range(40)]:
            client.send(LIST_WITH_DATA, read("/table") + b"\0\1\1")
        health_names(site, BUFFERS, GREEDY)
        await_drops(server, GREEDY)
        with ZooKeeper(server.port, Caller(source=QUIET)) as reader:
            error, reply = reader.call(LIST_WITH_DATA, read("/table") + b"\0\1\1")
            assert (error, reply.left() > 60_000_000) == ("Ok", True)


def test_batches_of_reads_that_are_not_read(site, held):
    server = start(site)
    with quiet_client(server, 1):
        for client in [held.enter_context(greedy(server, clickhouse=True)) for _ in range(10)]:
            client.send(wire.MULTI_READ, wire.multi_body([(wire.GET_DATA, read("/table/0"))] * 300))
        await_drops(server, GREEDY)
        health_names(site, BUFFERS, GREEDY)


def test_clients_that_read_their_batches_do_not_push_each_other_out(site, held):
    server = start(site, {"clientBufferMb": 128})
    with quiet_client(server, 1), concurrent.futures.ThreadPoolExecutor(4) as pool:
        batch = wire.multi_body([(wire.GET_DATA, read("/table/0"))] * 50)
        clients = [held.enter_context(greedy(server, clickhouse=True)) for _ in range(4)]
        assert set(pool.map(lambda client: client.call(wire.MULTI_READ, batch)[0], clients)) == {"Ok"}


def test_requests_that_are_never_finished(site, held):
    server = start(site)
    most = wire.integer(60 << 20) + bytes(56 << 20)
    with quiet_client(server):
        for _ in range(40):
            with contextlib.suppress(ConnectionError):
                held.enter_context(greedy(server, clickhouse=True)).socket.sendall(most)
        await_drops(server, GREEDY)
        health_names(site, BUFFERS, GREEDY)


def paused_session(client, held):
    outgoing = queue.SimpleQueue()
    held.callback(outgoing.put, None)
    outgoing.put({"connect": {"timeout_ms": 600_000}})
    stream = client.invoke("synod.v1.Coordination.Session", iter(outgoing.get, None))
    next(stream)
    outgoing.put({"requests": [{"id": number, **LARGE_READ} for number in range(10)]})
    return stream


@pytest.mark.parametrize("kind", ["session", "call", "watch"])
def test_grpc_replies_that_are_not_read(site, held, kind):
    server = start(site, {"clientBufferMb": 64})
    with quiet_client(server, 3), ZooKeeper(server.port) as writer:
        client = held.enter_context(Grpc(server.port, options=[("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 1024)]))
        if kind == "session":
            streams = [paused_session(client, held) for _ in range(30)]
        elif kind == "call":
            streams = [client.stream("synod.v1.Coordination.Call", request=LARGE_READ) for _ in range(100)]
        else:
            streams = [client.stream("synod.v1.Coordination.Watch", path="/table/1", with_data=True) for _ in range(100)]
            for stream in streams:
                next(stream)
            for _ in range(10):
                assert writer.call(wire.SET_DATA, wire.string("/table/1") + wire.buffer(bytes(1_000_000)) + wire.integer(-1))[0] == "Ok"
        await_drops(server, "127.0.0.1")
        health_names(site, BUFFERS, "127.0.0.1")
        if kind == "call":
            with pytest.raises(grpc.RpcError, match="RESOURCE_EXHAUSTED"):
                for stream in streams:
                    next(stream)
        for stream in streams:
            stream.cancel()
        eventually(lambda: 'synod_shared_used{resource="buffer_bytes"} 0\n' in server.page("/metrics"), "all is freed")


def test_grpc_messages_of_many_small_operations(site, held):
    server = start(site)
    with quiet_client(server):
        channel = held.enter_context(grpc.insecure_channel(server.address, [("grpc.enable_http_proxy", 0)]))
        pool, methods = protos()
        call = pool.FindMessageTypeByName(methods["synod.v1.Coordination.Call"].input_type[1:]).fields_by_name["request"]
        message = field(call.number, field(42, field(1, field(1, field(1, b"/"))) * 100_000))  # a multi_read of exists
        calls = [channel.unary_unary("/synod.v1.Coordination/Call").future(message, timeout=60) for _ in range(150)]
        assert {each.code() for each in calls} <= {grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.RESOURCE_EXHAUSTED}
        assert process_figure(server, "VmHWM") < 1 << 20


def http2_frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(4, 0, 0)


def http2_calls(count, message=None):
    """The frames of so many unary calls."""
    headers = {":method": "POST", ":scheme": "http", ":path": "/synod.v1.Coordination/Call", ":authority": "synod",
               "content-type": "application/grpc", "te": "trailers"}
    block = b"".join(b"\0" + b"".join(bytes([len(text)]) + text.encode() for text in header) for header in headers.items())
    body = message and b"\0" + wire.buffer(message)
    return b"".join(http2_frame(1, 4, stream, block) + (http2_frame(0, 1, stream, body) if body else b"")
                    for stream in range(1, 2 * count, 2))


def test_calls_that_wait_for_a_zxid_of_the_future(site, held):
    server = start(site)
    exists = protos()[0].FindMessageTypeByName("synod.v1.Request").fields_by_name["exists"].number
    message = field(1, field(exists, field(1, b"/"))) + varint(2 << 3) + varint(1 << 60)
    burst = HTTP2_PREFACE + http2_calls(2500, message) + http2_frame(6, 0, 0, b"the end.")  # within the first window
    links = collections.deque()

    def send_more():
        links.append(held.enter_context(connect(server.port, source=GREEDY)))
        links[-1].sendall(burst)
        received = b""
        while b"the end." not in received:
            assert (more := links[-1].recv(1 << 20))
            received = received[-8:] + more
        if len(links) > 8:
            links.popleft().close()

    with quiet_client(server), served_throughout(send_more):
        health_names(site, "calls without a session", GREEDY)


def test_requests_that_wait_for_their_turn(site, held):
    server = start(site)
    # Nobody reads the reply to the first, so the others wait.
    requests = wire.frame(wire.integer(1) + wire.integer(LIST_WITH_DATA) + read("/table") + b"\0\1\1") + wire.frame(
        wire.integer(2) + wire.integer(wire.EXISTS) + read("/".ljust(60_000, "x"))) * 60
    with quiet_client(server, 10):
        for _ in range(70):
            link = held.enter_context(greedy(server)).socket
            link.settimeout(1)
            with contextlib.suppress(TimeoutError, ConnectionError):
                link.sendall(requests)
        health_names(site, "memory for unanswered requests", GREEDY)


def test_grpc_streams_that_send_no_message(site, held):
    server = start(site)
    opening = HTTP2_PREFACE + http2_calls(15_000)
    with quiet_client(server), Grpc(server.port) as watcher:
        watch = watcher.stream("synod.v1.Coordination.Watch", path="/table")
        next(watch)
        for _ in range(15):  # 2.7 GB
            with contextlib.suppress(ConnectionError):
                held.enter_context(connect(server.port, source=GREEDY)).sendall(opening)
        server.wait_until(lambda: f"closing the gRPC connections of {GREEDY}" in server.log(), "closes the largest holder")
        health_names(site, "unfinished gRPC calls", GREEDY)
        assert not watch.done()


def test_watches(site, held):
    server = start(site)
    with quiet_client(server):
        client = held.enter_context(greedy(server))
        errors = (client.call(wire.EXISTS, read(f"/{number}".ljust(60_000, "x"), True))[0] for number in range(40_000))
        assert "SystemError" in errors
        health_names(site, "memory for watches", GREEDY)


def test_watch_streams(site, held):
    server = start(site)
    with quiet_client(server):
        client = held.enter_context(Grpc(server.port))
        streams = [client.invoke("synod.v1.Coordination.Watch", {"path": "/table"}, "unary_stream") for _ in range(10_000)]
        health_names(site, "Watch streams", "127.0.0.1")
        eventually(lambda: any(stream.done() for stream in streams), "a stream is refused")


def test_connections(site, held):
    server = start(site, {"maxCnxns": 400})
    with quiet_client(server):
        with pytest.raises(ConnectionError):
            for _ in range(400):
                held.enter_context(greedy(server))
        health_names(site, "connections", GREEDY)


def open_and_leave(server, count):
    """How many of the sessions were granted."""
    granted = 0
    links = [connect(server.port, source=GREEDY) for _ in range(count)]
    for link in links:
        link.sendall(wire.frame(wire.connect_request(timeout=600_000)))
    for link in links:
        with link, contextlib.suppress(ConnectionError):
            granted += bool(link.recv(100))
    return granted


def test_sessions_that_are_left_open(site):
    server = start(site, {"maxCnxns": 1000})
    with quiet_client(server):
        granted = sum(open_and_leave(server, 100) for _ in range(105))
        assert 8000 < granted <= 10_000
        health_names(site, "sessions without a connection", GREEDY)


def test_idle_reflection_streams_hold_few_threads(site, held):
    server = start(site)
    threads = process_figure(server, "Threads")
    channel = held.enter_context(grpc.insecure_channel(server.address, [("grpc.enable_http_proxy", 0)]))
    served = {"v1alpha": 0, "v1": 0}
    with quiet_client(server):
        for version in served:
            for _ in range(100):
                outgoing = queue.SimpleQueue()
                held.callback(outgoing.put, None)
                outgoing.put(b"\x3a\x01*")  # list_services
                call = channel.stream_stream(f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo")
                stream = call(iter(outgoing.get, None))
                held.callback(stream.cancel)
                with contextlib.suppress(grpc.RpcError):
                    served[version] += b"synod.v1.Coordination" in next(stream)
        assert served["v1"] == 100 and 10 < served["v1alpha"] <= 32
        assert process_figure(server, "Threads") < threads + 48
        health_names(site, "threads for gRPC reflection", "127.0.0.1")


def test_a_full_tree_still_has_room_for_locks_and_quotas(site, held):
    server = start(site, {"memoryLimitMb": 16})
    with quiet_client(server):
        filler, locker = held.enter_context(greedy(server)), held.enter_context(ZooKeeper(server.port))
        for size in (100_000, 100):
            assert any(filler.create("/table/", bytes(size), flags=wire.SEQUENTIAL) != "Ok" for _ in range(5000))
        assert any(filler.create("/table/", bytes(1000), flags=wire.EPHEMERAL_SEQUENTIAL) != "Ok" for _ in range(100))
        assert locker.create("/lock", flags=wire.CONTAINER) == "Ok"
        assert locker.create("/lock/c-", b"host", flags=wire.EPHEMERAL_SEQUENTIAL) == "Ok"
        assert locker.create("/leader", b"host", flags=wire.EPHEMERAL) == "Ok"
        began = time.monotonic()
        assert all(locker.create("/more", b"data") != "Ok" for _ in range(3))
        assert time.monotonic() - began > 0.4, "a client that repeats a refused create is slowed down"
        with Grpc(server.port) as client:
            request = {"id": 1, "sequence": 1, "create": {"path": "/lock/g-", "mode": "EPHEMERAL_SEQUENTIAL"}}
            assert client.session(request)[1][-1]["reply"].get("error") is None
        health_names(site, "The largest subtree is /table,")
        site.synod("lock", "/locks/new", "--", "true")
        site.synod("quota", "set", "/table", "--count", "10", admin=True)


def test_a_latch_that_a_full_tree_has_refused_is_reconnected_when_there_is_room(site, held):
    server = start(site, {"memoryLimitMb": 16, "maxSessionTimeout": 120_000})
    filler, latch = held.enter_context(greedy(server)), held.enter_context(ZooKeeper(server.port, seconds=30, timeout=120_000))
    assert filler.create("/table") == "Ok"
    assert any(filler.create("/table/", bytes(100_000), flags=wire.SEQUENTIAL) != "Ok" for _ in range(5000))
    assert any(latch.create("/_c_1-latch-", bytes(100_000), flags=wire.EPHEMERAL_SEQUENTIAL) != "Ok" for _ in range(50))
    site.synod("deleteall", "/table")
    assert latch.is_closed()


def test_a_fleet_reconnects_behind_its_tenants_limits(site, held):
    server = start(site)
    login = wire.frame(wire.integer(wire.AUTH_XID) + wire.integer(wire.AUTH) + wire.integer(0) + wire.string("digest")
                       + wire.string("fleet:x"))

    def arrive(requests):
        links = []
        for request in requests:
            links.append(held.enter_context(connect(server.port, source=GREEDY)))
            links[-1].sendall(wire.frame(request) + login)
        replies = [wire.Reader(read_frame(link.makefile("rb"))) for link in links]
        return links, [(reply.take(4) and reply.integer(), reply.long(), reply.buffer()) for reply in replies]

    links, sessions = arrive([wire.connect_request(timeout=60_000)] * 2000)
    for subject in ("default", "digest:fleet"):
        site.synod("limit", "set", subject, "--requests", "5", "--connections", "50", admin=True)
    server.stop()
    for link in links:
        link.close()
    start_capped(server)
    assert arrive([wire.connect_request(0, *session) for session in sessions])[1] == sessions
    with pytest.raises(ConnectionError):
        greedy(server)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
