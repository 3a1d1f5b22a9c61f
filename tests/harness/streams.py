"""Clients of kafka_driver that go on while the test does something to the cluster, and what they have said so far."""
import subprocess
import threading
import time

from tests.harness.report import check, equal, eventually

END_SECONDS = 130


class Stream:
    """A process whose lines are read by a thread of its own; `lines` has (time, line). `program` is kafka_driver, as a list of words."""

    def __init__(self, program, brokers, *words):
        self.lines = []
        self.process = subprocess.Popen([*program, brokers, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.take(line.rstrip("\n"))

    def take(self, line):
        self.lines.append((time.monotonic(), line))

    def kill(self):
        self.process.kill()
        self.process.wait()
        self._reader.join()

    def finish(self):
        """Tells it to end, and returns when it has."""
        if self.process.poll() is None:
            self.process.stdin.close()
        self.process.wait(END_SECONDS)
        self._reader.join()


class Writer(Stream):
    """Writes numbers all the time (`write` of streams.h). `program` may be the Java client as well."""

    def __init__(self, program, brokers, topic, least, rate):
        self.acked, self.sent, self.failed, self._at = 0, None, [], [(time.monotonic(), 0)]
        super().__init__(program, brokers, "write", topic, least, rate)

    def take(self, line):
        what, rest = line.split(" ", 1)
        if what == "acked":
            self.acked = int(rest)
            self._at.append((time.monotonic(), self.acked))
        elif what == "sent":
            self.sent = int(rest)
        else:
            self.failed.append(line)

    def flows(self, count=1000, seconds=30.0):
        """Waits until `count` further messages were acknowledged: until then they flow, or flow again."""
        goal = self.acked + count
        eventually(lambda: self.acked >= goal or self.failed, f"{count} more acknowledged messages after {self.acked}", seconds)
        equal(self.failed, [], "what the producer gave up")

    def longest_silence(self, since):
        """Seconds without any acknowledgement, the longest since then."""
        times = [since, *(at for at, _ in self._at if at >= since), time.monotonic()]
        return max(later - earlier for earlier, later in zip(times, times[1:]))


class Follower(Stream):
    """Reads all partitions from the beginning on (`follow`); `seen` has the values of each, which stand at the offsets 0, 1, ..."""

    def __init__(self, program, brokers, topic, partitions):
        self.seen, self.sorrows, self.count = [[] for _ in range(partitions)], [], 0
        super().__init__(program, brokers, "follow", topic, partitions)

    def take(self, line):
        partition, offset, value = line.split(" ", 2)
        if partition == "error":
            self.sorrows.append(line)
            return
        values = self.seen[int(partition)]
        if int(offset) != len(values):
            self.sorrows.append(f"offset {offset} of partition {partition} came after {len(values) - 1}")
        values.append(int(value.split(" ")[0]))
        self.count += 1

    def flows(self, count=300, seconds=30.0):
        goal = self.count + count
        eventually(lambda: self.count >= goal, f"{count} more messages read after {self.count}; {self.sorrows[:3]}", seconds)


class Member(Stream):
    """A member of a group (`member`)."""

    def __init__(self, program, brokers, topic, group, session_timeout_ms, instance="", strategy=""):  # pylint: disable=too-many-arguments
        self.assigned, self.read, self.committed, self.committing, self.refused = set(), {}, {}, {}, []
        self.commits, self.rebalances = [], 0
        super().__init__(program, brokers, "member", topic, group, session_timeout_ms, instance, strategy)

    def take(self, line):
        super().take(line)
        what, _, rest = line.partition(" ")
        if what == "read":
            partition, offset = map(int, rest.split(" "))
            self.read.setdefault(partition, []).append(offset)
        elif what in ("committing", "committed"):
            offsets = {int(p): int(offset) for p, offset in (pair.split(":") for pair in rest.split(","))}
            (self.committing if what == "committing" else self.committed).update(offsets)
            if what == "committed":
                self.commits.append(time.monotonic())
        elif what == "refused":
            self.refused.append((time.monotonic(), rest))
        else:
            check(what in ("assigned", "revoked"), f"unknown words of a member: {line}")
            self.rebalances += 1
            self.assigned = {int(p) for p in rest.split(",") if p} if what == "assigned" else set()
