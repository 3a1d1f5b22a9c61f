"""Compares the processor time of all threads, and of the busiest one, with ZooKeeper's and Apache Kafka's.
See docs/reference/benchmark_methods.md."""
import argparse
import contextlib
import copy
import dataclasses
import itertools
import json
import os
import signal
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple, TextIO

import kafka_floors
import threads_systems
from machine import BenchError
from thread_times import Measurement
from threads_broker_loads import JAVA_BATCH_BYTES, JAVA_SETTINGS, BrokerLoads
from threads_ensemble_loads import EnsembleLoads
from tls import MACHINE, TABLE, commas, print_table


class Row(NamedTuple):
    brokers: int  # 0: only an ensemble
    rate_unit: str = "MB/s"
    time_unit: str = "ms/MB"
    per_second: float = 1e3  # units of time
    saturated: bool = False  # needs servers of its own, because only root could restore a thread's priority


ROWS = {"mixed": Row(0, "/s", "us/op", 1e6), "sessions": Row(0, "/s", "us/op", 1e6), "watchers": Row(0, "/s", "us/watch", 1e6),
        "saturated": Row(0, "/s", "us/op", 1e6, saturated=True),
        "produce_tls": Row(1), "consume_tls": Row(1), "produce": Row(1), "consume": Row(1), "quiet": Row(1),
        "replicated": Row(3), **dict.fromkeys(JAVA_SETTINGS, Row(3))}
SYSTEMS = ["peer", "old", "single", "threads"]
SYNOD_WARM_UP_SECONDS = 2
# The figure, and the systems whose medians are divided.
RATIOS = [("busiest", "threads", "peer"), ("total", "threads", "single"), ("p99", "threads", "peer"), ("p99", "single", "peer"),
          ("total", "single", "old"), ("rate", "single", "old")]

Results = dict[tuple[str, str], list[Measurement]]  # by row and system


def figures(row: str, rounds: list[Measurement]) -> dict[str, list[float]]:
    scale = ROWS[row].per_second
    return {"rate": [each.rate for each in rounds],
            "total": [each.usage.total * scale / each.units for each in rounds],
            "busiest": [each.usage.busiest * scale / each.units for each in rounds],
            "loop": [each.usage.loop * scale / each.units for each in rounds],
            "ceiling": [each.units / each.usage.busiest for each in rounds],
            "batch": [each.batch for each in rounds if each.batch is not None],
            "p99": [each.p99_ms for each in rounds if each.p99_ms is not None]}


def cells(row: str, system: str, rounds: list[Measurement]) -> dict[str, str]:
    """By the titles of their columns."""
    values, rate, cpu = figures(row, rounds), ROWS[row].rate_unit, ROWS[row].time_unit
    return {"row": row, "system": system, "measured rate": TABLE.cell(values["rate"], rate),
            "all threads": TABLE.cell(values["total"], cpu), "busiest thread": TABLE.cell(values["busiest"], cpu),
            "its name": statistics.mode(each.usage.busiest_name for each in rounds),
            "loop": TABLE.cell([] if system == "peer" else values["loop"], cpu), "derived ceiling": TABLE.cell(values["ceiling"], rate),
            "log batch": TABLE.cell(values["batch"], "writes"), "quiet p99": TABLE.cell(values["p99"], "ms")}


def ratios(row: str, results: Results) -> dict[str, str]:
    found = {"row": row}
    for figure, *systems in RATIOS:
        above, below = (figures(row, results.get((row, system), []))[figure] for system in systems)
        found[f"{figure}: {'/'.join(systems)}"] = f"{statistics.median(above) / statistics.median(below):.2f}" if above and below else "-"
    return found


def print_filled_columns(lines: list[dict[str, str]]) -> None:
    titles = [title for title in lines[0] if any(line[title] != "-" for line in lines)]
    if len(titles) > 1:
        print_table([titles, *([line[title] for title in titles] for line in lines)])


def report(results: Results) -> None:
    rows = [row for row in ROWS if any((row, system) in results for system in SYSTEMS)]
    print_filled_columns([cells(row, system, results[row, system]) for row in rows for system in SYSTEMS if (row, system) in results])
    print("\nThe derived ceiling is 1 / the busiest thread's time. It is not a measured rate.")
    print("A log batch is an entry of Synod's log, or a flush of ZooKeeper's.")
    print_filled_columns([ratios(row, results) for row in rows])


@contextlib.contextmanager
def start(options: argparse.Namespace, system: str, brokers: int) -> Iterator[EnsembleLoads | BrokerLoads]:
    options = copy.copy(options)
    options.data = os.path.join(options.data, f"threads-{system}")
    options.base_port += 100 * SYSTEMS.index(system)
    os.makedirs(options.data, exist_ok=True)
    if brokers:
        with threads_systems.brokers(options, system, brokers) as cluster:
            yield BrokerLoads(cluster, options)
    else:
        with threads_systems.ensemble(options, system) as ensemble:
            yield EnsembleLoads(ensemble, f"{options.bin}/zookeeper_load")


def measure(options: argparse.Namespace, rows: list[str], results: Results, raw: TextIO) -> None:
    """Rows that use the same servers. The systems take turns, so that a change in the machine's speed affects all of them."""
    with contextlib.ExitStack() as cleanup:
        running = []
        for system in options.only:
            loads = cleanup.enter_context(start(options, system, ROWS[rows[0]].brokers))
            print(f"{system}: {commas(rows)}; server processes {commas(loads.pids)}", flush=True)
            for row in rows:
                loads.warm_up(row, (options.warm_up if system == "peer" else SYNOD_WARM_UP_SECONDS) / len(rows))
            print("  warm", flush=True)
            running.append((system, loads))
        for _ in range(options.rounds):
            for row, (system, loads) in itertools.product(rows, running):
                result = loads.measure(row, options.seconds)
                results[row, system].append(result)
                print(json.dumps({"row": row, "system": system, **dataclasses.asdict(result)}), file=raw, flush=True)
                print("  " + ", ".join(f"{title} {text}" for title, text in cells(row, system, [result]).items() if text != "-"),
                      flush=True)
            running.reverse()


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh threads", description=__doc__)
    parser.add_argument("--rows", default=",".join(ROWS), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--only", metavar="LIST", help=f"systems to measure ({','.join(SYSTEMS)}; old needs --old-bin)")
    parser.add_argument("--old-bin", metavar="DIR", help="the programs of an earlier release")
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each row and system (%(default)s)")
    parser.add_argument("--seconds", type=float, default=2.5, help="duration of each measurement (%(default)s)")
    parser.add_argument("--warm-up", type=float, default=30, help="minimum seconds of load before a JVM is measured (%(default)s)")
    parser.add_argument("--zookeeper", default="3.9.5", metavar="VERSION", help="the release of ZooKeeper (%(default)s)")
    parser.add_argument("--kafka", default="4.4.0", metavar="VERSION", help="the release of Apache Kafka (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--base-port", type=int, default=25_100, help="first of the 400 ports to use (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.rows = options.rows.split(",")
    options.only = options.only.split(",") if options.only else [system for system in SYSTEMS if system != "old" or options.old_bin]
    for kind, given, known in (("row", options.rows, list(ROWS)), ("system", options.only, SYSTEMS)):
        if unknown := set(given) - set(known):
            parser.error(f"no such {kind}: {', '.join(sorted(unknown))}; choose from {', '.join(known)}")
    options.only = list(dict.fromkeys(options.only))
    if "old" in options.only and not options.old_bin:
        parser.error("the system old needs --old-bin")
    if min(options.rounds, options.seconds, options.warm_up) <= 0:
        parser.error("--rounds, --seconds and --warm-up must be positive")
    options.data, options.bin = os.path.realpath(options.data), os.path.realpath(options.bin)
    options.old_bin = options.old_bin and os.path.realpath(options.old_bin)
    return options


def main() -> None:
    options = parse()
    results: Results = defaultdict(list)
    with MACHINE.reserve(options.data), open(os.path.join(options.data, "threads.jsonl"), "w", encoding="utf-8") as raw:
        busy, watch, started = MACHINE.idle_check(), MACHINE.Watch(), time.monotonic()
        print(f"{os.cpu_count()} cores, data on {MACHINE.file_system(options.data)}, "
              f"fdatasync of 200 B {MACHINE.sync_probe(options.data):.0f} us", flush=True)
        try:
            by_servers = defaultdict(list)
            for row in ROWS:
                if row in options.rows:
                    by_servers[ROWS[row].brokers, ROWS[row].saturated].append(row)
            for rows in by_servers.values():
                measure(options, rows, results, raw)
        finally:
            if results:  # also after a failure
                report(results)
        if "java" in options.rows:
            os.sync()
            floors = [kafka_floors.measure(options.data, JAVA_BATCH_BYTES)["produce"] for _ in range(options.rounds)]
            print(f"\nFloor of the row java, with a sync for each batch and replica: {TABLE.cell(floors, 'ms/MB')}")
        if busy > 10:
            print(f"\nnote: the machine was {busy:.0f} % busy before the run: do not quote these results")
        print(f"\n{time.monotonic() - started:.0f} s; {watch.percent('steal'):.1f} % steal time; raw lines in {raw.name}")


if __name__ == "__main__":
    # Exits through `finally`, which stops the servers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"bench.sh: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
