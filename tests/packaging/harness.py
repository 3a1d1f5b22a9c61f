"""What the packaging tests share: places, commands, server processes and the report."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness import report
from tests.support.supervise import ensure_supervised

PROGRAMS = ("synod", "synod-coordinator", "synod-broker")
COMMANDS = (*PROGRAMS, "synod-cluster")
GIT = ("git", "-c", "user.name=test", "-c", "user.email=test@test.invalid", "-c", "commit.gpgsign=false")

check, equal, eventually = report.check, report.equal, report.eventually

# An installed synod-cluster must find its programs by itself.
for variable in ("SYNOD_BIN_DIR", "SYNOD_SERVERS", "SYNOD_BROKERS", "NOTIFY_SOCKET", "DESTDIR"):
    os.environ.pop(variable, None)
os.environ["PATH"] += ":/usr/sbin:/sbin"
os.environ["LC_ALL"] = "C.UTF-8"
# As an exception, so that servers and directories are cleaned up.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))


class Suite:
    """Runs tests, and counts those that cannot run as skipped."""

    def __init__(self):
        ensure_supervised()
        self.report = report.Report()

    def run(self, test, *arguments, needs=(), unless=""):
        """`needs` are commands; `unless` is another reason to skip, or empty. Says whether the test ran and passed."""
        name = test.__name__.replace("_", " ")
        missing = [command for command in needs if not shutil.which(command)]
        reason = f"not installed: {', '.join(missing)}" if missing else unless
        if reason:
            self.report.skip(name, reason)
            return False
        return self.report.run(name, test, *arguments)

    def end(self):
        return self.report.end()


def run(*command, code=0, env=None, **options):
    """What the command printed on both streams. It must exit with `code`, unless that is None."""
    words = [str(word) for word in command]
    done = subprocess.run(words, env={**os.environ, **{name: str(value) for name, value in (env or {}).items()}}, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, **options)
    check(code is None or done.returncode == code, f"{' '.join(words)} exited with {done.returncode}, not {code}:\n{done.stdout[-4000:]}")
    return done.stdout


def refusal(*command):
    """Why the command does not work here; empty if it does."""
    if not shutil.which(command[0]):
        return f"not installed: {command[0]}"
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    last_line = done.stderr.strip().rpartition("\n")[2]
    return f"`{' '.join(command)}` fails: {last_line}" if done.returncode else ""


def contains(text, part):
    check(part in text, f"{part!r} is not in:\n{text[-4000:]}")


@contextlib.contextmanager
def scratch():
    """A temporary directory that other users can read."""
    with tempfile.TemporaryDirectory(prefix="synod-packaging-") as name:
        os.chmod(name, 0o755)
        yield Path(name)


def files_below(directory):
    return {str(path.relative_to(directory)) for path in directory.rglob("*") if not path.is_dir()}


class Service:
    """A server process, and the socket on which it notifies its service manager."""

    def __init__(self, *command, **options):
        name = f"synod-packaging-{os.getpid()}-{id(self)}"
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind("\0" + name)
        self.socket.settimeout(60)
        self.process = subprocess.Popen([str(word) for word in command], env={**os.environ, "NOTIFY_SOCKET": "@" + name},
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, **options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.socket.close()

    def notification(self):
        return dict(line.split("=", 1) for line in self.socket.recv(4096).decode().splitlines())

    def await_coordinator(self):
        """Waits until a coordinator serves; returns its status line."""
        equal(self.notification(), {"READY": "1", "STATUS": "waiting for a quorum"})
        return self.notification()["STATUS"]

    def stop(self):
        self.process.terminate()
        equal(self.notification().get("STOPPING"), "1", "STOPPING")
        equal(self.process.wait(30), 0, "exit code after SIGTERM")
