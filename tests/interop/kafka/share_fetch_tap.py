"""A proxy in front of a broker that records what each ShareFetch lends, and when it was requested."""
import collections
import struct
import threading
import time

from tests.harness.kafka_requests import acquired
from tests.harness.kafka_wire import APIS, decode
from tests.harness.proxy import Proxy


class ShareFetchTap(Proxy):
    """`loans` has (monotonic nanoseconds before the broker got the request, partition, offsets). Every request must get a response."""

    def __init__(self, port, target_port):
        self.loans, self._stream, self._requests = [], threading.local(), {}
        super().__init__(port, target_port)

    def _forward(self, source, target, direction):
        client = source if direction is self.up else target
        self._stream.data, self._stream.requests = b"", self._requests.setdefault(client, collections.deque())
        super()._forward(source, target, direction)

    def hold(self, direction, data, offset):
        stream = self._stream
        stream.data += data
        while len(stream.data) >= (end := 4 + int.from_bytes(stream.data[:4], "big")):
            frame, stream.data = stream.data[4:end], stream.data[end:]
            if direction is self.up:
                stream.requests.append((time.monotonic_ns(), *struct.unpack_from(">hh", frame)))
                continue
            requested, key, version = stream.requests.popleft()
            if key == APIS["ShareFetch"].key:
                self.loans += [(requested, *loan) for loan in acquired(decode("ShareFetch", version, frame))]
        return 0
