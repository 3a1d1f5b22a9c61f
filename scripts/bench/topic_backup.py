"""Compares a topic backup with a consumer, and a restore with a producer. See docs/internals/benchmarks.md."""
import argparse
import json
import os
import shutil
import statistics
import subprocess
import time
from collections import defaultdict
from typing import Any

from links import BLOCK_RECORDS, BLOCKS_PER_MB, PARTITIONS, SITES, SUPERVISE, produce


def timed(*command: object) -> tuple[float, float]:
    """Its seconds, and its peak resident memory in MB."""
    os.sync()
    began = time.monotonic()
    process = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise SystemExit(f"{command} failed")
    return time.monotonic() - began, usage.ru_maxrss / 1024


def synod(site: Any, *words: object) -> list[object]:
    return [SITES.BIN / "synod", "--servers", site.hosts(), "--timeout", "60s", *words]


def rates(options: argparse.Namespace, site: Any) -> None:
    results: dict[str, list[tuple[float, float]]] = defaultdict(list)
    store = f"{options.store}/once"
    for _ in range(options.rounds):
        site.synod("topic", "create", "bulk", "--partitions", options.partitions, "--replication-factor", options.replicas)
        os.sync()
        began = time.monotonic()
        produce(site, "bulk", options.megabytes)
        results["producer"].append((time.monotonic() - began, 0))
        results["consumer"].append(timed("kcat", "-Cq", "-b", site.bootstrap(), "-t", "bulk", "-X", "fetch.wait.max.ms=10",
                                         "-X", "queued.min.messages=1000000", "-c", options.megabytes * BLOCKS_PER_MB * BLOCK_RECORDS))
        results["backup"].append(timed(*synod(site, "topic", "backup", store)))
        site.synod("topic", "delete", "bulk")
        results["restore"].append(timed(*synod(site, "topic", "restore", store, "--execute")))
        site.synod("topic", "delete", "bulk")
        shutil.rmtree(store)
    for name, rounds in results.items():
        seconds, memory = zip(*rounds, strict=True)
        print(f"{name}: {options.megabytes / statistics.median(seconds):.0f} MB/s"
              + (f", {max(memory):.0f} MB of memory at most" if name in ("backup", "restore") else ""), flush=True)


def latency(options: argparse.Namespace, site: Any) -> None:
    def load(*words: object) -> Any:
        command = [SITES.BIN / "kafka_load", "--brokers", site.bootstrap(), "--pids", ",".join(map(str, site.pids())), "--topic", "steady"]
        return json.loads(subprocess.run([*command, *map(str, words)], capture_output=True, check=True).stdout)
    measure = ("latency", "--rate", 10, "--linger", 1, "--seconds", options.seconds)
    backup = synod(site, "topic", "backup", f"{options.store}/continuous")
    load("topic", "--partitions", PARTITIONS)
    alone, beside = [], []
    for _ in range(options.rounds):
        alone.append(load(*measure)["p99_ms"])
        timed(*backup)
        with subprocess.Popen([*map(str, backup), "--follow", "--every", options.every], stdout=subprocess.DEVNULL) as follower:
            beside.append(load(*measure)["p99_ms"])
            follower.terminate()
    print(f"p99 at 10 MB/s: {statistics.median(alone):.1f} ms alone, {statistics.median(beside):.1f} ms beside a backup", flush=True)


def main() -> None:
    rows = {"rates": rates, "latency": latency}
    parser = argparse.ArgumentParser(prog="scripts/bench.sh topic_backup", description=__doc__)
    parser.add_argument("--rows", default=",".join(rows), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--megabytes", type=int, default=2000, help="size of the topic (%(default)s)")
    parser.add_argument("--partitions", type=int, default=PARTITIONS, help="of the topic (%(default)s)")
    parser.add_argument("--replicas", type=int, default=3, help="of each partition (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="the median is reported (%(default)s)")
    parser.add_argument("--seconds", type=int, default=20, help="duration of a measurement of latency (%(default)s)")
    parser.add_argument("--every", default="5s", help="time between the restore points meanwhile (%(default)s)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--store", help="directory for the backups (that of --data)")
    options = parser.parse_args()
    SUPERVISE.ensure_supervised()
    options.data = os.path.abspath(f"{options.data}/topic-backup")
    options.store = f"{options.store or options.data}/topic-backup-store"
    for directory in (options.data, options.store):
        shutil.rmtree(directory, ignore_errors=True)
    with SITES.SynodSite(f"{options.data}/synod", 21000, 3, {"synod.deleted.topic.retention.ms": 0}) as site:
        for row in options.rows.split(","):
            rows[row](options, site)
    shutil.rmtree(options.store, ignore_errors=True)
    shutil.rmtree(options.data)


if __name__ == "__main__":
    main()
