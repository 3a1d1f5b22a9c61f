"""Measures backups of three servers under write load: their duration, the latency of writes, and the servers' memory."""
import argparse
import json
import os
import statistics
import subprocess
import sys
import threading
import time
from dataclasses import dataclass
from typing import Any

import ensembles
import machine

WARMUP_SECONDS = 1.0
MB = 1 << 20


@dataclass
class Window:
    """One run of the load."""

    p99_ms: float
    writes_per_second: float
    peak_bytes: list[int]  # of each server
    backup_seconds: list[float]


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        ensemble_class: Any = ensembles.Synod
        self.ensemble = ensemble_class(os.path.abspath(options.data), options.port)
        self.ensemble.binaries = os.path.abspath(options.bin)
        self.file = os.path.join(self.ensemble.directory, "bench.backup")

    def command(self, *words: object) -> list[str]:
        servers = ",".join(f"127.0.0.1:{port}" for port in self.ensemble.ports)
        return [os.path.join(self.options.bin, "synod"), "--json", "--servers", servers, *map(str, words)]

    def synod(self, *words: object) -> Any:
        done = subprocess.run(self.command(*words), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise machine.BenchError(f"synod {words[0]} exited with {done.returncode}: {done.stderr}")
        return json.loads(done.stdout.splitlines()[0])

    def fill(self) -> int:
        """Creates at least the wanted number of znodes, in shrinking steps so that it does not create many more."""
        seconds = 0.1
        while (znodes := int(self.synod("ensemble", "status")["znodes"])) < self.options.znodes:
            run = self.synod("bench", "--op", "create", "--keep", "--warmup", 0, "--seconds", f"{seconds:.2f}")
            missing = self.options.znodes - znodes - run["operations"]
            seconds = min(5.0, max(0.1, missing / max(run["operations_per_second"], 1) / 2))
        return znodes

    def backup(self) -> float:
        tokens = [os.path.join(self.ensemble.server_directory(i), "data", "synod-admin.token") for i in range(ensembles.SERVERS)]
        began = time.monotonic()
        self.synod("backup", self.file, *(f"--auth-file={token}" for token in tokens))
        return time.monotonic() - began

    def start_seconds(self) -> float:
        """From the start of a killed follower until it serves."""
        follower = self.ensemble.roles().index("follower")
        self.ensemble.kill(follower)
        began = time.monotonic()
        self.ensemble.start(follower)
        ask: Any = ensembles.ask
        while "Mode: follower" not in ask(self.ensemble.ports[follower], "srvr"):
            if time.monotonic() - began > 120:
                raise machine.BenchError(f"the follower does not start; see {self.ensemble.server_directory(follower)}/log")
            time.sleep(0.005)
        return time.monotonic() - began

    def window(self, with_backups: bool) -> Window:
        """With backups, one follows another for the whole run, so that every measured write competes with one."""
        options, peaks, durations = self.options, [0] * ensembles.SERVERS, []
        words = ("bench", "--sessions", options.sessions, "--outstanding", options.outstanding, "--seconds", options.seconds)
        with subprocess.Popen(self.command(*words, "--warmup", WARMUP_SECONDS), stdout=subprocess.PIPE, text=True) as load:
            def sample() -> None:
                while load.poll() is None:
                    peaks[:] = [max(peak, self.ensemble.resident_bytes(i)) for i, peak in enumerate(peaks)]
                    time.sleep(0.02)

            sampler = threading.Thread(target=sample)
            sampler.start()
            time.sleep(WARMUP_SECONDS)
            while with_backups and load.poll() is None:
                seconds = self.backup()
                if load.poll() is None:
                    durations.append(seconds)
            output = load.communicate()[0]
            sampler.join()
        if load.returncode != 0:
            raise machine.BenchError(f"the load failed: {output}")
        if with_backups and not durations:
            raise machine.BenchError("no backup finished while the load ran; raise --seconds")
        result = json.loads(output)
        return Window(result["p99_us"] / 1000, result["operations_per_second"], peaks, durations)

    def run(self) -> None:
        self.ensemble.start_fresh()
        znodes = self.fill()
        start = statistics.median(self.start_seconds() for _ in range(3))
        rounds = [(self.window(False), self.window(True)) for _ in range(self.options.rounds)]
        backup = statistics.median(seconds for _, window in rounds for seconds in window.backup_seconds)
        p99 = [statistics.median(pair[i].p99_ms for pair in rounds) for i in (0, 1)]
        rate = [statistics.median(pair[i].writes_per_second for pair in rounds) for i in (0, 1)]
        memory = max(busy.peak_bytes[i] - idle.peak_bytes[i] for idle, busy in rounds for i in range(ensembles.SERVERS)) / MB
        print(f"{znodes:,} znodes, a file of {os.path.getsize(self.file) / MB:.0f} MB; "
              f"{rate[0]:,.0f} writes/s without backups, {rate[1]:,.0f} with")
        rows = [(f"backup {backup:.2f} s / server start {start:.2f} s", backup / start),
                (f"p99 of writes with backups {p99[1]:.2f} ms / without {p99[0]:.2f} ms", p99[1] / p99[0]),
                ("additional peak memory of a server, MB", memory)]
        for name, value in rows:
            print(f"{name:<64} {value:7.2f}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--bin", required=True, help="directory of the programs")
    parser.add_argument("--data", default="build/bench-backup", help="directory for the servers' data, on a disk")
    parser.add_argument("--port", type=int, default=23100, help="the first of 50 ports on loopback")
    parser.add_argument("--znodes", type=int, default=1_000_000, help="size of the tree")
    parser.add_argument("--rounds", type=int, default=3, help="pairs of runs, without and with backups")
    parser.add_argument("--seconds", type=float, default=10, help="length of a run")
    parser.add_argument("--sessions", type=int, default=12, help="sessions of the load")
    parser.add_argument("--outstanding", type=int, default=1, help="writes in flight for each session")
    options = parser.parse_args()
    benchmark = Benchmark(options)
    reserve: Any = machine.reserve
    try:
        with reserve(options.data):
            benchmark.run()
            return 0
    except machine.BenchError as error:
        print(f"backup benchmark: {error}", file=sys.stderr)
        return 2
    finally:
        benchmark.ensemble.stop()


if __name__ == "__main__":
    sys.exit(main())
