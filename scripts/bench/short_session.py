"""A ZooKeeper session over TLS that only pings, to see whether it survives a load."""
import ssl
import threading
from typing import Any

from kit import COORDINATOR_CLIENTS, WIRE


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

    def connect(self) -> Any:
        connection = COORDINATOR_CLIENTS.ZooKeeper(self.port, COORDINATOR_CLIENTS.Caller(context=self.tls), 30, timeout=self.timeout_ms,
                                                   session=self.id, password=self.password)
        granted, self.id, self.password = connection.timeout, connection.session, connection.password
        self.expired = granted <= 0
        if not self.expired and granted != self.timeout_ms:
            raise ConnectionError(f"the server granted a timeout of {granted} ms instead of {self.timeout_ms}")
        connection.socket.settimeout(self.timeout_ms / 1000 * 2 / 3)
        return connection

    def ping(self) -> None:
        while not self.expired and not self.stopping.wait(self.timeout_ms / 1000 / 3):
            try:
                self.connection.call(WIRE.PING)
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
