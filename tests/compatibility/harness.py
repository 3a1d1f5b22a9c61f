"""What the compatibility tests share: paths, the stored releases, and the cluster helpers of tests/harness."""
import os
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent

from tests.harness.brokers import Brokers
from tests.harness.ensemble import Scratch, four_letters
from tests.harness.report import Report, check, equal, eventually, raises

__all__ = ["Report", "Scratch", "check", "equal", "eventually", "four_letters", "raises"]

# Upper bound of every wait. It only ends a test that hangs.
TIMEOUT = 60


def releases():
    """One directory per release, named after its commit."""
    found = sorted(path for path in (HERE / "releases").iterdir() if path.is_dir())
    check(found, f"{HERE / 'releases'} holds no release; restore it from git")
    return found


def program(name):
    return str(Path(os.environ.get("SYNOD_BIN_DIR", ROOT / "build" / "release" / "bin")).resolve() / name)


def attempt(*command):
    """Runs a command to its end; standard error is merged into stdout."""
    return subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", timeout=5 * TIMEOUT, check=False)


def run(*command):
    """The output of a command that must succeed."""
    done = attempt(*command)
    check(done.returncode == 0, f"{' '.join(done.args)} exited with {done.returncode}:\n{done.stdout}")
    return done.stdout


def http_get(port, path):
    """(status, body)."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=TIMEOUT) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def same(got, want, what):
    """Like equal(), for large nested values: names the first place that differs."""
    if isinstance(got, dict) and isinstance(want, dict):
        check(got.keys() == want.keys(), f"{what}: missing {sorted(want.keys() - got)}, unexpected {sorted(got.keys() - want)}")
        for key in want:
            same(got[key], want[key], f"{what}[{key!r}]")
    elif isinstance(got, list) and isinstance(want, list):
        for index, (one, other) in enumerate(zip(got, want, strict=False)):
            same(one, other, f"{what}[{index}]")
        equal(len(got), len(want), f"length of {what}")
    else:
        equal(got, want, what)


class Cluster(Brokers):
    """Adds the ports and paths of scripts/cluster.sh that Brokers does not name."""

    def grpc_host(self, server):
        return f"127.0.0.1:{self.base_port + 100 + server}"

    def admin_port(self, server):
        return self.base_port + 5900 + server

    def broker_admin_port(self, broker):
        return self.base_port + 5920 + broker

    def server_data(self, server):
        return Path(self.data) / f"server-{server}" / "data"

    def total(self, broker, name):
        """The sum of all samples of a broker's metric, which must exist."""
        lines = http_get(self.broker_admin_port(broker), "/metrics")[1].splitlines()
        values = [float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith((name + " ", name + "{"))]
        check(values, f"broker {broker} has no metric {name}")
        return sum(values)
