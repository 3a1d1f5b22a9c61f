"""The proxy's delay, rate limit and faults. The only upper bound on a time is the usual deadline, so a loaded machine passes too."""
import contextlib
import os
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.harness.proxy import WINDOW_BYTES, Proxy
from tests.harness.pytest_suite import run_pytest
from tests.harness.servers import DEADLINE_SECONDS, connect

NEVER = 3600  # seconds


class Link:
    """A proxy, and the listener behind it."""

    def __init__(self, stack, kind=Proxy):
        self._stack, self._listener = stack, stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._listener.settimeout(DEADLINE_SECONDS)
        self.port = self._listener.getsockname()[1]
        self.proxy = stack.enter_context(kind(0, self.port))

    def open(self):
        """The client's and the server's end of a new connection."""
        client, server = self._stack.enter_context(connect(self.proxy.port)), self._stack.enter_context(self._listener.accept()[0])
        server.settimeout(DEADLINE_SECONDS)
        return client, server


@pytest.fixture
def stack():
    with contextlib.ExitStack() as opened:
        yield opened


@pytest.fixture
def link(stack):
    return Link(stack)


def receive(connection, size):
    with connection.makefile("rb") as stream:
        return stream.read(size)


def transfer(sender, receiver, data=b"x"):
    """The seconds until all has arrived."""
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        pool.submit(sender.sendall, data)
        intact = receive(receiver, len(data)) == data
    assert intact
    return time.monotonic() - began


def test_data_and_each_end_of_stream_pass_through_a_delay(link):
    link.proxy.set_round_trip(0.1)
    client, server = link.open()
    transfer(client, server, os.urandom(3_000_000))
    client.sendall(b"request")
    client.shutdown(socket.SHUT_WR)
    assert receive(server, 100) == b"request"
    server.sendall(b"reply")
    server.close()
    assert (receive(client, 100), link.proxy.connections) == (b"reply", 1)


def test_a_round_trip_delays_both_directions_and_new_connections(link):
    client, server = link.open()
    link.proxy.set_round_trip(0.2)
    assert transfer(client, server) >= 0.1 and transfer(server, client) >= 0.1
    began = time.monotonic()
    link.open()
    assert time.monotonic() - began >= 0.2


def test_what_has_a_shorter_delay_does_not_overtake(stack):
    taken = threading.Event()

    class FirstIsLate(Proxy):
        def hold(self, direction, data, offset):
            taken.set()
            return 0.2 if offset == 0 else 0

    client, server = Link(stack, FirstIsLate).open()
    client.sendall(b"first")
    assert taken.wait(DEADLINE_SECONDS)
    client.sendall(b"second")
    assert receive(server, 11) == b"firstsecond"


def test_a_delay_does_not_limit_the_throughput(link):
    """The proxy takes far more than the sockets can buffer, although it has delivered nothing yet."""
    client, server = link.open()
    link.proxy.up.delay = NEVER
    client.sendall(bytes(WINDOW_BYTES))
    transfer(server, client)
    server.setblocking(False)
    with pytest.raises(BlockingIOError):
        server.recv(1)


def test_a_receiver_that_does_not_read_stops_the_sender(link):
    client, _ = link.open()
    client.settimeout(0.5)
    with pytest.raises(TimeoutError):
        client.sendall(bytes(4 * WINDOW_BYTES))


@pytest.mark.parametrize("direction", ["up", "down"])
def test_the_rate_limits_one_direction_until_it_is_raised(link, direction):
    ends = link.open()
    (sender, receiver), limited = ends if direction == "up" else ends[::-1], getattr(link.proxy, direction)
    limited.rate = 200_000
    assert transfer(sender, receiver, os.urandom(50_000)) >= 0.25
    limited.rate = 50
    sender.sendall(bytes(50_000))  # 1,000 seconds' worth
    assert receiver.recv(1) == b"\0"
    transfer(receiver, sender, os.urandom(1_000_000))
    limited.rate = 10_000_000
    assert receive(receiver, 49_999) == bytes(49_999)


def test_each_connection_has_its_own_rate(link):
    """It takes half a second. With one rate for all it would exceed the deadline."""
    connections = [link.open() for _ in range(2 * DEADLINE_SECONDS + 1)]
    link.proxy.up.rate = 10
    began = time.monotonic()
    for client, _ in connections:
        client.sendall(b"12345")
    assert {receive(server, 5) for _, server in connections} == {b"12345"}
    assert 0.5 <= time.monotonic() - began < DEADLINE_SECONDS


def test_a_cut_closes_connections_and_refuses_new_ones_until_a_redirect(stack, link):
    client, server = link.open()
    link.proxy.cut()
    assert (client.recv(1), server.recv(1)) == (b"", b"")
    with connect(link.proxy.port) as refused:
        assert refused.recv(1) == b""
    other = Link(stack)
    link.proxy.redirect(other.port)
    other.proxy = link.proxy
    transfer(*other.open())
    assert link.proxy.connections == 2


def test_a_disconnect_admits_new_connections(link):
    client, server = link.open()
    link.proxy.disconnect()
    assert (client.recv(1), server.recv(1)) == (b"", b"")
    transfer(*link.open())


def test_a_forgotten_connection_is_silent(link):
    client, server = link.open()
    link.proxy.forget()
    server.sendall(b"lost")
    client.sendall(b"lost")
    client.shutdown(socket.SHUT_WR)
    transfer(*link.open())
    for end in (client, server):
        end.settimeout(0.1)
        with pytest.raises(TimeoutError):
            end.recv(1)


def test_a_subclass_sees_the_data_and_delays_it(stack):
    seen = []

    class Slow(Proxy):
        def hold(self, direction, data, offset):
            seen.append((direction is self.up, data, offset))
            return 0.1

    client, server = Link(stack, Slow).open()
    assert min(transfer(client, server, b"a"), transfer(client, server, b"b"), transfer(server, client, b"c")) >= 0.1
    assert seen == [(True, b"a", 0), (True, b"b", 1), (False, b"c", 0)]


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
