"""A lock or an election: a queue of ephemeral sequential znodes, laid out as by the C++ recipes (docs/reference/clients.md)."""
import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Iterable

from . import errors, process
from .callbacks import Callback
from .operations import Create, Delete
from .session import Session, State
from .v1 import coordination_pb2 as pb

LOCK_PREFIX, CANDIDATE_PREFIX = "lock-", "candidate-"
_CANCELLED_RELEASE_SECONDS = 1.0


def in_order(names: Iterable[str], prefix: str) -> list[str]:
    """The contenders among the children of a lock, the holder first."""
    return sorted((name for name in names if name.startswith(prefix) and name[-10:].isdecimal()), key=lambda name: name[-10:])


class AsyncLock:
    """Granted in the order of the requests. It is not reentrant, and each task needs its own.

    `async with` acquires and releases it, and raises LockLostError at the end if it was lost meanwhile.
    """

    def __init__(self, session: Callable[[], Session], ensure_parent: Callable[[], Awaitable[None]], parent: str, prefix: str,
                 value: bytes, timeout: float | None, request_timeout: float, on_loss: Callable[[], object] | None) -> None:
        self.token = 0  # of the latest grant: greater than that of every earlier grant, to any client
        self.lost = asyncio.Event()  # set when a grant ends without release()
        self._current_session = session
        self._ensure_parent = ensure_parent
        self._parent, self._prefix, self._value = parent, prefix, value
        self._timeout, self._request_timeout = timeout, request_timeout
        self._on_loss = Callback(on_loss)
        self._process = process.current  # of the latest acquire()
        self._acquiring = False
        self._place: _Place | None = None
        self._guard: asyncio.Task[None] | None = None

    @property
    def held(self) -> bool:
        """Reads the clock, so it is right in a process that has just woken from a pause. Any thread."""
        place = self._place
        return self._process is process.current and place is not None and place.session.holds() and place.granted

    async def acquire(self) -> int:
        """Waits for the lock, also through outages and the expiry of the session, and returns the fencing token."""
        if self._acquiring or self._place is not None:
            process.check_owner(self._process, f"the lock {self._parent!r}")
        self._process = process.current
        if self.lost.is_set():
            self._leave()
        if self._acquiring or self._place is not None:
            raise RuntimeError(f"{self._parent!r} is already held or awaited through this object; release it, or make another")
        self.lost.clear()
        self._acquiring = True
        limit = self._request_timeout if self._timeout == 0 else self._timeout
        try:
            async with asyncio.timeout(limit):
                while not await self._queue_once():
                    pass
        except TimeoutError:
            raise errors.LockTimeout(f"{self._parent!r} was not granted within {self._timeout} s") from None
        finally:
            self._acquiring = False
        return self.token

    async def release(self) -> None:
        """Returns when the lock is free. Does nothing before the lock is granted.

        Without a server it returns when the session is LOST, or after request_timeout. The client goes on sending the deletion.
        """
        await self._release(self._request_timeout)

    async def __aenter__(self) -> AsyncLock:
        await self.acquire()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        cancelled = kind is not None and issubclass(kind, asyncio.CancelledError)
        await self._release(min(_CANCELLED_RELEASE_SECONDS, self._request_timeout) if cancelled else self._request_timeout)
        if kind is None and self.lost.is_set():
            raise errors.LockLostError(f"{self._parent!r} with token {self.token}: {errors.LockLostError.__doc__}")

    async def _release(self, timeout: float) -> None:
        if self._process is not process.current or (place := self._leave()) is None:
            return
        reply = None if place.deleted is None else await place.session.outcome(place.deleted, timeout)
        await self._on_loss.finish()
        if reply is not None and reply.error not in (pb.OK, pb.NO_NODE):
            raise errors.error_of(reply, place.path)

    def _leave(self) -> _Place | None:
        if self._acquiring or (place := self._place) is None:
            return None
        if place.granted and not self.held:
            self._lose(place)
        if self._guard is not None:
            self._guard.cancel()
        place.leave()
        self._place = self._guard = None
        return place

    async def _queue_once(self) -> bool:
        place = self._place = _Place(self._current_session(), self._parent, self._prefix)
        try:
            token = await place.join(self._value)
            if token is None:
                await self._ensure_parent()
            elif await place.wait_for_turn(self._timeout == 0) and place.session.holds():
                self.token, place.granted, place.on_lost = token, True, lambda: self._lose(place)
                self._guard = asyncio.create_task(self._watch_own_znode(place))
        except (errors.SessionExpiredError, errors.ConnectionLoss):
            pass
        finally:
            if not place.granted:
                place.leave()
                self._place = None
        return place.granted

    async def _watch_own_znode(self, place: _Place) -> None:
        with contextlib.suppress(errors.SynodError):
            while await place.watch(place.path):
                await place.changed.wait()
        self._lose(place)

    def _lose(self, place: _Place) -> None:
        """What was lost stays lost, even if the session turns out to be alive."""
        if place.granted:
            place.leave()
            self.lost.set()
            self._on_loss()


class _Place:
    """One znode in the queue, on one session. Its requests have no timeout: they end with the session."""

    def __init__(self, session: Session, parent: str, prefix: str) -> None:
        self.session = session
        self.path = ""
        self.granted = False
        self.changed = asyncio.Event()
        self.on_lost: Callable[[], None] = lambda: None
        self.deleted: asyncio.Future[pb.Reply] | None = None
        self._parent, self._prefix = parent, prefix
        self._left = False
        session.listeners.append(self._on_state)

    async def join(self, value: bytes) -> int | None:
        """Returns the znode's czxid, or None if the parent is missing."""
        path = self._child(self._prefix)
        created = self.session.submit(pb.Request(create=Create(path, value, ephemeral=True, sequence=True).message(path)), True)
        created.add_done_callback(self._on_created)
        reply = await asyncio.shield(created)
        return reply.result.stat.czxid if self._found(reply) else None

    async def wait_for_turn(self, only_if_free: bool) -> bool:
        """False: another client has deleted the znode."""
        while True:
            self.changed.clear()
            reply = await self.session.submit(pb.Request(get_children=pb.GetChildren(path=self._parent)), False)
            queue = [self._child(name) for name in in_order(reply.children, self._prefix)] if self._found(reply) else []
            if self.path not in queue:
                return False
            position = queue.index(self.path)
            if position == 0 and self.session.holds():
                return True
            if position > 0 and only_if_free:
                raise TimeoutError
            if position == 0 or await self.watch(queue[position - 1]):
                await self.changed.wait()

    async def watch(self, path: str) -> bool:
        """Sets `changed` when the znode or the connection may have changed. False: the znode does not exist."""
        self.changed.clear()
        request = pb.Request(get_data=pb.GetData(path=path, watch=True))
        return self._found(await self.session.submit(request, False, on_change=self.changed.set))

    def leave(self) -> None:
        self.granted = False
        if not self._left:
            self._left = True
            self.session.listeners.remove(self._on_state)
            self.session.forget(self.changed.set)
            self._delete()

    def _child(self, name: str) -> str:
        return f"{self._parent.removesuffix('/')}/{name}"

    def _found(self, reply: pb.Reply) -> bool:
        if reply.error not in (pb.OK, pb.NO_NODE):
            raise errors.error_of(reply, self._parent)
        return reply.error == pb.OK

    def _on_state(self, state: State) -> None:
        self.changed.set()
        if state in (State.LOST, State.EXPIRED, State.CLOSED):
            self.on_lost()

    def _on_created(self, created: asyncio.Future[pb.Reply]) -> None:
        if not created.cancelled() and created.exception() is None:
            self.path = created.result().result.path
            if self._left:
                self._delete()

    def _delete(self) -> None:
        if self.path and not self.session.ended:  # otherwise the znode has ended with its session
            self.deleted = self.session.submit_unattended(pb.Request(delete=Delete(self.path).message(self.path)))
