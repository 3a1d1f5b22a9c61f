"""Real servers behind a proxy that delays their traffic, as between regions. The results give the rules of docs/sizing.md."""
import random
import signal
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from statistics import median

from machine import BenchError
from sizing_servers import Place, Servers, Writer, print_header, print_row

from tests.harness.proxy import Direction, Proxy

ROUND_TRIPS_MS = (2, 30, 80, 150)
# Election timeouts, and the round trips at which they are tried, in ms.
ELECTION_TIMEOUTS = {(100, 200): (2, 30), (300, 600): ROUND_TRIPS_MS, (1000, 2000): (80, 150)}
LOSS = 0.02
RETRANSMISSION_SECONDS = 0.2  # what Linux waits at least, beyond the round trip
STALL_SECONDS = 0.7
SMALL = ("preAllocSize=1024", "diskReserveMb=0")  # dozens of servers start at once
# The region of the leader, and then of each follower.
PLACEMENTS = {"3 in three regions": "abc", "2 + 1, the leader among the 2": "aab", "2 + 1, the leader alone": "abb", "2 + 2 + 1": "aabbc"}


class Network:
    """The links between the servers of one ensemble. `loss` and `stalled_until` may be changed at any time."""

    def __init__(self, round_trip_ms: int) -> None:
        self._round_trip_ms, self.random = round_trip_ms, random.Random(1)
        self._links: list[Link] = []
        self.loss = 0.0
        self.stalled_until: dict[int, float] = {}  # by server

    def route(self, a: int, b: int, port: int) -> int:
        """Opens a port that relays a's connections to b. At first each server has a region of its own."""
        self._links.append(Link(self, (a, b), port))
        self._links[-1].set_round_trip(self._round_trip_ms / 1000)
        return self._links[-1].port

    def place(self, regions: dict[int, str], round_trip_ms: int) -> None:
        """The round trip within a region is 2 ms."""
        for link in self._links:
            a, b = link.ends
            link.set_round_trip((2 if regions[a] == regions[b] else round_trip_ms) / 1000)

    def close(self) -> None:
        for link in self._links:
            link.close()


class Link(Proxy):
    def __init__(self, network: Network, ends: tuple[int, int], port: int) -> None:
        self._network, self.ends = network, ends
        super().__init__(0, port)

    def hold(self, direction: Direction, data: bytes, offset: int) -> float:
        """The proxy keeps the order, as TCP does: what is lost holds up all that follows it."""
        stall = max(0, *(self._network.stalled_until.get(end, 0) - time.monotonic() for end in self.ends))
        lost = self._network.random.random() < self._network.loss
        return stall + (2 * direction.delay + RETRANSMISSION_SECONDS if lost else 0)


def median_write_ms(servers: Servers, at: int) -> float:
    with closing(Writer(servers.ports[at])) as writer:
        return 1000 * median(writer.write() for _ in range(7))


def latency(place: Place, regions: str) -> list[str]:
    network, cells = Network(2), []
    with closing(network), Servers(place, voters=len(regions), keys=SMALL, route=network.route) as servers:
        leader = servers.leader()
        order = [leader, *(i for i in servers.all if i != leader)]
        for round_trip_ms in ROUND_TRIPS_MS:
            network.place(dict(zip(order, regions, strict=True)), round_trip_ms)
            cells.append(" / ".join(f"{median_write_ms(servers, at):.0f}" for at in (leader, order[-1])))
        if servers.leader() != leader:
            raise BenchError(f"the leader changed while latency was measured; see {place.directory}/server-*/log")
    return cells


def elections_during(servers: Servers, disturb: Callable[[int], object], seconds: float) -> int:
    leader = servers.leader()
    term = servers.metric(leader, "synod_term")
    with closing(Writer(servers.ports[(leader + 1) % 3])) as writer:
        disturb(leader)
        time.sleep(seconds)
        writer.write()
    return int(servers.metric(servers.leader(), "synod_term") - term)


def failover_ms(servers: Servers, number: int) -> float:
    """From a signal to the leader until a write at a follower is acknowledged."""
    leader = servers.leader()
    with closing(Writer(servers.ports[(leader + 1) % 3])) as writer:
        time.sleep(0.3)  # until the other follower has the write too
        servers.signal(leader, number)
        took = writer.write()
    servers.kill(leader)
    servers.start(leader)
    return 1000 * took


def failover(place: Place, round_trip_ms: int, timeouts: Sequence[int], trials: int) -> list[str]:
    network = Network(round_trip_ms)
    keys = [*SMALL, f"electionTimeoutMin={timeouts[0]}", f"electionTimeoutMax={timeouts[1]}"]
    with closing(network), Servers(place, keys=keys, route=network.route) as servers:
        if median_write_ms(servers, servers.leader()) < round_trip_ms:
            raise BenchError("the servers do not use the proxy")
        lossy = elections_during(servers, lambda _: setattr(network, "loss", LOSS), 3 * trials)
        network.loss = 0
        stalls = [elections_during(servers, lambda leader: network.stalled_until.update({leader: time.monotonic() + STALL_SECONDS}), 1.2)
                  for _ in range(trials)]
        gaps = [[failover_ms(servers, number) for _ in range(trials)] for number in (signal.SIGKILL, signal.SIGSTOP)]
    return [f"{round_trip_ms} ms", f"{timeouts[0]}, {timeouts[1]}", str(lossy), f"{sum(map(bool, stalls))} of {trials}",
            *(f"{median(gap):,.0f} ms ({max(gap):,.0f})" for gap in gaps)]


def regions(place: Place, scale: float) -> None:
    """The ensembles mostly wait, so they run at the same time."""
    def own(n: int) -> Place:
        return Place(place.binaries, f"{place.directory}-{n}", place.base_port + 40 * n)

    trials = max(1, int(5 * scale))
    cases = [(round_trip, timeouts) for timeouts, round_trips in ELECTION_TIMEOUTS.items() for round_trip in round_trips]
    with ThreadPoolExecutor(len(cases)) as pool:
        latencies = [pool.submit(latency, own(n), placement) for n, placement in enumerate(PLACEMENTS.values())]
        print_header("Write in ms, at the leader / at a remote server", *(f"{round_trip} ms" for round_trip in ROUND_TRIPS_MS))
        for title, row in zip(PLACEMENTS, latencies, strict=True):
            print_row(title, *row.result())
        failovers = [pool.submit(failover, own(n), *case, trials) for n, case in enumerate(cases)]
        print_header("Round trip", "Election timeouts", f"Elections in {3 * trials} s with {LOSS * 100:.0f} % loss",
                     f"Stalls of {STALL_SECONDS} s that cause one", "Leader killed", "Leader silent")
        for row in failovers:
            print_row(*row.result())
