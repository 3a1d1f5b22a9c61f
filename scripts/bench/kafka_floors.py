"""The processor time that the kernel alone needs to replicate and to serve a megabyte. docs/benchmarks.md describes the method."""
import contextlib
import os
import socket
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from machine import BenchError

BATCH_BYTES = 1_000_000
BATCHES = 500


def connected_pair(stack: contextlib.ExitStack) -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = stack.enter_context(socket.create_connection(listener.getsockname()))
        far = stack.enter_context(listener.accept()[0])
    for end in (near, far):
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return near, far


def receive(connection: socket.socket, buffer: bytearray) -> None:
    if connection.recv_into(buffer, len(buffer), socket.MSG_WAITALL) != len(buffer):
        raise ConnectionError("the other end of the floor's connection has closed")


def send_batch(connection: socket.socket, file: int, batch: int) -> None:
    sent = 0
    while sent < BATCH_BYTES:
        sent += os.sendfile(connection.fileno(), file, batch * BATCH_BYTES + sent, BATCH_BYTES - sent)


def replicate(source: socket.socket, file: int, followers: list[socket.socket]) -> None:
    """A leader, or without `followers` a follower."""
    buffer = bytearray(BATCH_BYTES)
    for batch in range(BATCHES):
        receive(source, buffer)
        os.pwrite(file, buffer, batch * BATCH_BYTES)
        for follower in followers:
            send_batch(follower, file, batch)
        os.fdatasync(file)


def serve(consumer: socket.socket, file: int) -> None:
    for batch in range(BATCHES):
        send_batch(consumer, file, batch)


def milliseconds_per_megabyte(server: Callable[[], None], connection: socket.socket) -> float:
    """Of the calling thread. Ends the connection, so that a failure does not leave the other end waiting."""
    before = time.thread_time()
    try:
        server()
    finally:
        connection.close()
    return (time.thread_time() - before) * 1e3 / (BATCHES * BATCH_BYTES / 1e6)


def measure(directory: str) -> dict[str, float]:
    """Milliseconds per megabyte, for "produce" and for "consume"."""
    with ThreadPoolExecutor(3) as threads, contextlib.ExitStack() as stack:
        files = [stack.enter_context(tempfile.TemporaryFile(dir=directory)).fileno() for _ in range(3)]
        (producer, leader), (to_first, first), (to_second, second), (consumer, served) = (connected_pair(stack) for _ in range(4))
        replicas = [threads.submit(milliseconds_per_megabyte, lambda: replicate(leader, files[0], [to_first, to_second]), leader),
                    threads.submit(milliseconds_per_megabyte, lambda: replicate(first, files[1], []), first),
                    threads.submit(milliseconds_per_megabyte, lambda: replicate(second, files[2], []), second)]
        batch = bytearray(os.urandom(BATCH_BYTES))
        with contextlib.suppress(ConnectionError):  # a replica has failed, and its result says why
            for _ in range(BATCHES):
                producer.sendall(batch)
        if errors := [str(error) for replica in replicas if (error := replica.exception())]:
            raise BenchError(f"cannot write three copies in {directory}: {'; '.join(errors)}")
        produce = sum(replica.result() for replica in replicas)
        server = threads.submit(milliseconds_per_megabyte, lambda: serve(served, files[0]), served)
        for _ in range(BATCHES):
            receive(consumer, batch)
        consume = server.result()
    return {"produce": produce, "consume": consume}
