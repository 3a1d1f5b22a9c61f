"""Stand-ins for machines and pods: each has its own name, loopback address and view of the system directories.

Everything happens in mount namespaces of the test, so the real system directories are neither written nor needed.
"""
import json
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import BIN, ROOT
from tests.harness.hosts import check
from tests.harness.report import Report, Unavailable

UID = 10001
HELM = os.path.join(ROOT, "build", "tools", "helm", "bin", "helm")
PACKAGING = Path(ROOT, "scripts", "packaging")
PATH = "/run/bin:/run/programs:/usr/sbin:/usr/bin:/sbin:/bin"
MOUNT_POINTS = ("etc/synod", "var/lib/synod", "var/log/synod", "var/backups")


def enter_namespace():
    """Starts this script again in a mount namespace of its own, or reports a skip."""
    if os.environ.get("SYNOD_MACHINES"):
        return
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "--uts", "true"], check=False).returncode != 0:
        report = Report()
        report.skip(Path(sys.argv[0]).stem, Unavailable("needs root and mount namespaces, to run the servers as a second user"))
        sys.exit(report.end())
    os.environ["SYNOD_MACHINES"] = "yes"
    os.execvp("unshare", ["unshare", "--mount", *sys.orig_argv])


def mount(*words):
    subprocess.run(["mount", "--no-mtab", *map(str, words)], check=True)


def mount_programs(source, target):
    """One by one, because `source` may hold links to a directory that other users cannot enter."""
    os.mkdir(target)
    for name in ("synod", "synod-coordinator", "synod-broker"):
        Path(target, name).touch()
        mount("--bind", Path(source, name).resolve(strict=True), Path(target, name))


def set_up_system(addresses):
    """Gives this namespace the user `synod`, the host names of `addresses` and no name server, and our programs in /run/programs."""
    enter_namespace()
    os.umask(0o022)
    mount("-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    for name in ("bin", "synod", "synod-chart", "synod-admin", "synod-tls", "synod-secrets/jaas", "layer/var/lib/synod-b",
                 *(f"layer/{path}" for path in MOUNT_POINTS)):
        os.makedirs(f"/run/{name}")
    mount_programs(BIN, "/run/programs")
    etc = Path("/run/layer/etc")
    (etc / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in addresses))
    (etc / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
    (etc / "resolv.conf").write_text("")
    (etc / "host.conf").write_text("multi on\n")
    (etc / "passwd").write_text(f"root:x:0:0::/root:/bin/bash\nsynod:x:{UID}:{UID}::/var/lib/synod:/usr/sbin/nologin\n")
    (etc / "group").write_text(f"root:x:0:\nsynod:x:{UID}:\n")
    for directory in ("/etc", "/var/lib", "/var/log"):
        mount("-t", "overlay", "-o", f"lowerdir=/run/layer{directory}:{directory}", "overlay", directory)


def command_on(name, mounts, words, read_only=()):
    """The command that runs `words` on the machine `name`, which sees each value of `mounts` at its key."""
    steps = [["hostname", name], *(["mount", "-n", "--rbind", str(source), target] for target, source in mounts.items()),
             *(["mount", "-n", "-o", "remount,bind,ro", target] for target in read_only), ["exec", *words]]
    return ["unshare", "--mount", "--uts", "sh", "-c", " && ".join(map(shlex.join, steps))]


def helm(*words, values=None, code=0):
    """Runs Helm on the chart, which needs no cluster for `lint` and `template`."""
    check(os.path.exists(HELM), f"{HELM} is missing; run scripts/helm.sh")
    settings = [f"--set-json={key}={json.dumps(value)}" for key, value in {"image.repository": "synod", **(values or {})}.items()]
    with tempfile.TemporaryDirectory() as home:
        done = subprocess.run([HELM, *words, str(PACKAGING / "helm" / "synod"), *settings], env={"HOME": home}, capture_output=True,
                              text=True, check=False)
    check(done.returncode == code, f"helm {words} {values} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stderr if code else done.stdout
