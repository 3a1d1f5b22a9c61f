"""Registrations, views and callbacks of the Python client."""
# ruff: noqa: F811
import asyncio
import queue
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.pytest_suite import run_pytest
from tests.python.support import root, server  # noqa: F401

import synod  # isort: skip
from synod import ACL, Create, Permissions, State, errors  # isort: skip


@pytest.fixture
def client(server, root):
    with synod.Client(server.address + root) as connected:
        connected.ensure_path("/")
        yield connected


@pytest.fixture
def other(server, root, client):
    with synod.Client(server.address + root) as connected:
        yield connected


def expire(server, client):
    server.site.synod("session", "expire", hex(client.session_id), admin=True)


def soon(condition):
    eventually(condition, "the condition holds", DEADLINE_SECONDS)


@pytest.mark.parametrize("if_exists", ["set", "keep"])
def test_an_ephemeral_create_accepts_only_its_own_znode(client, other, if_exists):
    other.create("/theirs", b"old", ephemeral=True)
    other.create("/lasting", b"old")
    for path in ("/theirs", "/lasting"):
        create = Create(path, b"new", ephemeral=True, if_exists=if_exists)
        with pytest.raises(errors.NodeExistsError, match="register"):
            client.create(path, b"new", ephemeral=True, if_exists=if_exists)
        with pytest.raises(errors.NodeExistsError) as raised:
            client.multi(Create("/first"), create)
        with pytest.raises(errors.NodeExistsError):
            client.transaction([], then=[create])
        assert raised.value.index == 1 and client.get(path)[0] == b"old"
    for value in (b"1", b"2"):
        client.create("/mine", value, ephemeral=True, if_exists=if_exists)
    client.multi(*(Create(path, b"3", ephemeral=True, if_exists=if_exists) for path in ("/mine", "/more")))
    assert client.get("/mine")[0] == (b"3" if if_exists == "set" else b"1") and client.get_ephemerals() == ["/mine", "/more"]


def test_a_registration_returns_after_an_expiry_and_a_deletion(server, client, other):
    with client.register("/hosts/a", b"1") as registration:
        first = client.session_id
        assert registration.registered and other.get("/hosts/a")[1].ephemeral_owner == first
        registration.set(b"2")
        assert other.get("/hosts/a")[0] == b"2"
        for remove in (lambda: expire(server, client), lambda: other.delete("/hosts", recursive=True)):
            before = other.exists("/hosts/a").czxid
            remove()
            soon(lambda before=before: (stat := other.exists("/hosts/a")) and stat.czxid > before and registration.registered)
            data, stat = other.get("/hosts/a")
            assert data == b"2" and stat.ephemeral_owner == client.session_id != first
    assert other.exists("/hosts/a") is None and not registration.registered
    with pytest.raises(errors.ConnectionClosedError):
        registration.set(b"3")


def test_a_registration_waits_for_its_predecessor_and_leaves_it_alone(client, other, caplog):
    other.create("/a", b"old", ephemeral=True)
    with pytest.raises(errors.NodeExistsError, match=f"{other.session_id:#x}"):
        client.register("/a", timeout=0)
    with pytest.raises(errors.NodeExistsError, match="not ephemeral"):
        client.register(client.create("/lasting"))
    assert client.get("/a")[0] == b"old" and client.exists("/lasting")
    caplog.clear()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(client.register, "/a", b"new")
        soon(lambda: "belongs to session" in caplog.text)
        other.close()
        assert waiting.result().registered and client.get("/a")[0] == b"new"


def test_views_follow_a_znode_through_its_life_and_an_expiry(server, client, other):
    datas, names = queue.Queue(), queue.Queue()
    with client.data_view("/a", on_change=datas.put) as data, client.children_view("/a", on_change=names.put) as children:
        def expect(changes, view, value):
            assert changes.get(timeout=DEADLINE_SECONDS) == value == view.value

        expect(datas, data, None)
        expect(names, children, None)
        other.create("/a", b"1")
        expect(datas, data, other.get("/a"))
        expect(names, children, [])
        expire(server, client)
        other.create("/a/b")
        expect(names, children, ["b"])
        soon(lambda: data.current and children.current)
        other.set("/a", b"2")
        expect(datas, data, other.get("/a"))
        other.delete("/a", recursive=True)
        expect(datas, data, None)
        expect(names, children, None)
    assert not data.current and datas.empty() and names.empty()


def test_a_slow_callback_gets_the_latest_value_and_stops_nothing(client, other):
    seen, busy, go_on = [], threading.Event(), threading.Event()

    def on_change(value):
        if value is not None:
            busy.set()
            go_on.wait(DEADLINE_SECONDS)
            seen.append((value[0], client.exists("/a").version))

    with client.data_view("/a", on_change=on_change) as view:
        other.create("/a", b"first")
        assert busy.wait(DEADLINE_SECONDS)
        for number in range(20):
            client.set("/a", b"%d" % number)
        soon(lambda: view.value[0] == b"19")
        go_on.set()
        soon(lambda: seen == [(b"first", 20), (b"19", 20)])


def test_a_view_that_may_not_read_raises(server, root, other):
    other.create("/a", b"1")
    with synod.Client(server.address + root, timeout=1) as client:
        view = client.data_view("/a")
        other.set_acls("/a", [ACL(Permissions.ADMIN, "world", "anyone")])
        soon(lambda: view.failure)
        for read in (lambda: view.value, lambda: client.children_view("/a")):
            with pytest.raises(errors.NoAuthError):
                read()
    soon(lambda: isinstance(view.failure, errors.ConnectionClosedError))


def test_a_lock_that_cannot_be_freed_says_so(client):
    client.create("/lock", acl=[ACL(Permissions.READ | Permissions.CREATE, "world", "anyone")])
    with pytest.raises(errors.NoAuthError), client.lock("/lock"):
        pass


def test_async_callbacks_run_in_order_and_a_failure_is_logged(server, root, client, caplog):
    states, blocking_states = [], []

    async def record(log, state):
        await asyncio.sleep(0.01 if state is State.LOST else 0)
        log.append(state)
        raise ValueError("a fault of the program")

    async def main():
        lost, values = asyncio.Event(), asyncio.Queue()

        async def on_loss():
            await tasks.create("/told")
            lost.set()

        async with synod.AsyncClient(server.address + root, on_state=lambda state: record(states, state)) as tasks:
            await tasks.lock("/lock", on_loss=on_loss).acquire()
            await tasks.delete("/lock", recursive=True)
            await asyncio.wait_for(lost.wait(), 10)
            async with await tasks.children_view("/", on_change=values.put), await tasks.register("/me"):
                assert [await values.get(), await values.get()] == [["told"], ["me", "told"]]

    asyncio.run(main())
    with synod.Client(server.address, on_state=lambda state: record(blocking_states, state)):
        pass
    soon(lambda: states == blocking_states == [State.CONNECTED, State.LOST, State.CLOSED])
    assert "a fault of the program" in caplog.text


def test_an_async_client_refuses_another_loop(server):
    async def main():
        async with synod.AsyncClient(server.address) as client:
            with pytest.raises(RuntimeError, match="another event loop"):
                await asyncio.to_thread(asyncio.run, asyncio.wait_for(client.exists("/"), 5))

    asyncio.run(main())


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
