"""Says at intervals what is running, so that a long build or suite is never silent. Thread-safe."""
import contextlib
import re
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path


class Progress:
    def __init__(self, say: Callable[[str], None]) -> None:
        self._say = say
        self._lock = threading.Lock()
        self._running: dict[str, tuple[float, Path | None]] = {}  # when each began, and the log of a build

    @contextlib.contextmanager
    def running(self, name: str, build_log: Path | None = None) -> Iterator[None]:
        with self._lock:
            self._running[name] = (time.monotonic(), build_log)
        try:
            yield
        finally:
            with self._lock:
                del self._running[name]

    @contextlib.contextmanager
    def reporting(self, seconds: float, count: Callable[[], str]) -> Iterator[None]:
        """`count` says how far the run is."""
        ended, started = threading.Event(), time.monotonic()

        def report() -> None:
            while not ended.wait(seconds):
                with self._lock:
                    steps = [f"{name} ({_state(began, log)})" for name, (began, log) in self._running.items()]
                self._say(f"...  {(time.monotonic() - started) / 60:.1f} min, {count()}; running: {', '.join(steps)}")

        thread = threading.Thread(target=report, daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()


def _state(began: float, build_log: Path | None) -> str:
    text = build_log.read_text(encoding="utf-8", errors="replace") if build_log and build_log.exists() else ""
    steps = re.findall(r"^\[(\d+)/(\d+)", text, re.M)
    return "step {} of {}".format(*steps[-1]) if steps else f"{time.monotonic() - began:.0f} s"
