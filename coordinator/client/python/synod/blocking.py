"""The same client for blocking code: the asyncio one, on a thread of its own."""
import asyncio
import functools
import threading
from collections.abc import Callable, Coroutine, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import errors
from .client import AsyncClient
from .lock import AsyncLock
from .servers import Tls
from .session import State
from .values import Cursor, Event
from .watch import AsyncWatch

_P = ParamSpec("_P")
_T = TypeVar("_T")


class _LoopThread:
    """One for the process, started by the first call. gRPC's asyncio layer works best with few loops."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="synod", daemon=True)
        self._thread.start()

    def run(self, work: Coroutine[Any, Any, _T]) -> _T:
        if threading.current_thread() is self._thread or not self._thread.is_alive():
            work.close()
            raise errors.ConnectionClosedError("a blocking client cannot be called from its own callbacks, or after a fork; "
                                               "use another thread, or the start method \"spawn\"")
        future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        finally:
            future.cancel()  # after KeyboardInterrupt


_loop_thread = functools.cache(_LoopThread)
_starting = threading.Lock()


def _run(work: Coroutine[Any, Any, _T]) -> _T:
    with _starting:
        thread = _loop_thread()
    return thread.run(work)


def _blocking(method: Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _T]]) -> Callable[Concatenate["Client", _P], _T]:
    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return _run(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


class Watch:
    """AsyncWatch for blocking code. One thread at a time may iterate, and any may close it."""

    def __init__(self, watch: AsyncWatch) -> None:
        self._watch = watch

    @property
    def cursor(self) -> Cursor:
        """All events up to here were returned."""
        return self._watch.cursor

    def get(self, timeout: float | None = None) -> Event | None:
        """The next event, or None after `timeout` seconds or once the watch is closed."""
        async def wait() -> Event | None:
            try:
                async with asyncio.timeout(timeout):
                    return await anext(self._watch, None)
            except TimeoutError:
                return None

        return _run(wait())

    def close(self) -> None:
        _run(self._watch.__aexit__())

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        if (event := self.get()) is None:
            raise StopIteration
        return event

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Lock:
    """AsyncLock for blocking code. Each thread needs its own."""

    def __init__(self, make: Callable[[Callable[[], None]], AsyncLock], on_loss: Callable[[], object] | None) -> None:
        self.lost = threading.Event()  # set when a grant ends without release()
        self._on_loss = on_loss
        self._lock = make(self._lose)

    @property
    def token(self) -> int:
        """Of the latest grant: greater than that of every earlier grant, to any client."""
        return self._lock.token

    @property
    def held(self) -> bool:
        """Reads the clock, so it is right in a process that has just woken from a pause."""
        return self._lock.held

    def acquire(self) -> int:
        """Waits for the lock, and returns the fencing token."""
        self.lost.clear()
        return _run(self._lock.acquire())

    def release(self) -> None:
        """Returns when the lock is free, or when the client is disconnected."""
        _run(self._lock._release_and_wait(self._lock.release()))

    def __enter__(self) -> "Lock":
        self.acquire()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _run(self._lock._release_and_wait(self._lock.__aexit__(kind)))

    def _lose(self) -> None:
        self.lost.set()
        if self._on_loss is not None:
            self._on_loss()


class Client:
    """AsyncClient for blocking code, with the same arguments and methods. Threads may share it.

    Callbacks run on the library's thread: they must not block, nor call the client.
    """

    def __init__(self, hosts: str = "127.0.0.1:2181", *, timeout: float = 10, request_timeout: float = 30, tls: Tls | None = None,
                 auth_data: Sequence[tuple[str, str | bytes]] = (), on_state: Callable[[State], object] | None = None) -> None:
        self._client = AsyncClient(hosts, timeout=timeout, request_timeout=request_timeout, tls=tls, auth_data=auth_data, on_state=on_state)

    @property
    def state(self) -> State:
        return self._client.state

    @property
    def session_id(self) -> int:
        return self._client.session_id

    start = _blocking(AsyncClient.start)
    close = _blocking(AsyncClient.close)
    create = _blocking(AsyncClient.create)
    ensure_path = _blocking(AsyncClient.ensure_path)
    set = _blocking(AsyncClient.set)
    set_acls = _blocking(AsyncClient.set_acls)
    delete = _blocking(AsyncClient.delete)
    multi = _blocking(AsyncClient.multi)
    transaction = _blocking(AsyncClient.transaction)
    get = _blocking(AsyncClient.get)
    get_many = _blocking(AsyncClient.get_many)
    exists = _blocking(AsyncClient.exists)
    get_children = _blocking(AsyncClient.get_children)
    list_children = _blocking(AsyncClient.list_children)
    get_acls = _blocking(AsyncClient.get_acls)
    count_descendants = _blocking(AsyncClient.count_descendants)
    get_ephemerals = _blocking(AsyncClient.get_ephemerals)
    who_am_i = _blocking(AsyncClient.who_am_i)
    sync = _blocking(AsyncClient.sync)
    leader = _blocking(AsyncClient.leader)

    def watch(self, path: str, *, recursive: bool = False, with_data: bool = False, after: Cursor | None = None) -> Watch:
        """See AsyncClient.watch."""
        return Watch(_run(self._client.watch(path, recursive=recursive, with_data=with_data, after=after)))

    def lock(self, path: str, value: bytes = b"", *, timeout: float | None = None, on_loss: Callable[[], object] | None = None) -> Lock:
        """See AsyncClient.lock."""
        return Lock(lambda lose: self._client.lock(path, value, timeout=timeout, on_loss=lose), on_loss)

    def election(self, path: str, value: bytes = b"", *, timeout: float | None = None, on_loss: Callable[[], object] | None = None) -> Lock:
        """See AsyncClient.election."""
        return Lock(lambda lose: self._client.election(path, value, timeout=timeout, on_loss=lose), on_loss)

    def __enter__(self) -> "Client":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
