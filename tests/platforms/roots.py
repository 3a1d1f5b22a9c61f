"""Minimal Debian systems in a directory. The process must have a mount namespace of its own."""
import contextlib
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests import ROOT
from tests.harness.report import check

SUITES = {11: "bullseye", 12: "bookworm", 13: "trixie"}
USER = 54321
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


def run(*words, **options):
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False, **options)
    check(done.returncode == 0, f"{shlex.join(done.args)} exited with {done.returncode}:\n{done.stdout[-6000:]}")
    return done.stdout


def bootstrapped(release):
    directory = ROOT / f"build/platforms/debian-{release}"
    if not directory.exists():
        partial = directory.with_suffix(".partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        run("unshare", "--mount", "debootstrap", "--variant=minbase", SUITES[release], partial)
        partial.rename(directory)
    return directory


class Root:
    def __init__(self, path):
        self.path = path

    def file(self, path):
        return self.path / str(path).lstrip("/")

    def share(self, path):
        """Makes a directory of this machine visible at the same path."""
        self.file(path).mkdir(parents=True, exist_ok=True)
        run("mount", "--rbind", path, self.file(path))

    def prefix(self, *variables, user=0):
        """The words that run a command inside, with only these variables."""
        return ["chroot", f"--userspec={user}:{user}", str(self.path), "env", "-i", f"PATH={PATH}", "HOME=/root", *variables]

    def run(self, script, *variables, user=0):
        return run(*self.prefix(*variables, user=user), "bash", "-ec", script)

    def install(self, *packages):
        self.run(f"apt-get update; apt-get install -y --no-install-recommends {' '.join(packages)}", "DEBIAN_FRONTEND=noninteractive")


@contextlib.contextmanager
def fresh_root(release):
    """Changes go to an overlay, and are discarded."""
    base = bootstrapped(release)
    work = Path(tempfile.mkdtemp(dir=base.parent, prefix="overlay-"))
    for name in "upper", "work", "root":
        (work / name).mkdir()
    run("mount", "-t", "overlay", "-o", f"lowerdir=../{base.name},upperdir=upper,workdir=work", "overlay", "root", cwd=work)
    root = Root(work / "root")
    try:
        for path in "/dev", "/proc", "/sys":
            root.share(path)
        for path in "/etc/hosts", "/etc/resolv.conf":
            shutil.copy(path, root.file(path))
        yield root
    finally:
        run("umount", "--lazy", root.path)
        root.path.rmdir()  # fails if a directory of this machine is still mounted there
        shutil.rmtree(work)


def tutorial(prefix):
    """Runs it with the `synod` and `synod-cluster` that the command `prefix` has on its PATH."""
    run(ROOT / "tests/support/own_network.sh", ROOT / "scripts/tour.sh", "--installed", shlex.join(prefix))
