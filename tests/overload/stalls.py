"""Notices when the machine itself stalls, so that a test can tell that from a stall of the servers.

All servers of a test share one disk, so a majority does not hide its pauses. On a file system that is mounted with `discard`, deleting
any file of a few hundred megabytes holds up every sync for longer than an impatient client waits.
"""
import collections
import os
import tempfile
import threading
import time

NOTICED_SECONDS = 0.05
STALLED_SECONDS = 0.2


class MachineStalls:
    """Sleeps and syncs one byte in turn, and adds up for each second how long the slow turns took."""

    def __init__(self, directory):
        self._directory, self._end = directory, threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._lost = collections.Counter()

    def seconds(self):
        """The seconds since the start in which a stall began."""
        return sorted(second for second in self._lost if self._lost[second] + self._lost[second + 1] >= STALLED_SECONDS)

    def _run(self):
        begun = before = time.monotonic()
        with tempfile.TemporaryFile(dir=self._directory) as file:
            while not self._end.wait(0.02):
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
                now = time.monotonic()
                if now - before >= NOTICED_SECONDS:
                    self._lost[int(before - begun)] += now - before
                before = now

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._end.set()
        self._thread.join()
