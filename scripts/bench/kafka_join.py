"""One member joins a large KIP-848 group. The members only send heartbeats. See docs/internals/benchmarks.md."""
import asyncio
import io
import resource
import socket
import statistics
import struct
import time
from collections.abc import Callable

from kafka_aborted import Connection, text
from machine import BenchError

GROUP = "large"
TOPICS = [f"large-{number}" for number in range(10)]
FIND_COORDINATOR, CONSUMER_GROUP_HEARTBEAT = 10, 68
COORDINATOR_NOT_READY = (14, 15, 16)
HEARTBEAT_SECONDS = 5
TIMEOUT_SECONDS = 300
NULL = NO_TAGS = b"\0"

Partition = tuple[bytes, int]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def compact(value: str) -> bytes:
    return varint(len(value) + 1) + value.encode()


def array(items: list[bytes]) -> bytes:
    return varint(len(items) + 1) + b"".join(items)


class Reply(io.BytesIO):
    def integer(self, size: int) -> int:
        return int.from_bytes(self.read(size), "big", signed=True)

    def varint(self) -> int:
        byte = self.read(1)[0]
        return byte if byte < 0x80 else byte & 0x7F | self.varint() << 7

    def string(self) -> str:
        return self.read(max(self.varint() - 1, 0)).decode()

    def assignment(self) -> set[Partition] | None:
        if self.integer(1) < 0:
            return None
        partitions = set()
        for _ in range(self.varint() - 1):
            topic = self.read(16)
            partitions |= {(topic, self.integer(4)) for _ in range(self.varint() - 1)}
            self.varint()  # tags
        return partitions


def heartbeat(member: str, epoch: int, owned: set[Partition] | None) -> bytes:
    """Version 1. None: the member's partitions are unchanged."""
    body = struct.pack(">hhi", CONSUMER_GROUP_HEARTBEAT, 1, 1) + text("bench") + NO_TAGS
    body += compact(GROUP) + compact(member) + struct.pack(">i", epoch) + NULL + NULL
    body += struct.pack(">i", 300_000) + array([compact(topic) for topic in TOPICS]) if epoch == 0 else struct.pack(">i", -1) + NULL
    body += NULL + NULL
    by_topic: dict[bytes, list[bytes]] = {}
    for topic, partition in owned or ():
        by_topic.setdefault(topic, []).append(struct.pack(">i", partition))
    body += NULL if owned is None else array([topic + array(partitions) + NO_TAGS for topic, partitions in by_topic.items()])
    return struct.pack(">i", len(body) + 1) + body + NO_TAGS


def find_coordinator(address: str) -> tuple[str, int]:
    connection, deadline = Connection(address), time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        connection.send(FIND_COORDINATOR, 0, text(GROUP))
        reply = Reply(connection.receive())
        if reply.integer(2) == 0:
            reply.integer(4)  # node id
            return reply.read(reply.integer(2)).decode(), reply.integer(4)
        time.sleep(0.2)
    raise BenchError(f"{address} named no group coordinator in {TIMEOUT_SECONDS} s")


class ZnodeWrites:
    """Counts the events of a persistent recursive watch on the whole tree."""

    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), 60) as connection:
            self._file = connection.makefile("rwb")
        self._ask(struct.pack(">iqiqi16s", 0, 0, 40_000, 0, 16, b""))  # connect
        self._ask(struct.pack(">iiici", 1, 106, 1, b"/", 1))  # addWatch

    def _ask(self, request: bytes) -> int:
        """Returns the number of events before the reply."""
        self._file.write(struct.pack(">i", len(request)) + request)
        self._file.flush()
        events = 0
        while self._file.read(struct.unpack(">i", self._file.read(4))[0]).startswith(b"\xff\xff\xff\xff"):
            events += 1
        return events

    def finish(self) -> int:
        with self._file:
            return self._ask(struct.pack(">ii", 2, -11))  # closeSession


class Group:
    """Each member has a connection. Like Java's consumer, it acknowledges an assignment at once, and otherwise waits as told."""

    def __init__(self, coordinator: tuple[str, int], partitions: int) -> None:
        self.coordinator, self.partitions = coordinator, partitions
        self.owned: dict[str, set[Partition]] = {}
        self.epochs: dict[str, int] = {}
        self.owners: dict[Partition, str] = {}
        self.revoked: set[Partition] = set()
        self.last_change = 0.0
        self.tasks: list[asyncio.Task[None]] = []

    def add_member(self) -> None:
        name = f"member-{len(self.owned)}"
        self.owned[name], self.epochs[name] = set(), 0
        self.tasks.append(asyncio.create_task(self._run(name)))

    async def _run(self, name: str) -> None:
        reader, writer = await asyncio.open_connection(*self.coordinator)
        changed = True
        while True:
            writer.write(heartbeat(name, self.epochs[name], self.owned[name] if changed else None))
            reply = Reply(await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big")))
            reply.read(9)  # correlation id, tags and throttle time
            error, message, _ = reply.integer(2), reply.string(), reply.string()
            if error in COORDINATOR_NOT_READY:
                await asyncio.sleep(0.5)
                continue
            if error:
                raise BenchError(f"a heartbeat of {name} failed with error {error}: {message}")
            self.epochs[name], interval_ms, assignment = reply.integer(4), reply.integer(4), reply.assignment()
            changed = assignment is not None and self._assign(name, assignment)
            if not changed:
                await asyncio.sleep(interval_ms / 1000)

    def _assign(self, name: str, assignment: set[Partition]) -> bool:
        before, self.owned[name] = self.owned[name], assignment
        for partition in before - assignment:
            del self.owners[partition]
            self.revoked.add(partition)
        for partition in assignment - before:
            if self.owners.setdefault(partition, name) != name:
                raise BenchError(f"{name} got a partition that {self.owners[partition]} owns")
        if before != assignment:
            self.last_change = time.monotonic()
        return before != assignment

    async def settle(self) -> None:
        """Waits until all partitions are owned in even shares, and all members are in one epoch."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            await asyncio.sleep(0.2)
            for task in self.tasks:
                if task.done():
                    task.result()
            shares = [len(owned) for owned in self.owned.values()]
            if len(self.owners) == self.partitions and max(shares) - min(shares) <= 1 and len(set(self.epochs.values())) == 1:
                return
        raise BenchError(f"the group did not settle in {TIMEOUT_SECONDS} s: {len(self.owners)} of {self.partitions} partitions are owned")


async def measure_joins(group: Group, members: int, rounds: int, ensemble: str | None) -> dict[str, float | None]:
    for _ in range(members):
        group.add_member()
        await asyncio.sleep(HEARTBEAT_SECONDS / members)
    await group.settle()
    seconds, moved, paused, writes = [], [], [], []
    for number in range(rounds):
        # The joins fall on different points of the heartbeat interval.
        await asyncio.sleep(1 + HEARTBEAT_SECONDS * number / rounds)
        watch = ZnodeWrites(ensemble) if ensemble else None
        before, group.revoked, begun = dict(group.owners), set(), time.monotonic()
        group.add_member()
        await group.settle()
        seconds.append(group.last_change - begun)
        paused.append(sum(before[partition] == group.owners[partition] for partition in group.revoked))
        moved.append(len(group.revoked) - paused[-1])
        if watch:
            writes.append(watch.finish())
    return {f"one member joins {members:,} with {group.partitions:,} partitions: settled, s": statistics.median(seconds),
            "  slowest join, s": max(seconds), "  partitions moved, at most": max(moved),
            "  unmoved partitions that paused": sum(paused), "  znode writes, at most": max(writes, default=None)}


def measure(brokers: str, load: Callable[..., object], members: int, rounds: int, ensemble: str | None) -> dict[str, float | None]:
    """Each of the ten topics has one partition per member. `ensemble` is a ZooKeeper address, or None for Apache Kafka."""
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    for topic in TOPICS:
        load("topic", "--partitions", members, "--replicas", 1, topic=topic)
    group = Group(find_coordinator(brokers.split(",")[0]), members * len(TOPICS))
    return asyncio.run(measure_joins(group, members, rounds, ensemble))
