"""Measures a quiet session's p99 beside a tenant that floods: without a limit, limited to a tenth of that rate, and on ZooKeeper."""
import argparse
import json
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import ensembles
import machine
import warming
from tls import print_table, run

# These modules have no type annotations.
ENSEMBLES: Any = ensembles
MACHINE: Any = machine

TENANT = "ip:127.0.0.0/25"  # the flood's sessions connect from 127.0.0.1 and up, and the quiet one from 127.0.0.200
CHILDREN = 10_000
WARM_UP_SECONDS = 0.5


class Flood(NamedTuple):
    title: str
    arguments: str  # of `zookeeper_load flood`
    limit: str      # the option of `synod limit set`
    charge: int     # what one request counts towards that limit (docs/reference/limits.md)


FLOODS = {
    "small": Flood("setData of 100 B, 16 x 64", "--kind write --outstanding 64 --data 100", "--requests", 1),
    "large": Flood("setData of 200 KB, 16 x 4", "--kind write --outstanding 4 --data 200000 --paths 16", "--write-bytes",
                   200_000 + len("/flood/n-000000")),
    "multi": Flood("multi of 500 setData, 16 x 4", "--kind multi --outstanding 4 --data 100 --paths 500", "--requests", 500),
    "list": Flood("getChildren of 10,000, 16 x 4", f"--kind list --outstanding 4 --paths {CHILDREN}", "--requests", 1 + CHILDREN // 1000),
    "watch": Flood("watches set and fired, 16 x 64", "--kind watch --outstanding 64 --data 100", "--requests", 1),
}


class Result(NamedTuple):
    p99_ms: float
    per_second: float  # of the flood


class Trial:
    """All clients use the leader, where the quiet session shares the most with the flood."""

    def __init__(self, options: argparse.Namespace, ensemble: Any) -> None:
        self.options, self.ensemble = options, ensemble
        ensemble.start_fresh()
        self.leader = ensemble.leader()
        self.load("flood", "--prepare", "--paths", CHILDREN)
        small = FLOODS["small"].arguments.split()
        warming.until_steady(lambda seconds: self.load("flood", *small, "--seconds", seconds)["per_second"], 3 * options.seconds)

    def load(self, *words: object) -> Any:
        return json.loads(run(f"{self.options.bin}/zookeeper_load", "--ports", self.ensemble.ports[self.leader], *words))

    def quiet(self) -> float:
        return float(self.load("quiet", "--seconds", self.options.seconds)["p99_us"]) / 1000

    def beside(self, flood: Flood) -> Result:
        with ThreadPoolExecutor(1) as pool:
            times = "--warm-up", WARM_UP_SECONDS, "--seconds", self.options.seconds + 0.3  # it outlasts the quiet session
            flooding = pool.submit(self.load, "flood", *flood.arguments.split(), *times)
            time.sleep(WARM_UP_SECONDS)
            return Result(self.quiet(), flooding.result()["per_second"])

    def limit(self, *words: object) -> None:
        token = f"{self.ensemble.server_directory(self.leader)}/data/synod-admin.token"
        server = f"127.0.0.1:{self.ensemble.ports[self.leader]}"
        run(f"{self.options.bin}/synod", "--servers", server, "limit", *words, "--auth-file", token)


def measure_synod(options: argparse.Namespace) -> list[list[str]]:
    ensemble = ENSEMBLES.Synod(options.data, options.base_port)
    ensemble.binaries = options.bin
    try:
        trial = Trial(options, ensemble)
        alone = trial.quiet()
        lines = [["p99 alone", "no limit: p99", "flood", "limited: p99", "of its limit", "target"]]
        for flood in options.floods:
            free = trial.beside(flood)
            limit = max(1, round(free.per_second * flood.charge / 10))
            trial.limit("set", TENANT, flood.limit, limit)
            limited = trial.beside(flood)
            trial.limit("delete", TENANT)
            share = limited.per_second * flood.charge / limit
            met = limited.p99_ms <= max(3 * alone, alone + 20) and share >= 0.8
            lines.append([f"{alone:.1f} ms", f"{free.p99_ms:.1f} ms", f"{free.per_second:,.0f}/s", f"{limited.p99_ms:.1f} ms",
                          f"{share:.0%}", "met" if met else "missed"])
        return lines
    finally:
        ensemble.stop()


def measure_zookeeper(options: argparse.Namespace) -> list[list[str]]:
    ensemble = ENSEMBLES.ZooKeeper(options.data, options.base_port + 50)
    try:
        trial = Trial(options, ensemble)
        alone = trial.quiet()
        results = [trial.beside(flood) for flood in options.floods]
        return [["ZooKeeper: p99 alone", "p99", "flood"],
                *([f"{alone:.1f} ms", f"{result.p99_ms:.1f} ms", f"{result.per_second:,.0f}/s"] for result in results)]
    finally:
        ensemble.stop()


def main() -> None:
    systems = {"synod": measure_synod, "zookeeper": measure_zookeeper}
    parser = argparse.ArgumentParser(prog="scripts/bench.sh tenants", description=__doc__)
    parser.add_argument("--rows", default=",".join(FLOODS), help="the floods (%(default)s)")
    parser.add_argument("--only", choices=systems, help="measure one system")
    parser.add_argument("--seconds", type=float, default=6, help="duration of each measurement (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--base-port", type=int, default=25_100, help="first of the 100 ports for the ensembles (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.seconds <= 0:
        parser.error("--seconds must be positive")
    if unknown := [row for row in options.rows.split(",") if row not in FLOODS]:
        parser.error(f"--rows has no {unknown[0]!r}; choose from {', '.join(FLOODS)}")
    options.floods = [FLOODS[row] for row in options.rows.split(",")]
    options.data, options.bin = os.path.realpath(options.data), os.path.realpath(options.bin)
    with MACHINE.reserve(options.data):
        busy = MACHINE.idle_check()
        lines = [["flood, sessions x requests in flight"], *([flood.title] for flood in options.floods)]
        for name in [options.only] if options.only else systems:
            lines = [left + right for left, right in zip(lines, systems[name](options), strict=True)]
        print_table(lines)
        if busy > 10:
            print(f"\nnote: the machine was {busy:.0f} % busy before the run: do not quote these results")


if __name__ == "__main__":
    # Exits through `finally`, which stops the servers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (machine.BenchError, OSError) as error:
        sys.exit(f"bench.sh: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
