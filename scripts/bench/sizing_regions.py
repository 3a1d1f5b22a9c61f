"""Real servers behind a proxy that delays their traffic, as between regions. The results give the rules of docs/sizing.md."""
import asyncio
import random
import selectors
import signal
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from statistics import median

from machine import BenchError
from sizing_servers import Place, Servers, Writer, print_header, print_row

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
    """The links between the servers of one ensemble. Its attributes may be changed at any time."""

    def __init__(self, loop: asyncio.AbstractEventLoop, round_trip_ms: int) -> None:
        self._loop, self._random = loop, random.Random(1)
        self.round_trip_ms = round_trip_ms
        self.regions = {i: str(i) for i in range(5)}  # the round trip within a region is 2 ms
        self.loss = 0.0
        self.stalled_until: dict[int, float] = {}  # by server

    def route(self, a: int, b: int, port: int) -> int:
        """Opens a port that relays a's connections to b."""
        async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with closing(writer):
                await asyncio.sleep(self._round_trip(a, b))  # TCP's handshake
                try:
                    far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
                except OSError:
                    return
                await asyncio.gather(self._forward(a, b, reader, far_writer), self._forward(a, b, far_reader, writer))

        server = asyncio.run_coroutine_threadsafe(asyncio.start_server(relay, "127.0.0.1", 0), self._loop).result()
        return int(server.sockets[0].getsockname()[1])

    def _round_trip(self, a: int, b: int) -> float:
        return (2 if self.regions[a] == self.regions[b] else self.round_trip_ms) / 1000

    async def _forward(self, a: int, b: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """In order, as TCP does: what is lost holds up all that follows it."""
        queue: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def receive() -> None:
            data = b"begin"
            while data:
                try:
                    data = await reader.read(1 << 16)
                except OSError:
                    data = b""
                trip = self._round_trip(a, b)
                sent = max(time.monotonic(), self.stalled_until.get(a, 0), self.stalled_until.get(b, 0))
                lost = self._random.random() < self.loss
                queue.put_nowait((sent + trip / 2 + (trip + RETRANSMISSION_SECONDS if lost else 0), data))

        receiving = asyncio.create_task(receive())
        with closing(writer):
            while True:
                due, data = await queue.get()
                await asyncio.sleep(due - time.monotonic())
                if not data or writer.is_closing():
                    break
                writer.write(data)
        await receiving


def start_proxy_loop() -> asyncio.AbstractEventLoop:
    """It runs until the process ends."""
    loop = asyncio.SelectorEventLoop(selectors.SelectSelector())  # epoll would round each delay up to a millisecond
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return loop


def median_write_ms(servers: Servers, at: int) -> float:
    with closing(Writer(servers.ports[at])) as writer:
        return 1000 * median(writer.write() for _ in range(7))


def latency(place: Place, loop: asyncio.AbstractEventLoop, regions: str) -> list[str]:
    network, cells = Network(loop, 2), []
    with Servers(place, voters=len(regions), keys=SMALL, route=network.route) as servers:
        leader = servers.leader()
        order = [leader, *(i for i in servers.all if i != leader)]
        network.regions = dict(zip(order, regions, strict=True))
        for round_trip_ms in ROUND_TRIPS_MS:
            network.round_trip_ms = round_trip_ms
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


def failover(place: Place, loop: asyncio.AbstractEventLoop, round_trip_ms: int, timeouts: Sequence[int], trials: int) -> list[str]:
    network = Network(loop, round_trip_ms)
    keys = [*SMALL, f"electionTimeoutMin={timeouts[0]}", f"electionTimeoutMax={timeouts[1]}"]
    with Servers(place, keys=keys, route=network.route) as servers:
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
    loop = start_proxy_loop()
    with ThreadPoolExecutor(len(cases)) as pool:
        latencies = [pool.submit(latency, own(n), loop, placement) for n, placement in enumerate(PLACEMENTS.values())]
        print_header("Write in ms, at the leader / at a remote server", *(f"{round_trip} ms" for round_trip in ROUND_TRIPS_MS))
        for title, row in zip(PLACEMENTS, latencies, strict=True):
            print_row(title, *row.result())
        failovers = [pool.submit(failover, own(n), loop, *case, trials) for n, case in enumerate(cases)]
        print_header("Round trip", "Election timeouts", f"Elections in {3 * trials} s with {LOSS * 100:.0f} % loss",
                     f"Stalls of {STALL_SECONDS} s that cause one", "Leader killed", "Leader silent")
        for row in failovers:
            print_row(*row.result())
