"""Every operation of the Python client, against a real ensemble."""
# ruff: noqa: F811
import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import threading

import pytest

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, eventually, start_tls_ensemble
from tests.harness.pki import Authority
from tests.harness.pytest_suite import run_pytest, running_site
from tests.python.support import root  # noqa: F401

from grpc.aio._call import StreamStreamCall  # isort: skip
import synod  # isort: skip
from synod import Check, Compare, Create, Delete, DeleteTree, EventType, SetData, errors  # isort: skip


@pytest.fixture(scope="module")
def ensemble(request):
    for running in running_site(request, 23000):
        running.start_ensemble(settings={"extendedTypesEnabled": "true", "watchWindowMb": 1})
        yield running


@pytest.fixture
def client(ensemble, root):
    """Each test has a chroot of its own."""
    with synod.Client(ensemble.connect_string() + root) as connected:
        connected.ensure_path("/")
        yield connected


@pytest.fixture
def other(ensemble, root, client):
    with synod.Client(ensemble.connect_string() + root) as connected:
        yield connected


def test_znodes_are_created_read_changed_and_deleted(client, ensemble, root):
    assert client.create("/a/b", b"one", makepath=True) == "/a/b"
    assert ensemble.synod("get", f"{root}/a/b").stdout == "one\n"
    assert [client.set("/a/b", value).version for value in (b"two", None)] == [1, 2]
    for consistency in synod.Consistency:
        data, stat = client.get("/a/b", consistency=consistency)
        assert (data, stat.version) == (None, 2)
    assert client.create("/a/b", b"kept?", if_exists="keep") == "/a/b" and client.get("/a/b")[0] is None
    client.create("/a/b", b"set", if_exists="set")
    assert client.create("/a/n-", sequence=True, ephemeral=True) == "/a/n-0000000001"
    assert client.exists("/a/n-0000000001").ephemeral_owner == client.session_id
    client.create("/a/ttl", ttl=3600)
    client.create("/a/container", container=True)
    assert client.get_children("/a") == ["b", "container", "n-0000000001", "ttl"]
    page, more = client.list_children("/a", limit=1)
    assert [(child.name, child.data) for child in page] == [("b", b"set")] and more
    assert [child.name for child in client.list_children("/a", after="container")[0]] == ["n-0000000001", "ttl"]
    assert (client.get_ephemerals(), client.count_descendants("/")) == (["/a/n-0000000001"], 5)
    assert [read and read[0] for read in client.get_many(["/a/b", "/missing"])] == [b"set", None]
    assert client.sync() >= client.exists("/a/container").czxid
    client.delete("/a/b")
    client.delete("/a/b", missing_ok=True)
    client.delete("/a", recursive=True)
    assert client.exists("/a") is None


def test_a_subtree_beyond_the_atomic_limit_is_deleted(client):
    client.multi(Create("/big"), *(Create(f"/big/{number}") for number in range(5100)))
    client.delete("/big", recursive=True)
    assert client.exists("/big") is None


def test_errors_have_kazoos_names_and_say_what_happened(client, ensemble, root):
    client.create("/a/b", makepath=True, ephemeral=True)
    client.set("/a", b"")
    for kind, call in [(errors.NoNodeError, lambda: client.get("/missing")), (errors.NodeExistsError, lambda: client.create("/a")),
                       (errors.NotEmptyError, lambda: client.delete("/a")), (errors.BadArgumentsError, lambda: client.get("relative")),
                       (errors.NoChildrenForEphemeralsError, lambda: client.create("/a/b/c")),
                       (errors.InvalidACLError, lambda: client.create("/c", acl=[])),
                       (errors.TooLargeError, lambda: client.set("/a", bytes(2 << 20))),
                       (errors.TooLargeError, lambda: client.set("/a", bytes(20 << 20)))]:
        with pytest.raises(kind) as raised:
            call()
        assert not raised.value.may_have_happened
    with pytest.raises(errors.BadVersionError, match="'/a': expected version 7, but the znode has version 1"):
        client.set("/a", b"", version=7)
    with pytest.raises(errors.BadVersionError, match="expected aversion 7, but the znode has aversion 0"):
        client.set_acls("/a", [synod.make_digest_acl("a", "b")], version=7)
    assert "expected version 7, but the znode has version 1" in ensemble.synod("set", f"{root}/a", "", "--version", 7, code=1).stderr
    with pytest.raises(TypeError, match="encode it"):
        client.set("/a", "text")


@pytest.mark.parametrize("hosts", ["", "host", "host:0", "host:2181,", "host:2181/a/", "host:2181//a"])
def test_a_bad_connect_string_is_refused(hosts):
    with pytest.raises(ValueError, match="expected"):
        synod.Client(hosts)


def test_a_client_without_servers_says_why():
    client = synod.Client("127.0.0.1:23999", timeout=0.5)
    with pytest.raises(errors.ConnectionClosedError):
        client.get("/")
    with pytest.raises(errors.ConnectionLoss, match="127.0.0.1:23999: "):
        client.start()


def test_a_multi_applies_all_or_nothing(client):
    results = client.multi(Create("/a"), Create("/a/n-", sequence=True), SetData("/a", b"x"), Check("/a", 1))
    assert [result.path for result in results] == ["/a", "/a/n-0000000000", None, None] and results[2].stat.version == 1
    with pytest.raises(errors.BadVersionError, match="expected version 5, and before the multi the znode had version 1") as raised:
        client.multi(Delete("/a/n-0000000000"), Check("/a", 5), Create("/b"))
    assert raised.value.index == 1 and client.get_children("/a") == ["n-0000000000"]


def test_a_transaction_chooses_by_its_conditions(client):
    client.create("/a", b"5")
    conditions = [Compare("/a", "data", "<", b"7"), Compare("/b", "exists", "==", False), Compare("/a", "version", "==", 0)]
    for expected in (True, False):
        held, results = client.transaction(conditions, then=[Create("/b")], otherwise=[DeleteTree("/a")])
        assert (held, len(results)) == (expected, 1)
    assert client.get_children("/") == ["b"]


def test_credentials_open_what_an_acl_protects(client, ensemble, root):
    acl = [synod.make_digest_acl("alice", "secret"), synod.ACL(synod.Permissions.WRITE, "world", "anyone")]
    client.create("/private", b"x", acl=acl)
    with pytest.raises(errors.NoAuthError):
        client.get("/private")
    with pytest.raises(errors.BadVersionError, match="expected version 7; read"):  # without READ, not the actual one
        client.set("/private", b"", version=7)
    with synod.Client(ensemble.connect_string() + root, auth_data=[("digest", "alice:secret")]) as alice, alice.watch("/private") as watch:
        assert alice.get_acls("/private")[0] == acl and ("digest", "alice") in alice.who_am_i()
        client.set("/private", b"y")
        assert watch.get(DEADLINE_SECONDS).type is EventType.CHANGED
    with pytest.raises(errors.AuthFailedError):
        synod.Client(ensemble.connect_string(), auth_data=[("unknown", "x")]).start()


def test_mutual_tls(site):
    authority = Authority(site.path)
    start_tls_ensemble(site, authority.issue("server").pem, authority.cert)
    alice = authority.issue("alice", hosts=())
    for tls in (synod.Tls(authority.cert, alice.cert, alice.key), synod.Tls(authority.cert, alice.pem)):
        with synod.Client(site.connect_string(), tls=tls) as client, client.watch("/", recursive=True) as watch:
            assert ("x509", "CN=alice") in client.who_am_i()
            assert client.create("/n-", sequence=True) == watch.get(DEADLINE_SECONDS).path
    with pytest.raises(errors.ConnectionLoss):
        synod.Client(site.connect_string(), timeout=1, tls=synod.Tls(Authority(site.path, "other").cert, alice.pem)).start()
    with pytest.raises(ValueError, match="does not belong"):
        synod.Client(tls=synod.Tls(authority.cert, alice.cert, authority.issue("bob", hosts=()).key))
    with pytest.raises(ValueError, match="PEM"):
        synod.Client(tls=synod.Tls(authority.cert, alice.pkcs12()))


def test_a_watch_yields_each_event_once_and_continues_from_a_cursor(client, other):
    with client.watch("/a", recursive=True, with_data=True) as watch:
        assert watch.get(0.05) is None
        other.multi(Create("/a"), Create("/a/b", b"1"))
        first = next(watch)
        assert (first.type, first.path) == (EventType.CREATED, "/a") and client.exists("/a/b")
    assert list(watch) == []
    with client.watch("/a", recursive=True, with_data=True, after=watch.cursor) as watch:
        assert next(watch)[1:4:2] == ("/a/b", b"1")
        other.delete("/a/b")
        assert next(watch)[:2] == (EventType.DELETED, "/a/b")
        closing = threading.Timer(0.1, client.close)
        closing.start()
        assert list(watch) == []
        closing.join()


def test_a_watch_that_is_polled_with_a_short_timeout_still_delivers(client, other):
    with client.watch("/a") as watch:
        assert [watch.get(0.001) for _ in range(200)] == [None] * 200
        other.create("/a")
        events = []
        eventually(lambda: events.append(watch.get(0)) or events[-1], "the event arrives", DEADLINE_SECONDS)
        assert events[-1].path == "/a"


def test_a_cursor_beyond_the_history_is_an_error(client):
    cursor = synod.Cursor(client.sync())
    for _ in range(40):
        client.multi(Create("/" + "x" * 40_000), Delete("/" + "x" * 40_000))
    with pytest.raises(errors.EventsLostError):
        next(client.watch("/", after=cursor))


def test_requests_of_many_tasks_keep_their_order_and_survive_cancellation(ensemble, root, client):
    async def main():
        async with synod.AsyncClient(ensemble.connect_string() + root) as tasks:
            writes = [asyncio.create_task(tasks.set("/", b"%d" % number)) for number in range(6000)]
            await asyncio.sleep(0)
            writes.pop(10).cancel()  # before it is sent
            return [stat.version for stat in await asyncio.gather(*writes)]

    assert asyncio.run(main()) == list(range(1, 6000))


def test_close_returns_if_the_stream_ends_before_its_last_write_completes(ensemble, monkeypatch):
    """With two event loops, either may deliver a completion late. grpc.aio then swallows the writer's cancellation."""
    write = StreamStreamCall.write

    async def late_write(call, message):
        await write(call, message)
        if any(request.HasField("close_session") for request in message.requests):
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()

    async def main():
        closing = synod.AsyncClient(ensemble.connect_string())
        await closing.start()
        done, _ = await asyncio.wait([asyncio.create_task(closing.close())], timeout=DEADLINE_SECONDS)
        assert done

    monkeypatch.setattr(StreamStreamCall, "write", late_write)
    asyncio.run(main())


def test_a_lock_excludes_the_command_line_in_both_directions(client, ensemble, root):
    with client.lock("/locks/a") as lock:
        assert lock.held and lock.token == client.exists("/locks/a/lock-0000000000").czxid
        ensemble.synod("lock", "--timeout", "200ms", f"{root}/locks/a", "--", "true", code=76)
    assert not lock.held and not lock.lost.is_set()
    command = [os.path.join(BIN, "synod"), "--servers", ensemble.connect_string(), "lock", f"{root}/locks/a", "--",
               "sh", "-c", "echo $SYNOD_FENCING_TOKEN; read line"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        token = int(holder.stdout.readline())
        with pytest.raises(errors.LockTimeout):
            client.lock("/locks/a", timeout=0.2).acquire()
        assert len(client.get_children("/locks/a")) == 1 and token > lock.token
    assert lock.acquire() > token


def test_a_lock_that_times_out_before_its_znode_exists_leaves_none(client):
    client.ensure_path("/lock")
    for timeout in (0, 0.0002, 0.0005, 0.001):
        try:
            with client.lock("/lock", timeout=timeout):
                pass
        except errors.LockTimeout:
            pass
    eventually(lambda: not client.get_children("/lock"), "the contenders' znodes are deleted", DEADLINE_SECONDS)


def test_a_timeout_of_zero_takes_only_a_free_lock(client, other):
    with client.lock("/lock", timeout=0) as lock, pytest.raises(errors.LockTimeout):
        assert lock.held
        other.lock("/lock", timeout=0).acquire()


def test_release_leaves_a_pending_acquire_in_its_place(client, ensemble, root):
    async def main():
        async with synod.AsyncClient(ensemble.connect_string() + root) as tasks:
            waiting = tasks.lock("/lock", timeout=DEADLINE_SECONDS)
            async with tasks.lock("/lock"):
                granted = asyncio.create_task(waiting.acquire())
                await asyncio.to_thread(eventually, lambda: len(client.get_children("/lock")) == 2, "it waits", DEADLINE_SECONDS)
                await waiting.release()
            await granted
            return waiting.held, await tasks.get_children("/lock")

    assert asyncio.run(main()) == (True, ["lock-0000000001"])


def test_a_blocking_release_waits_for_the_server(site):
    (server,) = site.start_ensemble(size=1)
    states = []
    with synod.Client(site.connect_string(), on_state=states.append) as client:
        lock = client.lock("/lock")
        lock.acquire()
        release = threading.Thread(target=lock.release)
        server.process.send_signal(signal.SIGSTOP)
        try:
            release.start()
            release.join(0.3)
            assert release.is_alive() or synod.State.SUSPENDED in states, "it returned before the znode was deleted"
        finally:
            server.process.send_signal(signal.SIGCONT)
        release.join()
        assert client.get_children("/lock") == []


def test_a_holder_is_told_when_its_znode_is_deleted(client, other):
    told = threading.Event()
    with pytest.raises(errors.LockLostError), client.lock("/lock", on_loss=told.set) as lock:
        other.delete("/lock", recursive=True)
        assert told.wait(DEADLINE_SECONDS) and lock.lost.is_set() and not lock.held
    lock.acquire()
    other.delete("/lock", recursive=True)
    assert lock.lost.wait(DEADLINE_SECONDS)
    assert lock.token < lock.acquire() and lock.held


def test_an_election_passes_on_when_the_leader_leaves(client, other, ensemble, root):
    assert client.leader("/election") is None
    first = client.election("/election", b"first")
    token = first.acquire()
    assert other.leader("/election") == (b"first", token)
    ensemble.synod("elect", "--timeout", "200ms", f"{root}/election", "--", "true", code=76)
    threading.Timer(0.1, client.close).start()
    with other.election("/election", b"second") as second:
        assert other.leader("/election") == (b"second", second.token) and second.token > token and not first.held


def test_after_an_expiry_the_next_request_opens_a_new_session(ensemble, root, client):
    states = []
    with synod.Client(ensemble.connect_string() + root, on_state=states.append) as doomed:
        first = doomed.session_id
        doomed.create("/mine", ephemeral=True)
        ensemble.synod("session", "expire", hex(first), admin=True)
        eventually(lambda: synod.State.EXPIRED in states, "the client sees the expiry", DEADLINE_SECONDS)
        assert doomed.exists("/mine") is None and doomed.session_id not in (0, first)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
