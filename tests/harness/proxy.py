"""A TCP proxy on loopback that stands for the network between clients and a server: its latency, its bandwidth and its faults.

    with Proxy(0, server.port) as proxy:    # clients connect to proxy.address
        proxy.set_round_trip(0.1)
        proxy.down.rate = 1_000_000
        proxy.cut()

Everything can be changed at any time, and also applies to the connections that are open.
"""
import contextlib
import dataclasses
import math
import queue
import socket
import threading
import time
from collections.abc import Callable

# The most bytes that a delay holds in one direction of a connection, like a TCP window. It allows 670 MB/s at a delay of 50 ms.
WINDOW_BYTES = 32 << 20
# Under a rate limit, data is forwarded in pieces that take this long.
PIECE_SECONDS = 0.02


@dataclasses.dataclass
class Direction:
    delay: float = 0  # seconds; it does not limit the throughput
    rate: float = math.inf  # bytes per second, for each connection


class Proxy(contextlib.AbstractContextManager["Proxy"]):
    """`up` leads to the server, and `down` to the client. `connections` counts those that reached the server. Port 0 takes a free one."""

    def __init__(self, port: int, target_port: int) -> None:
        self.up, self.down, self.connections = Direction(), Direction(), 0
        self._target: int | None = target_port
        self._sockets: set[socket.socket] = set()
        self._forgotten: set[socket.socket] = set()
        self._lock = threading.RLock()
        self._listener = socket.create_server(("127.0.0.1", port))
        self.port: int = self._listener.getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"
        _start(self._accept)

    def __exit__(self, *_: object) -> None:
        self.close()

    def set_round_trip(self, seconds: float) -> None:
        """Half in each direction. As with TCP's handshake, a new connection takes one more round trip before it carries data."""
        self.up.delay = self.down.delay = seconds / 2

    def disconnect(self) -> None:
        """Closes all connections, and drops what is on its way. Clients can connect again."""
        with self._lock:
            for each in self._sockets:
                _shut_down(each, socket.SHUT_RDWR)

    def redirect(self, target_port: int | None) -> None:
        """Closes all connections. New ones go to `target_port`, or are closed at once if it is None."""
        with self._lock:
            self._target = target_port
            self.disconnect()

    def cut(self) -> None:
        """Closes all connections, and each new one, until `redirect`."""
        self.redirect(None)

    def forget(self) -> None:
        """The open connections carry nothing more, and neither end is told, as when a firewall loses its state. New ones work."""
        with self._lock:
            self._forgotten |= self._sockets

    def close(self) -> None:
        self.cut()
        _shut_down(self._listener, socket.SHUT_RDWR)
        self._listener.close()

    def hold(self, direction: Direction, data: bytes, offset: int) -> float:
        """For subclasses: further seconds of delay for `data`, which begins at `offset` of its stream. It may also block that stream."""
        return 0

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                _start(self._serve, self._listener.accept()[0])

    def _serve(self, client: socket.socket) -> None:
        with client, socket.socket() as server:
            with self._lock:
                self._sockets.add(client)
            try:
                time.sleep(self.up.delay + self.down.delay)
                with self._lock:
                    if self._target is None or server.connect_ex(("127.0.0.1", self._target)) != 0:
                        return
                    self._sockets.add(server)
                    self.connections += 1
                    if client in self._forgotten:
                        self._forgotten.add(server)
                replies = _start(self._forward, server, client, self.down)
                self._forward(client, server, self.up)
                replies.join()
            finally:
                with self._lock:
                    self._sockets -= {client, server}
                    self._forgotten -= {client, server}

    def _forward(self, source: socket.socket, target: socket.socket, direction: Direction) -> None:
        """The rate is limited before the delay, so that the sender feels it."""
        line, offset = _DelayLine(source, target, lambda: source in self._forgotten), 0
        with contextlib.suppress(OSError):
            while not line.broken and (data := source.recv(1 << 16)):
                extra, offset = self.hold(direction, data, offset), offset + len(data)
                sent = time.monotonic()
                while data and not line.broken:
                    rate = direction.rate
                    size = int(min(len(data), max(1, rate * PIECE_SECONDS)))
                    sent += size / rate
                    _sleep_until(sent)
                    line.put(data[:size], direction.delay + extra)
                    data = data[size:]
        line.finish(direction.delay)


class _DelayLine:
    """Writes each piece to `target` when it is due, in order. `broken`: the target takes no more."""

    def __init__(self, source: socket.socket, target: socket.socket, discards: Callable[[], bool]) -> None:
        self.broken = False
        self._source, self._target, self._discards = source, target, discards
        self._pieces: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        self._bytes, self._written = 0, threading.Condition()
        self._writer = _start(self._write)

    def put(self, data: bytes, delay: float) -> None:
        """Waits while the line is full, so that a receiver that does not read stops its sender."""
        with self._written:
            self._bytes += len(data)
            self._pieces.put((time.monotonic() + delay, data))
            self._written.wait_for(lambda: self.broken or self._bytes <= (WINDOW_BYTES if delay else 0))

    def finish(self, delay: float) -> None:
        """Passes the end of the stream on, after all data."""
        self._pieces.put((time.monotonic() + delay, b""))
        self._writer.join()

    def _write(self) -> None:
        try:
            self._target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                due, data = self._pieces.get()
                _sleep_until(due)
                if not data:
                    break
                if not self._discards():
                    self._target.sendall(data)
                with self._written:
                    self._bytes -= len(data)
                    self._written.notify()
            if not self._discards():
                self._target.shutdown(socket.SHUT_WR)
        except OSError:
            with self._written:
                self.broken = True
                self._written.notify()
            _shut_down(self._source, socket.SHUT_RD)  # wakes its reader


def _start(function: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def _sleep_until(moment: float) -> None:
    if (seconds := moment - time.monotonic()) > 0:
        time.sleep(seconds)


def _shut_down(connection: socket.socket, how: int) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(how)
