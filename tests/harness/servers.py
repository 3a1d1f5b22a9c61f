"""What all tests do with a server on loopback, be it Synod's, ZooKeeper's or Kafka's: configure it, run it, and ask it."""
import contextlib
import os
import re
import signal
import socket
import ssl
import subprocess
import urllib.request
from pathlib import Path

from tests.harness.report import eventually

DEADLINE_SECONDS = 60


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def write_config(path, settings, lines=()):
    """A setting of None is left out."""
    lines = [*(f"{key}={value}" for key, value in settings.items() if value is not None), *lines]
    Path(path).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def write_myid(data, number):
    os.makedirs(data, exist_ok=True)
    Path(data, "myid").write_text(f"{number}\n", encoding="utf-8")


def read_log(directory):
    with contextlib.suppress(FileNotFoundError):
        return Path(directory, "log").read_text(encoding="utf-8", errors="replace")
    return ""


def connect(port, context=None, source=None, seconds=DEADLINE_SECONDS):
    """A socket to a port on loopback, with TLS if an ssl.SSLContext is given."""
    plain = socket.create_connection(("127.0.0.1", port), seconds, source and (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return plain if context is None else context.wrap_socket(plain, server_hostname="localhost")


def read_frame(stream):
    """The next message of ZooKeeper's or Kafka's protocol, without its length; None if the connection is closed before it begins."""
    length = stream.read(4)
    if not length:
        return None
    size = int.from_bytes(length, "big")
    frame = stream.read(size)
    if len(length) + len(frame) < 4 + size:
        raise ConnectionAbortedError("the server closed the connection in the middle of a message")
    return frame


def ask(address, word, seconds=30):
    """The answer to a four-letter word, to the end of the connection."""
    with socket.create_connection(address, seconds) as connection:
        connection.sendall(word if isinstance(word, bytes) else word.encode())
        return b"".join(iter(lambda: connection.recv(1 << 16), b"")).decode("utf-8", "backslashreplace")


def four_letters(port, word, timeout=2.0):
    """The answer to a four-letter word, or None if nobody listens."""
    with contextlib.suppress(OSError):
        return ask(("127.0.0.1", port), word, timeout)
    return None


def mode_of(port, timeout=2.0):
    """leader, follower and so on, or None if the server does not serve."""
    found = re.search(r"^Mode: (\S+)", four_letters(port, "srvr", timeout) or "", re.M)
    return found and found[1]


def _opener():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))


_OPENER = _opener()


def page(host, port, path, scheme="http", timeout=10):
    """The body of a page, or None if it is not served with status 200. Like the kubelet, it accepts any certificate."""
    with contextlib.suppress(OSError), _OPENER.open(f"{scheme.lower()}://{host}:{port}{path}", timeout=timeout) as reply:
        return reply.read().decode()
    return None


class Process:
    """A child process that can be started many times. What it prints is appended to the file `log` in its directory."""

    def __init__(self, name, directory):
        self.name, self.directory, self.process = name, directory, None
        os.makedirs(directory, exist_ok=True)

    def launch(self, command, **options):
        """`options` are those of subprocess.Popen."""
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.process = subprocess.Popen(command, **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options})
        return self

    def running(self):
        return self.process is not None and self.process.poll() is None

    def stop(self, how=signal.SIGKILL):
        if self.running():
            self.process.send_signal(how)
            self.process.wait(2 * DEADLINE_SECONDS)

    def log(self):
        return read_log(self.directory)

    def wait_until(self, condition, what, seconds=DEADLINE_SECONDS):
        """The first true value of `condition()`. It fails at once if the process has exited."""
        def attempt():
            if value := condition():
                return value
            if not self.running():
                raise AssertionError(f"{self.name} does not run:\n{self.log()[-3000:]}")
            return None
        return eventually(attempt, f"{self.name} {what}", seconds)
