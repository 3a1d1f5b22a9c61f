"""The cross-built tarball under qemu-user."""
import contextlib
import json
import os
import tempfile
from pathlib import Path

from tests.harness.report import equal
from tests.platforms.clusters import cluster, unpack_tarball
from tests.platforms.roots import run, tutorial

BINFMT = Path("/proc/sys/fs/binfmt_misc")
CODECS = "none", "gzip", "snappy", "lz4", "zstd"


@contextlib.contextmanager
def emulated(tarball):
    """Yields the directory of the programs. Without systemd, nothing has told the kernel to run them with QEMU."""
    if not (BINFMT / "register").exists():
        run("mount", "-t", "binfmt_misc", "binfmt_misc", BINFMT)
    with contextlib.ExitStack() as cleanup:
        if not (BINFMT / "qemu-aarch64").exists():
            (BINFMT / "register").write_text(Path("/usr/lib/binfmt.d/qemu-aarch64.conf").read_text().strip())
            cleanup.callback((BINFMT / "qemu-aarch64").write_text, "-1")
        programs = unpack_tarball(tarball, Path(cleanup.enter_context(tempfile.TemporaryDirectory()), "arm64"))
        equal((programs.parent / "libexec/synod").read_bytes()[18], 183, "the machine in the ELF header")
        yield programs


def the_tutorial_passes(tarball):
    with emulated(tarball) as programs:
        tutorial(["env", f"PATH={programs}:{os.environ['PATH']}"])


def write(synod, name):
    """Some of it is in snapshots, and the rest in the logs. Bytes above 127 would show a difference in the sign of char."""
    synod("create", "-p", f"/{name}/größe", "ÿ" * 1000)
    synod("ensemble", "snapshot")
    synod("create", f"/{name}/später", "--hex", "80ff00")
    synod("topic", "create", name, "--partitions", 3, "--replication-factor", 3)
    for codec in CODECS:
        synod("produce", name, "-k", f"schlüssel-{codec}", "--compression", codec, f"é {codec}", "ü" * 1000)
    synod("consume", name, "--group", f"{name}-läser", "--until-end")


def read(synod, name):
    records = sorted(synod("--json", "consume", name, "--until-end").splitlines())
    equal(len(records), 2 * len(CODECS), "the number of records")
    equal(synod("consume", name, "--group", f"{name}-läser", "--until-end"), "", "what the group has not committed")
    znodes = [json.loads(synod("--json", "get", "-s", f"/{name}/{child}")) for child in ("größe", "später")]
    return records, [(znode["data"], znode["stat"]) for znode in znodes]


def each_architecture_opens_the_data_of_the_other(tarball, native_tarball):
    with emulated(tarball) as foreign, tempfile.TemporaryDirectory() as work:
        native = unpack_tarball(native_tarball, Path(work, "amd64"))
        written = {}
        for name, programs in ("amd64", native), ("arm64", foreign), ("again", native):
            with cluster(programs, Path(work, "cluster")) as synod:
                for earlier, expected in written.items():
                    equal(read(synod, earlier), expected, f"what {earlier} wrote")
                write(synod, name)
                written[name] = read(synod, name)
                synod("ensemble", "digest")
                synod("health")
