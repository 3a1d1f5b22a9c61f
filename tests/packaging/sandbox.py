"""Makes the system directories of this process disposable. Run as a program, it tries that and exits."""
import os
import shutil
import sys
from pathlib import Path

from tests.packaging.harness import check, run

OVERLAID = ("etc", "usr", "var")
WRITTEN = ("/etc/dpkg", "/etc/logrotate.d", "/lib/systemd", "/usr/bin", "/usr/sbin", "/usr/include", "/usr/share/doc", "/usr/share/man",
           "/var/lib", "/var/lib/dpkg", "/var/log")


def enter(work):
    """What is written to /etc, /usr and /var from now on goes to memory. /run is empty, so no service manager can be reached."""
    check(os.getpid() == 1, "this must be the first process of new PID and mount namespaces; run dpkg_test.py")
    for path in WRITTEN:
        check(Path(path).resolve().parts[1] in OVERLAID, f"{path} leads to a directory that the overlays would not cover")
    layers = work / "layers"
    layers.mkdir(exist_ok=True)
    run("mount", "--no-mtab", "--make-rprivate", "/")
    run("mount", "--no-mtab", "-t", "tmpfs", "tmpfs", layers)
    run("mount", "--no-mtab", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    for name in OVERLAID:
        for part in ("upper", "work"):
            (layers / name / part).mkdir(parents=True)
        options = f"lowerdir=/{name},upperdir={layers}/{name}/upper,workdir={layers}/{name}/work"
        run("mount", "--no-mtab", "-t", "overlay", "-o", options, "overlay", f"/{name}")
    run("ip", "link", "set", "lo", "up")
    hide_installed_synod()


def hide_installed_synod():
    """In the overlays only. Links are removed first and never followed, because they may lead out of the overlays."""
    for path in map(Path, ("/etc/synod", "/var/lib/synod", "/var/log/synod")):
        if path.is_symlink():
            path.unlink()
        elif path.exists():
            shutil.rmtree(path)
    run("dpkg", "--no-triggers", "--force-unsafe-io", "--force-depends", "--purge", "synod", "libsynod-dev")
    if run("getent", "passwd", "synod", code=None):
        run("userdel", "synod")


if __name__ == "__main__":
    enter(Path(sys.argv[1]))
