"""Measures the rate of transactions and their cost in throughput. See docs/reference/benchmark_methods.md."""
import argparse
import itertools
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import ensembles
import kafka_comparison
import warming
from kafka_comparison import Cluster, cell
from machine import BenchError

Load = Callable[..., dict[str, Any]]
# More than one loop can consume in a second.
INPUT_PER_SECOND = 5000
INPUT_BYTES = 100
PRODUCER_PROPERTIES = {
    "enable.idempotence": "true",
    # A commit waits for the client's queue, which by default takes longer than 100 ms to send.
    "queue.buffering.max.messages": 10_000,
    # librdkafka has only one large idempotent batch per partition in flight. Its sticky partitioner would refill the queue after a commit
    # with records for one or two partitions, and the others would stay idle.
    "sticky.partitioning.linger.ms": 0,
}


def commit_rate(command: list[str], warm_up: float, seconds: float, rounds: int) -> float:
    """`command` is a copier of tests/interop/kafka, which prints each record that it has committed."""
    with tempfile.NamedTemporaryFile() as output, subprocess.Popen(command, stdout=output, preexec_fn=ensembles.die_with_parent) as process:
        def commits() -> int:
            if process.poll() is not None:
                raise BenchError(f"{command[0]} exited with {process.returncode}")
            return Path(output.name).stat().st_size // (INPUT_BYTES + 1)

        def rate(duration: float) -> float:
            before, begun = commits(), time.monotonic()
            time.sleep(duration)
            return (commits() - before) / (time.monotonic() - begun)

        try:
            deadline = time.monotonic() + 120
            while commits() == 0:
                if time.monotonic() > deadline:
                    raise BenchError(f"{command[0]} committed no transaction in 120 s")
                time.sleep(0.05)
            warming.until_steady(rate, warm_up)
            return statistics.median(rate(seconds) for _ in range(rounds))
        finally:
            process.kill()


def measure_loops(cluster: Cluster, load: Load, clients: dict[str, list[str]], warm_up: float, seconds: float,
                  rounds: int) -> dict[str, float]:
    """The first client's loop warms up the servers and itself."""
    kafka_comparison.start(cluster)
    load("topic", "--partitions", 1, topic="input")
    megabytes = (warm_up + rounds * seconds + 1) * INPUT_PER_SECOND * INPUT_BYTES / 1e6
    load("produce", "--bytes", INPUT_BYTES, "--rate", megabytes / 2, "--warm-up", 0, "--seconds", 2, topic="input")
    results = {}
    for number, (name, program) in enumerate(clients.items()):
        load("topic", "--partitions", 1, topic=f"output-{number}")
        command = [*program, cluster.brokers(), "copy", "input", f"output-{number}", "1", "0", "0"]
        results[f"transactions of one record, {name}, per second"] = commit_rate(command, warm_up if number == 0 else 1, seconds, rounds)
    return results


def measure_throughput(cluster: Cluster, load: Load, options: argparse.Namespace, warm_up: float) -> dict[str, float]:
    """Alternates the two producers on one warm cluster, each time with a new topic."""
    properties = [word for pair in PRODUCER_PROPERTIES.items() for word in ("--property", *pair)]

    def produce(topic: str, *arguments: object) -> dict[str, Any]:
        load("topic", "--partitions", options.partitions, topic=topic)
        os.sync()  # what Kafka has left in the page cache must not slow this run
        result = load("produce", *properties, *arguments, topic=topic)
        deleted = subprocess.run([os.path.join(options.bin, "synod"), "--brokers", cluster.brokers(), "topic", "delete", "--force", topic],
                                 capture_output=True, text=True, check=False)
        if deleted.returncode != 0:
            raise BenchError(f"cannot delete the topic {topic}: {deleted.stderr.strip()}")
        return result

    kafka_comparison.start(cluster)
    limited = "--commit-ms", 100, "--rate", kafka_comparison.WARM_UP_MEGABYTES_PER_SECOND, "--warm-up", 0
    topics = (f"warm-{number}" for number in itertools.count())
    warming.until_steady(lambda seconds: 1000 / produce(next(topics), *limited, "--seconds", seconds)["server_ms_per_megabyte"], warm_up)
    runs: dict[int, list[dict[str, Any]]] = {0: [], 100: []}  # by the interval; 0: no transactions
    for number in range(options.rounds):
        for interval in reversed(runs) if number % 2 else runs:
            runs[interval].append(produce(f"load-{number}-{interval}", "--seconds", options.seconds, "--commit-ms", interval))

    def median(interval: int, key: str = "megabytes_per_second") -> float:
        return float(statistics.median(run[key] for run in runs[interval]))
    if median(0) == 0:
        raise BenchError(f"the idempotent producer got no acknowledgement in {options.seconds} s; raise --seconds")
    return {"idempotent, 1 KB, MB/s": median(0),
            "idempotent, server CPU ms/MB": median(0, "server_ms_per_megabyte"),
            "commit every 100 ms, MB/s": median(100),
            "  % of the idempotent rate": 100 * median(100) / median(0),
            "  server CPU ms/MB": median(100, "server_ms_per_megabyte"),
            "  commits per second": median(100, "commits_per_second"),
            "  draining the client's queue, ms per commit": median(100, "drain_ms"),
            "  EndTxn, ms per commit": median(100, "end_ms")}


def table(columns: dict[str, dict[str, float]]) -> list[list[str]]:
    """The ratio is of the last column to the first."""
    results = list(columns.values())
    lines = [["what", *columns, "ratio"]]
    for title, base in results[0].items():
        ratio = f"{results[-1][title] / base:.2f}" if base and len(results) > 1 else "-"
        lines.append([title, *(cell(column[title]) for column in results), ratio])
    return lines
