#!/usr/bin/python3 -I
"""Stand-ins for systemctl, ssh and apt-get on the machines of runbooks_test.py. The name that it is called by chooses one."""
import os
import re
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

STATE = Path("/run/synod")  # each machine has its own
CONFIGS = {"synod-coordinator": "/etc/synod/zoo.cfg", "synod-broker": "/etc/synod/server.properties"}
BACKUPS = {"synod-topic-backup": (["topic", "backup"], "TOPIC_BACKUP"), "synod-ensemble-backup": (["backup"], "ENSEMBLE_BACKUP")}


def launch(unit, program, words, environment):
    """As the unit files say: User=synod, UMask=0027."""
    with open(f"/var/log/synod/{unit}.journal", "ab") as journal:
        process = subprocess.Popen([STATE / "installed" / program, *words], user="synod", group="synod", extra_groups=[], umask=0o027,
                                   cwd="/", env={"HOME": "/var/lib/synod", **environment}, stdin=subprocess.DEVNULL, stdout=journal,
                                   stderr=journal, start_new_session=True)
    (STATE / f"{unit}.pid").write_text(str(process.pid))
    return process


def start_backup(unit):
    """Type=exec, EnvironmentFile=/etc/synod/backup.env."""
    environment = dict(re.findall(r"^(\w+)=(.*)", Path("/etc/synod/backup.env").read_text(), re.M))
    verb, variable = BACKUPS[unit]
    launch(unit, "synod", [*verb, "--follow", *environment[variable].split()], environment)


def start(unit):
    """The servers have Type=notify."""
    if (STATE / f"{unit}.pid").exists():
        return
    if unit in BACKUPS:
        start_backup(unit)
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
        address = f"synod-{os.getpid()}"
        notifications.bind(f"\0{address}")
        process = launch(unit, unit, [CONFIGS[unit]], {"NOTIFY_SOCKET": f"@{address}"})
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


def try_restart(unit):
    if (STATE / f"{unit}.pid").exists():
        stop(unit)
        start(unit)


def systemctl(*words):
    steps = {"start": [start], "enable --now": [start], "stop": [stop], "disable --now": [stop], "restart": [stop, start],
             "kill --signal=KILL": [lambda unit: stop(unit, signal.SIGKILL)], "try-restart": [try_restart]}
    units = [word for word in words if word in CONFIGS or word in BACKUPS]
    chosen = steps[" ".join(words[:-len(units)])]
    for unit in units:
        for step in chosen:
            step(unit)


def ssh(host, *words):
    os.execv(STATE / "logins" / host, [host, "-c", " ".join(words)])


def apt_get(action, package):
    """A package is a file that names the directory of its programs."""
    if action != "install":
        sys.exit(f"apt-get {action} is not supported")
    (STATE / "installed").unlink()
    (STATE / "installed").symlink_to(Path(package).read_text())


if __name__ == "__main__":
    {"systemctl": systemctl, "ssh": ssh, "apt-get": apt_get}[Path(sys.argv[0]).name](*sys.argv[1:])
