"""The Python client over slow and dead connections, with renewed certificates, and with servers that refuse a watch."""
# ruff: noqa: F811
import asyncio
import os
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.pki import Authority
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest
from tests.python.support import root, server  # noqa: F401

import grpc  # isort: skip
import synod  # isort: skip
from synod import errors  # isort: skip
from synod.v1 import coordination_pb2 as pb  # isort: skip


@pytest.fixture
def relay(server):
    with Proxy(0, server.port) as running:
        yield running


@pytest.fixture
def quick_watches(monkeypatch):
    monkeypatch.setattr(synod.watch, "_PROGRESS_MS", 200)
    monkeypatch.setattr(synod.watch, "_SILENCE_SECONDS", 0.8)


def test_a_large_reply_and_a_large_event_arrive_over_a_slow_link(server, relay, root, quick_watches):
    data = os.urandom(400_000)
    # A session of 3 s never waits for more than a second of silence.
    with synod.Client(server.address) as direct, synod.Client(relay.address, timeout=3, request_timeout=10) as slow:
        watch = slow.watch(root, with_data=True)
        direct.create(root, data)
        relay.down.rate = 280_000
        with ThreadPoolExecutor() as pool:
            event = pool.submit(watch.get, 10)
            assert slow.get(root)[0] == data and event.result().data == data
        assert relay.connections == 2


def test_a_session_opens_although_every_reply_takes_longer_than_the_first_attempt(server, root, monkeypatch):
    read = synod.link.Stream.read

    async def read_late(stream):
        await asyncio.sleep(0.3)
        return await read(stream)

    monkeypatch.setattr(synod.session, "_ATTACH_SECONDS", 0.2)
    monkeypatch.setattr(synod.link.Stream, "read", read_late)
    with synod.Client(server.address, request_timeout=10) as client:
        client.create(root, b"late")
        assert client.get(root)[0] == b"late"


def test_a_large_write_passes_a_proxy_that_takes_it_at_once(relay, root):
    with synod.Client(relay.address, timeout=3, request_timeout=10) as slow:
        slow.create(root)
        relay.up.rate = 50_000
        assert slow.set(root, bytes(60_000)).version == 1


def test_a_read_that_has_timed_out_does_not_hold_up_the_next_connection(relay, root):
    with synod.Client(relay.address, request_timeout=DEADLINE_SECONDS) as client:
        client.create(root, bytes(1_000_000))

    async def main():
        async with synod.AsyncClient(relay.address, request_timeout=5) as client:
            relay.down.rate = 50_000
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(client.get(root), 0.2)
            relay.disconnect()
            assert await client.exists(root)

    asyncio.run(main())


def test_a_session_and_a_watch_leave_dead_connections(relay, root, quick_watches):
    with synod.Client(relay.address) as client, client.watch(root) as watch, ThreadPoolExecutor() as pool:
        client.create(root)
        assert watch.get(DEADLINE_SECONDS).type is synod.EventType.CREATED
        relay.forget()
        event = pool.submit(watch.get, DEADLINE_SECONDS)
        assert client.set(root, b"").version == 1 and event.result().type is synod.EventType.CHANGED


@pytest.mark.parametrize("cut", [False, True])
def test_a_lock_is_free_when_its_block_has_ended(server, relay, root, cut):
    async def main():
        async with synod.AsyncClient(relay.address) as far, synod.AsyncClient(server.address) as near:
            async with far.lock(root):
                relay.up.delay = 0.03
                if cut:
                    relay.disconnect()
            assert await near.get_children(root, consistency=synod.Consistency.LINEARIZABLE) == []

    asyncio.run(main())


def test_a_view_catches_up_with_what_it_could_not_see(server, relay, root):
    with synod.Client(server.address) as direct, synod.Client(relay.address) as client, client.children_view(root) as view:
        assert view.current
        relay.up.delay = 0.2
        relay.disconnect()
        eventually(lambda: not view.current, "the view knows that it is cut off", DEADLINE_SECONDS)
        direct.create(f"{root}/a", makepath=True)
        relay.up.delay = 0
        eventually(lambda: view.current and view.value == ["a"], "the view has caught up", DEADLINE_SECONDS)


def test_without_a_server_timeouts_hold_and_a_watch_says_why(server, root, quick_watches, caplog, monkeypatch):
    monkeypatch.setattr(synod.client, "_CLOSE_SECONDS", 0.1)
    with Proxy(0, server.port) as relay:
        client = synod.Client(relay.address, timeout=60, request_timeout=0.1)
        client.start()
        watch, held = client.watch(root, after=synod.Cursor(1)), client.lock(f"{root}-lock")
        held.acquire()
    start = time.monotonic()
    held.release()
    for timeout in (0, 0.1):
        with pytest.raises(errors.LockTimeout):
            client.lock(root, timeout=timeout).acquire()
    for call in (client.register, client.children_view):
        with pytest.raises(errors.OperationTimeoutError, match=relay.address):
            call(root)
    assert time.monotonic() - start < 10
    eventually(lambda: watch.get(0.1) is None and "has no server" in caplog.text, "the watch logs its outage", DEADLINE_SECONDS)
    assert relay.address in watch.failure
    client.close()


def test_a_watch_that_every_server_refuses_raises():
    def refuse(_, context):
        context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, "too many streams")

    full = grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler(
        "synod.v1.Coordination", {"Watch": grpc.unary_stream_rpc_method_handler(refuse, pb.WatchRequest.FromString)})])
    client = synod.Client(f"127.0.0.1:{full.add_insecure_port('127.0.0.1:0')}")
    full.start()
    try:
        with pytest.raises(errors.WatchRefusedError, match="'/a'.*too many streams"):
            client.watch("/a", after=synod.Cursor(1)).get(10)
    finally:
        client.close()
        full.stop(None).wait()


def test_a_session_and_a_watch_take_a_renewed_certificate(site, caplog):
    old, new = Authority(site.path, "old"), Authority(site.path, "new")
    pem, host = shutil.copy(old.issue("alice", hosts=()).pem, os.path.join(site.path, "current.pem")), site.coordinator(1)
    settings = {"secureClientPort": host.port, "ssl.keyStore.location": old.issue("server").pem, "maxSessionTimeout": 60_000}
    site.start_ensemble(1, {**settings, "ssl.trustStore.location": old.cert})
    with synod.Client(host.address, timeout=60, tls=synod.Tls(old.cert, pem)) as client, client.watch("/a") as watch:
        os.remove(pem)
        client.create("/a")
        assert watch.get(DEADLINE_SECONDS) is not None and "the earlier ones stay in use" in caplog.text
        shutil.copy(new.issue("bob", hosts=()).pem, pem)
        host.stop()
        site.start_ensemble(1, {**settings, "ssl.trustStore.location": new.cert})
        client.delete("/a")
        assert watch.get(DEADLINE_SECONDS).type is synod.EventType.DELETED and ("x509", "CN=bob") in client.who_am_i()


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
