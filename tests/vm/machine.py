"""A virtual machine, and commands on it over SSH."""
import contextlib
import os
import shlex
import signal
import socket
import subprocess
import tempfile
from pathlib import Path

from tests.harness.report import check, eventually
from tests.harness.runbook import PREAMBLE

SECONDS = 600  # emulation is slow, and more so on a busy host
# With random addresses, QEMU would translate the shared libraries again for every process.
FAST_KERNEL = "norandmaps mitigations=off cryptomgr.notests init_on_alloc=0 audit=0 nowatchdog net.ifnames=0"


def free_port(kind=socket.SOCK_STREAM):
    with socket.socket(type=kind) as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


@contextlib.contextmanager
def in_background(command, output):
    """Its standard error goes to `output` with the suffix .err."""
    with (output.open("wb") as out, output.with_suffix(".err").open("wb") as err,
          subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdout=out, stderr=err, start_new_session=True) as process):
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)


class Machine(contextlib.AbstractContextManager):
    """`disks` are empty, and appear as /dev/vdb and so on. `ports` are forwarded from the same ports of this machine's loopback.
    Machines with the same `lan`, a UDP port, reach each other. A `large` one has two processors and 6 GB, not one and 2 GB."""

    def __init__(self, image, number=1, disks=0, ports=(), lan=None, large=False):
        self.image, self.number, self.name, self.ports = image, number, f"host{number}", ports
        self.lan, self.ssh_port, self.process = lan or free_port(socket.SOCK_DGRAM), free_port(), None
        self.size = ["-smp", "2", "-m", "6144"] if large else ["-m", "2048"]
        self.scratch = tempfile.TemporaryDirectory(prefix="synod-vm-", dir="/var/tmp")
        self.path = Path(self.scratch.name)
        self.disks = [self.path / f"disk{index}" for index in range(disks + 1)]
        subprocess.run(["cp", "--sparse=always", image / "disk", self.disks[0]], check=True)
        for disk in self.disks[1:]:
            with disk.open("wb") as file:
                file.truncate(4 << 30)
        options = {"StrictHostKeyChecking": "no", "UserKnownHostsFile": "/dev/null", "LogLevel": "ERROR", "BatchMode": "yes",
                   "ConnectTimeout": SECONDS, "ControlMaster": "auto", "ControlPersist": SECONDS, "ControlPath": self.path / "ssh"}
        self.ssh = ["ssh", "-F", "none", "-i", str(image / "key"), "-p", str(self.ssh_port),
                    *(f"-o{key}={value}" for key, value in options.items()), "ops@127.0.0.1"]

    def __exit__(self, kind, *_):
        if kind is not None and self.process is not None and self.process.poll() is None:
            print(self.run("sudo journalctl -n 25 -u 'synod*'; sudo tail -n 25 /var/log/synod/{broker,coordinator}.log", code=None))
        self.cut_power()
        self.scratch.cleanup()

    def power_on(self, without=None):
        """`without` is the index of a disk that is missing."""
        (self.path / "console").write_text("")
        ports = {self.ssh_port: 22} | {port: port for port in self.ports}
        forwards = "".join(f",hostfwd=tcp:127.0.0.1:{outer}-:{inner}" for outer, inner in ports.items())
        disks = [disk for index, disk in enumerate(self.disks) if index != without]
        self.process = subprocess.Popen([
            "setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", "-accel", "tcg", "-cpu", "Westmere",
            *self.size, "-nodefaults", "-display", "none", "-no-reboot", "-serial", f"file:{self.path}/console",
            "-kernel", self.image / "kernel", "-initrd", self.image / "initrd",
            "-append", f"console=ttyS0 quiet {FAST_KERNEL} systemd.hostname={self.name}", "-device", "virtio-rng-pci",
            *(word for disk in disks for word in ("-drive", f"file={disk},format=raw,if=virtio")),
            "-netdev", f"user,id=outside,restrict=on{forwards}", "-device", "virtio-net-pci,netdev=outside,mac=52:54:00:00:00:00,romfile=",
            "-netdev", f"socket,id=lan,mcast=239.255.9.0:{self.lan},localaddr=127.0.0.1",
            "-device", f"virtio-net-pci,netdev=lan,mac=52:54:00:00:00:0{self.number},romfile="], stdin=subprocess.DEVNULL)

    def console(self):
        """Since the power was last turned on."""
        return (self.path / "console").read_text(errors="replace")

    def wait_for_console(self, text):
        def announced():
            check(self.process.poll() is None, "QEMU has exited; its message is above")
            return text in self.console()
        eventually(announced, f"the console of {self.name} shows {text!r}", SECONDS)

    def wait_for_login(self):
        self.wait_for_console("ssh is ready")
        # The connection that all commands share must not hold the pipes of one of them.
        subprocess.run([*self.ssh, "true"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)

    def boot(self, without=None):
        self.power_on(without)
        self.wait_for_login()

    def cut_power(self):
        """The guest's page cache is lost. What it has handed to a disk stays, even without a flush."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        subprocess.run([*self.ssh, "-O", "exit"], capture_output=True, check=False)

    def reboot(self, without=None):
        self.run("sudo systemctl reboot", code=None)
        self.process.wait(SECONDS)
        self.cut_power()
        self.boot(without)

    def command(self, commands):
        return [*self.ssh, shlex.join(["bash", "--norc", "-euo", "pipefail", "-c", PREAMBLE + commands])]

    def run(self, commands, code=0, typed=""):
        done = subprocess.run(self.command(commands), input=typed, capture_output=True, text=True, timeout=SECONDS, check=False)
        check(code in (None, done.returncode), f"on {self.name}, exit code {done.returncode} from\n{commands}\n{done.stdout}{done.stderr}")
        return done.stdout + (done.stderr if done.returncode else "")

    def wait_until(self, commands, what):
        eventually(lambda: self.run(f"if {commands}; then echo yes; fi", code=None).endswith("yes\n"), what, SECONDS)

    def copy(self, file, target):
        with open(file, "rb") as source:
            subprocess.run(self.command(f"mkdir -p $(dirname {target}); cat >{target}"), stdin=source, check=True)

    def install(self, package):
        self.copy(package, "/tmp/synod.deb")
        self.run("sudo apt-get install --yes /tmp/synod.deb")
