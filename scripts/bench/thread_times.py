"""The processor time of each thread of some servers, from /proc."""
import os
import time
from dataclasses import dataclass

from machine import BenchError

SAMPLE_SECONDS = 0.2
# Linux cuts the name of a thread to 15 characters.
COMPILER_THREADS = ("C1 CompilerThre", "C2 CompilerThre")


@dataclass(frozen=True)
class Sample:
    taken: float
    total_ns: int
    threads: dict[tuple[int, int], tuple[str, int]]  # by process and thread id: the name and the nanoseconds


@dataclass(frozen=True)
class Usage:
    """Seconds between two samples, without the JVM's compiler threads."""
    elapsed: float
    total: float
    busiest: float
    busiest_name: str
    busiest_id: int
    loop: float  # the busiest main thread


@dataclass(frozen=True)
class Measurement:
    units: float  # operations, events or megabytes
    rate: float
    usage: Usage
    p99_ms: float | None = None
    batch: float | None = None  # writes in an entry of Synod's log, or in a flush of ZooKeeper's


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def process_nanoseconds(pid: int) -> int:
    """Reads the clock that clock_getcpuclockid(3) returns. It includes the threads that have ended."""
    return time.clock_gettime_ns(~pid << 3 | 2)


def thread_nanoseconds(directory: str) -> int:
    try:
        return int(read(f"{directory}/schedstat").split()[0])
    except FileNotFoundError:  # a kernel without CONFIG_SCHED_INFO
        fields = read(f"{directory}/stat").rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) * 10**9 // os.sysconf("SC_CLK_TCK")


class Meter:
    """A thread that ends keeps the time of its last sample, so take one every SAMPLE_SECONDS."""

    def __init__(self, pids: list[int]) -> None:
        self._pids = pids
        self._threads: dict[tuple[int, int], tuple[str, int]] = {}

    def sample(self) -> Sample:
        taken, total = time.monotonic(), 0
        for pid in self._pids:
            try:
                total += process_nanoseconds(pid)
                tids = os.listdir(f"/proc/{pid}/task")
            except OSError:
                raise BenchError(f"server process {pid} has ended") from None
            for tid in tids:
                directory = f"/proc/{pid}/task/{tid}"
                try:
                    self._threads[pid, int(tid)] = read(f"{directory}/comm").strip(), thread_nanoseconds(directory)
                except (FileNotFoundError, ProcessLookupError):
                    continue  # it ended after the listing
        return Sample(taken, total, dict(self._threads))


def usage(first: Sample, last: Sample) -> Usage:
    spent = {key: (now - first.threads.get(key, ("", 0))[1]) / 1e9 for key, (_, now) in last.threads.items()}
    compiling = sum(spent.pop(key) for key, (name, _) in last.threads.items() if name in COMPILER_THREADS)
    busiest = max(spent, key=spent.__getitem__)
    name = "main thread" if busiest[0] == busiest[1] else last.threads[busiest][0]
    return Usage(elapsed=last.taken - first.taken, total=(last.total_ns - first.total_ns) / 1e9 - compiling, busiest=spent[busiest],
                 busiest_name=name, busiest_id=busiest[1], loop=max(seconds for (pid, tid), seconds in spent.items() if pid == tid))
