"""An ephemeral znode that comes back."""
import asyncio
import contextlib
import dataclasses
from collections.abc import Awaitable, Callable
from typing import Self

from . import errors, process
from .follower import Follower
from .operations import Compare, Create, Delete, Operation, SetData, part_of_multi
from .session import Session
from .v1 import coordination_pb2 as pb


class AsyncRegistration(Follower):
    """Creates its znode again after an expiry or a deletion, until it is closed. It waits while another session has the znode."""

    def __init__(self, session: Callable[[], Session], create: Callable[[Create], Awaitable[object]], wanted: Create, full_path: str,
                 request_timeout: float) -> None:
        wanted.message(full_path)  # refuses bad arguments at once
        self.path = wanted.path
        self._create = create
        self._wanted = wanted
        self._written: Create | None = None
        self._request_timeout = request_timeout
        self._has_rival = False
        self._closed = False
        super().__init__(session, f"the registration of {wanted.path!r}", full_path)

    @property
    def registered(self) -> bool:
        """Whether the znode is known to exist, and to belong to this client's session. Any thread."""
        return self._is_in_step()

    async def set(self, value: bytes | None) -> None:
        """Replaces the data, now and whenever the znode is created again. After an error the client goes on trying."""
        process.check_owner(self._process, self._subject)
        if self._closed or self._task.done():
            raise errors.ConnectionClosedError(f"{self._subject} is closed; register again")
        wanted = dataclasses.replace(self._wanted, value=value)
        wanted.message(self._full_path)
        self._wanted, self._in_step, self.failure = wanted, False, None
        self._changed.set()
        try:
            await self._settle(self._request_timeout)
        except errors.OperationTimeoutError as error:
            raise errors.OperationTimeoutError(str(error), may_have_happened=True) from None

    async def close(self) -> None:
        """Deletes the znode, and waits for that as the release of a lock does."""
        if self._process is process.current and not self._closed:
            deleted = self._leave()
            if deleted is not None and (reply := await self._session.outcome(deleted, self._request_timeout)) and reply.error:
                raise errors.error_of(reply, self.path)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def _start(self, timeout: float | None) -> Self:
        try:
            await self._settle(timeout or self._request_timeout, passing=lambda: self._has_rival and timeout != 0)
        except BaseException:
            self._leave()
            raise
        return self

    def _leave(self) -> asyncio.Future[pb.Reply] | None:
        self._closed = True
        self._stop()
        if self._session.id == 0 or self._session.ended:
            return None
        return self._session.submit_unattended(self._if_own(Delete(self.path)))

    def _if_own(self, operation: Operation) -> pb.Request:
        own = Compare(self.path, "ephemeral_owner", "==", self._session.id).message(self._full_path)
        return pb.Request(txn=pb.Txn(compares=[own], then_operations=[part_of_multi(operation, self._full_path)]))

    async def _look(self, changed: bool) -> None:
        while True:
            stat, wanted = await self._watch_stat(), self._wanted
            self._has_rival = stat is not None and stat.ephemeral_owner not in (0, self._session.id)
            if stat is None:
                self._in_step, self._written = False, None
                with contextlib.suppress(errors.NodeExistsError):
                    await self._create(wanted)
                    self._written = wanted
            elif self._has_rival:
                raise errors.NodeExistsError(f"{self.path!r} belongs to session {stat.ephemeral_owner:#x}; "
                                             "wait until that has ended, or choose another path")
            elif stat.ephemeral_owner == 0:
                raise errors.NodeExistsError(f"{self.path!r} exists and is not ephemeral; delete it, or choose another path")
            elif self._written is wanted:
                return
            else:
                reply = await self._session.submit(self._if_own(SetData(self.path, wanted.value)), True)
                if reply.error:
                    raise errors.error_of(reply, self.path)
                self._written = wanted if reply.succeeded else None
