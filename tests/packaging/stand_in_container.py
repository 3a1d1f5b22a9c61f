"""Runs the image's entry point without an engine: as the first process of a PID namespace, in a root directory of its own."""
import os
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from tests import BIN, ROOT
from tests.harness.report import check, eventually
from tests.harness.servers import DEADLINE_SECONDS, Process, page, read_log

UID = 10001
PROGRAMS = ("synod-coordinator", "synod-broker")


class Container(Process):
    """`volumes` maps a path in the container to a directory outside. All containers share the network of the test."""

    def __init__(self, directory, variables, command=(), volumes=None, user=None):
        super().__init__(directory.name, directory)
        self.root = root = directory / "root"
        for name in "usr", "proc", "dev/shm", "tmp", "opt/container", "etc/synod", "var/lib/synod/coordinator", "var/lib/synod/broker":
            (root / name).mkdir(parents=True)
        for name in "bin", "sbin", "lib", "lib64":
            (root / name).symlink_to(f"usr/{name}")
        for name in "dev/shm", "tmp", "var/lib/synod/coordinator", "var/lib/synod/broker":
            os.chown(root / name, UID, UID)
            (root / name).chmod(0o1777)
        (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\nsynod:x:{UID}:{UID}::/var/lib/synod:/bin/false\n")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n127.0.0.2 zoo2\n127.0.0.3 zoo3\n127.0.0.4 zoo1\n")
        sample = (ROOT / "scripts/packaging/config/zoo.cfg").read_text()
        (root / "etc/synod/zoo.cfg").write_text(sample.replace("\nlogFile=", "\n#logFile="))
        for source in (ROOT / "scripts/packaging/container").glob("*.py"):
            shutil.copy(source, root / "opt/container")
        mounts = {"/usr": Path("/usr"), **{f"/dev/{name}": Path("/dev", name) for name in ("null", "urandom")},
                  **{f"/opt/{name}": (BIN / name).resolve(strict=True) for name in PROGRAMS}, **(volumes or {})}
        for target, source in mounts.items():
            point = root / target[1:]
            point.parent.mkdir(parents=True, exist_ok=True)
            point.mkdir(exist_ok=True) if source.is_dir() else point.touch()
        steps = [["mount", "-n", "--bind", *(["-o", "ro"] if target == "/usr" else []), str(source), f"{root}{target}"]
                 for target, source in mounts.items()]
        steps += [["mount", "-n", "-t", "proc", "proc", f"{root}/proc"],
                  ["exec", "chroot", *([f"--userspec={user}:{user}"] if user else []), str(root), "env", "-i", "PATH=/opt:/usr/bin",
                   *(f"{name}={value}" for name, value in variables.items()), "/opt/container/entrypoint.py", *command]]
        self.command = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-c", " && ".join(map(shlex.join, steps))]

    def start(self):
        return self.launch(self.command, env={"PATH": f"{os.defpath}:/usr/sbin"})

    def output(self):
        return read_log(self.directory)

    def until(self, condition, what):
        def holds():
            check(self.running(), f"the container has exited:\n{self.output()}")
            return condition()

        eventually(holds, what, DEADLINE_SECONDS)
        return self

    def ready(self, port):
        return self.until(lambda: page("127.0.0.1", port, "/ready"), f"port {port} reports that its server is ready")

    def first_process(self):
        return children(self.process.pid)[0]

    def exit_code(self):
        return self.process.wait(DEADLINE_SECONDS)

    def terminate(self):
        os.kill(self.first_process(), signal.SIGTERM)
        return self.exit_code()

    def remove(self):
        """Returns when the ports are free: the first process of a namespace exits only after all the others."""
        if self.running():
            for pid in children(self.process.pid) or [self.process.pid]:
                os.kill(pid, signal.SIGKILL)
            self.exit_code()

    def configuration(self, program):
        """The lines that the entry point has written."""
        path, = self.root.glob(f"dev/shm/*/{program}.properties")
        return set(path.read_text().splitlines())


def children(pid):
    return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def listening():
    """The addresses on which servers of this network listen. gRPC writes an IPv4 address as a mapped one."""
    lines = subprocess.check_output(["ss", "--no-header", "--listening", "--tcp", "--numeric"], text=True).splitlines()
    return {line.split()[3].replace("[::ffff:", "").replace("]", "").replace("*", "0.0.0.0") for line in lines}
