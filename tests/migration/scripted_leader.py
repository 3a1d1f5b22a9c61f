"""The quorum port of a ZooKeeper leader with an empty tree, for what a real one cannot be made to do."""
import socket
import struct
import zlib

from tests.harness.hosts import DEADLINE_SECONDS

INFORM, NEW_LEADER, UP_TO_DATE, DIFF, SNAP, LEADER_INFO = 8, 10, 12, 13, 15, 17
EPOCH = 1 << 32
PATHS = (b"", b"/zookeeper", b"/zookeeper/quota")
ZERO_STAT = bytes(60)
# Of the root and /zookeeper; the paths below that do not count.
DIGEST = zlib.crc32(ZERO_STAT) + zlib.crc32(b"/zookeeper" + ZERO_STAT)


def buffer(data):
    return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data


class ScriptedLeader:
    """Use it in a `with`. Connections are refused until listen()."""

    def __init__(self, port):
        self.source, self.zxid = f"server.1=127.0.0.1:{port}:{port + 1}", EPOCH
        self._port, self._sessions, self._sockets = port, [], []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in self._sockets:
            each.close()

    def listen(self):
        self._sockets.append(socket.create_server(("127.0.0.1", self._port)))
        self._sockets[0].settimeout(DEADLINE_SECONDS)

    def greet(self):
        """Returns the zxid that the next observer has, or -1."""
        self._sockets.append(self._sockets[0].accept()[0])
        self._sockets[-1].settimeout(DEADLINE_SECONDS)
        self._receive()
        self._send(LEADER_INFO, EPOCH, struct.pack(">i", 0x10000))
        return self._receive()

    def synchronize(self, has):
        if has == self.zxid:
            self._send(DIFF, self.zxid)
        else:
            self._send(SNAP, self.zxid)
            sessions = b"".join(struct.pack(">qi", session, 5000) for session in self._sessions)
            nodes = b"".join(buffer(path) + buffer(b"") + struct.pack(">q", -1) + ZERO_STAT for path in PATHS)
            end = buffer(b"/") + buffer(b"BenWasHere")
            self._sockets[-1].sendall(struct.pack(">i", len(self._sessions)) + sessions + bytes(4) + nodes + end)
        self._send(NEW_LEADER, EPOCH)
        self._receive()
        self._send(UP_TO_DATE, -1)

    def open_session(self, time_ms, digest):
        """A commit that leaves the tree as it is."""
        self._sessions.append(self.zxid)
        self._commit(time_ms, -10, struct.pack(">iiq", 5000, 2, digest))

    def create(self, path, data):
        """Later snapshots do not have it."""
        acl = struct.pack(">ii", 1, 31) + buffer(b"world") + buffer(b"anyone")
        self._commit(0, 1, buffer(path) + buffer(data) + acl + struct.pack(">?i", False, 1))

    def _commit(self, time_ms, kind, body):
        self.zxid += 1
        self._send(INFORM, self.zxid, struct.pack(">qiqqi", self.zxid - 1, 0, self.zxid, time_ms, kind) + body)

    def _send(self, kind, zxid, data=None):
        self._sockets[-1].sendall(struct.pack(">iq", kind, zxid) + buffer(data) + buffer(None))

    def _receive(self):
        with self._sockets[-1].makefile("rb") as stream:
            _, zxid, size = struct.unpack(">iqi", stream.read(16))
            stream.read(max(size, 0) + 4)
        return zxid
