"""The temporary directories of suites. A runner that is killed cannot delete its own, so the next run does."""
import contextlib
import fcntl
import os
import shutil
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

TMPFS = "/dev/shm"
TMPFS_FREE_BYTES = 8 << 30
PREFIX = "synod-suite-"
LOCKING_SECONDS = 10  # a younger directory may be about to be locked


def tmpfs_is_usable() -> bool:
    return (os.access(TMPFS, os.W_OK) and not os.statvfs(TMPFS).f_flag & os.ST_NOEXEC
            and shutil.disk_usage(TMPFS).free >= TMPFS_FREE_BYTES)


@contextlib.contextmanager
def directory(in_memory: bool) -> Iterator[str]:
    """It is locked while it is in use."""
    with tempfile.TemporaryDirectory(prefix=PREFIX, dir=TMPFS if in_memory else None, ignore_cleanup_errors=True) as path, _locked(path):
        yield path


def delete_abandoned() -> None:
    for path in (path for parent in (TMPFS, tempfile.gettempdir()) for path in Path(parent).glob(f"{PREFIX}*")):
        with contextlib.suppress(OSError):  # in use, or just deleted
            status = path.lstat()
            if status.st_uid == os.geteuid() and time.time() - status.st_mtime > LOCKING_SECONDS:
                with _locked(str(path)):
                    shutil.rmtree(path, ignore_errors=True)


@contextlib.contextmanager
def _locked(path: str) -> Iterator[None]:
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield
    finally:
        os.close(descriptor)
