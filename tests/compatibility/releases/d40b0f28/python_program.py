"""A program for what release 0.4 added to the Python client. It names every argument and attribute, so renaming one breaks it.

    python_program.py HOSTS ROOT        ROOT is a znode that does not exist
"""
import asyncio
import contextlib
import os
import queue
import sys

import synod
from synod import errors

HOSTS, ROOT = sys.argv[1:]
SECONDS = 60
OPEN = [synod.ACL(permissions=synod.Permissions.ALL, scheme="world", id="anyone")]


def expect(got, want):
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


@contextlib.contextmanager
def raising(kind):
    try:
        yield
    except kind:
        return
    raise AssertionError(f"{kind.__name__} was not raised")


def wait_for(changes, want):
    """A view may skip values."""
    while changes.get(timeout=SECONDS) != want:
        pass


def registrations(client, rival):
    client.create("/hosts")
    rival.sync()  # its coordinator may be behind
    changes = queue.SimpleQueue()
    with rival.children_view(path="/hosts", on_change=changes.put) as hosts:
        expect((isinstance(hosts, synod.View), hosts.value, hosts.current, hosts.failure), (True, [], True, None))
        with client.register(path="/hosts/web", value=b"1", acl=OPEN, timeout=SECONDS) as web:
            expect((isinstance(web, synod.Registration), web.path, web.registered, web.failure), (True, "/hosts/web", True, None))
            wait_for(changes, ["web"])
            web.set(value=b"2")
            data, stat = client.get("/hosts/web")
            expect((data, stat.ephemeral_owner), (b"2", client.session_id))
            with raising(errors.NodeExistsError):
                rival.register("/hosts/web", timeout=0)
        wait_for(changes, [])
    client.register("/hosts/closed").close()
    expect(client.exists("/hosts/closed"), None)


def data_views(client):
    changes = queue.SimpleQueue()
    view = client.data_view(path="/config", on_change=changes.put)
    expect(view.value, None)
    client.create("/config", b"1")
    wait_for(changes, client.get("/config"))
    expect(view.value, client.get("/config"))
    view.close()


def watches_and_locks(client, rival):
    expect(issubclass(errors.WatchRefusedError, errors.SynodError), True)
    with client.watch("/config") as watch:
        expect(watch.failure, None)
    with client.lock("/lock", timeout=0), raising(errors.LockTimeout):
        rival.lock("/lock", timeout=0).acquire()


def fork(client):
    """The child opens a session of its own."""
    parent = client.session_id
    if (child := os.fork()) == 0:
        code = 1
        try:
            client.create("/forked")
            code = int(client.session_id == parent)
            client.close()
        finally:
            os._exit(code)
    expect(os.waitpid(child, 0)[1], 0)
    expect((client.get("/forked", consistency=synod.Consistency.LINEARIZABLE)[0], client.session_id), (b"", parent))


async def with_asyncio():
    changes = asyncio.Queue()
    async with synod.AsyncClient(HOSTS + ROOT, timeout=30) as client:
        async with await client.register(path="/hosts/async", value=b"1", acl=OPEN, timeout=SECONDS) as entry:
            expect((isinstance(entry, synod.AsyncRegistration), entry.registered, entry.failure), (True, True, None))
            await entry.set(value=b"2")
            # The callback is a coroutine function.
            async with await client.data_view(path=entry.path, on_change=changes.put) as view:
                expect((isinstance(view, synod.AsyncView), view.current, view.failure), (True, True, None))
                expect((view.value[0], await asyncio.wait_for(changes.get(), SECONDS)), (b"2", view.value))
            hosts = await client.children_view(path="/hosts", on_change=None)
            expect(hosts.value, ["async"])
            await hosts.close()
        async with await client.watch("/hosts") as watch:
            expect(watch.failure, None)


def main():
    with synod.Client(HOSTS) as client:
        client.create(ROOT)
    with synod.Client(HOSTS + ROOT, timeout=30) as client, synod.Client(HOSTS + ROOT, timeout=30) as rival:
        registrations(client, rival)
        data_views(client)
        watches_and_locks(client, rival)
        fork(client)
    asyncio.run(with_asyncio())


if __name__ == "__main__":
    main()
