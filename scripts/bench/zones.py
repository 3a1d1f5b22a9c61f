"""Compares Synod with ZooKeeper, etcd and Apache Kafka in three simulated zones: latencies, and pauses at silent failures.
It needs root, /dev/net/tun and Linux 5.19, and go to build etcd. See docs/reference/benchmark_methods.md."""
import argparse
import importlib
import logging
import math
import multiprocessing
import os
import shutil
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import zones_latency
import zones_pauses
from kit import APACHE_KAFKA, REGISTRIES, ZOOKEEPERS
from machine import BenchError
from tls import MACHINE, TABLE, print_table
from zones_clients import rdkafka
from zones_latency import Figures
from zones_network import Network, build_tools
from zones_servers import TESTS, fetch_ensemble, fetch_kafka

SUPERVISE: Any = importlib.import_module("tests.support.supervise")
TOOLS: Path = TESTS.CLIENTS / "zones"
SYSTEMS = {"synod": "Synod", "zookeeper": f"ZooKeeper {ZOOKEEPERS.LATEST}", "etcd": "etcd", "kafka": f"Kafka {APACHE_KAFKA.KAFKA}",
           "kafka-sync": "Kafka with syncs"}
ENSEMBLES = ("synod", "zookeeper", "etcd")
BUSY_PERCENT = 10
LATENCY, PAUSE = "latency in ms", "longest pause in s"

Results = dict[str, dict[str, list[float]]]  # by row and system, the figure of each run


@dataclass(frozen=True)
class Section:
    table: str
    systems: Sequence[str]
    trial: Callable[[Network, str, argparse.Namespace, int], Figures]  # of a system and the number of the run


SECTIONS = {
    "znodes": Section(LATENCY, ENSEMBLES, zones_latency.znodes),
    "records": Section(LATENCY, ("synod", "kafka", "kafka-sync"), zones_latency.records),
    "slow-disk": Section(LATENCY, ENSEMBLES, zones_latency.slow_disk),
    "ensemble-leader-silent": Section(PAUSE, ENSEMBLES, zones_pauses.ensemble_leader_silent),
    **{name: Section(PAUSE, ("synod", "kafka"), fault) for name, fault in zones_pauses.BROKER_FAULTS.items()},
}
GROUPS = {"latency": [name for name, section in SECTIONS.items() if section.table == LATENCY],
          "pauses": [name for name, section in SECTIONS.items() if section.table == PAUSE]}


def trial(name: str, system: str, run: int, options: argparse.Namespace, answer: Connection) -> None:
    """Runs in a process of its own, with new servers. Their directory stays if it fails."""
    directory = options.data / f"{name}-{system}-{run + 1}"
    logging.disable()  # kazoo reports each lost connection
    try:
        with closing(Network(TOOLS, directory, options.round_trip, options.sync)) as network:
            figures = SECTIONS[name].trial(network, system, options, run)
    except BenchError as error:
        sys.exit(f"{name}, {system}: {error}")
    if not options.keep:
        shutil.rmtree(directory)
    answer.send(figures)


def trials(name: str, system: str, runs: Sequence[int], options: argparse.Namespace) -> Iterator[Figures | None]:
    """Runs them at the same time. Yields None for one that failed."""
    context, started = multiprocessing.get_context("fork"), []
    for run in runs:
        reader, writer = context.Pipe(duplex=False)
        process = context.Process(target=trial, args=(name, system, run, options, writer))
        process.start()
        writer.close()
        started.append((process, reader))
    for process, reader in started:
        process.join()
        yield reader.recv() if process.exitcode == 0 else None


def run_section(name: str, options: argparse.Namespace, results: Results) -> int:
    """Returns how many trials failed."""
    section, failed = SECTIONS[name], 0
    for system in (system for system in section.systems if system in options.only):
        # Synod's servers are nearly idle during a pause, but a JVM that starts would disturb another run.
        together = options.jobs if section.table == PAUSE and system == "synod" else 1
        began = time.monotonic()
        for first in range(0, options.runs, together):
            for figures in trials(name, system, range(options.runs)[first:first + together], options):
                failed += figures is None
                for row, value in (figures or {}).items():
                    results[row].setdefault(system, []).append(value)
        print(f"{name}, {system}: took {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
    return failed


def cell(values: Sequence[float], limit: float) -> str:
    """The median, and the range if the runs differ."""
    def text(value: float) -> str:
        return f"over {limit:g}" if math.isinf(value) else str(TABLE.number(value))

    if not values:
        return "-"
    least, most = text(min(values)), text(max(values))
    return text(statistics.median(values)) + (f" ({least}..{most})" if least != most else "")


def print_results(table: str, results: Results, limit: float) -> None:
    systems = [system for system in SYSTEMS if any(system in row for row in results.values())]
    if systems:
        print_table([[table, *(SYSTEMS[system] for system in systems)],
                     *([title, *(cell(row.get(system, []), limit) for system in systems)] for title, row in results.items())])
        sys.stdout.flush()


def names(known: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if unknown := [name for name in text.split(",") if name not in known]:
            raise argparse.ArgumentTypeError(f"{unknown[0]!r} is not one of {', '.join(known)}")
        return text.split(",")

    return parse


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh zones", description=__doc__)
    parser.add_argument("--rows", type=names([*GROUPS, *SECTIONS]), default=list(GROUPS), metavar="LIST",
                        help="sections (all): " + "; ".join(f"{group}, which is {', '.join(each)}" for group, each in GROUPS.items()))
    parser.add_argument("--only", type=names(SYSTEMS), default=list(SYSTEMS), metavar="LIST", help=f"systems (all): {', '.join(SYSTEMS)}")
    numbers = (("runs", int, 3, "runs of each section, each with new servers"),
               ("jobs", int, 3, "runs of Synod's pauses at the same time"),
               ("round-trip", float, 2, "milliseconds between any two hosts"), ("sync", float, 2, "milliseconds added to each sync"),
               ("slow-sync", float, 150, "the same for the slow disk"), ("rate", float, 200, "random arrivals a second"),
               ("seconds", float, 5, "of random arrivals, for each row"),
               ("warm-up", float, 30, "minimum seconds of full load before each row of ZooKeeper or Kafka"),
               ("limit", float, 70, "seconds after which a pause counts as endless"))
    for name, kind, default, text in numbers:
        parser.add_argument(f"--{name}", type=kind, default=default, metavar="N", help=text + " (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--keep", action="store_true", help="keep the servers' logs and data until the next benchmark of zones")
    options = parser.parse_args()
    for name, *_ in numbers:
        value, may_be_zero = getattr(options, name.replace("-", "_")), name in ("round-trip", "sync", "warm-up")
        if not (0 < value < math.inf or may_be_zero and value == 0):
            parser.error(f"--{name} must be {'0 or more' if may_be_zero else 'more than 0'}")
    chosen = {name for row in options.rows for name in GROUPS.get(row, [row])}
    options.rows = [name for name, section in SECTIONS.items() if name in chosen and set(section.systems) & set(options.only)]
    if not options.rows:
        parser.error("none of these sections measures these systems")
    options.data = Path(options.data, "zones").absolute()
    return options


def prepare(options: argparse.Namespace) -> None:
    """Fetches and builds what the sections need, and prints the conditions."""
    build_tools(TOOLS)
    for system in {system for name in options.rows for system in SECTIONS[name].systems if system in options.only}:
        fetch_ensemble(system)
    print(f"Simulated zones: a round trip of {options.round_trip:g} ms between any two hosts, and {options.sync:g} ms added to each sync, "
          f"which takes {MACHINE.sync_probe(options.data) / 1000:.2f} ms here.")
    print(f"Medians of {options.runs} run(s), and their range. Median and p99 are of {options.rate:g} random arrivals a second "
          f"({zones_latency.SLOW_DISK_RATE} in the rows on disks).")
    if (busy := MACHINE.idle_check()) > BUSY_PERCENT:
        print(f"The machine is already {busy:.0f} % busy. That inflates the latencies, and those of a JVM most.")
    if any("kafka" in SECTIONS[name].systems for name in options.rows):
        fetch_kafka()
        print(f"Kafka clients: Java {APACHE_KAFKA.KAFKA} and librdkafka {rdkafka().libversion()[0]}.")
    if "leader-silent" in options.rows:
        for library, settings in zones_pauses.TUNED.items():
            print(f"Tuned {library}:", *(f"{key}={value}" for key, value in settings.items()))
    sys.stdout.flush()


def main() -> None:
    options = parse_options()
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        raise BenchError("the simulated zones need root and /dev/net/tun")
    SUPERVISE.ensure_supervised()
    with MACHINE.reserve(options.data.parent):
        shutil.rmtree(options.data, ignore_errors=True)
        options.data.mkdir()
        prepare(options)
        failed = 0
        for table in (LATENCY, PAUSE):
            results: Results = defaultdict(dict)
            failed += sum(run_section(name, options, results) for name in options.rows if SECTIONS[name].table == table)
            print_results(table, results, options.limit)
    if failed:
        raise BenchError(f"{failed} run(s) failed and are missing from the tables; their logs are in {options.data}")


if __name__ == "__main__":
    try:
        main()
    except (BenchError, REGISTRIES.EnsembleError, REGISTRIES.Unavailable) as failure:
        sys.exit(f"scripts/bench.sh zones: {failure}")
