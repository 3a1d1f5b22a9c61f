"""Measures the rate of transactions and their cost in throughput. docs/benchmarks.md describes the method."""
import argparse
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import ensembles
import kafka_comparison
from kafka_comparison import Cluster, cell
from machine import BenchError

Load = Callable[..., dict[str, Any]]
# More than one loop can consume in a second.
INPUT_PER_SECOND = 5000
INPUT_BYTES = 100


def commit_rate(command: list[str], warm_up: float, seconds: float) -> float:
    """`command` is a copier of tests/interop/kafka, which prints each record that it has committed."""
    with tempfile.NamedTemporaryFile() as output, subprocess.Popen(command, stdout=output, preexec_fn=ensembles.die_with_parent) as process:
        def commits() -> int:
            if process.poll() is not None:
                raise BenchError(f"{command[0]} exited with {process.returncode}")
            return Path(output.name).stat().st_size // (INPUT_BYTES + 1)
        try:
            deadline = time.monotonic() + 120
            while commits() == 0:
                if time.monotonic() > deadline:
                    raise BenchError(f"{command[0]} committed no transaction in 120 s")
                time.sleep(0.05)
            time.sleep(warm_up)
            before, begun = commits(), time.monotonic()
            time.sleep(seconds)
            return (commits() - before) / (time.monotonic() - begun)
        finally:
            process.kill()


def measure_loops(cluster: Cluster, load: Load, clients: dict[str, list[str]], warm_up: float, seconds: float) -> dict[str, float]:
    """The first client's loop warms up the servers and itself."""
    kafka_comparison.start(cluster)
    load("topic", "--partitions", 1, topic="input")
    megabytes = (warm_up + seconds + 1) * INPUT_PER_SECOND * INPUT_BYTES / 1e6
    load("produce", "--bytes", INPUT_BYTES, "--rate", megabytes / 2, "--warm-up", 0, "--seconds", 2, topic="input")
    results = {}
    for number, (name, program) in enumerate(clients.items()):
        load("topic", "--partitions", 1, topic=f"output-{number}")
        command = [*program, cluster.brokers(), "copy", "input", f"output-{number}", "1", "0", "0"]
        results[f"transactions of one record, {name}, per second"] = commit_rate(command, warm_up if number == 0 else 1, seconds)
    return results


def measure_throughput(cluster: Cluster, load: Load, options: argparse.Namespace) -> dict[str, dict[str, float]]:
    """Alternates the two producers, each time on a fresh cluster."""
    kinds: dict[str, list[object]] = {"idempotent": [], "commit every 100 ms": ["--commit-ms", 100]}
    runs: dict[str, list[dict[str, Any]]] = {name: [] for name in kinds}
    for number in range(options.rounds):
        for name in reversed(kinds) if number % 2 else kinds:
            cluster.start_fresh()
            load("topic", "--partitions", options.partitions)
            # A commit waits for the client's queue, which by default takes longer than 100 ms to send.
            runs[name].append(load("produce", "--property", "enable.idempotence", "true", "--property", "queue.buffering.max.messages",
                                   10_000, "--seconds", options.seconds, *kinds[name]))
    titles = {"megabytes_per_second": "produce 1 KB, MB/s", "server_ms_per_megabyte": "  server CPU ms/MB",
              "commits_per_second": "  commits per second"}
    return {name: {title: statistics.median(run[key] for run in runs[name]) for key, title in titles.items()} for name in kinds}


def table(columns: dict[str, dict[str, float]]) -> list[list[str]]:
    """The ratio is of the last column to the first."""
    results = list(columns.values())
    lines = [["what", *columns, "ratio"]]
    for title, base in results[0].items():
        ratio = f"{results[-1][title] / base:.2f}" if base and len(results) > 1 else "-"
        lines.append([title, *(cell(column[title]) for column in results), ratio])
    return lines
