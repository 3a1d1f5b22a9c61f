"""Compares the import of ZooKeeper's files with the time that ZooKeeper takes to start from the same files."""
import argparse
import os
import random
import shutil
import statistics
import struct
import subprocess
import sys
import time
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import ensembles
import machine
from kit import ZOOKEEPERS

CHILDREN = 1000  # of each parent
DATA_BYTES = 100
TIME_MS = 1_700_000_000_000


def text(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def znodes(count: int) -> Iterator[tuple[bytes, bytes, int, int]]:
    """Path, data, zxid and number of children. Siblings are shuffled, because ZooKeeper writes them in hash order."""
    draw, parents = random.Random(1), range(0, count, CHILDREN)
    yield b"", b"", 0, len(parents)
    for path in (b"/zookeeper", b"/zookeeper/config", b"/zookeeper/quota"):
        yield path, b"", 0, 0
    for first in draw.sample(parents, len(parents)):
        children = range(first + 1, min(first + CHILDREN, count))
        yield b"/parent-%d" % first, b"", first + 1, len(children)
        for number in draw.sample(children, len(children)):
            yield b"/parent-%d/znode-%010d" % (first, number), draw.randbytes(DATA_BYTES), number + 1, 0


def write_snapshot(directory: Path, count: int) -> None:
    """A snapshot as ZooKeeper 3.8 writes it, with its digest, and a log with one later transaction."""
    directory.mkdir(parents=True)
    open_acl = struct.pack(">ii", 1, 31) + text(b"world") + text(b"anyone")
    content = bytearray(b"ZKSN" + struct.pack(">iqiiq", 2, -1, 0, 1, 1) + open_acl)
    digest = 0
    for path, data, zxid, children in znodes(count):
        content += text(path) + text(data) + struct.pack(">5q3i2q", 1, zxid, zxid, TIME_MS, TIME_MS, 0, children, 0, 0, zxid + children)
        if not path.startswith(b"/zookeeper/"):
            digest += zlib.crc32(path + data + struct.pack(">5q3iq", zxid, zxid, zxid + children, TIME_MS, TIME_MS, 0, children, 0, 0))
    for block in (text(b"/"), struct.pack(">qiQ", count, 2, digest)):
        content += block
        content += struct.pack(">q", zlib.adler32(content)) + text(b"/")
    (directory / f"snapshot.{count:x}").write_bytes(content)
    create_session = struct.pack(">qiqqiiiQ", 1 << 56, 0, count + 1, TIME_MS, -10, 30_000, 2, digest)
    record = struct.pack(">q", zlib.adler32(create_session)) + text(create_session) + b"B"
    (directory / f"log.{count + 1:x}").write_bytes(b"ZKLG" + struct.pack(">iq", 2, 0) + record + bytes(4096))


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.directory = Path(options.data).absolute() / "files"
        self.source = self.directory / "source"
        self.coordinator = os.path.join(options.bin, "synod-coordinator")

    def configure(self, name: str) -> Path:
        """A single server with an empty data directory."""
        shutil.rmtree(self.directory / name, ignore_errors=True)
        config = self.directory / f"{name}.cfg"
        config.write_text(f"tickTime=2000\ndataDir={self.directory / name}\nclientPort={self.options.port}\n"
                          "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
        return config

    def start_seconds(self, command: list[str]) -> float:
        """Until the server answers with all znodes."""
        ask: Any = ensembles.ask
        log_path = self.directory / "log"
        began = time.monotonic()
        with log_path.open("ab") as log, subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=ensembles.die_with_parent) as server:
            try:
                while "Node count: " not in (answer := ask(self.options.port, "srvr")):
                    if server.poll() is not None or time.monotonic() - began > 600:
                        raise machine.BenchError(f"{command[0]} does not start; see {log_path}")
                    time.sleep(0.02)
                seconds = time.monotonic() - began
            finally:
                server.kill()
        if int(answer.split("Node count: ")[1].split()[0]) < self.options.znodes:
            raise machine.BenchError(f"{command[0]} has too few znodes: {answer}")
        return seconds

    def zookeeper_seconds(self) -> float:
        config = self.configure("zookeeper")
        shutil.copytree(self.source, self.directory / "zookeeper")  # ZooKeeper writes a snapshot when it starts
        os.sync()
        return self.start_seconds(ZOOKEEPERS.server_command(config, java=["java", f"-Xmx{self.options.heap}"]))

    def run_import(self, config: Path) -> tuple[float, int]:
        """Seconds, and peak memory in MB."""
        os.sync()
        began = time.monotonic()
        command = [self.coordinator, "--import-zookeeper", str(self.source), str(config)]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0:
            raise machine.BenchError(f"the import exited with {process.returncode}")
        return time.monotonic() - began, usage.ru_maxrss >> 10

    def run(self) -> None:
        shutil.rmtree(self.directory, ignore_errors=True)
        write_snapshot(self.source / "version-2", self.options.znodes)
        theirs, ours = [], []
        print(f"{self.options.znodes:,} znodes of {DATA_BYTES} bytes; ZooKeeper has a heap of {self.options.heap}")
        for _ in range(self.options.rounds):
            theirs.append(self.zookeeper_seconds())
            config = self.configure("synod")
            seconds, peak_mb = self.run_import(config)
            ours.append(seconds)
            start = self.start_seconds([self.coordinator, str(config)])
            print(f"ZooKeeper starts in {theirs[-1]:.2f} s; the import takes {seconds:.2f} s and {peak_mb} MB; "
                  f"Synod then starts in {start:.2f} s", flush=True)
        shutil.rmtree(self.directory)
        ratio = statistics.median(ours) / statistics.median(theirs)
        print(f"import / ZooKeeper's start, of the medians: {ratio:.2f}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--bin", required=True, help="directory of the programs")
    parser.add_argument("--data", default="build/bench-import", help="directory for the files, on a disk")
    parser.add_argument("--port", type=int, default=23200, help="the client port on loopback")
    parser.add_argument("--znodes", type=int, default=1_000_000, help="size of the tree")
    parser.add_argument("--rounds", type=int, default=3, help="pairs of runs")
    parser.add_argument("--heap", default="2g", help="ZooKeeper's -Xmx")
    options = parser.parse_args()
    reserve: Any = machine.reserve
    try:
        with reserve(options.data):
            Benchmark(options).run()
            return 0
    except machine.BenchError as error:
        print(f"import benchmark: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
