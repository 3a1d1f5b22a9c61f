"""A TCP relay on loopback that stands for a slow link, or for a firewall that forgets its connections."""
import contextlib
import socket
import threading
import time


class Relay:
    """`up` and `down` are bytes per second, to and from the server. `delay` holds up what goes to the server."""

    def __init__(self, port):
        self.up = self.down = float("inf")
        self.delay, self.connections = 0, 0
        self._port, self._sockets, self._dead = port, [], set()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def forget(self):
        """The connections so far carry nothing more, and neither end is told."""
        self._dead.update(self._sockets)

    def cut(self):
        for each in list(self._sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self.cut()
        for each in (self._listener, *self._sockets):
            each.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, far = self._listener.accept()[0], socket.create_connection(("127.0.0.1", self._port))
                self._sockets += [near, far]
                self.connections += 1
                for way in (near, far, True), (far, near, False):
                    threading.Thread(target=self._copy, args=way, daemon=True).start()

    def _copy(self, source, target, upward):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(4096)) and source not in self._dead:
                time.sleep(self.delay + len(data) / self.up if upward else len(data) / self.down)
                target.sendall(data)
        if source not in self._dead:
            with contextlib.suppress(OSError):
                target.shutdown(socket.SHUT_RDWR)
