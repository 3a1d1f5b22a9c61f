"""B31: after an outage of all machines, two of three are enough. Every partition takes writes again without a command, within two
session timeouts and ten seconds, and no acknowledged record is lost.

Each machine has a coordinator and a broker. An outage's number decides the order and the manner in which they stop, the order in which
they start, and the machine that stays absent until the checks are done. SYNOD_OUTAGES is the number of outages, and SYNOD_FIRST_OUTAGE
the first one.
"""
import contextlib
import itertools
import os
import random
import signal
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from tests.harness.drivers import Kcat
from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_wire import Connection, batch
from tests.harness.pytest_suite import run_pytest

OUTAGES = int(os.environ.get("SYNOD_OUTAGES", "50"))
FIRST_OUTAGE = int(os.environ.get("SYNOD_FIRST_OUTAGE", "1"))
MACHINES = (1, 2, 3)
TOPIC, PARTITIONS = "orders", range(6)
SESSION_TIMEOUT_SECONDS = 6  # the default
RECOVERY_SECONDS = 2 * SESSION_TIMEOUT_SECONDS + 10
# The signals to choose from, and the longest pause between two stops. They take turns, so that three outages have each.
MANNERS = (([signal.SIGKILL], 0), ([signal.SIGTERM], 0.5), ([signal.SIGKILL, signal.SIGTERM], 0.5))
# Seconds between two requests to a broker: while the cluster stops, and otherwise.
BUSY, CALM = 0.005, 0.1


class Acknowledgement(NamedTuple):
    partition: int
    offset: int
    value: str
    sent: float
    received: float


class Load(contextlib.AbstractContextManager):
    """Offers each broker a record for every partition, with acks=all. So it finds a new leader without asking for metadata."""

    def __init__(self, brokers):
        self.acknowledged, self.pause = [], CALM
        self._stopped, self._numbers = threading.Event(), itertools.count()
        self._pool = ThreadPoolExecutor()
        self._writers = [self._pool.submit(self._write, broker.port) for broker in brokers]

    def __exit__(self, *_):
        self._stopped.set()
        self._pool.shutdown()
        for writer in self._writers:
            writer.result()

    def first_writes(self, start, since):
        """By partition, when a record was first acknowledged that was sent after `since`. The list is searched from `start`."""
        return {each.partition: each.received for each in reversed(self.acknowledged[start:]) if each.sent > since}

    def _write(self, port):
        while not self._stopped.wait(CALM):
            with contextlib.suppress(OSError), Connection(port) as connection:  # the broker is down, or goes down
                while not self._stopped.wait(self.pause) and self._produce(connection):
                    pass

    def _produce(self, connection):
        value, sent = f"record-{next(self._numbers)}", time.monotonic()
        records = batch(value.encode())
        topic = {"name": TOPIC, "partition_data": [{"index": index, "records": records} for index in PARTITIONS]}
        response = connection.ask("Produce", 9, acks=-1, timeout_ms=1000, topic_data=[topic])
        if response is None:
            return False
        self.acknowledged += [Acknowledgement(each["index"], each["base_offset"], value, sent, time.monotonic())
                              for each in response["responses"][0]["partition_responses"] if each["error_code"] == 0]
        return True


def wait_in_sync(site):
    def in_sync(broker):
        with Connection(broker.port) as connection:
            partitions = connection.ask("Metadata", 9, topics=[{"name": TOPIC}], allow_auto_topic_creation=False)["topics"][0]["partitions"]
        return [len(each["isr_nodes"]) for each in partitions] == [len(MACHINES)] * len(PARTITIONS) and broker.page("/caught-up")
    for host in site.hosts():
        host.wait_ready()
    eventually(lambda: all(map(in_sync, site.brokers.values())), "all replicas are in sync", DEADLINE_SECONDS)


def stop_all(site, number, chance):
    """Returns what it did."""
    signals, longest_pause = MANNERS[number % len(MANNERS)]
    stops = [(host, chance.choice(signals)) for host in chance.sample(site.hosts(), len(site.hosts()))]
    for host, how in stops:
        assert host.running(), f"{host.name} has exited"
        if longest_pause:
            host.stop(how)
            time.sleep(chance.uniform(0, longest_pause))
        else:  # a power failure: none sees another go
            host.process.send_signal(how)
    for host in site.hosts():
        host.stop()
    return ", ".join(f"{host.name} {how.name}" for host, how in stops)


def start_all(hosts, chance):
    """Returns when all have an open admin port, which needs no quorum."""
    for host in hosts:
        time.sleep(chance.uniform(0, 1))
        host.start()
    for host in hosts:
        host.wait_until(host.status, "is up")


def assert_stored(site, acknowledged, start="beginning"):
    running = ",".join(broker.address for broker in site.brokers.values() if broker.running())
    records = Kcat(running).records(["-C", "-t", TOPIC, "-o", start, "-e", "-X", "fetch.wait.max.ms=10"])
    stored = {(record["partition"], record["offset"]): record["value"] for record in records}
    lost = [each for each in acknowledged if stored.get((each.partition, each.offset)) != each.value]
    assert acknowledged and not lost, f"{len(lost)} of {len(acknowledged)} acknowledged records are lost: {lost[:3]}"


def outage(site, load, number):
    """Returns the seconds from the processes being up until the last partition has taken a write."""
    chance = random.Random(number)
    began, began_ms, start = time.monotonic(), int(time.time() * 1000), len(load.acknowledged)
    load.pause = BUSY
    eventually(lambda: len(load.first_writes(start, began)) == len(PARTITIONS), "all partitions take writes", DEADLINE_SECONDS)
    stops = stop_all(site, number, chance)
    load.pause, down, absent = CALM, time.monotonic(), chance.choice(MACHINES)
    starts = [host for host in chance.sample(site.hosts(), len(site.hosts())) if host.id != absent]
    print(f"outage {number}: stop {stops}; start {', '.join(host.name for host in starts)}", flush=True)
    start_all(starts, chance)
    up = time.monotonic()
    eventually(lambda: len(load.first_writes(start, down)) == len(PARTITIONS), "all partitions take writes again", DEADLINE_SECONDS)
    seconds = max(0, max(load.first_writes(start, down).values()) - up)
    print(f"outage {number}: all partitions took writes after {seconds:.1f} s", flush=True)
    assert seconds <= RECOVERY_SECONDS
    assert_stored(site, [each for each in load.acknowledged[start:] if each.sent > began], f"s@{began_ms - 1000}")
    site.coordinator(absent).start()
    site.broker(absent).start()
    wait_in_sync(site)
    return seconds


def test_two_of_three_machines_serve_after_any_outage(site):
    site.start_ensemble(len(MACHINES), {"tickTime": None})
    brokers = site.start_brokers(MACHINES)
    eventually(lambda: all(len(broker.status().get("brokers", [])) == len(MACHINES) for broker in brokers), "the brokers know each other",
               DEADLINE_SECONDS)
    site.synod("topic", "create", TOPIC, "--partitions", len(PARTITIONS), "--replication-factor", len(MACHINES))
    wait_in_sync(site)
    with Load(brokers) as load:
        seconds = [outage(site, load, number) for number in range(FIRST_OUTAGE, FIRST_OUTAGE + OUTAGES)]
    assert_stored(site, load.acknowledged)
    print(f"{OUTAGES} outages, {len(load.acknowledged)} acknowledged records; writes resumed after a median of "
          f"{statistics.median(seconds):.1f} s, at most {max(seconds):.1f} s")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
