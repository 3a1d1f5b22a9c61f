"""The latencies of `scripts/bench.sh zones`: of lone requests, under random arrivals, and with a slow disk at the leader."""
import itertools
import random
import statistics
import time
from argparse import Namespace
from collections import deque
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

import warming
from zones_clients import EtcdSession, Request, ZnodeSession, committer, create_topic, persistent_writer, producer
from zones_network import BROKERS, Network
from zones_servers import leader_first, start_brokers, start_ensemble

Figures = dict[str, float]  # by the title of their row

CLIENTS = 32
# A write can take several slow syncs, and the clients must still keep up.
SLOW_DISK_RATE = 40


def lone(clients: Sequence[Request], seconds: float) -> list[float]:
    """Milliseconds of requests of each client in turn. The gaps let the servers finish what follows an answer."""
    latencies: list[float] = []
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for request in clients:
            time.sleep(random.uniform(0.01, 0.02))
            began = time.monotonic()
            request()
            latencies.append(1000 * (time.monotonic() - began))
    return latencies


def at_random(clients: Sequence[Request], rate: float, seconds: float) -> list[float]:
    """Milliseconds of requests that arrive as a Poisson process. If all clients are busy, the wait for one counts too."""
    gaps = (random.expovariate(rate) for _ in range(max(2, round(rate * seconds))))
    arrivals = itertools.accumulate(gaps, initial=time.monotonic() + 0.1)
    idle = deque(clients)

    def serve(due: float) -> float:
        request = idle.popleft()
        if (early := due - time.monotonic()) > 0:
            time.sleep(early)
            due = time.monotonic()
        request()
        took = time.monotonic() - due
        idle.append(request)
        return 1000 * took

    with ThreadPoolExecutor(len(clients)) as pool:
        return list(pool.map(serve, list(arrivals)))


def warm_up(clients: Sequence[Request], system: str, options: Namespace) -> None:
    """At full speed, and for longer if a JVM must compile its code."""
    def repeat(request: Request, end: float) -> int:
        count = 0
        while time.monotonic() < end:
            request()
            count += 1
        return count

    def rate(seconds: float) -> float:
        begun = time.monotonic()
        with ThreadPoolExecutor(len(clients)) as pool:
            count = sum(pool.map(repeat, clients, itertools.repeat(begun + seconds)))
        return count / (time.monotonic() - begun)

    warming.until_steady(rate, 1 if system in ("synod", "etcd") else options.warm_up)


def p99(values: Sequence[float]) -> float:
    return sorted(values)[len(values) * 99 // 100]


def measure(title: str, clients: Sequence[Request], system: str, options: Namespace) -> Figures:
    warm_up(clients, system, options)
    alone = statistics.median(lone(clients, options.seconds / 2))
    loaded = at_random(clients, options.rate, options.seconds)
    median = statistics.median(loaded)
    return {f"{title}: lone": alone, f"{title}: median": median, f"{title}: p99": p99(loaded), f"{title}: median / lone": median / alone}


def znodes(network: Network, system: str, options: Namespace, _run: int) -> Figures:
    start_ensemble(network, system)
    leader, follower, _ = leader_first(network, system)
    figures: Figures = {}
    for place, host in (("the leader", leader), ("a follower", follower)):
        sessions: list[EtcdSession | ZnodeSession] = [EtcdSession(host) if system == "etcd" else ZnodeSession(host) for _ in range(CLIENTS)]
        figures |= measure(f"write at {place}", [session.write for session in sessions], system, options)
        figures |= measure(f"linearizable read at {place}", [session.read for session in sessions], system, options)
    return figures


def records(network: Network, system: str, options: Namespace, _run: int) -> Figures:
    start_brokers(network, system)
    create_topic(network, [BROKERS[i:] + BROKERS[:i] for i in range(len(BROKERS))])
    figures = measure("produce with acks=all", [producer(i % len(BROKERS)) for i in range(CLIENTS)], system, options)
    committers = [committer(network, f"group-{i}") for i in range(CLIENTS)]
    return figures | measure(f"offset commit, {CLIENTS} groups", committers, system, options)


def slow_disk(network: Network, system: str, options: Namespace, _run: int) -> Figures:
    """The clients are spread over all servers."""
    start_ensemble(network, system)
    hosts = leader_first(network, system)
    writers = [persistent_writer(system, hosts[i % 3:] + hosts[:i % 3]) for i in range(CLIENTS)]
    warm_up(writers, system, options)
    healthy = at_random(writers, SLOW_DISK_RATE, options.seconds)
    network.set_sync(leader_first(network, system)[0], options.slow_sync)
    slow = at_random(writers, SLOW_DISK_RATE, options.seconds)
    title = f"write while the leader's syncs take {options.slow_sync:g} ms"
    return {"write with healthy disks: median": statistics.median(healthy), f"{title}: median": statistics.median(slow),
            f"{title}: p99": p99(slow)}
