"""Runs generated requests against one server whose memory is capped. With --full it also measures what they cost the loop."""

import contextlib
import re
import resource
import sys
import threading
import time
from pathlib import Path

from tests.harness.hosts import check

FULL = "--full" in sys.argv
ONLY = "".join(word for word in sys.argv[1:] if word != "--full")
HOLD_MAX_MS = 100
MEMORY_CAP_BYTES = 2 << 30
PEAK_MAX_MB = 1024
CLOSED = "closed"


class Costs(contextlib.AbstractContextManager):
    """`ping` makes a round trip through the server's loop on a connection of its own."""

    def __init__(self, host, ping):
        self.host, self.ping, self.rows, self.hold, self.done = host, ping, [], 0, threading.Event()
        resource.prlimit(host.process.pid, resource.RLIMIT_DATA, (MEMORY_CAP_BYTES,) * 2)
        self.bystander = threading.Thread(target=self._watch, daemon=True)
        if FULL:
            self.bystander.start()

    def __exit__(self, failure, *_):
        self.done.set()
        if failure:
            return
        print(f"{len(self.rows)} requests, peak memory {self.peak_mb()} MB")
        if not FULL:
            return
        self.bystander.join()
        self.rows.sort(reverse=True)
        print("longest hold, and total, in ms of the loop's processor time")
        print("\n".join(f"{hold:6.0f} {total:6.0f}  {name}: {outcome}" for hold, total, name, outcome in self.rows[:60]))
        over = sum(row[0] > HOLD_MAX_MS for row in self.rows)
        check(over == 0, f"{over} requests held the loop for more than {HOLD_MAX_MS} ms")

    def loop_ms(self):
        pid = self.host.process.pid
        return int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text(encoding="ascii").split()[0]) / 1e6

    def peak_mb(self):
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.host.process.pid}/status").read_text(encoding="ascii"))[1]) >> 10

    def _watch(self):
        """What the loop computes while another client waits is an upper bound on its longest uninterrupted work."""
        while not self.done.wait(0.01):
            before = self.loop_ms()
            self.ping()
            self.hold = max(self.hold, self.loop_ms() - before)

    def _settle(self):
        """Work that follows the response belongs to the request too."""
        while True:
            before = self.loop_ms()
            time.sleep(0.04)
            if self.loop_ms() - before < 3:
                return

    def run(self, name, send):
        """The result of `send()`, or CLOSED. The server must survive it."""
        self.hold, before = 0, self.loop_ms() if FULL else 0
        try:
            outcome = send()
        except ConnectionError:
            outcome = CLOSED
        except TimeoutError as error:
            raise AssertionError(f"{name}: neither answered nor refused") from error
        if FULL:
            self._settle()
        else:
            with contextlib.suppress(ConnectionError):
                self.ping()
        check(self.host.running(), f"{name}: the server ended")
        check(self.peak_mb() < PEAK_MAX_MB, f"{name}: the server's memory rose to {self.peak_mb()} MB")
        self.rows.append((self.hold, self.loop_ms() - before if FULL else 0, name, str(outcome)))
        return outcome
