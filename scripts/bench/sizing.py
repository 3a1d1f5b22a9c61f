"""Measures what znodes, requests, watches, sessions and observers cost, and ensembles across simulated regions. See docs/sizing.md."""
import argparse
import os
import signal
import sys
import time
from typing import Any

import machine
import sizing_costs
import sizing_regions
from sizing_servers import Place

MACHINE: Any = machine  # it has no type annotations

ROWS = {"znodes": sizing_costs.znodes, "requests": sizing_costs.requests, "watches": sizing_costs.watches,
        "sessions": sizing_costs.sessions, "observers": sizing_costs.observers, "regions": sizing_regions.regions}


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh sizing", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="a tenth of the znodes, watches and sessions, and one trial")
    parser.add_argument("--rows", default=",".join(ROWS), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--base-port", type=int, default=25_100, help="first of the 400 ports to use (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    rows = options.rows.split(",")
    if unknown := sorted(set(rows) - set(ROWS)):
        parser.error(f"no such row: {', '.join(unknown)}")
    data = os.path.realpath(options.data)
    place = Place(os.path.realpath(options.bin), os.path.join(data, "sizing"), options.base_port)
    with MACHINE.reserve(data):
        print(f"{os.cpu_count()} cores, {MACHINE.idle_check():.0f} % busy before the run; data on {MACHINE.file_system(data)}, "
              f"fdatasync of 200 B {MACHINE.sync_probe(data):.0f} µs", flush=True)
        watch, started = MACHINE.Watch(), time.monotonic()
        for row in rows:
            ROWS[row](place, 0.1 if options.quick else 1.0)
        print(f"\n{time.monotonic() - started:.0f} s; the host stole {watch.percent('steal'):.1f} % of the processor time")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # without waiting for threads; the servers die with this process
    try:
        main()
    except machine.BenchError as error:
        sys.exit(f"bench.sh: {error}")
