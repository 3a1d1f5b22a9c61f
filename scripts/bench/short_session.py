"""A ZooKeeper session over TLS that only pings, to see whether it survives a load."""
import socket
import ssl
import struct
import threading

PING = struct.pack(">iii", 8, -2, 11)


class ShortSession:
    """Open when constructed. Like a real client, it pings three times per timeout and reconnects if it gets no answer."""

    def __init__(self, port: int, tls: ssl.SSLContext, timeout_ms: int) -> None:
        self.port, self.tls, self.timeout_ms = port, tls, timeout_ms
        self.id, self.password = 0, bytes(16)
        self.expired = False
        self.reconnections = 0
        self.stopping = threading.Event()
        self.connection = self.connect()
        self.thread = threading.Thread(target=self.ping, daemon=True)
        self.thread.start()

    def connect(self) -> ssl.SSLSocket:
        connection = self.tls.wrap_socket(socket.create_connection(("127.0.0.1", self.port), 30), server_hostname="127.0.0.1")
        connection.sendall(struct.pack(">iiqiqi16s?", 45, 0, 0, self.timeout_ms, self.id, 16, self.password, False))
        granted, self.id, self.password = struct.unpack_from(">4xiq4x16s", receive(connection))
        self.expired = granted <= 0
        if not self.expired and granted != self.timeout_ms:
            raise ConnectionError(f"the server granted a timeout of {granted} ms instead of {self.timeout_ms}")
        connection.settimeout(self.timeout_ms / 1000 * 2 / 3)
        return connection

    def ping(self) -> None:
        while not self.expired and not self.stopping.wait(self.timeout_ms / 1000 / 3):
            try:
                self.connection.sendall(PING)
                receive(self.connection)
            except OSError:
                self.reconnections += 1
                self.connection.close()
                try:
                    self.connection = self.connect()
                except OSError:
                    continue

    def survived(self) -> bool:
        """Stops pinging, and asks the server by resuming the session."""
        self.stopping.set()
        self.thread.join()
        if not self.expired:
            self.connect().close()
        self.connection.close()
        return not self.expired


def receive(connection: ssl.SSLSocket) -> bytes:
    frame = b""
    while len(frame) < 4 or len(frame) < 4 + int.from_bytes(frame[:4]):
        if not (chunk := connection.recv(4096)):
            raise ConnectionError("the server closed the connection")
        frame += chunk
    return frame[4:]
