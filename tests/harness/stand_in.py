#!/usr/bin/python3 -I
"""Stand-ins for systemctl, sudo, ssh and apt-get on the machines of runbooks_test.py. The name that it is called by chooses one."""
import os
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

STATE = Path("/run/synod")  # each machine has its own
CONFIGS = {"synod-coordinator": "/etc/synod/zoo.cfg", "synod-broker": "/etc/synod/server.properties"}


def start(unit):
    """As the unit file says: Type=notify, User=synod, UMask=0027."""
    if (STATE / f"{unit}.pid").exists():
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, open(f"/var/log/synod/{unit}.journal", "ab") as journal:
        address = f"synod-{os.getpid()}"
        notifications.bind(f"\0{address}")
        process = subprocess.Popen([STATE / "installed" / unit, CONFIGS[unit]], user="synod", group="synod", extra_groups=[], umask=0o027,
                                   cwd="/", env={"NOTIFY_SOCKET": f"@{address}"}, stdin=subprocess.DEVNULL, stdout=journal,
                                   stderr=journal, start_new_session=True)
        (STATE / f"{unit}.pid").write_text(str(process.pid))
        ended = os.pidfd_open(process.pid)
        while ended not in select.select([notifications, ended], [], [])[0]:
            if b"READY=1" in notifications.recv(4096):
                return
    (STATE / f"{unit}.pid").unlink()
    sys.exit(f"{unit} failed to start")


def stop(unit, how=signal.SIGTERM):
    file = STATE / f"{unit}.pid"
    if not file.exists():
        return
    pid = int(file.read_text())
    file.unlink()
    try:
        process = os.pidfd_open(pid)
    except ProcessLookupError:
        sys.exit(f"{unit} had exited by itself")
    signal.pidfd_send_signal(process, how)
    select.select([process], [], [])


def systemctl(*words):
    steps = {"start": [start], "enable --now": [start], "stop": [stop], "disable --now": [stop], "restart": [stop, start],
             "kill --signal=KILL": [lambda unit: stop(unit, signal.SIGKILL)]}
    for step in steps[" ".join(words[:-1])]:
        step(words[-1])


def sudo(*words):
    if words[0] == "-u":
        words = ["setpriv", f"--reuid={words[1]}", f"--regid={words[1]}", "--clear-groups", *words[2:]]
    os.execvpe(words[0], words, {"PATH": os.environ["PATH"]})


def ssh(host, *words):
    os.execv(STATE / "logins" / host, [host, "-c", " ".join(words)])


def apt_get(action, package):
    """A package is a file that names the directory of its programs."""
    if action != "install":
        sys.exit(f"apt-get {action} is not supported")
    (STATE / "installed").unlink()
    (STATE / "installed").symlink_to(Path(package).read_text())


if __name__ == "__main__":
    {"systemctl": systemctl, "sudo": sudo, "ssh": ssh, "apt-get": apt_get}[Path(sys.argv[0]).name](*sys.argv[1:])
