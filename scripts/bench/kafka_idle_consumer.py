"""The row `idle-consumer` of `scripts/bench.sh kafka`: what one fetch of a Java consumer costs when it finds no records."""
import statistics
import subprocess
from collections.abc import Callable
from typing import Any

import ensembles
import thread_times
from machine import BenchError

TOPIC = "idle"
PARTITIONS = 1000
# Shorter than the client's default, so that the broker's periodic work is a small part of the time between two fetches.
WAIT_MS = 20
WARM_UP_FETCHES, FETCHES = 20, 120


def measure(address: str, pid: int, class_path: str) -> dict[str, float]:
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", class_path, "synod.bench.IdleConsumer",
               address, TOPIC, str(PARTITIONS), str(WAIT_MS)]
    with subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          preexec_fn=ensembles.die_with_parent) as client:
        def poll(count: int) -> list[int]:
            assert client.stdout
            print(count, file=client.stdin, flush=True)
            if not (line := client.stdout.readline()):
                raise BenchError("the Java consumer failed; see its message above")
            return [int(word) for word in line.split()]

        poll(WARM_UP_FETCHES)
        meter = thread_times.Meter([pid])
        before = meter.sample()
        fetches, size = poll(FETCHES)
        usage = thread_times.usage(before, meter.sample())
    return {f"idle consumer of {PARTITIONS:,} partitions: the loop's time per fetch, us": usage.loop * 1e6 / fetches,
            "  all threads of the broker, us": usage.total * 1e6 / fetches,
            "  bytes of request and response": size / fetches}


def compare(clusters: dict[str, Any], create_topic: Callable[[], object], class_path: str, rounds: int) -> dict[str, dict[str, float]]:
    """The medians of each cluster. They take turns, with one broker each."""
    runs: dict[str, list[dict[str, float]]] = {name: [] for name in clusters}
    for number in range(rounds):
        for name in reversed(clusters) if number % 2 else clusters:
            cluster = clusters[name]
            cluster.start_fresh(brokers=1)
            create_topic()
            runs[name].append(measure(cluster.brokers(), cluster.pid("broker-1"), class_path))
            print(f"{name}:", ", ".join(f"{title.strip()} {value:,.0f}" for title, value in runs[name][-1].items()), flush=True)
            cluster.prepare()
    return {name: {title: statistics.median(run[title] for run in each) for title in each[0]} for name, each in runs.items()}
