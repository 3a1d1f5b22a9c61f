"""scripts/qualify.sh in a checkout whose checks only record that they ran."""
import math
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import ROOT
from tests.harness.report import Report, equal


def it_keeps_a_budget(root, qualify, commit):
    budget = "--minutes", "120"
    (root / "sim-does").write_text('case "$*" in *--links*) echo 7 seeds, 1 failed; exit 1;; esac')
    code, calls, _ = qualify(*budget, "sim", "chaos", "fuzz", "mutants", "vm", "upgrade")

    def minutes(program):
        return [float(call.split("--minutes ")[1].split()[0]) for call in calls if call.startswith(program)]
    cores = len(os.sched_getaffinity(0))
    searches = [minutes(f"sim {option}") for option in ("--brokers", "--links", "--minutes")]
    turns = math.ceil(2 / cores)
    equal((code, minutes("chaos"), searches), (1, [12, 12], [[60 / turns] * 2, [24 / turns], [24 / turns]]), "the shares")
    others = [re.sub(r"--seed \d+ ", "", call) for call in calls if not call.startswith(("sim", "chaos"))]
    equal(others, [f"fuzz {12 * 60 // 2} one", "upgrade --from 0.1", "vm services", "vm --cuts 20 power-cuts", "mutants --since a"])

    equal(qualify(*budget, "platform")[1], [f"platforms {name}" for name in "debian-12 debian-13 tarball rates arm64 container".split()])

    (root / "sim-does").unlink()
    commit("broker/fix")
    first = int(next(call for call in calls if "--links" in call).split()[-1])
    code, again, _ = qualify(*budget, "sim-links")
    equal((code, again[0], len(again)), (0, f"sim --links --seeds {first}..{first + 6}", 2), "the same seeds, and then new ones")
    table = subprocess.run([root / "scripts/qualify.sh", "--status", *budget], capture_output=True, text=True, check=True).stdout
    commits = dict(re.findall(r"^(\S+) +passed +(\w+)", table, re.MULTILINE))
    equal([name for name in commits if commits[name] == commits["sim-links"]], ["sim-links"], "the other results keep their commit")
    equal(qualify("--minutes", "soon"), (2, [], []))


def it_resumes_until_the_product_changes(root):
    def qualify(*words):
        (root / "calls").write_text("")
        done = subprocess.run([root / "scripts/qualify.sh", *words], capture_output=True, text=True, check=False)
        return done.returncode, (root / "calls").read_text().splitlines(), re.findall("passed|FAILED|not run", done.stdout)

    def commit(path):
        (root / path).write_text("text")
        for words in ["add", path], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test"]:
            subprocess.run(["git", *words], cwd=root, capture_output=True, check=True)

    for folder in "scripts", "broker", "tests/compatibility/releases/a", "tests/fuzz/corpus/one":
        (root / folder).mkdir(parents=True)
    (root / "tests/compatibility/releases/a/number").write_text("0.1")
    shutil.copy(ROOT / "scripts/qualify.sh", root / "scripts")
    for name in "sim", "mutants", "chaos", "fuzz", "vm", "upgrade", "platforms":
        (root / f"scripts/{name}.sh").write_text(f'#!/bin/sh\necho {name} "$@" >>calls\ntest ! -e {name}-does || . ./{name}-does\n')
        (root / f"scripts/{name}.sh").chmod(0o755)
    subprocess.run(["git", "init"], cwd=root, capture_output=True, check=True)
    commit("broker/a")
    subprocess.run(["git", "tag", "a"], cwd=root, check=True)

    (root / "mutants-does").write_text("exit 1")
    code, calls, results = qualify("sim-brokers", "mutants")
    equal((code, results), (1, ["passed"] * 4 + ["FAILED"]))
    ranges = [map(int, re.findall(r"\d+", call)) for call in calls[:4]]
    equal(len({seed for first, last in ranges for seed in range(first, last + 1)}), 4000, "different seeds")
    (root / "mutants-does").unlink()
    commit("README.md")
    equal(qualify("sim-brokers", "mutants"), (0, ["mutants"], ["passed"] * 5))
    commit("broker/b")
    equal(qualify("--status", "mutants"), (1, [], ["passed"]), "a check that is named needs the current product")
    equal(qualify("--status", "sim-links"), (1, [], ["not run"]))
    for mistake in "--status", "sim-broekrs":
        equal(qualify("mutants", mistake), (2, [], []), "a word that names no check")

    (root / "sim-does").write_text("echo 3 passed, 0 failed, 1 skipped")
    code, calls, results = qualify("sim-links")
    equal((code, results), (1, ["FAILED"]), "a skip")
    (root / "sim-does").unlink()
    code, again, results = qualify("sim-links")
    equal((code, again[:1], len(set(again)), results), (0, calls, 2, ["passed"]), "the seeds of a failure are repeated, and then new ones")
    equal([log.read_text() for log in root.glob("run/qualify/*/sim-links.failures")], ["3 passed, 0 failed, 1 skipped\n"])

    it_keeps_a_budget(root, qualify, commit)
    (root / "mutants-does").write_text("touch broker/c")
    equal(qualify("mutants")[1:], (["mutants"], []), "a change during a check")
    equal(qualify("mutants"), (2, [], []))


if __name__ == "__main__":
    report = Report()
    with tempfile.TemporaryDirectory() as directory:
        report.run("it resumes until the product changes", it_resumes_until_the_product_changes, Path(directory))
    sys.exit(report.end())
