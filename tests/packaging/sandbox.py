"""Makes the system directories of this process disposable. Run as a script, it tries that and exits."""
import os
import sys
from pathlib import Path

from harness import check, run

OVERLAID = ("etc", "usr", "var")
WRITTEN = ("/etc/dpkg", "/etc/logrotate.d", "/lib/systemd", "/usr/bin", "/usr/sbin", "/usr/include", "/usr/share/doc", "/usr/share/man",
           "/var/lib", "/var/lib/dpkg", "/var/log")


def enter(work):
    """What is written to /etc, /usr and /var from now on goes to memory. /run is empty, so no service manager can be reached."""
    check(os.getpid() == 1, "this must be the first process of new PID and mount namespaces; run debian_test.py")
    for path in WRITTEN:
        check(Path(path).resolve().parts[1] in OVERLAID, f"{path} leads to a directory that the overlays would not cover")
    for path in ("/etc/synod", "/var/lib/synod", "/var/log/synod"):
        check(not os.path.lexists(path), f"{path} exists, but the test needs a machine on which Synod is not installed")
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


if __name__ == "__main__":
    enter(Path(sys.argv[1]))
