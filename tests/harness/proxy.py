"""A TCP proxy on loopback that stands for a firewall rule or a load balancer between clients and servers."""
import contextlib
import socket
import threading


class Proxy:
    def __init__(self, port, target_port):
        self.port, self.address = port, f"127.0.0.1:{port}"
        self._target, self._sockets, self._lock = target_port, set(), threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def redirect(self, target_port):
        """Ends all connections. New ones go to `target_port`, or are closed at once if it is None."""
        with self._lock:
            self._target = target_port
            for each in self._sockets:
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)

    def cut(self):
        self.redirect(None)

    def close(self):
        self.cut()
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, socket.socket() as server:
            with self._lock:
                if self._target is None or server.connect_ex(("127.0.0.1", self._target)) != 0:
                    return
                self._sockets |= {client, server}
            back = threading.Thread(target=_copy, args=(server, client), daemon=True)
            back.start()
            _copy(client, server)
            back.join()
            with self._lock:
                self._sockets -= {client, server}


def _copy(source, target):
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            target.sendall(data)
    for each in (source, target):
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
