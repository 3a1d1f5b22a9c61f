"""Times the restart and the first read_committed fetch of a partition full of aborted transactions, or of plain batches."""
import contextlib
import os
import statistics
import struct
import subprocess
import time
from typing import Any

import ensembles
from kit import KAFKA_WIRE, port_of
from machine import BenchError

TOPIC = "history"
PRODUCERS = 100
# The coordinator is not ready, or has not finished the previous transaction.
RETRIABLE = {14, 15, 16, 51}


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC32C = [crc_of_byte(byte) for byte in range(256)]


def batch(producer_id: int, epoch: int, sequence: int, transactional: bool) -> bytes:
    """One record with a value of 10 bytes."""
    now = int(time.time() * 1000)
    record = b"\x20\0\0\0\x01\x14" + b"0123456789" + b"\0"
    body = struct.pack(">hiqqqhii", 0x10 * transactional, 0, now, now, producer_id, epoch, sequence, 1) + record
    crc = 0xFFFFFFFF
    for byte in body:
        crc = CRC32C[(crc ^ byte) & 0xFF] ^ crc >> 8
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc ^ 0xFFFFFFFF) + body


def produce_request(records: bytes, transactional_id: str | None = None) -> dict[str, Any]:
    return {"transactional_id": transactional_id, "acks": -1, "timeout_ms": 60_000,
            "topic_data": [{"name": TOPIC, "partition_data": [{"records": records}]}]}


def ask_all(connections: list[Any], api: str, version: int, requests: list[dict[str, Any]]) -> list[Any]:
    """One request on each connection, all in flight together."""
    for connection, request in zip(connections, requests, strict=True):
        connection.send(api, version, **request)
    answers, deadline = [], time.monotonic() + 60
    for connection, request in zip(connections, requests, strict=True):
        while errors := KAFKA_WIRE.errors(answer := connection.receive()):
            if errors - RETRIABLE or time.monotonic() > deadline:
                raise BenchError(f"the broker answered {api} with the errors {errors}")
            connection.send(api, version, **request)
        if answer is None:
            raise BenchError(f"the broker closed the connection instead of answering {api}")
        answers.append(answer)
    return answers


def fill(address: str, count: int, aborted: bool) -> int:
    """Writes `count` batches, rounded up to a multiple of PRODUCERS, to a cluster of one broker. Returns the end offset."""
    connections = [KAFKA_WIRE.Connection(port_of(address)) for _ in range(PRODUCERS)]
    names = [{"transactional_id": f"aborting-{number}" if aborted else None} for number in range(PRODUCERS)]
    granted = ask_all(connections, "InitProducerId", 0, [{**name, "transaction_timeout_ms": 600_000} for name in names])
    producers: list[dict[str, Any]] = [{**name, "producer_id": answer["producer_id"], "producer_epoch": answer["producer_epoch"]}
                                       for name, answer in zip(names, granted, strict=True)]
    rounds = -(-count // PRODUCERS)
    for sequence in range(rounds):
        if aborted:
            ask_all(connections, "AddPartitionsToTxn", 0, [{**each, "topics": [{"name": TOPIC, "partitions": [0]}]} for each in producers])
        requests = [produce_request(batch(each["producer_id"], each["producer_epoch"], sequence, aborted), each["transactional_id"])
                    for each in producers]
        ask_all(connections, "Produce", 3, requests)
        if aborted:
            ask_all(connections, "EndTxn", 0, [{**each, "committed": False} for each in producers])
    return rounds * PRODUCERS * (2 if aborted else 1)


def wait_until_stable(address: str, end: int) -> Any:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            connection = KAFKA_WIRE.Connection(port_of(address))
            answer = connection.ask("ListOffsets", 2, isolation_level=1, topics=[{"name": TOPIC, "partitions": [{"timestamp": -1}]}])
            if answer and not KAFKA_WIRE.errors(answer) and answer["topics"][0]["partitions"][0]["offset"] == end:
                return connection
        time.sleep(0.001)
    raise BenchError(f"the last stable offset of {TOPIC} on {address} is not {end} after 60 s")


def restart(command: list[str], address: str, end: int, aborted: bool) -> tuple[float, float]:
    """Starts the broker, and shuts it down again. Returns the milliseconds until it serves, and those of a fetch of 1 MB."""
    request = KAFKA_WIRE.encode("Fetch", 4, min_bytes=1, max_bytes=1 << 20, isolation_level=1,
                                topics=[{"topic": TOPIC, "partitions": [{"partition_max_bytes": 1 << 20}]}])
    time.sleep(1)  # the previous registration must be gone
    with open(os.path.join(os.path.dirname(command[1]), "log"), "ab") as log:
        begun = time.monotonic()
        process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=ensembles.die_with_parent)
    try:
        connection = wait_until_stable(address, end)
        ready = time.monotonic()
        frame = connection.exchange(request)
        fetched = time.monotonic()
    finally:
        process.terminate()
        process.wait()
    if frame is None:
        raise BenchError("the broker closed the connection instead of answering Fetch")
    answer = KAFKA_WIRE.decode("Fetch", 4, frame)["responses"][0]["partitions"][0]  # outside the measured time
    error, listed, size = answer["error_code"], len(answer["aborted_transactions"]), len(answer["records"] or b"")
    if error or (listed > 0) != aborted or size == 0:
        raise BenchError(f"the fetch returned error {error}, {size} bytes and {listed} aborted transactions")
    return (ready - begun) * 1000, (fetched - ready) * 1000


def measure(command: list[str], address: str, end: int, aborted: bool) -> dict[str, float]:
    """`command` starts the broker, which was just killed."""
    killed, *graceful = (restart(command, address, end, aborted) for _ in range(4))
    return {"restart after kill -9 and first fetch, ms": sum(killed),
            "restart after a shutdown and first fetch, ms": statistics.median(start + fetch for start, fetch in graceful),
            "  the fetch alone, ms": statistics.median(fetch for _, fetch in graceful)}
