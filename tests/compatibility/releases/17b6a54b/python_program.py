"""A program for the Python client of release 0.3. It names every argument and result field, so renaming one breaks it.

    python_program.py HOSTS ROOT        ROOT is a znode that does not exist
"""
import asyncio
import contextlib
import sys

import synod
from synod import errors

HOSTS, ROOT = sys.argv[1:]
SECONDS = 60
OPEN = [synod.ACL(permissions=synod.Permissions.ALL, scheme="world", id="anyone")]
NEWEST = synod.Consistency.LINEARIZABLE


def expect(got, want):
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


@contextlib.contextmanager
def raising(kind, index=None):
    try:
        yield
    except kind as error:
        expect((error.may_have_happened, error.index), (False, index))
    else:
        raise AssertionError(f"{kind.__name__} was not raised")


def names():
    for name in ("NoNodeError NodeExistsError BadVersionError NotEmptyError NoChildrenForEphemeralsError BadArgumentsError InvalidACLError "
                 "NoAuthError AuthFailedError QuotaExceededError UnimplementedError TooLargeError OutOfSpaceError SessionExpiredError "
                 "ConnectionLoss OperationTimeoutError ConnectionClosedError EventsLostError LockTimeout LockLostError").split():
        expect((name, issubclass(getattr(errors, name), errors.SynodError)), (name, True))
    expect(issubclass(errors.OperationTimeoutError, errors.ConnectionLoss), True)
    for kind, members in ((synod.State, "CONNECTING CONNECTED SUSPENDED LOST EXPIRED CLOSED"),
                          (synod.Consistency, "SESSION LINEARIZABLE LOCAL"), (synod.EventType, "CREATED DELETED CHANGED CHILD")):
        expect(set(members.split()) - set(kind.__members__), set())
    expect([synod.Permissions[name] for name in "READ WRITE CREATE DELETE ADMIN ALL".split()], [1, 2, 4, 8, 16, 31])
    expect(" ".join(synod.Stat._fields), "czxid mzxid pzxid ctime mtime version cversion aversion ephemeral_owner data_length num_children")
    expect(isinstance(synod.Check("/"), synod.Operation), True)
    expect(synod.Tls(ca="ca.pem", certificate="client.pem", key="client.key").key, "client.key")


def znodes(client):
    client.ensure_path(path="/app", acl=OPEN)
    expect(client.create(path="/app/a/b", value=b"1", acl=OPEN, makepath=True), "/app/a/b")
    expect(client.create("/app/item-", None, sequence=True), "/app/item-0000000001")
    client.create("/app/mine", ephemeral=True)
    client.create("/app/box", container=True)
    client.create("/app/timed", ttl=3600)
    client.create("/app/a/b", b"ignored", if_exists="keep")
    client.create("/app/a/b", b"2", if_exists="set")
    stat = client.set(path="/app/a/b", value=b"33", version=1)
    expect((stat.version, stat.data_length), (2, 2))
    expect(client.sync() >= stat.mzxid, True)
    expect(client.get(path="/app/a/b", consistency=NEWEST), (b"33", stat))
    expect(client.get_many(paths=["/app/a/b", "/missing"], consistency=NEWEST), [(b"33", stat), None])
    expect(client.exists(path="/app/mine", consistency=NEWEST).ephemeral_owner, client.session_id)
    expect(client.get_ephemerals(), ["/app/mine"])
    expect(client.get_children(path="/app", consistency=NEWEST), ["a", "box", "item-0000000001", "mine", "timed"])
    (child,), more = client.list_children(path="/app", after="a", prefix="item-", limit=1, consistency=NEWEST)
    expect((child, more), (synod.Child(name="item-0000000001", data=None, stat=client.exists("/app/item-0000000001")), False))
    expect(client.count_descendants(path="/app", consistency=NEWEST), 6)
    for kind, call in ((errors.NoNodeError, lambda: client.get("/missing")), (errors.NodeExistsError, lambda: client.create("/app")),
                       (errors.BadVersionError, lambda: client.set("/app", b"", 7)), (errors.NotEmptyError, lambda: client.delete("/app")),
                       (errors.NoChildrenForEphemeralsError, lambda: client.create("/app/mine/child"))):
        with raising(kind):
            call()
    client.delete(path="/app", version=0, recursive=True)
    client.delete("/app", missing_ok=True)
    expect(client.exists("/app"), None)


def acls(client, anonymous):
    private = [synod.make_digest_acl(user="owner", password="secret", permissions=synod.Permissions.ALL)]
    expect(("digest", "owner") in client.who_am_i(), True)
    stat = client.set_acls(path=client.create("/private"), acl=private, version=0)
    expect(client.get_acls(path="/private", consistency=NEWEST), (private, stat))
    with raising(errors.NoAuthError):
        anonymous.get("/private")


def transactions(client):
    create = synod.Create(path="/t", value=b"1", acl=OPEN, ephemeral=False, sequence=False, container=False, ttl=None, if_exists="fail")
    created, changed, *_ = client.multi(create, synod.SetData(path="/t", value=b"2", version=0), synod.Check(path="/t", version=1),
                                        synod.SetACLs(path="/t", acl=OPEN, version=0), synod.Delete(path="/u", version=-1, missing_ok=True))
    expect((created.path, changed.stat.version), ("/t", 1))
    with raising(errors.BadVersionError, index=1):
        client.multi(synod.Check("/t"), synod.Check("/t", 0))
    conditions = [synod.Compare(path="/t", target="data", relation="==", value=b"2"), synod.Compare("/t", "version", "<", 2)]
    branches = {"then": [synod.SetData("/t", b"3")], "otherwise": [synod.DeleteTree(path="/t", version=-1)]}
    expect(client.transaction(conditions=conditions, **branches)[0], True)
    expect(client.transaction(conditions, **branches), (False, [synod.Result(path=None, stat=None)]))


def watches(client):
    with client.watch(path="/watched", recursive=True, with_data=True) as watch:
        expect(isinstance(watch, synod.Watch), True)
        client.create("/watched", b"1")
        first, stat = watch.get(timeout=SECONDS), client.exists("/watched")
        expect(first, synod.Event(type=synod.EventType.CREATED, path="/watched", cursor=watch.cursor, data=b"1", stat=stat))
    client.delete("/watched")
    resumed = client.watch("/watched", after=synod.Cursor(zxid=first.cursor.zxid, ordinal=first.cursor.ordinal))
    expect(next(iter(resumed)).type, synod.EventType.DELETED)
    resumed.close()


def locks(client, rival):
    with client.lock(path="/lock", value=b"first", timeout=SECONDS, on_loss=print) as lock:
        expect((isinstance(lock, synod.Lock), lock.held, lock.lost.is_set()), (True, True, False))
        with raising(errors.LockTimeout):
            rival.lock("/lock", timeout=0.05).acquire()
    election = rival.election(path="/election", value=b"rival", timeout=SECONDS, on_loss=print)
    token = election.acquire()
    expect((token > lock.token, client.leader(path="/election")), (True, (b"rival", token)))
    election.release()
    expect((election.held, client.leader("/election")), (False, None))


async def with_asyncio():
    async with synod.AsyncClient(hosts=HOSTS + ROOT, timeout=30, request_timeout=SECONDS, tls=None, auth_data=(), on_state=None) as client:
        async with await client.watch("/async", with_data=True) as watch, client.lock("/lock") as lock:
            expect((isinstance(watch, synod.AsyncWatch), isinstance(lock, synod.AsyncLock), lock.held), (True, True, True))
            await client.create("/async", b"%d" % lock.token)
            async for event in watch:
                expect((event.data, event.stat), await client.get("/async"))
                break
        expect(lock.lost.is_set(), False)
    expect(client.state, synod.State.CLOSED)


def main():
    names()
    with synod.Client(HOSTS) as client:
        client.create(ROOT)
    states = []
    client = synod.Client(hosts=HOSTS + ROOT, timeout=30, request_timeout=SECONDS, tls=None, auth_data=[("digest", "owner:secret")],
                          on_state=states.append)
    client.start()
    with synod.Client(HOSTS + ROOT, timeout=30) as other:
        znodes(client)
        acls(client, other)
        transactions(client)
        watches(client)
        locks(client, other)
    client.close()
    expect((synod.State.CONNECTED in states, client.state), (True, synod.State.CLOSED))
    asyncio.run(with_asyncio())


if __name__ == "__main__":
    main()
