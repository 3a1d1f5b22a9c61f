"""Calls the program's functions, plain or `async def`, so that they can neither stop the client nor fail unseen."""
import asyncio
import contextvars
import inspect
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future

from . import process

_FINISH_SECONDS = 1.0
_inside = contextvars.ContextVar("inside a callback", default=False)


class Callback:
    """Makes the calls of one function in order, one at a time. With `latest_only`, a call that still waits gives way to a newer one."""

    def __init__(self, function: Callable[..., object] | None, latest_only: bool = False) -> None:
        if function is not None and not callable(function):
            raise TypeError(f"the callback {function!r} cannot be called; pass the function itself")
        self._function = function
        self._calls: deque[tuple[object, ...]] = deque(maxlen=1 if latest_only else None)
        self._task: asyncio.Task[None] | None = None

    def __call__(self, *arguments: object) -> None:
        if self._function is not None and not process.current.exiting:
            self._calls.append(arguments)
            if self._task is None or self._task.done():
                self._task = asyncio.create_task(self._work(self._function))

    async def finish(self) -> None:
        """Gives the calls so far a moment to end, unless a callback is the one that would wait."""
        if self._task is not None and not self._task.done() and not _inside.get():
            await asyncio.wait([self._task], timeout=_FINISH_SECONDS)

    def drop_waiting_calls(self) -> None:
        self._calls.clear()

    async def _work(self, function: Callable[..., object]) -> None:
        _inside.set(True)
        while self._calls:
            try:
                if inspect.iscoroutine(result := function(*self._calls.popleft())):
                    await result
            except Exception as error:
                asyncio.get_running_loop().call_exception_handler({"message": "a callback of the Synod client failed", "exception": error})


def in_thread(function: Callable[..., object] | None) -> Callable[..., object] | None:
    """For blocking programs: each call gets a thread, where it may block and use the client."""
    if not callable(function):
        return function

    def work(done: Future[None], function: Callable[..., object], arguments: tuple[object, ...]) -> None:
        _inside.set(True)
        try:
            if inspect.iscoroutine(result := function(*arguments)):
                asyncio.run(result)
        except BaseException as error:
            done.set_exception(error if isinstance(error, Exception) else RuntimeError(f"{error!r} in a callback ends only its thread"))
        else:
            done.set_result(None)

    async def call(*arguments: object) -> None:
        done: Future[None] = Future()
        threading.Thread(target=work, args=(done, function, arguments), name="synod-callback", daemon=True).start()
        await asyncio.wrap_future(done)

    return call
