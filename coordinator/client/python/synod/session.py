"""One session, from its creation to its end: failover, pings, and the numbering that makes writes exactly-once (docs/api.md)."""
import asyncio
import contextlib
import enum
import math
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import grpc

from . import errors
from .servers import Rotation, Servers, true_cancellation
from .v1 import coordination_pb2 as pb

_BATCH_BYTES = 256 << 10
_REQUEST_BYTES_MAX = 3_500_000  # a request that the transport refuses would end every stream that carries it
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


class Session:
    """All methods but `holds` belong to the event loop."""

    def __init__(self, servers: Servers, timeout: float, last_zxid: int) -> None:
        self.id = 0
        self.state = State.CONNECTING
        self.listeners: list[Callable[[State], None]] = []
        self.last_zxid = last_zxid
        self._servers = servers
        self._timeout = timeout
        self._password = b""
        self._window = 1
        self._request_bytes_max = _REQUEST_BYTES_MAX
        self._end: errors.SynodError | None = None
        self._failures: dict[str, str] = {}  # the last one of each server
        self._rotation = Rotation(servers.addresses)
        self._unsent: deque[_Pending] = deque()
        self._in_flight: deque[_Pending] = deque()
        self._next_id = self._next_sequence = self._confirmed_below = 1
        self._watches: dict[str, set[Callable[[], None]]] = {}
        self._pings: deque[tuple[int, float]] = deque()  # unanswered, with the time of sending
        self._ping_due = self._heard_at = self._lost_at = 0.0
        self._stalls = 0  # in a row
        self._wake_writer = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        self._tasks = [asyncio.create_task(self._run()), asyncio.create_task(self._keep_time())]

    def holds(self) -> bool:
        """Whether the session has certainly not expired."""
        return now() < self._lost_at

    def forget(self, on_change: Callable[[], None]) -> None:
        for callbacks in self._watches.values():
            callbacks.discard(on_change)

    def failures(self) -> str:
        return "; ".join(f"{address}: {why}" for address, why in self._failures.items()) or "no server has failed"

    def submit(self, request: pb.Request, write: bool, timeout: float = math.inf,
               on_change: Callable[[], None] | None = None) -> asyncio.Future[pb.Reply]:
        """`on_change` is for a get_data with a watch. It is also called when the connection ends, which drops the watch."""
        if self._end is not None:
            raise type(self._end)(str(self._end))
        if (size := request.ByteSize()) > self._request_bytes_max:
            raise errors.TooLargeError(f"the request has {size} bytes; send at most {self._request_bytes_max}")
        pending = _Pending(request, write, self._loop.create_future(), now() + timeout, on_change)
        self._unsent.append(pending)
        self._wake_writer.set()
        return pending.reply

    async def close(self, timeout: float) -> None:
        """Without a reply in time, the session is left to expire."""
        self._lose()
        try:
            if self.id != 0:
                with contextlib.suppress(errors.SynodError):
                    await self.submit(pb.Request(close_session=pb.CloseSession()), True, timeout)
        finally:
            self._finish(State.CLOSED, errors.ConnectionClosedError("the client is closed"))
        await asyncio.wait(self._tasks)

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
        for task in self._tasks:
            task.cancel()
        for pending in (*self._in_flight, *self._unsent):
            if not pending.reply.done():
                pending.reply.set_exception(type(error)(str(error), may_have_happened=pending.write and pending.sent))
        self._set_state(state)

    async def _keep_time(self) -> None:
        while True:
            await asyncio.sleep(min(_TICK_SECONDS, self._timeout / 12))
            if not self.holds():
                self._lose()
            moment = now()
            for pending in (*self._in_flight, *self._unsent):
                if pending.deadline <= moment and not pending.reply.done():
                    pending.reply.set_exception(errors.OperationTimeoutError(
                        f"no reply within request_timeout ({self.failures()})", may_have_happened=pending.write and pending.sent))
            # A request that was sent keeps its place: replies come in order, and no sequence number may be skipped.
            self._unsent = deque(pending for pending in self._unsent if pending.sent or not pending.reply.done())
            if moment >= self._ping_due:
                self._wake_writer.set()

    # ---- connections ----

    async def _run(self) -> None:
        while self._end is None:
            address = await self._rotation.next()
            try:
                await self._servers.look_up(address)
            except ConnectionError as error:
                self._failures[address] = str(error)
                continue
            channel = self._servers.channel(address)
            try:
                call = channel.stream_stream("/synod.v1.Coordination/Session", pb.ClientMessage.SerializeToString,
                                             pb.ServerMessage.FromString)()
                await self._attach(call)
                self._failures.pop(address, None)
                await self._serve(call)
            except grpc.aio.AioRpcError as error:
                self._failures[address] = error.details() or error.code().name
                self._judge(error.code(), self._failures[address])
            except (ConnectionError, TimeoutError) as error:
                self._failures[address] = str(error) or "timed out while connecting"
            finally:
                await channel.close()
            self._detach()

    def _judge(self, code: grpc.StatusCode, text: str) -> None:
        if code is grpc.StatusCode.UNAUTHENTICATED and (self.id == 0 or text.startswith("authentication required")):
            self._finish(State.CLOSED, errors.AuthFailedError(f"{text}; check auth_data and the certificate"))
        elif code is grpc.StatusCode.UNAUTHENTICATED:
            self._finish(State.EXPIRED, errors.SessionExpiredError(f"session {self.id:#x}: {errors.SessionExpiredError.__doc__}"))
        elif code is grpc.StatusCode.INVALID_ARGUMENT or text.startswith("Received message larger than max"):
            self._finish(State.CLOSED, errors.ConnectionClosedError(f"the server refused the session's messages: {text}"))

    async def _attach(self, call: Any) -> None:
        sent_at = now()
        connect = pb.Connect(session_id=self.id, password=self._password, timeout_ms=round(1000 * self._timeout), last_zxid=self.last_zxid,
                             confirmed_below=self._confirmed_below, credentials=self._servers.credentials)
        async with asyncio.timeout(min(_ATTACH_SECONDS, self._timeout / 3 + 0.2) if self.id != 0 else _ATTACH_SECONDS):
            await _write(call, pb.ClientMessage(connect=connect))
            message = await _read(call)
        connected = message.connected
        self._timeout = connected.timeout_ms / 1000
        if self.id == 0:
            self._lost_at = sent_at + self._timeout * 2 / 3  # creating a session counts as a ping; resuming it does not
        self.id, self._password, self._window = connected.session_id, connected.password, max(connected.max_outstanding, 1)
        self._request_bytes_max = max(_REQUEST_BYTES_MAX, connected.max_data_bytes + (64 << 10))
        self.last_zxid = max(self.last_zxid, connected.zxid)
        self._heard_at = self._ping_due = now()
        if self.holds():
            self._set_state(State.CONNECTED)

    async def _serve(self, call: Any) -> None:
        tasks = [asyncio.create_task(work) for work in (self._receive(call), self._notice_silence(), self._send(call))]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            next(task for task in tasks if task in done).result()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def _detach(self) -> None:
        self._unsent.extendleft(reversed(self._in_flight))
        self._in_flight.clear()
        self._pings.clear()
        if self.state is State.CONNECTED:
            self._set_state(State.SUSPENDED)
        for path in list(self._watches):
            self._fire(path)

    async def _notice_silence(self) -> None:
        """A paused or unreachable server does not end its streams. An idle one is kept waiting for a ping."""
        waiting_since = math.inf
        while True:
            await asyncio.sleep(_TICK_SECONDS)
            waiting_since = min(waiting_since, now()) if self._in_flight or self._pings else math.inf
            if now() - max(waiting_since, self._heard_at) > min(2 ** min(self._stalls, 4), self._timeout / 3):
                self._stalls += 1
                raise ConnectionError("the server stopped responding")
            if self._pings and now() - self._pings[0][1] > self._timeout / 2:
                raise ConnectionError("the server does not answer pings, so it has no quorum")

    # ---- messages ----

    async def _send(self, call: Any) -> None:
        while True:
            self._wake_writer.clear()
            message, size = pb.ClientMessage(confirmed_below=self._confirmed_below), 0
            while self._unsent and len(self._in_flight) < self._window and size < _BATCH_BYTES:
                pending = self._unsent.popleft()
                if not pending.sent and not self._number(pending):
                    continue
                self._in_flight.append(pending)
                message.requests.append(pending.request)
                size += pending.request.ByteSize()
            if (moment := now()) >= self._ping_due:
                message.ping, self._next_id = self._next_id, self._next_id + 1
                self._pings.append((message.ping, moment))
                self._ping_due = moment + self._timeout / 6
            if size > 0 or message.ping:
                await _write(call, message)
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

    async def _receive(self, call: Any) -> None:
        while True:
            message = await _read(call)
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
        self.last_zxid = max(self.last_zxid, reply.zxid)
        if pending.write:
            self._confirmed_below = pending.request.sequence + 1
        if pending.on_change is not None and reply.error == pb.OK:
            self._watches.setdefault(pending.request.get_data.path, set()).add(pending.on_change)
        if not pending.reply.done():
            pending.reply.set_result(reply)

    def _on_pong(self, pong: pb.Pong) -> None:
        self.last_zxid = max(self.last_zxid, pong.zxid)
        while self._pings and self._pings[0][0] <= pong.ping:
            self._lost_at = max(self._lost_at, self._pings.popleft()[1] + self._timeout * 2 / 3)
            self._stalls = 0
        if self.holds():
            self._set_state(State.CONNECTED)

    def _fire(self, path: str) -> None:
        for on_change in self._watches.pop(path, ()):
            on_change()


async def _write(call: Any, message: pb.ClientMessage) -> None:
    """Why a stream has ended is for its reader to learn."""
    with contextlib.suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError, ConnectionError), true_cancellation():
        await call.write(message)


async def _read(call: Any) -> pb.ServerMessage:
    with true_cancellation():
        message: pb.ServerMessage = await call.read()
    if message is grpc.aio.EOF:
        raise ConnectionError("the server closed the stream")
    return message
