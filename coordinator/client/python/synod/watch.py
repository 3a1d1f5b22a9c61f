"""A watch as an iterator over a Watch stream, which resumes at its cursor on any server."""
import asyncio
import weakref
from collections import deque
from typing import Any

import grpc

from . import errors
from .servers import Rotation, Servers, true_cancellation
from .v1 import coordination_pb2 as pb
from .values import Cursor, Event, EventType, data_of, stat_of

_PROGRESS_MS = 1000
_SILENCE_SECONDS = 3 * _PROGRESS_MS / 1000
_FINAL_ERRORS = {grpc.StatusCode.OUT_OF_RANGE: errors.EventsLostError, grpc.StatusCode.INVALID_ARGUMENT: errors.BadArgumentsError,
                 grpc.StatusCode.UNAUTHENTICATED: errors.AuthFailedError}


class WatchChannels:
    """What a client's watches share: one connection to each server, and the highest zxid that they have delivered."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.delivered_zxid = 0
        self.closed = False
        self._current: dict[str, grpc.aio.Channel] = {}
        self._open: list[grpc.aio.Channel] = []  # also those that have failed a watch, until no other uses them
        self._calls: weakref.WeakKeyDictionary[Any, grpc.aio.Channel] = weakref.WeakKeyDictionary()

    async def call(self, address: str, request: pb.WatchRequest) -> Any:
        """Raises ConnectionError."""
        while unused := [channel for channel in self._open if channel not in (*self._current.values(), *self._calls.values())]:
            self._open.remove(unused[0])
            await unused[0].close()
        if address not in self._current:
            await self.servers.look_up(address)
        if self.closed:
            raise ConnectionError("the client is closed")
        if address not in self._current:
            self._current[address] = self.servers.channel(address)
            self._open.append(self._current[address])
        channel = self._current[address]
        call = channel.unary_stream("/synod.v1.Coordination/Watch", pb.WatchRequest.SerializeToString, pb.WatchResponse.FromString)(request)
        self._calls[call] = channel
        return call

    def hang_up(self, call: Any, failed: bool) -> None:
        """After a failure the next call makes a new connection, to the next address of the name."""
        call.cancel()
        channel = self._calls.pop(call)
        if failed:
            self._current = {address: other for address, other in self._current.items() if other is not channel}

    async def close(self) -> None:
        self.closed = True
        while self._open:
            await self._open.pop().close()


class AsyncWatch:
    """Yields every event once and in order, until it or its client is closed. It needs no session, and waits out any outage.

    Cancelling a wait loses nothing. One task at a time may iterate. Raises EventsLostError if it has fallen behind the servers' history.
    """

    def __init__(self, channels: WatchChannels, request: pb.WatchRequest, after: Cursor) -> None:
        self.cursor = after  # all events up to here were yielded; a later watch can continue from it
        self._channels = channels
        self._request = request
        self._request.progress_ms = _PROGRESS_MS
        self._rotation = Rotation(channels.servers.addresses)
        self._received = after
        self._events: deque[pb.WatchStreamEvent] = deque()
        self._call: Any = None
        self._receiving: asyncio.Task[None] | None = None  # outlasts a cancelled wait, which is no failure of the server
        self._closed = False

    def close(self) -> None:
        self._closed = True
        self._hang_up(failed=False)

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        while not (self._closed or self._channels.closed):
            if self._events:
                return self._deliver(self._events.popleft())
            self.cursor = self._received
            if self._receiving is None:
                self._receiving = asyncio.create_task(self._receive())
                self._receiving.add_done_callback(lambda task: task.cancelled() or task.exception())
            if not self._receiving.done():
                await asyncio.wait([self._receiving])
            done, self._receiving = self._receiving, None
            done.result()
        raise StopAsyncIteration

    async def __aenter__(self) -> "AsyncWatch":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def _deliver(self, event: pb.WatchStreamEvent) -> Event:
        self.cursor = Cursor(event.zxid, event.ordinal)
        self._channels.delivered_zxid = max(self._channels.delivered_zxid, event.zxid)
        return Event(EventType(event.type), self._channels.servers.strip_chroot(event.path), self.cursor, data_of(event),
                     stat_of(event.stat) if event.HasField("stat") else None)

    async def _receive(self) -> None:
        if self._call is None:
            address = await self._rotation.next()
            if self._closed or self._channels.closed:
                return
            self._request.after.zxid, self._request.after.ordinal = self._received
            try:
                self._call = await self._channels.call(address, pb.WatchRequest.FromString(self._request.SerializeToString()))
            except ConnectionError:
                return
            if self._closed:
                return self._hang_up(failed=False)
        try:
            async with asyncio.timeout(_SILENCE_SECONDS):
                with true_cancellation():
                    response = await self._call.read()
        except (TimeoutError, ConnectionError):
            return self._hang_up()
        except grpc.aio.AioRpcError as error:
            self._hang_up(failed=error.code() not in _FINAL_ERRORS)
            if kind := _FINAL_ERRORS.get(error.code()):
                path = self._channels.servers.strip_chroot(self._request.path)
                raise kind(f"the watch of {path!r}: {kind.__doc__} ({error.details()})") from None
            return
        if response is grpc.aio.EOF:
            self._hang_up()
        elif not response.HasField("oldest"):
            cursor = Cursor(response.cursor.zxid, response.cursor.ordinal)
            if cursor > self._received:
                self._rotation.succeeded()
            self._events.extend(response.events)
            self._received = max(self._received, cursor)

    def _hang_up(self, failed: bool = True) -> None:
        if self._call is not None:
            self._channels.hang_up(self._call, failed)
        self._call = None
