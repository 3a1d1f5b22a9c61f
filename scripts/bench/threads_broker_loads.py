"""The loads of `scripts/bench.sh threads` that use Kafka's protocol. Megabytes are those of the records' values before compression."""
import argparse
import contextlib
import functools
import itertools
import json
import math
import os
import random
import re
import ssl
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import replace
from typing import Any

import kafka_aborted
import warming
from kit import KAFKA_WIRE, port_of
from machine import BenchError
from thread_times import SAMPLE_SECONDS, Measurement, Meter, Usage, usage
from threads_systems import Brokers
from tls import ENSEMBLES, run

CLIENTS = 3
PARTITIONS = 6
LINE_BYTES = 450
LINES_PER_BLOCK = 2000
BLOCKS = 8  # more than fit in a batch, so that no line repeats in one
# Loads of a fixed size get this much for each of --seconds.
CONSUMED_BLOCKS_PER_SECOND = 30  # from each producer
JAVA_RECORDS_PER_SECOND = 25_000
JAVA_RECORD_BYTES = 1024
JAVA_BATCH_BYTES = 16_384  # the client's default
JAVA_SETTINGS = {"java": [], "java_128k": ["batch.size=131072", "linger.ms=50"], "java_512k": ["batch.size=524288", "linger.ms=50"]}
QUIET_PAUSE_SECONDS = 0.002
TIMEOUT_SECONDS = 300
TLS_ROWS = ("produce_tls", "consume_tls", "quiet")

Client = subprocess.Popen[bytes]


@functools.cache
def json_blocks() -> list[bytes]:
    """Lines like an application's log: fixed keys, random numbers, and words from a small vocabulary."""
    source = random.Random(1)
    words = ["".join(source.choices("abcdefghijklmnopqrstuvwxyz", k=source.randint(3, 12))) for _ in range(512)]

    def line(number: int) -> str:
        fields = {"time": 1_700_000_000_000 + number, "trace": f"{source.getrandbits(64):016x}", "user": source.randrange(10**6),
                  "level": source.choice(["info", "warning"]), "message": " ".join(source.choices(words, k=LINE_BYTES // 4))}
        return json.dumps(fields)[:LINE_BYTES - 2] + '"}\n'

    return ["".join(line(block * LINES_PER_BLOCK + i) for i in range(LINES_PER_BLOCK)).encode() for block in range(BLOCKS)]


def blocks_until(deadline: float) -> Iterator[bytes]:
    for block in itertools.cycle(json_blocks()):
        yield block
        if time.monotonic() >= deadline:
            return


def finish(client: Client) -> bytes:
    output, _ = client.communicate()
    if client.returncode != 0:
        raise BenchError(f"a client exited with {client.returncode}; see its message above")
    return output


def feed(producer: Client, blocks: Iterable[bytes]) -> int:
    """Returns the number of records."""
    assert producer.stdin
    records = 0
    for block in blocks:
        producer.stdin.write(block)
        records += LINES_PER_BLOCK
    finish(producer)
    return records


def write_quietly(connection: Any, deadline: float, milliseconds: list[float]) -> int:
    """Adds the latency of each write to `milliseconds`. Its records do not count as load."""
    request = KAFKA_WIRE.encode("Produce", 3, **kafka_aborted.produce_request(kafka_aborted.batch(-1, -1, -1, False)))
    while not milliseconds or time.monotonic() < deadline:
        begun = time.monotonic()
        reply = connection.exchange(request)
        milliseconds.append((time.monotonic() - begun) * 1000)
        if reply is None:
            raise BenchError("the broker closed the quiet client's connection")
        if errors := KAFKA_WIRE.errors(KAFKA_WIRE.decode("Produce", 3, reply)):
            raise BenchError(f"a write of the quiet client failed with the errors {errors}")
        time.sleep(QUIET_PAUSE_SECONDS)
    return 0


class BrokerLoads:
    """Each row has a topic of its own name."""

    def __init__(self, brokers: Brokers, options: argparse.Namespace) -> None:
        self.pids = brokers.pids
        self._brokers, self._options = brokers, options
        self._records: dict[str, int] = {}  # by topic
        json_blocks()  # not within a measurement

    def warm_up(self, row: str, seconds: float) -> None:
        """Also creates the row's topics."""
        if row == "quiet":
            self._create(kafka_aborted.TOPIC, 1)
        self._create(row, PARTITIONS)
        if row.startswith("consume"):
            blocks = math.ceil(CONSUMED_BLOCKS_PER_SECOND * self._options.seconds)
            self._produce(row, lambda: itertools.islice(itertools.cycle(json_blocks()), blocks))
        warming.until_steady(lambda duration: self.measure(row, duration).rate, seconds)

    def measure(self, row: str, seconds: float) -> Measurement:
        os.sync()  # what Kafka has left in the page cache must not slow this row
        if row in JAVA_SETTINGS:
            return self._java(row, math.ceil(JAVA_RECORDS_PER_SECOND * seconds))
        if row.startswith("consume"):
            return self._consume(row, seconds)
        if row == "quiet":
            return self._quiet(row, seconds)
        return self._produce(row, lambda: blocks_until(time.monotonic() + seconds))

    def _create(self, topic: str, partitions: int) -> None:
        run(f"{self._options.bin}/kafka_load", "--brokers", self._brokers.plaintext, "--topic", topic, "topic", "--partitions", partitions,
            "--replicas", self._brokers.count)
        self._records[topic] = 0

    def _kcat(self, row: str, *words: str) -> list[str]:
        tls = ["-b", self._brokers.tls, "-X", "security.protocol=SSL", "-X", f"ssl.ca.location={self._brokers.trust_store}"]
        return ["kcat", "-q", *(tls if row in TLS_ROWS else ["-b", self._brokers.plaintext]), "-t", row, *words]

    def _run(self, meter: Meter, commands: list[list[str]], drive: Callable[[Client], int],
             *beside: Callable[[], int]) -> int:
        """Starts the clients, and samples the servers until all are done. Returns the sum of their records."""
        with ThreadPoolExecutor(len(commands) + len(beside)) as pool, contextlib.ExitStack() as cleanup:
            clients = []
            for command in commands:
                clients.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                preexec_fn=ENSEMBLES.die_with_parent))
                cleanup.callback(clients[-1].kill)
            tasks = [*(pool.submit(drive, client) for client in clients), *(pool.submit(task) for task in beside)]
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while wait(tasks, SAMPLE_SECONDS).not_done:
                meter.sample()
                if time.monotonic() > deadline:
                    raise BenchError(f"{commands[0][0]} has not finished after {TIMEOUT_SECONDS} s")
        return sum(task.result() for task in tasks)

    def _write(self, topic: str, commands: list[list[str]], drive: Callable[[Client], int],
               *beside: Callable[[], int]) -> tuple[int, Usage]:
        """Runs producers, and checks that the topic has grown by their records."""
        meter = Meter(self.pids)
        first = meter.sample()
        records = self._run(meter, commands, drive, *beside)
        used = usage(first, meter.sample())
        self._records[topic] += records
        ends = run("kcat", "-b", self._brokers.plaintext, "-Q", *(word for i in range(PARTITIONS) for word in ("-t", f"{topic}:{i}:-1")))
        stored = sum(map(int, re.findall(r"offset (\d+)", ends)))
        if stored != self._records[topic]:
            raise BenchError(f"{topic} has {stored} records, but {self._records[topic]} were sent")
        return records, used

    def _produce(self, row: str, blocks: Callable[[], Iterable[bytes]], *beside: Callable[[], int]) -> Measurement:
        command = self._kcat(row, "-P", "-X", "acks=all", "-X", f"compression.codec={'zstd' if row in TLS_ROWS else 'none'}")
        records, used = self._write(row, [command] * CLIENTS, lambda producer: feed(producer, blocks()), *beside)
        megabytes = records * LINE_BYTES / 1e6
        return Measurement(megabytes, megabytes / used.elapsed, used)

    def _quiet(self, row: str, seconds: float) -> Measurement:
        connection = KAFKA_WIRE.Connection(port_of(self._brokers.tls), context=ssl.create_default_context(cafile=self._brokers.trust_store))
        milliseconds: list[float] = []
        result = self._produce(row, lambda: blocks_until(time.monotonic() + seconds),
                               lambda: write_quietly(connection, time.monotonic() + seconds, milliseconds))
        return replace(result, p99_ms=sorted(milliseconds)[math.ceil(0.99 * len(milliseconds)) - 1])

    def _consume(self, row: str, seconds: float) -> Measurement:
        stored = self._records[row]
        # librdkafka pauses for a second whenever its queue is full, so the queue is as large as it can be.
        command = self._kcat(row, "-C", "-o", "beginning", "-c", str(stored), "-f", r"%S\n", "-X", "queued.min.messages=10000000",
                             "-X", "queued.max.messages.kbytes=2097151", "-X", "fetch.wait.max.ms=100")

        def read_all(consumer: Client) -> int:
            if finish(consumer) != b"%d\n" % LINE_BYTES * stored:
                raise BenchError(f"a consumer of {row} did not receive {stored} records of {LINE_BYTES} bytes")
            return stored

        meter = Meter(self.pids)
        first = meter.sample()
        records = passes = 0
        # Whole passes, as many as come closest to `seconds`.
        while passes == 0 or (time.monotonic() - first.taken) * (1 + 0.5 / passes) < seconds:
            records += self._run(meter, [command] * CLIENTS, read_all)
            passes += 1
        megabytes, used = records * LINE_BYTES / 1e6, usage(first, meter.sample())
        return Measurement(megabytes, megabytes / used.elapsed, used)

    def _java(self, row: str, records: int) -> Measurement:
        """The rate is the tool's own, which leaves out the start of its JVM."""
        version = self._options.kafka
        class_path = ENSEMBLES.maven_class_path("interop/kafka/tools", f"kafka/tools-{version}", self._options.bin,
                                                f"-Dkafka.version={version}", "-Dkafka.tools=kafka-tools")
        command = ["java", "-Xmx512m", "-cp", class_path, "org.apache.kafka.tools.ProducerPerformance", "--topic", row,
                   "--num-records", str(records), "--record-size", str(JAVA_RECORD_BYTES), "--throughput", "-1",
                   "--producer-props", f"bootstrap.servers={self._brokers.plaintext}", *JAVA_SETTINGS[row]]
        rates: list[str] = []

        def read_rate(producer: Client) -> int:
            rates.extend(re.findall(rf"^{records} records sent, ([\d.]+) records/sec", finish(producer).decode(), re.MULTILINE))
            if not rates:
                raise BenchError(f"ProducerPerformance did not report {records} records")
            return records

        _, used = self._write(row, [command], read_rate)
        return Measurement(records * JAVA_RECORD_BYTES / 1e6, float(rates[-1]) * JAVA_RECORD_BYTES / 1e6, used)
