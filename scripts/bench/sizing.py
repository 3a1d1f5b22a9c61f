"""Measures what znodes, requests, watches, sessions and observers cost, and ensembles across simulated regions. See docs/sizing.md."""
import argparse
import contextlib
import io
import os
import re
import signal
import sys
import time
from typing import Any

import machine
import sizing_costs
import sizing_regions
from sizing_servers import Place

MACHINE: Any = machine  # it has no type annotations

ROWS = {"znodes": sizing_costs.znodes, "snapshot": sizing_costs.snapshot_peak, "requests": sizing_costs.requests,
        "watches": sizing_costs.watches, "sessions": sizing_costs.sessions, "observers": sizing_costs.observers,
        "regions": sizing_regions.regions}
NUMBER = re.compile(r"(-?\d+(?:,\d{3})*(?:\.\d+)?)")


def medians(outputs: list[str]) -> str:
    """The text that all outputs share, with the median of each number."""
    merged = ""
    for index, versions in enumerate(zip(*map(NUMBER.split, outputs), strict=True)):
        merged += sorted(versions, key=lambda text: float(text.replace(",", "")))[len(versions) // 2] if index % 2 else versions[0]
    return merged


def measure(row: str, place: Place, scale: float) -> str:
    with contextlib.redirect_stdout(io.StringIO()) as output:
        ROWS[row](place, scale)
    return output.getvalue()


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh sizing", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="a tenth of the znodes, watches and sessions, and one trial")
    parser.add_argument("--rows", default=",".join(ROWS), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--rounds", type=int, default=1, help="repetitions; each number is then a median (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--base-port", type=int, default=25_100, help="first of the 400 ports to use (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    rows = options.rows.split(",")
    if unknown := sorted(set(rows) - set(ROWS)):
        parser.error(f"no such row: {', '.join(unknown)}")
    if options.rounds < 1:
        parser.error("--rounds must be positive")
    data = os.path.realpath(options.data)
    place = Place(os.path.realpath(options.bin), os.path.join(data, "sizing"), options.base_port)
    with MACHINE.reserve(data):
        print(f"{os.cpu_count()} cores, {MACHINE.idle_check():.0f} % busy before the run; data on {MACHINE.file_system(data)}, "
              f"fdatasync of 200 B {MACHINE.sync_probe(data):.0f} µs", flush=True)
        watch, started = MACHINE.Watch(), time.monotonic()
        for row in rows:
            print(medians([measure(row, place, 0.1 if options.quick else 1.0) for _ in range(options.rounds)]), end="", flush=True)
        print(f"\n{time.monotonic() - started:.0f} s; the host stole {watch.percent('steal'):.1f} % of the processor time")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # without waiting for threads; the servers die with this process
    try:
        main()
    except machine.BenchError as error:
        sys.exit(f"bench.sh: {error}")
