"""An ext4 file system in an image file, which can hang and fail. Use it in a mount namespace, whose end releases the loop device."""
import contextlib
import fcntl
import os
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually
from tests.harness.machines import PATH, mount

EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2
# A frozen file system outlives its namespace, and its writers cannot be killed. So the inner shell thaws it when its input ends,
# even if the test was killed. supervise.py reaches that shell only after the outer one has ended, whose write waits for the thaw.
FREEZE = """
{ trap '' PIPE; fsfreeze --freeze "$1" && { echo frozen; read -r; fsfreeze --unfreeze "$1"; }; } <&0 &
while kill -0 $! 2>/dev/null; do : >"$1/lost+found/thawed"; done
wait $!
"""


class LoopDisk:
    def __init__(self, path: Path) -> None:
        self.path, self.image = path, path.with_suffix(".img").resolve()
        with open(self.image, "xb") as image:
            image.truncate(4 << 30)
        subprocess.run(["mkfs.ext4", "-q", "-J", "size=8", "-N", "4096", self.image], env={"PATH": PATH}, check=True)
        path.mkdir()
        self.mount()

    def mount(self) -> None:
        mount("-o", "loop,errors=remount-ro", self.image, self.path)

    def unmount(self) -> None:
        """Waits until the broker has closed its files, which an operator also depends on."""
        self._own_device()
        eventually(lambda: subprocess.run(["umount", "--no-mtab", self.path], capture_output=True, check=False).returncode == 0,
                   f"{self.path} can be unmounted", DEADLINE_SECONDS)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Every write waits."""
        self._own_device()
        with subprocess.Popen(["bash", "-c", FREEZE, "freeze", self.path], env={"PATH": PATH}, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, start_new_session=True) as shell:
            equal(shell.stdout.readline(), b"frozen\n")
            yield
        equal(shell.returncode, 0, "exit code of the thaw")

    @contextlib.contextmanager
    def failed(self) -> Iterator[None]:
        """Reads and writes fail with EIO, and what was not synced is lost."""
        self._own_device()
        root = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(root)
        yield
        self._repair()

    @contextlib.contextmanager
    def read_only(self) -> Iterator[None]:
        """Writes fail with EROFS, as after ext4 has found an error."""
        Path("/sys/fs/ext4", self._own_device(), "trigger_fs_error").write_text("a test of Synod")
        yield
        self._repair()

    def _repair(self) -> None:
        self.unmount()
        done = subprocess.run(["e2fsck", "-p", self.image], env={"PATH": PATH}, capture_output=True, text=True, check=False)
        check(done.returncode in (0, 1), f"e2fsck could not repair {self.image}: {done.stdout}{done.stderr}")
        self.mount()

    def _own_device(self) -> str:
        """The loop device's name. Fails unless the image is mounted: a fault would then hit the machine's own file system."""
        number = self.path.stat().st_dev
        device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
        backing = device / "loop/backing_file"
        check(backing.exists() and backing.read_text().strip() == str(self.image), f"{self.image} is not mounted at {self.path}")
        return device.name
