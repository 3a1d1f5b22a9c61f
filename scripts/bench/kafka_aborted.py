"""Times the restart and the first read_committed fetch of a partition full of aborted transactions, or of plain batches."""
import contextlib
import os
import socket
import ssl
import statistics
import struct
import subprocess
import time

import ensembles
from machine import BenchError

TOPIC = "history"
PRODUCERS = 100
PRODUCE, FETCH, LIST_OFFSETS, INIT_PRODUCER_ID, ADD_PARTITIONS, END_TXN = 0, 1, 2, 22, 24, 26
# The coordinator is not ready, or has not finished the previous transaction.
RETRIABLE = (14, 15, 16, 51)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


# A list of one topic with partition 0, as in all requests and responses here.
PARTITION = struct.pack(">i", 1) + text(TOPIC) + struct.pack(">ii", 1, 0)


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC32C = [crc_of_byte(byte) for byte in range(256)]


def batch(producer: bytes, sequence: int, transactional: bool) -> bytes:
    """One record with a value of 10 bytes. `producer` is the encoded id and epoch."""
    now = int(time.time() * 1000)
    record = b"\x20\0\0\0\x01\x14" + b"0123456789" + b"\0"
    body = struct.pack(">hiqq", 0x10 * transactional, 0, now, now) + producer + struct.pack(">ii", sequence, 1) + record
    crc = 0xFFFFFFFF
    for byte in body:
        crc = CRC32C[(crc ^ byte) & 0xFF] ^ crc >> 8
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc ^ 0xFFFFFFFF) + body


class Connection:
    def __init__(self, address: str, tls: ssl.SSLContext | None = None) -> None:
        host, port = address.split(":")
        plain = socket.create_connection((host, int(port)), 60)
        with tls.wrap_socket(plain, server_hostname=host) if tls else plain as connection:
            self._file = connection.makefile("rwb")

    def send(self, key: int, version: int, body: bytes) -> None:
        self._file.write(struct.pack(">ihhih", len(body) + 10, key, version, 1, -1) + body)
        self._file.flush()

    def receive(self) -> bytes:
        size = self._file.read(4)
        if not size:
            raise ConnectionError("the broker closed the connection")
        return self._file.read(int.from_bytes(size, "big"))[4:]


def ask_all(connections: list[Connection], key: int, version: int, bodies: list[bytes], error_at: int) -> list[bytes]:
    """One request on each connection, all in flight together. Returns what follows each error code."""
    for connection, body in zip(connections, bodies, strict=True):
        connection.send(key, version, body)
    answers, deadline = [], time.monotonic() + 60
    for connection, body in zip(connections, bodies, strict=True):
        while error := struct.unpack_from(">h", answer := connection.receive(), error_at)[0]:
            if error not in RETRIABLE or time.monotonic() > deadline:
                raise BenchError(f"the broker answered API {key} with error {error}")
            connection.send(key, version, body)
        answers.append(answer[error_at + 2:])
    return answers


def fill(address: str, count: int, aborted: bool) -> int:
    """Writes `count` batches, rounded up to a multiple of PRODUCERS, to a cluster of one broker. Returns the end offset."""
    connections = [Connection(address) for _ in range(PRODUCERS)]
    ids = [text(f"aborting-{number}") if aborted else struct.pack(">h", -1) for number in range(PRODUCERS)]
    producers = ask_all(connections, INIT_PRODUCER_ID, 0, [name + struct.pack(">i", 600_000) for name in ids], 4)
    pairs, rounds = list(zip(ids, producers, strict=True)), -(-count // PRODUCERS)
    for sequence in range(rounds):
        if aborted:
            ask_all(connections, ADD_PARTITIONS, 0, [name + producer + PARTITION for name, producer in pairs], 4 + len(PARTITION))
        batches = [(name, batch(producer, sequence, aborted)) for name, producer in pairs]
        bodies = [name + struct.pack(">hi", -1, 60_000) + PARTITION + struct.pack(">i", len(data)) + data for name, data in batches]
        ask_all(connections, PRODUCE, 3, bodies, len(PARTITION))
        if aborted:
            ask_all(connections, END_TXN, 0, [name + producer + b"\0" for name, producer in pairs], 4)
    return rounds * PRODUCERS * (2 if aborted else 1)


def wait_until_stable(address: str, end: int) -> Connection:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            connection = Connection(address)
            connection.send(LIST_OFFSETS, 2, struct.pack(">ib", -1, 1) + PARTITION + struct.pack(">q", -1))
            if struct.unpack_from(">h8xq", connection.receive(), 4 + len(PARTITION)) == (0, end):
                return connection
        time.sleep(0.001)
    raise BenchError(f"the last stable offset of {TOPIC} on {address} is not {end} after 60 s")


def restart(command: list[str], address: str, end: int, aborted: bool) -> tuple[float, float]:
    """Starts the broker, and shuts it down again. Returns the milliseconds until it serves, and those of a fetch of 1 MB."""
    time.sleep(1)  # the previous registration must be gone
    with open(os.path.join(os.path.dirname(command[1]), "log"), "ab") as log:
        begun = time.monotonic()
        process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=ensembles.die_with_parent)
    try:
        connection = wait_until_stable(address, end)
        ready = time.monotonic()
        request = struct.pack(">iiiib", -1, 0, 1, 1 << 20, 1) + PARTITION + struct.pack(">qi", 0, 1 << 20)
        (answer,) = ask_all([connection], FETCH, 4, [request], 4 + len(PARTITION))
        fetched = time.monotonic()
    finally:
        process.terminate()
        process.wait()
    listed = max(struct.unpack_from(">16xi", answer)[0], 0)
    if (listed > 0) != aborted or len(answer) <= 24 + 16 * listed:
        raise BenchError(f"the fetch returned {len(answer)} bytes and {listed} aborted transactions")
    return (ready - begun) * 1000, (fetched - ready) * 1000


def measure(command: list[str], address: str, end: int, aborted: bool) -> dict[str, float]:
    """`command` starts the broker, which was just killed."""
    killed, *graceful = (restart(command, address, end, aborted) for _ in range(4))
    return {"restart after kill -9 and first fetch, ms": sum(killed),
            "restart after a shutdown and first fetch, ms": statistics.median(start + fetch for start, fetch in graceful),
            "  the fetch alone, ms": statistics.median(fetch for _, fetch in graceful)}
