"""The installed synod-cluster, as a user who is not root."""
import os
import signal
import subprocess
import threading
from pathlib import Path

from tests import ROOT
from tests.packaging.harness import check, contains, equal, run, scratch

NOBODY = 65534


def a_user_runs_a_cluster_with_brokers(bindir, servers, own_directory):
    with scratch() as home:
        user = {}
        if os.geteuid() == 0:
            os.chown(home, NOBODY, NOBODY)
            user = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        data = home / ("my cluster" if own_directory else ".local/state/synod/cluster")
        where = ["--data", data.name] if own_directory else []

        def call(*words):
            return run(*words, cwd=home, env={"HOME": home, "XDG_STATE_HOME": "", "PATH": f"{bindir}:/usr/bin:/bin"}, **user).strip()

        try:
            table = call("synod-cluster", "up", "--servers", servers, "--brokers", 3, *where)
            equal(table.count("follower"), servers - 1, table)
            for member in ("server-1", "broker-3"):
                pid, _, program = (data / member / "pid").read_text().split(maxsplit=2)
                check(Path("/proc", pid).stat().st_uid != 0, f"{member} runs as root")
                equal(Path(program.strip()).parent, (bindir / "synod-cluster").resolve().parent)
            synod = [(bindir / "synod-cluster").resolve().with_name("synod"), "--servers", call("synod-cluster", "servers", *where)]
            call(*synod, "create", "/greeting", "hello")
            equal(call(*synod, "get", "/greeting"), "hello")
            call(*synod, "topic", "create", "orders", "--replication-factor", 3)
            call(*synod, "produce", "orders", "one")
            equal(call(*synod, "consume", "orders", "--until-end"), "one")
        finally:
            if (data / "cluster").exists():
                call("synod-cluster", "down", *where)


def the_cluster_command_names_itself_as_it_was_called(prefix):
    with scratch() as work:
        (work / "other-name").symlink_to(prefix / "bin/synod-cluster")
        for command, name in ((prefix / "bin/synod-cluster", "synod-cluster"), (work / "other-name", "other-name"),
                              (ROOT / "scripts/cluster.sh", "scripts/cluster.sh")):
            equal(run(command, "status", "--data", work, code=1),
                  f"{command.name}: no cluster in {work}; start one: {name} up --data {work}\n")
            text = run(command, "--help")
            contains(text, f"\n  {name} up [")
            equal("scripts/" in text or "run/default" in text, command.name == "cluster.sh", f"{name} --help speaks of the checkout")
        contains(run(prefix / "bin/synod-cluster", "up", code=1, env={"HOME": "", "XDG_STATE_HOME": ""}), "name one with --data DIR")


def down_succeeds_if_a_server_exits_at_once(prefix):
    with scratch() as work:
        (work / "server-1").mkdir()
        (work / "cluster").write_text("1 2180\n")
        # The script does not continue after SIGTERM until the process is gone.
        (work / "slow.sh").write_text('kill() { builtin kill "$@" || return; while [[ $2 == TERM && -e /proc/$3 ]]; do sleep 0.01; done; }')
        with subprocess.Popen(["cat", "-", work / "server-1/zoo.cfg"], stdin=subprocess.PIPE) as server:
            threading.Thread(target=server.wait).start()
            (work / "server-1/pid").write_text(f"{server.pid} {Path(f'/proc/{server.pid}/stat').read_text().split()[21]}\n")
            run(prefix / "bin/synod-cluster", "down", "--data", work, env={"BASH_ENV": work / "slow.sh"})
        equal(server.returncode, -signal.SIGTERM)
