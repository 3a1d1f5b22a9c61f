"""The rows `keyed` and `sustained` of `scripts/bench.sh kafka`, with a Java producer. See docs/reference/benchmark_methods.md."""
import argparse
import contextlib
import json
import os
import shutil
import statistics
import subprocess
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TextIO
from unittest import mock

import ensembles
import kafka_comparison
import warming
from apache_kafka import ApacheKafka
from machine import BenchError
from thread_times import process_nanoseconds

ENSEMBLES: Any = ensembles  # it has no type annotations
SYSTEMS = {"kafka": "Kafka", "flushing": "Kafka, flushing", "old": "Synod, --old-bin", "unsynced": "Synod, no syncs", "synod": "Synod"}
# Further runs of Synod in the row `sustained`, and the system whose rate each takes.
RATE_OF = {"control": "synod", "matched": "kafka"}
TITLES = SYSTEMS | {"control": "Synod, no housekeeping", "matched": "Synod, Kafka's rate"}
RATE = 2000
REPLICATED_BYTES = 3 * 500  # of a record's value
SYNC_DELAYS_MS = (1, 5)
SEGMENT_BYTES = 16 << 20
CONTROL_SEGMENT_BYTES = 1 << 30

Results = dict[str, float]


def device_counters(path: str) -> tuple[int, int, int]:
    """The writes, written bytes and flushes of the device that holds `path`."""
    device = os.stat(path).st_dev
    try:
        fields = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text(encoding="ascii").split()
    except FileNotFoundError:
        raise BenchError(f"{path} is not on a block device; name another directory with --data") from None
    return int(fields[4]), int(fields[6]) * 512, int(fields[15])


class KeyedBench:
    """`synod(bin_directory, settings)` makes a cluster."""

    def __init__(self, options: argparse.Namespace, class_path: str, synod: Callable[[str, list[str]], Any], raw: TextIO) -> None:
        self._options, self._class_path, self._synod, self._raw = options, class_path, synod, raw
        self._delay_file = Path(options.data, "sync-delay")
        self._delay_file.write_bytes(b"\0")
        self._settings: dict[str, object] = {"auto.create.topics.enable": "false"}
        self._pids: list[int] = []
        self._directory = Path()
        self._client = subprocess.Popen(["java", "-Xms1g", "-Xmx1g", "-cp", class_path, "synod.bench.KeyedLoad"], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=ENSEMBLES.die_with_parent)
        self._client_is_warm = False
        self._rates: dict[str, int] = {}

    def close(self) -> None:
        self._client.kill()
        self._client.wait()

    def keyed(self) -> list[list[str]]:
        return self._table(self._options.systems, self._options.rounds, self._measure_keyed)

    def sustained(self) -> list[list[str]]:
        self._settings["log.retention.check.interval.ms"] = 30_000
        systems = [name for name in self._options.systems if name in ("kafka", "old", "synod")]
        systems += [name for name, other in RATE_OF.items() if "synod" in systems and other in systems]
        return self._table(systems, 1, self._measure_sustained)

    def _table(self, systems: list[str], rounds: int, measure: Callable[[str, str], Results]) -> list[list[str]]:
        results: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
        for number in range(rounds):
            for system in reversed(systems) if number % 2 else systems:
                print(TITLES[system], flush=True)
                with self._cluster(system) as brokers:
                    measured = measure(system, brokers)
                print(json.dumps({"system": system, **measured}), file=self._raw, flush=True)
                for title, value in measured.items():
                    results[title][system].append(value)
        return [["what", *(TITLES[system] for system in systems)],
                *([title, *(kafka_comparison.cell(statistics.median(row[system]) if row[system] else None) for system in systems)]
                  for title, row in sorted(results.items()))]

    @contextlib.contextmanager
    def _cluster(self, system: str) -> Iterator[str]:
        o, is_kafka = self._options, system in ("kafka", "flushing")
        library = Path(o.bin, "libslow_sync.so")
        if not library.exists():
            raise BenchError(f"{library} is missing; build the target slow_sync")
        with contextlib.ExitStack() as cleanup:
            with mock.patch.dict(os.environ, LD_PRELOAD=str(library), SLOW_SYNC_FILE=str(self._delay_file)):
                if is_kafka:
                    cluster: Any = ApacheKafka(o.data, self._class_path, system == "flushing", settings=self._settings)
                else:
                    settings = self._settings | {"synod.log.sync": str(system != "unsynced").lower()}
                    cluster = self._synod(o.old_bin if system == "old" else o.bin, [f"{key}={value}" for key, value in settings.items()])
                cleanup.callback(cluster.stop)
                kafka_comparison.start(cluster)
            self._pids, self._directory = cluster.pids(), Path(cluster.directory)
            if is_kafka or not self._client_is_warm:
                with self._producer(cluster.brokers(), "warm 30"):
                    warming.until_steady(lambda seconds: self._run(0, seconds)["rate"], o.warm_up / 2)
                    self._run(RATE, o.warm_up / 2, consume=True)
                self._client_is_warm = True
            yield cluster.brokers()

    @contextlib.contextmanager
    def _producer(self, brokers: str, *topics: str) -> Iterator[None]:
        self._ask("connect", brokers)
        for topic in topics:
            self._ask("topic", topic)
        yield
        self._ask("close")

    def _ask(self, *words: object) -> dict[str, Any]:
        assert self._client.stdin
        assert self._client.stdout
        print(*words, file=self._client.stdin, flush=True)
        if not (line := self._client.stdout.readline()):
            raise BenchError(f"the Java client failed in {words}; see its message above")
        return dict(json.loads(line))

    def _set_delay(self, milliseconds: int) -> None:
        with self._delay_file.open("r+b") as file:
            file.write(bytes([milliseconds]))

    def _counters(self) -> list[int]:
        os.sync()  # so that bytes which are written later count too
        return [*device_counters(self._options.data), sum(map(process_nanoseconds, self._pids)), process_nanoseconds(self._client.pid)]

    def _run(self, rate: int, seconds: float, consume: bool = False, delay_ms: int = 0) -> Results:
        before = self._counters()
        self._set_delay(delay_ms)
        result = self._ask("run", rate, seconds, consume)
        self._set_delay(0)
        writes, written, flushes, server_ns, client_ns = (now - then for now, then in zip(self._counters(), before, strict=True))
        records, elapsed, worst = result["records"], result["seconds"], result["worst"]
        result["worst"] = max(worst)
        result.update(rate=records / elapsed, writes=writes / elapsed, flushes=flushes / elapsed, server_us=server_ns / 1e3 / records,
                      client_us=client_ns / 1e3 / records, amplification=written / (records * REPLICATED_BYTES))
        print(f"  delay {delay_ms}, " + ", ".join(f"{key} {value:,.1f}" for key, value in result.items()), flush=True)
        for start in range(0, len(worst), 30):
            print(f"    worst ms of each second from {start}:", *worst[start:start + 30], flush=True)
        return result

    def _measure_keyed(self, system: str, brokers: str) -> Results:
        results, seconds = {}, self._options.seconds
        for partitions in self._options.keyed_partitions:
            print(f" {partitions:,} partitions", flush=True)
            with self._producer(brokers, f"keyed-{partitions} {partitions}"):
                highest = self._run(0, seconds)
                steady = self._run(RATE, seconds)
                rows = {"highest rate, records/s": highest["rate"], "highest rate, servers' us/record": highest["server_us"],
                        "highest rate, client's us/record": highest["client_us"], "p99, ms": steady["p99"],
                        "device flushes/s": steady["flushes"], "device bytes per byte": steady["amplification"]}
                if system != "unsynced":
                    rows["p99 to a consumer, ms"] = self._run(RATE, seconds, consume=True)["consumer_p99"]
                for delay in () if system in ("kafka", "unsynced") else SYNC_DELAYS_MS:
                    rows[f"p99 with syncs {delay} ms slower, ms"] = self._run(RATE, seconds, delay_ms=delay)["p99"]
            results.update({f"{title}: {partitions:5,} partitions": value for title, value in rows.items()})
        return results

    def _stored_bytes(self, topic: str) -> int:
        total = 0
        for segment in self._directory.glob(f"**/{topic}-*/*.log"):
            with contextlib.suppress(FileNotFoundError):  # retention goes on
                total += segment.stat().st_size
        return total

    def _measure_sustained(self, system: str, brokers: str) -> Results:
        size = CONTROL_SEGMENT_BYTES if system == "control" else SEGMENT_BYTES
        with self._producer(brokers, f"expiring 90 segment.bytes={size} retention.bytes={size}",
                            f"compacted 10 segment.bytes={size} cleanup.policy=compact"):
            highest = self._run(0, self._options.seconds, consume=True)["rate"]
            rate = self._rates.setdefault(RATE_OF.get(system, system), int(highest / 2))
            seconds = self._options.minutes * 60
            if system == "control":  # it deletes nothing, so it ends before the disk is full or a segment rolls
                room = min(shutil.disk_usage(self._options.data).free, 300 * size // 2)
                seconds = min(seconds, 0.8 * room / (rate * REPLICATED_BYTES))
            run = self._run(rate, seconds, consume=True)
            kept = {f"{topic} topic: stored at the end, % of written":
                    100 * self._stored_bytes(topic) / (share * run["records"] * REPLICATED_BYTES)
                    for topic, share in (("expiring", 0.9), ("compacted", 0.1))}
        return {**kept, "records/s, highest": highest, "records/s, sustained": run["rate"], "p50, ms": run["p50"], "p99, ms": run["p99"],
                "worst second, ms": run["worst"], "seconds": run["seconds"],
                "p99.9, ms": run["p999"], "p99 to the consumer, ms": run["consumer_p99"], "servers' us/record": run["server_us"],
                "device flushes/s": run["flushes"], "device bytes per byte": run["amplification"],
                "servers' resident memory, MB": sum(map(kafka_comparison.resident_megabytes, self._pids))}
