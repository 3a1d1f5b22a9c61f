"""What the machine itself does while something is measured: how long a sync takes, how fast one core spins, what was stolen."""
import fcntl
import os
import threading
import time


class BenchError(Exception):
    """What ends the run; its text says what to look at."""


def reserve(directory):
    """Makes the directory of a benchmark's data; returns what keeps others away as long as it is held."""
    os.makedirs(directory, exist_ok=True)
    # Two at once would measure each other.
    lock = open("/tmp/synod-bench.lock", "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise BenchError("another benchmark is running (/tmp/synod-bench.lock)") from None
    if file_system(directory) == "tmpfs":
        raise BenchError(f"{directory} is on tmpfs, where a sync costs nothing; name a directory on a disk with --data")
    return lock


def median(values):
    values = sorted(values)
    return (values[(len(values) - 1) // 2] + values[len(values) // 2]) / 2


def sync_probe(directory, count=200):
    """Median microseconds of overwriting 200 bytes of a file that has its blocks, and fdatasync."""
    path = os.path.join(directory, "sync-probe")
    fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    try:
        os.write(fd, b"\0" * (1 << 20))
        os.fsync(fd)
        took = []
        for i in range(count):
            started = time.perf_counter()
            os.pwrite(fd, b"x" * 200, i * 4096 % (1 << 20))
            os.fdatasync(fd)
            took.append(time.perf_counter() - started)
        return median(took) * 1e6
    finally:
        os.close(fd)
        os.unlink(path)


def copies_probe(directory, copies=3, seconds=4.0, chunk=1 << 20):
    """MB/s of a stream that is written to `copies` files at once, each synced after every chunk: what replication on one disk costs at least."""
    written = [0] * copies
    until = time.perf_counter() + seconds

    def write(i):
        path = os.path.join(directory, f"copy-probe-{i}")
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        data = os.urandom(chunk)
        try:
            while time.perf_counter() < until:
                os.write(fd, data)
                os.fdatasync(fd)
                written[i] += chunk
        finally:
            os.close(fd)
            os.unlink(path)

    threads = [threading.Thread(target=write, args=(i,)) for i in range(copies)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return min(written) / seconds / 1e6


def spin_probe():
    """Milliseconds of a fixed piece of arithmetic: it drifts with the clock of the core and with what else runs."""
    took = []
    for _ in range(5):
        started = time.perf_counter()
        x = 0
        for i in range(200_000):
            x = (x * 31 + i) & 0xFFFFFFFF
        took.append(time.perf_counter() - started)
    return median(took) * 1e3


def cpu_times():
    with open("/proc/stat") as f:
        fields = [int(field) for field in f.readline().split()[1:]]
    busy = sum(fields[:3]) + sum(fields[5:8])
    return {"busy": busy, "all": busy + fields[3] + fields[4], "steal": fields[7]}


class Watch:
    """Steal, and what is busy, from its beginning."""

    def __init__(self):
        self.before = cpu_times()

    def percent(self, what):
        now = cpu_times()
        return 100.0 * (now[what] - self.before[what]) / max(1, now["all"] - self.before["all"])


def idle_check(seconds=1.0):
    """Percent of the machine that is busy when nothing of ours runs."""
    watch = Watch()
    time.sleep(seconds)
    return watch.percent("busy")


def settle(patience=20, busy=3):
    """Waits until the machine has done what a run left behind (pages to write and to free): until it idles for 3 seconds, or patience ends."""
    os.sync()
    deadline, quiet = time.monotonic() + patience, 0
    while quiet < 3 and time.monotonic() < deadline:
        quiet = quiet + 1 if idle_check() < busy else 0


def file_system(path):
    """Type of the file system that holds path."""
    path = os.path.realpath(path)
    best = ("", "unknown")
    with open("/proc/mounts") as f:
        for line in f:
            _, point, kind = line.split()[:3]
            if (path + "/").startswith(point.rstrip("/") + "/") and len(point) >= len(best[0]):
                best = (point, kind)
    return best[1]
