"""One session, from its creation to its end: failover, pings, and the numbering of exactly-once writes (docs/reference/clients.md)."""
import asyncio
import contextlib
import enum
import math
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

import grpc

from . import errors, process
from .link import Link, Stream, StreamError
from .servers import Rotation, Servers
from .v1 import coordination_pb2 as pb

_BATCH_BYTES = 256 << 10
_REQUEST_BYTES_MAX = 3_500_000  # a request that the transport refuses would end every stream that carries it
_WINDOW_BYTES = 8 << 20  # without a reply; a server that delays requests reads twice as much, so it still gets the pings
_BULKY_BYTES = 32 << 10
_ATTACH_SECONDS = 3.0
_TICK_SECONDS = 0.1


def now() -> float:
    """A clock that goes on while the machine is suspended, where there is one."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


class State(enum.Enum):
    CONNECTING = "connecting"
    CONNECTED = "connected"
    SUSPENDED = "suspended"  # between two servers; the session still holds
    LOST = "lost"  # the session may expire at any moment, so its locks are given up; it may still be resumed
    EXPIRED = "expired"
    CLOSED = "closed"


@dataclass(slots=True)
class _Pending:
    request: pb.Request
    write: bool
    reply: asyncio.Future[pb.Reply]
    deadline: float
    on_change: Callable[[], None] | None
    sent: bool = False  # on any connection
    size: int = 0  # as it was sent
    stalls: int = 0  # connections that were given up while it was on its way


class Session:
    """All methods but `holds` belong to the event loop."""

    def __init__(self, servers: Servers, timeout: float, last_zxid: int) -> None:
        self.id = 0
        self.state = State.CONNECTING
        self.listeners: list[Callable[[State], None]] = []
        self.last_zxid = last_zxid
        self._servers = servers
        self.timeout = timeout
        self._password = b""
        self._window = 1
        self._request_bytes_max = _REQUEST_BYTES_MAX
        self._end: errors.SynodError | None = None
        self._failures: dict[str, str] = {}  # the last one of each server
        self._rotation = Rotation(servers.addresses)
        self._unsent: deque[_Pending] = deque()
        self._in_flight: deque[_Pending] = deque()
        self._in_flight_bytes = 0
        self._next_id = self._next_sequence = self._confirmed_below = 1
        self._watches: dict[str, set[Callable[[], None]]] = {}
        self._pings: deque[tuple[int, float]] = deque()  # unanswered, with the time of sending
        self._ping_due = self._heard_at = self._lost_at = 0.0
        self._closing = False
        self._stalls = self._attach_timeouts = 0  # in a row
        self._wake_writer = asyncio.Event()
        self.loop = asyncio.get_running_loop()
        self._link: Link | None = None
        self._tasks = self._start_tasks()

    @property
    def ended(self) -> bool:
        return self._end is not None

    def raise_if_ended(self) -> None:
        if self._end is not None:
            raise type(self._end)(str(self._end))

    def holds(self) -> bool:
        """Whether the session has certainly not ended."""
        return now() < self._lost_at and not self._closing

    def forget(self, on_change: Callable[[], None]) -> None:
        for callbacks in self._watches.values():
            callbacks.discard(on_change)

    def failures(self) -> str:
        return "; ".join(f"{address}: {why}" for address, why in self._failures.items()) or "no server has failed"

    def submit(self, request: pb.Request, write: bool, timeout: float = math.inf,
               on_change: Callable[[], None] | None = None) -> asyncio.Future[pb.Reply]:
        """`on_change` is for a read with a watch. It is also called when the connection ends, which drops the watch."""
        self.raise_if_ended()
        if (size := request.ByteSize()) > self._request_bytes_max:
            raise errors.TooLargeError(f"the request has {size} bytes; send at most {self._request_bytes_max}")
        pending = _Pending(request, write, self.loop.create_future(), now() + timeout, on_change)
        self._unsent.append(pending)
        self._wake_writer.set()
        return pending.reply

    def submit_unattended(self, write: pb.Request) -> asyncio.Future[pb.Reply]:
        """For the deletion of an ephemeral znode. It is sent until it is answered or the session ends, whether or not anybody waits."""
        reply = self.submit(write, True)
        reply.add_done_callback(asyncio.Future.exception)
        return reply

    async def outcome(self, reply: asyncio.Future[pb.Reply], timeout: float) -> pb.Reply | None:
        """Waits through failovers. None: the time is up, or the session has ended or may have expired."""
        news = asyncio.Event()

        def wake(_: object) -> None:
            news.set()

        reply.add_done_callback(wake)
        self.listeners.append(wake)
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    while not reply.done() and self.state in (State.CONNECTED, State.SUSPENDED):
                        await news.wait()
                        news.clear()
        finally:
            self.listeners.remove(wake)
        return reply.result() if reply.done() and reply.exception() is None else None

    async def restart(self) -> None:
        """After the program has cancelled all tasks of the loop."""
        for task in self._tasks:
            task.cancel()
        await asyncio.wait(self._tasks)
        if self._end is None:
            self._detach(visibly=False)
            self._tasks = self._start_tasks()

    async def close(self, timeout: float) -> None:
        """Without a reply in time, the session is left to expire."""
        self._closing = True
        self._lose()
        try:
            if self.id != 0 and timeout > 0:
                with contextlib.suppress(errors.SynodError):
                    await self.submit(pb.Request(close_session=pb.CloseSession()), True, timeout)
        finally:
            self._finish(State.CLOSED, errors.ConnectionClosedError("the client is closed"))
        await asyncio.wait(self._tasks)
        if self._link is not None:
            await self._link.close()

    def _start_tasks(self) -> list[asyncio.Task[None]]:
        tasks = [asyncio.create_task(self._run()), asyncio.create_task(self._keep_time())]
        for task in tasks:
            task.add_done_callback(self._on_task_end)
        return tasks

    def _on_task_end(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()) is not None:
            self._finish(State.CLOSED, errors.ConnectionClosedError(f"the client has failed with {error!r}; make a new one"))

    def _set_state(self, state: State) -> None:
        if state is not self.state:
            self.state = state
            for listener in list(self.listeners):
                listener(state)

    def _lose(self) -> None:
        self._lost_at = 0
        if self.state in (State.CONNECTED, State.SUSPENDED):
            self._set_state(State.LOST)

    def _finish(self, state: State, error: errors.SynodError) -> None:
        if self._end is not None:
            return
        self._end, self._lost_at = error, 0
        process.current.resuming.discard(self)
        for task in self._tasks:
            task.cancel()
        for pending in (*self._in_flight, *self._unsent):
            if not pending.reply.done():
                pending.reply.set_exception(type(error)(str(error), may_have_happened=pending.write and pending.sent))
        self._set_state(state)

    async def _keep_time(self) -> None:
        while True:
            await asyncio.sleep(min(_TICK_SECONDS, self.timeout / 12))
            if not self.holds():
                self._lose()
            moment = now()
            for pending in (*self._in_flight, *self._unsent):
                if pending.deadline <= moment and not pending.reply.done():
                    pending.reply.set_exception(errors.OperationTimeoutError(
                        f"no reply within request_timeout ({self.failures()})", may_have_happened=pending.write and pending.sent))
            # A write that was sent keeps its place: no sequence number may be skipped.
            self._unsent = deque(pending for pending in self._unsent if (pending.sent and pending.write) or not pending.reply.done())
            if moment >= self._ping_due:
                self._wake_writer.set()

    # ---- connections ----

    async def _run(self) -> None:
        forked = False
        while self._end is None:
            if not forked:
                address = await self._rotation.next()
            elif self.holds():
                process.current.resuming.add(self)
            self._link = None
            try:
                self._link = await self._servers.connect(address)
                self._set_lost_at(self._lost_at)
                stream = self._link.session_stream()
                await self._attach(stream)
                self._failures.pop(address, None)
                await self._serve(stream)
            except (ConnectionError, TimeoutError) as error:
                if not (forked := self._link is not None and self._link.closed_for_fork):
                    self._failures[address] = str(error) or "timed out while connecting"
                if isinstance(error, StreamError):
                    self._judge(error.code, str(error))
            finally:
                if self._link is not None:
                    await self._link.close()
            if not forked:
                process.current.resuming.discard(self)
            self._detach(visibly=not forked)

    def _set_lost_at(self, moment: float) -> None:
        self._lost_at = moment
        if self._link is not None:
            self._link.spare_until = time.monotonic() + moment - now() - self.timeout / 6

    def _judge(self, code: grpc.StatusCode, text: str) -> None:
        if code is grpc.StatusCode.UNAUTHENTICATED and (self.id == 0 or text.startswith("authentication required")):
            self._finish(State.CLOSED, errors.AuthFailedError(f"{text}; check auth_data and the certificate"))
        elif code is grpc.StatusCode.UNAUTHENTICATED:
            self._finish(State.EXPIRED, errors.SessionExpiredError(f"session {self.id:#x}: {errors.SessionExpiredError.__doc__}"))
        elif code is grpc.StatusCode.INVALID_ARGUMENT or text.startswith("Received message larger than max"):
            self._finish(State.CLOSED, errors.ConnectionClosedError(f"the server refused the session's messages: {text}"))

    async def _attach(self, stream: Stream) -> None:
        sent_at = now()
        connect = pb.Connect(session_id=self.id, password=self._password, timeout_ms=round(1000 * self.timeout), last_zxid=self.last_zxid,
                             confirmed_below=self._confirmed_below, credentials=self._servers.credentials)
        # An attach is a write, which may be slow on every server, so the limit doubles after each round of timeouts (S6).
        rounds = min(self._attach_timeouts // len(self._servers.addresses), 4)
        limit = min(_ATTACH_SECONDS * (1 << rounds), self.timeout / 3 + 0.2)
        try:
            async with asyncio.timeout(limit if self.id != 0 else max(limit, _ATTACH_SECONDS)):
                await stream.write(pb.ClientMessage(connect=connect))
                message = await stream.read()
        except TimeoutError:
            self._attach_timeouts += 1
            raise
        self._attach_timeouts = 0
        connected = message.connected
        self.timeout = connected.timeout_ms / 1000
        if self.id == 0:
            self._set_lost_at(sent_at + self.timeout * 2 / 3)  # creating a session counts as a ping; resuming it does not
        self.id, self._password, self._window = connected.session_id, connected.password, max(connected.max_outstanding, 1)
        self._request_bytes_max = max(_REQUEST_BYTES_MAX, connected.max_data_bytes + (64 << 10))
        self.last_zxid = max(self.last_zxid, connected.zxid)
        self._heard_at = self._ping_due = now()
        if self.holds():
            self._set_state(State.CONNECTED)

    async def _serve(self, stream: Stream) -> None:
        tasks = [asyncio.create_task(work) for work in (self._receive(stream), self._notice_silence(stream.link), self._send(stream))]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            next(task for task in tasks if task in done).result()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def _detach(self, visibly: bool) -> None:
        # A read for which nobody waits is not sent again: if its reply is too much for the link, it would hold up all others.
        self._unsent.extendleft(pending for pending in reversed(self._in_flight) if pending.write or not pending.reply.done())
        self._in_flight.clear()
        self._in_flight_bytes = 0
        self._pings.clear()
        if visibly and self.state is State.CONNECTED:
            self._set_state(State.SUSPENDED)
        for path in list(self._watches):
            self._fire(path)

    async def _notice_silence(self, link: Link) -> None:
        """A paused or unreachable server does not end its streams. An idle one is kept waiting for a ping."""
        waiting_since, moved_at = math.inf, 0.0
        while True:
            await asyncio.sleep(_TICK_SECONDS)
            waiting_since = min(waiting_since, now()) if self._in_flight or self._pings else math.inf
            silent = now() - max(waiting_since, self._heard_at, moved_at)
            unconfirmed = now() - max(self._pings[0][1], moved_at) if self._pings else 0
            stalled = silent > min(2 ** min(self._stalls, 4), self.timeout / 3)
            if not stalled and unconfirmed <= self.timeout / 2:
                continue
            quiet = link.quiet_seconds()
            if quiet is not None and quiet < silent - _TICK_SECONDS / 2:  # a message is on its way
                moved_at = now() - quiet
            elif max(silent, unconfirmed) > self._time_for_unseen_transfer(blind=quiet is None):
                for pending in self._in_flight:
                    pending.stalls += 1
                if not stalled:
                    raise ConnectionError("the server does not answer pings, so it has no quorum")
                self._stalls += 1
                raise ConnectionError("the server stopped responding")

    def _time_for_unseen_transfer(self, blind: bool) -> float:
        """A proxy may take a large request at once and pass it on slowly, so each attempt gets twice the time of the last."""
        bulky = self._in_flight_bytes > _BULKY_BYTES
        stalls = max((pending.stalls for pending in self._in_flight), default=0)
        return min(2.0 ** min(stalls + 1, 20), self.timeout) if stalls > 0 and (bulky or blind) else 0

    # ---- messages ----

    async def _send(self, stream: Stream) -> None:
        while True:
            self._wake_writer.clear()
            message, size = pb.ClientMessage(confirmed_below=self._confirmed_below), 0
            while self._unsent and len(self._in_flight) < self._window and size < _BATCH_BYTES and self._in_flight_bytes < _WINDOW_BYTES:
                pending = self._unsent.popleft()
                if not pending.sent and not self._number(pending):
                    continue
                self._in_flight.append(pending)
                message.requests.append(pending.request)
                pending.size = pending.request.ByteSize()
                size += pending.size
                self._in_flight_bytes += pending.size
            if (moment := now()) >= self._ping_due:
                message.ping, self._next_id = self._next_id, self._next_id + 1
                self._pings.append((message.ping, moment))
                self._ping_due = moment + self.timeout / 6
            if size > 0 or message.ping:
                await stream.write(message)
            else:
                await self._wake_writer.wait()

    def _number(self, pending: _Pending) -> bool:
        """False: the request was cancelled or timed out before it was sent."""
        if pending.reply.done():
            return False
        pending.request.id, self._next_id = self._next_id, self._next_id + 1
        if pending.write:
            pending.request.sequence, self._next_sequence = self._next_sequence, self._next_sequence + 1
        pending.sent = True
        return True

    async def _receive(self, stream: Stream) -> None:
        while True:
            message = await stream.read()
            # First: a process that was paused must not keep its locks because of what it reads now.
            if not self.holds():
                self._lose()
            self._heard_at = now()
            self._rotation.succeeded()
            for item in message.items:
                if item.HasField("reply"):
                    self._on_reply(item.reply)
                elif item.HasField("pong"):
                    self._on_pong(item.pong)
                elif item.HasField("event"):
                    self.last_zxid = max(self.last_zxid, item.event.zxid)
                    self._fire(item.event.path)
            if self._unsent:
                self._wake_writer.set()

    def _on_reply(self, reply: pb.Reply) -> None:
        if not self._in_flight or self._in_flight[0].request.id != reply.id:
            raise ConnectionError("the server sent a reply out of order")
        pending = self._in_flight.popleft()
        self._in_flight_bytes -= pending.size
        self.last_zxid = max(self.last_zxid, reply.zxid)
        if pending.write:
            self._confirmed_below = pending.request.sequence + 1
        if pending.on_change is not None and (reply.error == pb.OK or (reply.error == pb.NO_NODE and pending.request.HasField("exists"))):
            read = getattr(pending.request, pending.request.WhichOneof("operation") or "")
            self._watches.setdefault(read.path, set()).add(pending.on_change)
        if not pending.reply.done():
            pending.reply.set_result(reply)

    def _on_pong(self, pong: pb.Pong) -> None:
        self.last_zxid = max(self.last_zxid, pong.zxid)
        while self._pings and self._pings[0][0] <= pong.ping:
            self._set_lost_at(max(self._lost_at, self._pings.popleft()[1] + self.timeout * 2 / 3))
            self._stalls = 0
        process.current.resuming.discard(self)
        if self.holds():
            self._set_state(State.CONNECTED)

    def _fire(self, path: str) -> None:
        for on_change in self._watches.pop(path, ()):
            on_change()
