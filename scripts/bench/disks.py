"""Measures three brokers with two log directories each while a disk hangs or fails, and during routine work.
See docs/reference/benchmark_methods.md."""
import argparse
import contextlib
import json
import os
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import machine
from tls import print_table, run

from tests import BIN
from tests.harness import hosts, machines
from tests.harness.disk_cluster import BROKERS, TOPICS, DiskCluster
from tests.harness.loop_disk import LoopDisk
from tests.support import supervise

# These modules have no type annotations.
HOSTS: Any = hosts
MACHINE: Any = machine
MACHINES: Any = machines
SUPERVISE: Any = supervise

# The row's title, its fault, and the topics that broker 1 has on the disk. It leads a1.
FAULTS: dict[str, tuple[str, Callable[[LoopDisk], contextlib.AbstractContextManager[None]], list[str]]] = {
    "leader": ("the leader's disk hangs", LoopDisk.frozen, ["a1"]),
    "follower": ("a follower's disk hangs", LoopDisk.frozen, ["a2", "a3"]),
    "eio": ("a disk fails with EIO", LoopDisk.failed, ["a1", "a2", "a3"]),
    "readonly": ("a disk turns read-only", LoopDisk.read_only, ["a1", "a2", "a3"]),
}
ROWS = [*FAULTS, "restart", "move", "cold", "start"]
OLD = "old"  # the topic with the bulk of the data
BROKER_RESOURCE, SET, DELETE = 4, 0, 1  # of IncrementalAlterConfigs

Lines = list[list[str]]
# Works until the producer's run is done, and returns how many megabytes it has handled.
Work = Callable[[Future[Any]], float]


def spread(values: list[float], unit: str) -> str:
    return f"{statistics.median(values):.2f} {unit} ({min(values):.2f}..{max(values):.2f})"


class Row:
    """One row, on a cluster of its own."""

    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options = options
        self.cluster = DiskCluster(HOSTS.Site(directory), records_per_second=100)

    def measure(self, name: str) -> Lines:
        if name in FAULTS:
            with self.cluster.loop_disk() as disk, self.cluster.running():
                return self.fault(name, disk)
        with self.cluster.running():
            self.cluster.create({OLD: list(BROKERS) if name == "restart" else [1]})
            self.fill(self.options.megabytes)
            return {"restart": self.restart, "move": self.move, "cold": self.cold, "start": self.start}[name]()

    def fault(self, name: str, disk: LoopDisk) -> Lines:
        title, fault, affected = FAULTS[name]
        others = [topic for topic in TOPICS if topic not in affected]
        self.cluster.move(1, others, "b")
        self.cluster.wait_until_healthy()
        self.cluster.elect_preferred_leaders()
        self.cluster.wait_for_writes()
        began = time.monotonic()
        with fault(disk):
            time.sleep(self.options.fault_seconds)
            self.cluster.wait_for_writes()
        repaired = time.monotonic()
        self.cluster.wait_until_healthy()
        back = time.monotonic() - repaired
        self.cluster.wait_for_writes()
        return [[f"{title}: longest write gap of its partitions", self.gap(affected, began)],
                ["  of the other partitions", self.gap(others, began)], ["  in sync again after the disk's return", f"{back:.1f} s"]]

    def restart(self) -> Lines:
        megabytes, began = self.old_megabytes(), time.monotonic()
        for broker in BROKERS:
            self.cluster.restart_by_the_runbook(broker, wipe=broker == 2)
        took = time.monotonic() - began
        self.cluster.wait_for_writes()
        return [["a rolling restart, one broker wiped: longest write gap", self.gap(TOPICS, began)],
                [f"  duration, with {megabytes:,.0f} MB to copy", f"{took:.1f} s"]]

    def move(self) -> Lines:
        def back_and_forth(producer: Future[Any], throttle: int) -> float:
            self.throttle(throttle)
            moved = 0.0
            while not producer.done():
                target = "b" if self.cluster.is_in(1, OLD, "a") else "a"
                self.evict()
                self.cluster.move(1, [OLD], target)
                moved += self.old_megabytes()
            return moved

        before, limit = self.load(OLD, "consume")["megabytes"], self.options.throttle
        lines = self.latencies({f"during a move throttled to {limit} MB/s": lambda producer: back_and_forth(producer, limit),
                                "during a move with no throttle set": lambda producer: back_and_forth(producer, 0)})
        HOSTS.equal(self.load(OLD, "consume")["megabytes"], before, "megabytes in the moved partition")
        return lines

    def cold(self) -> Lines:
        def read(producer: Future[Any], cached: bool) -> float:
            megabytes = 0.0
            while not producer.done():
                if not cached:
                    self.evict()
                megabytes += self.load(OLD, "consume")["megabytes"]
            return megabytes

        return self.latencies({"beside a consumer that reads from the disk": lambda producer: read(producer, cached=False),
                               "beside one that reads from the page cache": lambda producer: read(producer, cached=True)})

    def start(self) -> Lines:
        host, lines = self.cluster.site.broker(1), []
        for factor in (1, 10):
            self.fill(factor * self.options.megabytes)
            megabytes, took = self.old_megabytes(), []
            for _ in range(self.options.rounds):
                host.stop(signal.SIGKILL)
                self.evict()
                began = time.monotonic()
                host.start().wait_ready()
                took.append(time.monotonic() - began)
                self.cluster.wait_until_healthy()
                HOSTS.equal(self.old_megabytes(), megabytes, "megabytes after the start")
            lines.append([f"ready after kill -9, with {megabytes:,.0f} MB", spread(took, "s")])
        return lines

    def latencies(self, works: dict[str, Work]) -> Lines:
        """A producer's p99 alone and beside each work, in alternating rounds."""
        def produce() -> Any:
            return self.load("timed", "produce", "--rate", self.options.rate, "--linger", 1, "--warm-up", 1.5,
                             "--seconds", self.options.seconds)["p99_ms"]

        self.cluster.create({"timed": list(BROKERS)})
        alone = []
        beside: dict[str, list[float]] = {title: [] for title in works}
        speeds: dict[str, list[float]] = {title: [] for title in works}
        with ThreadPoolExecutor(1) as pool:
            for _ in range(self.options.rounds):
                alone.append(produce())
                for title, work in works.items():
                    producer, began = pool.submit(produce), time.monotonic()
                    speeds[title].append(work(producer) / (time.monotonic() - began))
                    beside[title].append(producer.result())
        median = statistics.median
        return [[f"p99 of a producer of {self.options.rate:g} MB/s, alone", spread(alone, "ms")],
                *([f"  {title}", f"{spread(p99, 'ms')}, {median(p99) / median(alone):.1f} times; at {median(speeds[title]):,.0f} MB/s"]
                  for title, p99 in beside.items())]

    def gap(self, topics: Iterable[str], since: float) -> str:
        return f"{max(self.cluster.writers[topic].longest_silence(since) for topic in topics):.2f} s"

    def load(self, topic: str, *words: object) -> Any:
        return json.loads(run(BIN / "kafka_load", "--brokers", self.cluster.bootstrap, "--topic", topic, *words))

    def old_megabytes(self) -> float:
        return float(max(copy["partition_size"] for copy in self.cluster.copies(1, OLD).values())) / 1e6

    def fill(self, megabytes: int) -> None:
        while (missing := megabytes - self.old_megabytes()) > 0:
            self.load(OLD, "produce", "--warm-up", 0, "--seconds", 2, "--rate", missing / 2 + 1)

    def evict(self) -> None:
        """Drops broker 1's files of the old topic from the page cache."""
        files = [path for letter in "ab" for path in self.cluster.directory(1, letter).glob(f"{OLD}-0/*")]
        HOSTS.check(files, f"broker 1 has no files of {OLD}-0")
        for path in files:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                os.fdatasync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def throttle(self, megabytes_per_second: int) -> None:
        """0 removes the throttle."""
        setting = {"name": "replica.alter.log.dirs.io.max.bytes.per.second", "config_operation": SET if megabytes_per_second else DELETE,
                   "value": str(megabytes_per_second * 1_000_000)}
        resource = {"resource_type": BROKER_RESOURCE, "resource_name": "1", "configs": [setting]}
        response, = self.cluster.ask(1, "IncrementalAlterConfigs", resources=[resource])["responses"]
        HOSTS.equal(response["error_code"], 0, f"setting the throttle ({response['error_message']})")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh disks", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--data", default="run/bench", help="a directory on a disk")
    parser.add_argument("--rows", default=",".join(ROWS), type=lambda text: text.split(","), help="what to measure")
    parser.add_argument("--quick", action="store_true", help="one short round with little data")
    parser.add_argument("--fault-seconds", type=float, default=12, help="how long a fault lasts at least")
    parser.add_argument("--megabytes", type=int, default=300, help="of old data; the row `start` also takes ten times as much")
    parser.add_argument("--rounds", type=int, default=3, help="of each latency and start")
    parser.add_argument("--seconds", type=float, default=4, help="of a latency round")
    parser.add_argument("--rate", type=float, default=5, help="MB/s of the producer whose latency is measured")
    parser.add_argument("--throttle", type=int, default=50, help="MB/s of the throttled move")
    if parser.parse_args().quick:
        parser.set_defaults(fault_seconds=3, megabytes=20, rounds=1, seconds=2)
    options = parser.parse_args()
    options.data = os.path.realpath(options.data)
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no such row: {', '.join(sorted(unknown))}; choose from {', '.join(ROWS)}")
    for name in ("fault_seconds", "megabytes", "rounds", "seconds", "rate", "throttle"):
        if getattr(options, name) <= 0:
            parser.error(f"--{name.replace('_', '-')} is {getattr(options, name)}; it must be positive")
    if os.geteuid() != 0:
        parser.error("this benchmark mounts file systems; run it as root")
    return options


def main() -> None:
    options = parse()
    MACHINES.enter_namespace()
    SUPERVISE.ensure_supervised()
    with MACHINE.reserve(options.data):
        print(f"{os.cpu_count()} cores, data on {MACHINE.file_system(options.data)}; {MACHINE.idle_check():.0f} % busy before the run")
        table, began = [["what", "Synod"]], time.monotonic()
        for name in options.rows:
            directory = os.path.join(options.data, f"disks-{name}")
            shutil.rmtree(directory, ignore_errors=True)
            try:
                lines = Row(options, directory).measure(name)
            except (AssertionError, OSError) as error:
                raise machine.BenchError(f"{name}: {error}; see {directory}/*/log") from error
            shutil.rmtree(directory)
            print("\n".join(map(": ".join, lines)), flush=True)
            table += lines
        print_table(table)
        print(f"\nNo record was lost or doubled. {time.monotonic() - began:.0f} s")


if __name__ == "__main__":
    try:
        main()
    except machine.BenchError as failure:
        sys.exit(f"bench.sh: {failure}")
