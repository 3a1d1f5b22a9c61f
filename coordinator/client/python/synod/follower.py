"""What views and registrations share: a task that looks at a znode after each change, through failovers and new sessions."""
import abc
import asyncio
import contextlib
import logging
from collections.abc import Callable

from . import errors, process
from .session import Session, State
from .v1 import coordination_pb2 as pb

_RETRY_SECONDS = 1.0
_log = logging.getLogger("synod")


class Follower(abc.ABC):
    def __init__(self, session: Callable[[], Session], subject: str, full_path: str) -> None:
        self.failure: errors.SynodError | None = None  # why the last attempt failed; it is repeated until the client is closed
        self._current_session = session
        self._subject, self._full_path = subject, full_path
        self._process = process.current
        self._session = session()
        self._in_step = False
        self._changed = asyncio.Event()
        self._looked = asyncio.Event()
        self._task = asyncio.create_task(self._follow())

    @abc.abstractmethod
    async def _look(self, changed: bool) -> None:
        """Brings it in step with the znode, and leaves a watch. Without `changed`, the watches of the last call are still set."""

    def _is_in_step(self) -> bool:
        session = self._session
        return self._process is process.current and self._in_step and session.state is State.CONNECTED and session.holds()

    async def _settle(self, timeout: float, passing: Callable[[], bool] = lambda: False) -> None:
        """Waits until it is in step. Raises the failure at once, unless that is `passing`."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while not self._in_step and not self._task.done() and (self.failure is None or passing()):
                    self._looked.clear()
                    await self._looked.wait()
        if not self._in_step:
            raise self.failure or errors.OperationTimeoutError(f"{self._subject}: no reply within {timeout} s ({self._session.failures()})")

    def _stop(self) -> None:
        self._in_step = False
        self._task.cancel()

    async def _watch(self, request: pb.Request) -> pb.Reply | None:
        """For a read that sets a watch. None: the znode does not exist."""
        reply = await self._session.submit(request, False, on_change=self._changed.set)
        if reply.error not in (pb.OK, pb.NO_NODE):
            raise errors.error_of(reply, self._full_path)
        return None if reply.error else reply

    async def _watch_stat(self) -> pb.Stat | None:
        reply = await self._watch(pb.Request(exists=pb.Exists(path=self._full_path, watch=True)))
        return None if reply is None else reply.stat

    def _on_state(self, _: State) -> None:
        self._in_step = False
        self._changed.set()

    async def _follow(self) -> None:
        try:
            while True:
                session = self._session = self._current_session()
                session.listeners.append(self._on_state)
                try:
                    await self._follow_on(session)
                finally:
                    session.listeners.remove(self._on_state)
                    session.forget(self._changed.set)
                if session.state is State.CLOSED:
                    session.raise_if_ended()
        except errors.SynodError as error:
            self.failure = error
        except Exception as error:
            self.failure = errors.SynodError(f"{self._subject} has failed with {error!r}; check its arguments")
        finally:
            self._in_step = False
            self._looked.set()

    async def _follow_on(self, session: Session) -> None:
        while not session.ended:
            changed = self._changed.is_set() or not self._in_step
            self._changed.clear()
            try:
                await self._look(changed)
                self._in_step, self.failure = True, None
            except (errors.SessionExpiredError, errors.ConnectionClosedError, errors.ConnectionLoss):
                self._in_step = False
            except errors.SynodError as error:
                if str(error) != str(self.failure):
                    _log.warning("%s: %s", self._subject, error)
                self._in_step, self.failure = False, error
            self._looked.set()
            # It also looks without an event, because the server sends none to a client that may no longer read the znode.
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(session.timeout if self._in_step else _RETRY_SECONDS):
                    await self._changed.wait()
