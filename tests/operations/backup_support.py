"""What the tests of backups and of the log archive share."""
import contextlib
import json
import os
import signal
import subprocess

from kazoo.client import KazooClient

from tests import BIN
from tests.harness.hosts import TOKEN, run

DEADLINE = 60


def metric(server, name):
    return next(float(line.split()[1]) for line in server.page("/metrics").splitlines() if line.startswith(f"{name} "))


def pause(process):
    """Returns when every thread of the process has stopped."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)


def verify(path):
    """One object for a backup, or one for each chain of an archive."""
    return [json.loads(line) for line in run("synod", "--json", "backup", "--verify", path).stdout.splitlines()]


@contextlib.contextmanager
def session(site, servers=None):
    client = KazooClient(servers or site.connect_string(), timeout=10)
    client.start(DEADLINE)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def write(site, count, size=10, prefix="/n"):
    """Creates znodes, and returns the zxid of the last."""
    with session(site) as client:
        return [client.create(prefix, os.urandom(size), sequence=True, include_data=True)[1].czxid for _ in range(count)][-1]


class Background:
    """`synod backup` as an administrator, killed at the end of the `with` block."""

    def __init__(self, site, *words, servers=None, stderr=None, **options):
        self.log_path = os.path.join(site.path, f"backup-{len(os.listdir(site.path))}.log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([os.path.join(BIN, "synod"), "--servers", servers or site.connect_string(), "--auth",
                                             f"digest:{TOKEN}", "backup", *words], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=stderr or log, **options)

    def output(self):
        with open(self.log_path, encoding="utf-8") as log:
            return log.read()

    def wait(self):
        return self.process.wait(DEADLINE)

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        self.process.kill()
        self.process.wait()
        if error:
            print(self.output())
