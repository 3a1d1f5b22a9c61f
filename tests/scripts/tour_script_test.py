"""scripts/tour.sh runs installed programs and leaves no server running, and scripts/cluster.sh finds servers by their roles."""
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests import BIN, ROOT
from tests.harness.pytest_suite import run_pytest

TOUR, CLUSTER = ROOT / "scripts/tour.sh", ROOT / "scripts/cluster.sh"


def call(*words, code=0):
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == code, done.stdout
    return done.stdout


def servers_in(directory):
    """The running processes whose configuration file is in this directory."""
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            words = file.read_bytes().split(b"\0")
        except (FileNotFoundError, ProcessLookupError):
            continue
        found += [word for word in words if word.startswith(bytes(directory)) and word.endswith((b"zoo.cfg", b"server.properties"))]
    return found


@pytest.fixture(autouse=True)
def keep_failed_tours_in_the_directory_of_the_test(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))


def test_the_tutorial_runs_with_installed_programs(tmp_path, monkeypatch):
    installed = tmp_path / "installed programs"
    installed.mkdir()
    shutil.copy(CLUSTER, installed / "synod-cluster")
    for program in ("synod", "synod-coordinator", "synod-broker"):
        (installed / program).symlink_to(BIN / program)
    monkeypatch.setenv("SYNOD_BIN_DIR", str(tmp_path / "missing"))
    assert call(TOUR, "--installed", shlex.join(["env", f"PATH={installed}:{os.defpath}"])).endswith(", 0 did not\n")
    assert list(tmp_path.glob("synod-tour-*")) == []
    assert servers_in(tmp_path) == []


@pytest.mark.parametrize("interrupted", [False, True])
def test_a_tour_that_fails_stops_the_clusters_of_the_page(tmp_path, interrupted):
    gate, page = tmp_path / "gate", tmp_path / "page.md"
    os.mkfifo(gate)
    lines = ["$ scripts/cluster.sh up --servers 1 --data run/own >/dev/null", f"$ cat {gate}", "right", *["$ true"] * 3]
    page.write_text("\n".join(["```console", *lines, "```"]))
    with subprocess.Popen([TOUR, page], stdout=subprocess.PIPE, text=True) as tour:
        with gate.open("w") as output:
            running = servers_in(tmp_path)
            if interrupted:
                tour.send_signal(signal.SIGTERM)
                tour.wait()
            else:
                output.write("wrong\n")
        printed = tour.communicate()[0]
    assert len(running) == 7
    assert tour.returncode == (143 if interrupted else 1), printed
    assert "logs are kept" in printed
    assert servers_in(tmp_path) == []


def test_servers_are_killed_by_role(tmp_path):
    def cluster(*words, code=0):
        return call(CLUSTER, *words, "--data", tmp_path / "five", code=code)

    def roles():
        return {row[0]: row[2] for row in map(str.split, cluster("status").splitlines()[1:6])}

    try:
        # Long timeouts keep a busy machine from changing the roles between two commands.
        cluster("up", "--servers", "5", "--set", "electionTimeoutMin=2000", "--set", "electionTimeoutMax=3000")
        for role in ("follower", "follower", "leader"):
            before = roles()
            killed = cluster("kill", role).split()[1]
            assert before[killed] == role
            assert roles()[killed] == "down"
        assert "no running server is a leader now" in cluster("kill", "leader", code=1)
        assert list(roles().values()).count("down") == 3
    finally:
        cluster("down")
    assert "no running server is a follower now" in cluster("kill", "follower", code=1)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
