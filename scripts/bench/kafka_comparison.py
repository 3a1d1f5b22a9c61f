"""Measures one Kafka-protocol cluster after another under the same load. See docs/reference/benchmark_methods.md."""
import argparse
import contextlib
import os
import statistics
import time
from collections.abc import Callable
from typing import Any, Protocol

import warming
from kit import KAFKA_WIRE, port_of
from machine import BenchError

# Bytes of a record, and the codec.
SHAPES = [(1024, "none"), (1024, "lz4"), (100, "none"), (100, "lz4")]
SHAPE_NAMES = {f"{size}-{codec}": (size, codec) for size, codec in SHAPES}
WARM_UP_MEGABYTES_PER_SECOND = 40
BROKERS = 3


class Cluster(Protocol):
    directory: str

    def prepare(self) -> None: ...
    def start_fresh(self) -> None: ...
    def stop(self) -> None: ...
    def brokers(self) -> str: ...
    def pids(self) -> list[int]: ...
    def victim(self) -> tuple[int, int]: ...


def brokers_known_to(address: str) -> int:
    """From a Metadata request (version 4) for no topics; 0 if there is no answer."""
    with contextlib.suppress(OSError), KAFKA_WIRE.Connection(port_of(address), seconds=5) as connection:
        if answer := connection.ask("Metadata", 4, topics=[], allow_auto_topic_creation=False):
            return len(answer["brokers"])
    return 0


def resident_megabytes(pid: int) -> float:
    with open(f"/proc/{pid}/statm", encoding="utf-8") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def start(cluster: Cluster) -> float:
    """Returns the seconds until every broker knows all three."""
    cluster.prepare()
    begun = time.monotonic()
    cluster.start_fresh()
    for address in cluster.brokers().split(","):
        while brokers_known_to(address) < BROKERS:
            if time.monotonic() > begun + 120:
                raise BenchError(f"{address} does not know {BROKERS} brokers after 120 s; see the logs in {cluster.directory}")
            time.sleep(0.02)
    return time.monotonic() - begun


def consume(load: Callable[..., dict[str, Any]], topic: str, seconds: float) -> dict[str, float]:
    """Reads the whole topic again and again for `seconds`: one pass takes the servers only a few ticks of their CPU clock."""
    megabytes = elapsed = server_ms = 0.0
    while elapsed < seconds:
        result = load("consume", topic=topic)
        megabytes += result["megabytes"]
        elapsed += result["megabytes"] / result["megabytes_per_second"]
        server_ms += result["megabytes"] * result["server_ms_per_megabyte"]
    return {"megabytes_per_second": megabytes / elapsed, "server_ms_per_megabyte": server_ms / megabytes}


def measure_round(load: Callable[..., dict[str, Any]], options: argparse.Namespace, shapes: list[tuple[int, str]],
                  number: int) -> dict[str, float]:
    results = {}
    for size, codec in shapes:
        topic = f"load-{size}-{codec}-{number}"
        load("topic", "--partitions", options.partitions, topic=topic)
        for mode in ("produce", "consume"):
            os.sync()  # what Kafka has left in the page cache must not slow the next row
            if mode == "produce":
                result = load(mode, "--bytes", size, "--codec", codec, "--seconds", options.seconds, topic=topic)
            else:
                result = consume(load, topic, options.seconds)
            results[f"{mode} {size} B, {codec}, MB/s"] = result["megabytes_per_second"]
            results[f"{mode} {size} B, {codec}, server CPU ms/MB"] = result["server_ms_per_megabyte"]
    if not options.shapes:
        half = results["produce 1024 B, none, MB/s"] / 2
        result = load("latency", "--rate", half, "--linger", 1, "--seconds", options.seconds, topic="warm")
        results["producer to consumer at half its own load, p50 ms"] = result["p50_ms"]
        results["producer to consumer at half its own load, p99 ms"] = result["p99_ms"]
    return results


def measure(cluster: Cluster, load: Callable[..., dict[str, Any]], options: argparse.Namespace, warm_up: float) -> dict[str, float]:
    """Returns the results by the titles of their rows. `load` runs the generator against `cluster`."""
    results = {"start of an empty cluster, s": start(cluster)}
    load("topic", "--partitions", options.partitions, topic="warm")
    shapes = [SHAPE_NAMES[name] for name in options.shapes or SHAPE_NAMES]

    def megabytes_per_server_second(seconds: float) -> float:
        """The rate is limited to save disk space, so the processor time shows the progress."""
        runs = [load("produce", "--bytes", size, "--codec", codec, "--rate", WARM_UP_MEGABYTES_PER_SECOND, "--warm-up", 0,
                     "--seconds", seconds / len(shapes), topic="warm") for size, codec in shapes]
        return 1000 / statistics.fmean(run["server_ms_per_megabyte"] for run in runs)

    warming.until_steady(megabytes_per_server_second, warm_up)
    for _ in range(3):
        load("consume", topic="warm")
    rounds = [measure_round(load, options, shapes, number) for number in range(options.rounds)]
    results.update({title: statistics.median(each[title] for each in rounds) for title in rounds[0]})
    if options.shapes:
        return results
    results["resident memory of all servers, MB"] = sum(map(resident_megabytes, cluster.pids()))
    victim, pid = cluster.victim()
    partitions = options.failover_partitions
    load("topic", "--partitions", partitions, "--leader", victim, "--ids", "1,2,3", topic="failover")
    result = load("failover", "--partitions", partitions, "--victim", pid, topic="failover")
    results[f"kill -9 of the leader of {partitions:,} partitions, ms"] = result["milliseconds"]
    return results


def cell(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def table(columns: dict[str, dict[str, float]], floors: dict[str, float]) -> list[list[str]]:
    """The first column is the one to compare with, and the last is Synod's. `floors` are by mode, for uncompressed records."""
    results = list(columns.values())

    def floor(title: str) -> str:
        return cell(floors[title.split()[0]]) if "none, server CPU" in title else "-"
    if len(results) == 1:
        return [["what", *columns, "floor"], *([title, cell(value), floor(title)] for title, value in results[0].items())]
    lines = [["what", *columns, "floor", "ratio"]]
    for title, ours in results[-1].items():
        ratio = ours / results[0][title]
        cells = [cell(column[title]) for column in results]
        lines.append([title, *cells, floor(title), f"{ratio:.2f}"])
    return lines
