"""The operations on znodes, for asyncio."""
import asyncio
import contextlib
from collections.abc import Callable, Sequence

from . import errors, process
from .callbacks import Callback
from .ephemerals import submit_write
from .lock import CANDIDATE_PREFIX, LOCK_PREFIX, AsyncLock, in_order
from .operations import Compare, Create, Delete, OnExisting, Operation, SetACLs, SetData, part_of_multi
from .registration import AsyncRegistration
from .servers import Servers, Tls
from .session import Session, State
from .v1 import coordination_pb2 as pb
from .values import ACL, Child, Consistency, Cursor, Permissions, Result, Stat, data_of, stat_of
from .views import AsyncView, ChildrenView, DataView
from .watch import AsyncWatch, WatchChannels

_CLOSE_SECONDS = 3.0
_CLOSER = "synod-closer"


class AsyncClient:
    """A session with the ensemble `hosts`, "host:port,host:port/chroot". Use it in `async with`, or call start() and close().

    Requests run in the order of the calls, and wait through failovers for `request_timeout` seconds. A write is applied once, however
    often it has to be sent. `timeout` is the session's; after an expiry, the next request opens a new session. `on_state` is called on the
    event loop, and like every callback may be `async def`. A version of -1 matches any.
    """

    def __init__(self, hosts: str = "127.0.0.1:2181", *, timeout: float = 10, request_timeout: float = 30, tls: Tls | None = None,
                 auth_data: Sequence[tuple[str, str | bytes]] = (), on_state: Callable[[State], object] | None = None) -> None:
        if not (0 < timeout < 2e6 and request_timeout > 0):
            raise ValueError(f"timeout is {timeout} and request_timeout is {request_timeout}; both are positive numbers of seconds")
        self._servers = Servers(hosts, tls, auth_data)
        self._timeout, self._request_timeout = timeout, request_timeout
        self._on_state = Callback(on_state)
        self._process = process.current  # in which it was started
        self._opens_on_demand = False  # it stands for a started client of the parent process
        self._inherited_zxid = 0
        self._closer: asyncio.Task[None] | None = None
        self._session: Session | None = None
        self._watches = WatchChannels(self._servers)

    @property
    def state(self) -> State:
        return State.CLOSED if self._session is None or self._process is not process.current else self._session.state

    @property
    def session_id(self) -> int:
        """As in Stat.ephemeral_owner; 0 while there is no session."""
        return 0 if self._session is None or self._process is not process.current else self._session.id

    async def start(self) -> None:
        """Opens the session. Raises ConnectionLoss, with each server's reason, if that takes longer than the session timeout."""
        if self._session is not None:
            process.check_owner(self._process, "this AsyncClient")
            raise RuntimeError("the client was already started; make a new one")
        session = self._open_session()
        try:
            await session.submit(pb.Request(who_am_i=pb.WhoAmI()), False, self._timeout)
        except BaseException as error:
            await self._close(0)
            if isinstance(error, errors.OperationTimeoutError):
                raise errors.ConnectionLoss(f"cannot connect within {self._timeout} s: {session.failures()}. Check that these are gRPC "
                                            "ports, and that tls= matches their TLS settings") from None
            raise
        await self._on_state.finish()

    async def close(self) -> None:
        """Ends the session, which deletes its ephemeral znodes, and all watches. Idempotent."""
        await self._close(_CLOSE_SECONDS)

    async def __aenter__(self) -> AsyncClient:
        await self.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    # ---- writes ----

    async def create(self, path: str, value: bytes | None = b"", *, acl: Sequence[ACL] | None = None, ephemeral: bool = False,
                     sequence: bool = False, container: bool = False, ttl: float | None = None, if_exists: OnExisting = "fail",
                     makepath: bool = False) -> str:
        """Returns the znode's path, with its sequence number. `makepath` creates missing parents, with the same ACL. See `Create`."""
        create = Create(path, value, acl=acl, ephemeral=ephemeral, sequence=sequence, container=container, ttl=ttl, if_exists=if_exists)
        reply = await self._create(create, self._servers.add_chroot(path), makepath)
        return self._servers.strip_chroot(reply.result.path)

    async def ensure_path(self, path: str, acl: Sequence[ACL] | None = None) -> None:
        """Creates the znode and its parents unless they exist."""
        if await self.exists(path) is None:
            await self.create(path, acl=acl, if_exists="keep", makepath=True)

    async def set(self, path: str, value: bytes | None, version: int = -1) -> Stat:
        """Replaces the znode's data."""
        request = pb.Request(set_data=SetData(path, value, version).message(self._servers.add_chroot(path)))
        return stat_of((await self._write(request, path)).result.stat)

    async def set_acls(self, path: str, acl: Sequence[ACL], version: int = -1) -> Stat:
        """Replaces the znode's ACL. `version` is its aversion."""
        request = pb.Request(set_acl=SetACLs(path, acl, version).message(self._servers.add_chroot(path)))
        return stat_of((await self._write(request, path)).result.stat)

    async def delete(self, path: str, version: int = -1, *, recursive: bool = False, missing_ok: bool = False) -> None:
        """A recursive delete is atomic up to 5,000 znodes, and beyond that goes on in steps, deepest first."""
        full = self._servers.add_chroot(path)
        try:
            if not recursive:
                await self._write(pb.Request(delete=Delete(path, version).message(full)), path)
            while recursive:
                reply = await self._write(pb.Request(delete_tree=pb.DeleteTree(path=full, version=version, partial=True)), path)
                recursive = reply.result.remaining > 0
        except errors.NoNodeError:
            if not missing_ok:
                raise

    async def multi(self, *operations: Operation) -> list[Result]:
        """Applies all operations or none. The exception is that of the first one that fails, and has its `index`."""
        reply = await self._submit_creates(pb.Request(multi=pb.Multi(operations=self._parts(operations))))
        return self._results(reply, operations)

    async def transaction(self, conditions: Sequence[Compare], then: Sequence[Operation] = (),
                          otherwise: Sequence[Operation] = ()) -> tuple[bool, list[Result]]:
        """Atomically applies `then` as a multi if all conditions hold, and else `otherwise`. Returns whether they held."""
        txn = pb.Txn(compares=[one.message(self._servers.add_chroot(one.path)) for one in conditions], then_operations=self._parts(then),
                     else_operations=self._parts(otherwise))
        reply = await self._submit_creates(pb.Request(txn=txn))
        return reply.succeeded, self._results(reply, then if reply.succeeded else otherwise)

    # ---- reads ----

    async def get(self, path: str, *, consistency: Consistency = Consistency.SESSION) -> tuple[bytes | None, Stat]:
        """The znode's data and Stat."""
        reply = await self._read(pb.Request(get_data=pb.GetData(path=self._servers.add_chroot(path))), path, consistency)
        return data_of(reply), stat_of(reply.stat)

    async def get_many(self, paths: Sequence[str], *,
                       consistency: Consistency = Consistency.SESSION) -> list[tuple[bytes | None, Stat] | None]:
        """Reads up to 1,000 znodes from one state of the tree. A missing one is None."""
        reads = [pb.ReadOperation(get_data=pb.GetData(path=self._servers.add_chroot(path))) for path in paths]
        reply = await self._read(pb.Request(multi_read=pb.MultiRead(operations=reads)), "get_many", consistency)
        for index, read in enumerate(reply.reads):
            if read.error not in (pb.OK, pb.NO_NODE):
                raise errors.error_of(read, paths[index], index)
        return [None if read.error else (data_of(read), stat_of(read.stat)) for read in reply.reads]

    async def exists(self, path: str, *, consistency: Consistency = Consistency.SESSION) -> Stat | None:
        """The znode's Stat, or None."""
        try:
            return stat_of((await self._read(pb.Request(exists=pb.Exists(path=self._servers.add_chroot(path))), path, consistency)).stat)
        except errors.NoNodeError:
            return None

    async def get_children(self, path: str, *, consistency: Consistency = Consistency.SESSION) -> list[str]:
        """All names, in byte order."""
        request = pb.Request(get_children=pb.GetChildren(path=self._servers.add_chroot(path)))
        return list((await self._read(request, path, consistency)).children)

    async def list_children(self, path: str, *, after: str = "", prefix: str = "", limit: int = 1000,
                            consistency: Consistency = Consistency.SESSION) -> tuple[list[Child], bool]:
        """A page of the children with their data and Stat, and whether more follow. For the next page, pass the last name as `after`."""
        page = pb.List(path=self._servers.add_chroot(path), after=after, prefix=prefix, limit=limit, with_stat=True, with_data=True)
        reply = await self._read(pb.Request(list=page), path, consistency)
        return [Child(entry.name, data_of(entry), None if entry.denied else stat_of(entry.stat)) for entry in reply.entries], reply.more

    async def get_acls(self, path: str, *, consistency: Consistency = Consistency.SESSION) -> tuple[list[ACL], Stat]:
        """The znode's ACL and Stat."""
        reply = await self._read(pb.Request(get_acl=pb.GetAcl(path=self._servers.add_chroot(path))), path, consistency)
        return [ACL(Permissions(entry.permissions), entry.scheme, entry.id) for entry in reply.acl.entries], stat_of(reply.stat)

    async def count_descendants(self, path: str, *, consistency: Consistency = Consistency.SESSION) -> int:
        """The number of znodes below this one, at any depth."""
        request = pb.Request(count_descendants=pb.CountDescendants(path=self._servers.add_chroot(path)))
        return (await self._read(request, path, consistency)).count

    async def get_ephemerals(self) -> list[str]:
        """The paths of this session's ephemeral znodes."""
        paths: list[str] = []
        while True:
            request = pb.Request(get_ephemerals=pb.GetEphemerals(after=paths[-1] if paths else ""))
            reply = await self._read(request, "get_ephemerals", Consistency.SESSION)
            paths += reply.children
            if not reply.more:
                return [self._servers.strip_chroot(path) for path in paths]

    async def who_am_i(self) -> list[tuple[str, str]]:
        """The scheme and id of each of this client's identities."""
        reply = await self._read(pb.Request(who_am_i=pb.WhoAmI()), "who_am_i", Consistency.SESSION)
        return [(identity.scheme, identity.id) for identity in reply.identities]

    async def sync(self) -> int:
        """Returns a zxid that includes every write acknowledged before the call. Later reads are at least as new."""
        return (await self._read(pb.Request(sync=pb.Sync(path="/")), "sync", Consistency.SESSION)).zxid

    # ---- watches, views, registrations, locks and elections ----

    async def watch(self, path: str, *, recursive: bool = False, with_data: bool = False, after: Cursor | None = None) -> AsyncWatch:
        """Every change of the znode, which need not exist, from now on or after a cursor. To miss nothing, watch first and then read.

        `recursive` adds the znodes below it, in place of the CHILD events.
        """
        self._check_usable()
        request = pb.WatchRequest(path=self._servers.add_chroot(path), recursive=recursive, with_data=with_data,
                                  credentials=self._servers.credentials)
        return AsyncWatch(self._watches, request, Cursor(await self.sync()) if after is None else Cursor(*after))

    async def data_view(self, path: str, *, on_change: Callable[[tuple[bytes | None, Stat] | None], object] | None = None
                        ) -> AsyncView[tuple[bytes | None, Stat]]:
        """Keeps the znode's data and Stat in `value`. `on_change` is called with the first value, and then with each new one."""
        return await DataView(self._current_session, path, self._servers.add_chroot(path), on_change)._start(self._request_timeout)

    async def children_view(self, path: str, *, on_change: Callable[[list[str] | None], object] | None = None) -> AsyncView[list[str]]:
        """As data_view(), for the names of the znode's children."""
        return await ChildrenView(self._current_session, path, self._servers.add_chroot(path), on_change)._start(self._request_timeout)

    async def register(self, path: str, value: bytes | None = b"", *, acl: Sequence[ACL] | None = None,
                       timeout: float | None = None) -> AsyncRegistration:
        """Creates an ephemeral znode and its parents, and again whenever it is gone.

        While another session has the znode, it waits for `timeout` seconds, by default request_timeout, and then raises NodeExistsError.
        """
        full = self._servers.add_chroot(path)
        registration = AsyncRegistration(self._current_session, lambda create: self._create(create, full, True),
                                         Create(path, value, acl=acl, ephemeral=True), full, self._request_timeout)
        return await registration._start(timeout)

    def lock(self, path: str, value: bytes = b"", *, timeout: float | None = None,
             on_loss: Callable[[], object] | None = None) -> AsyncLock:
        """A lock that also excludes `synod lock` and the C++ Lock on this path. Waiting for over `timeout` seconds raises LockTimeout."""
        return self._contender(path, LOCK_PREFIX, value, timeout, on_loss)

    def election(self, path: str, value: bytes = b"", *, timeout: float | None = None,
                 on_loss: Callable[[], object] | None = None) -> AsyncLock:
        """As lock(), among the candidates of the C++ LeaderLatch. Whoever holds it is the leader, and `value` says who that is."""
        return self._contender(path, CANDIDATE_PREFIX, value, timeout, on_loss)

    async def leader(self, path: str) -> tuple[bytes, int] | None:
        """The value and the fencing token of an election's leader, or None without candidates."""
        try:
            candidates = in_order(await self.get_children(path, consistency=Consistency.LINEARIZABLE), CANDIDATE_PREFIX)
        except errors.NoNodeError:
            return None
        if not candidates:
            return None
        first, = await self.get_many([f"{path.removesuffix('/')}/{candidates[0]}"])
        return await self.leader(path) if first is None else (first[0] or b"", first[1].czxid)

    # ---- inside ----

    def _contender(self, path: str, prefix: str, value: bytes, timeout: float | None, on_loss: Callable[[], object] | None) -> AsyncLock:
        async def ensure_parent() -> None:
            try:
                await self.ensure_path(path)
            except errors.OutOfSpaceError:  # an ensemble at its memory limit still accepts containers
                container = Create(path, container=True, if_exists="keep")
                with contextlib.suppress(errors.NoNodeError):  # an empty parent was just removed; the lock tries again
                    await self._create(container, self._servers.add_chroot(path), True, container_parents=True)

        return AsyncLock(self._current_session, ensure_parent, self._servers.add_chroot(path), prefix, value, timeout,
                         self._request_timeout, on_loss)

    def _succeed(self, parents: AsyncClient) -> None:
        """Takes the place of a client of the parent process, with a session of its own that the first request opens."""
        self._opens_on_demand = (parents._session is not None or parents._opens_on_demand) and not parents._watches.closed
        self._inherited_zxid = parents._inherited_zxid if parents._session is None else parents._session.last_zxid

    def _open_session(self) -> Session:
        process.check_usable()
        last_zxid = self._inherited_zxid if self._session is None else self._session.last_zxid
        self._session = Session(self._servers, self._timeout, last_zxid)
        self._session.listeners.append(self._on_state)
        if self._closer is None:
            self._process = process.current
            self._process.clients[self] = self._session.loop
            self._closer = asyncio.create_task(self._close_with_the_loop(), name=_CLOSER)
        return self._session

    async def _close_with_the_loop(self) -> None:
        """asyncio.run ends by cancelling all tasks, the session's too. The others may still need the client to clean up."""
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            if self._session is not None and not self._watches.closed and self._process is process.current:
                await self._session.restart()
                if others := [task for task in asyncio.all_tasks() if task.cancelling() and task.get_name() != _CLOSER]:
                    await asyncio.wait(others, timeout=_CLOSE_SECONDS)
                await self.close()

    async def _close(self, timeout: float) -> None:
        if self._session is not None and self._process is not process.current:
            return
        if self._closer is not None and not self._closer.cancelling():
            self._closer.cancel()
        try:
            await self._watches.close()
        finally:
            if self._session is not None:
                await self._session.close(timeout)
        self._process.clients.pop(self, None)
        await self._on_state.finish()

    def _check_usable(self) -> None:
        if self._session is None:
            return process.check_usable()
        process.check_owner(self._process, "this AsyncClient")
        if self._session.loop is not asyncio.get_running_loop() and not self._watches.closed:
            raise RuntimeError("the AsyncClient was started on another event loop; make one for each loop, or use Client")

    def _current_session(self) -> Session:
        self._check_usable()
        if self._watches.closed or (self._session is None and not self._opens_on_demand):
            raise errors.ConnectionClosedError("the client is not started, or is closed; use it in a with statement, or call start()")
        return self._open_session() if self._session is None or self._session.state is State.EXPIRED else self._session

    def _submit(self, request: pb.Request, write: bool) -> asyncio.Future[pb.Reply]:
        return self._current_session().submit(request, write, self._request_timeout)

    async def _submit_creates(self, request: pb.Request) -> pb.Reply:
        return await submit_write(self._current_session(), request, self._request_timeout)

    async def _write(self, request: pb.Request, subject: str) -> pb.Reply:
        reply = await (self._submit_creates(request) if request.HasField("create") else self._submit(request, True))
        if reply.error:
            raise errors.error_of(reply, subject)
        return reply

    async def _read(self, request: pb.Request, subject: str, consistency: Consistency) -> pb.Reply:
        if not isinstance(consistency, Consistency):
            raise TypeError(f"consistency={consistency!r}: pass a member of synod.Consistency")
        # A watch may be at a server that is ahead of the session's.
        behind = consistency is Consistency.SESSION and self._watches.delivered_zxid > self._current_session().last_zxid
        request.strength = pb.LINEARIZABLE if behind else consistency.value
        reply = await self._submit(request, False)
        if reply.error:
            raise errors.error_of(reply, subject)
        return reply

    async def _create(self, create: Create, full_path: str, makepath: bool, container_parents: bool = False) -> pb.Reply:
        try:
            return await self._write(pb.Request(create=create.message(full_path)), create.path)
        except errors.NoNodeError:
            if not makepath or not (parent := full_path.rpartition("/")[0]):
                raise
        missing = Create(create.path, acl=create.acl, container=container_parents, if_exists="keep")
        await self._create(missing, parent, True, container_parents)
        return await self._create(create, full_path, False)

    def _parts(self, operations: Sequence[Operation]) -> list[pb.MultiOperation]:
        for operation in operations:
            if not hasattr(operation, "message"):
                raise TypeError(f"{operation!r} is not an operation; multi takes each as an argument: multi(*operations)")
        return [part_of_multi(operation, self._servers.add_chroot(operation.path)) for operation in operations]

    def _results(self, reply: pb.Reply, operations: Sequence[Operation]) -> list[Result]:
        if reply.error:
            index = next((index for index, result in enumerate(reply.results) if result.error), None)
            raise errors.error_of(reply, "the transaction" if index is None else operations[index].path, index)
        return [Result(self._servers.strip_chroot(result.path) if result.path else None,
                       stat_of(result.stat) if result.stat.ByteSize() else None) for result in reply.results]
