"""scripts/run_tests.py counts what did not run as skipped, and a test that is killed leaves no process behind."""
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import ROOT, module_command
from tests.harness.report import Report, check, equal, eventually

RUNNER = [sys.executable, "-B", str(ROOT / "scripts/run_tests.py")]
PASSES = "echo '1 passed, 0 failed'"
# As scripts/cluster.sh starts a server: in a session of its own, and orphaned at once.
DETACHES = "(setsid sh -c 'echo $$ >pid.new; mv pid.new pid; exec sleep 600' &); until test -e pid; do sleep 0.01; done"
# name: (script, the runner's last line, what it must also say)
COUNTS = {
    "passing script": (PASSES, "1 passed, 0 failed, 0 skipped", ""),
    "counted skip": ("echo 'skipped: npm: absent'; echo '2 passed, 0 failed, 1 skipped'", "2 passed, 0 failed, 1 skipped", "npm: absent"),
    "skip that is only named": (f"echo 'unavailable: no Maven'; {PASSES}", "1 passed, 0 failed, 1 skipped", "no Maven"),
    "skip that is only counted": ("echo '1 passed, 0 failed, 1 skipped'", "1 passed, 0 failed, 1 skipped", "no reason given"),
    "suite that ran nothing": ("echo '0 passed, 0 failed'", "0 passed, 0 failed, 1 skipped", "/suite: it ran no test"),
    "silent script": ("true", "0 passed, 1 failed, 0 skipped", "does not say what passed"),
    "bad exit code": (f"{PASSES}; exit 3", "1 passed, 1 failed, 0 skipped", "exited with 3"),
    "sanitizer report of a server": (f"echo overflow >${{ASAN_OPTIONS##*log_path=}}.7; {PASSES}",
                                     "1 passed, 1 failed, 0 skipped", "overflow"),
    "crash": (f"{PASSES}; kill -SEGV $$", "1 passed, 1 failed, 0 skipped", "killed by signal 11"),
}


def register(tree, script, properties="LABELS script"):
    (tree / "suite.sh").write_text(script)
    (tree / "CTestTestfile.cmake").write_text(f"add_test(suite /bin/sh suite.sh)\nset_tests_properties(suite PROPERTIES {properties})\n")


def run(tree, *options):
    done = subprocess.run([*RUNNER, *options, tree], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    last_line = done.stdout.strip().rpartition("\n")[2]
    equal(done.returncode, 0 if last_line.endswith(" 0 failed, 0 skipped") else 1, f"exit code after\n{done.stdout}")
    return last_line, done.stdout


def exists(pid):
    return Path(f"/proc/{pid}").exists()


def is_counted(tree, script, want, words):
    register(tree, script)
    last_line, output = run(tree)
    equal(last_line, want, output)
    check(words in output, f"{words!r} is not in:\n{output}")


def summary_says_why_a_test_failed(tree):
    (tree / "suite.py").write_text("import sys\nfrom tests.harness.report import Report, equal\nreport = Report()\n"
                                   "report.run('first', equal, 1, 2)\nreport.run('second', equal, 3, 4)\nsys.exit(report.end())\n")
    register(tree, shlex.join([sys.executable, "-B", "suite.py"]))
    summary = re.sub(r" \(\d+\.\d s\)", "", run(tree)[1].partition("all of these\n")[2])
    equal([line.strip() for line in summary.splitlines()[1:-1]],
          ["FAIL first", "AssertionError: got 1, want 2", "FAIL second", "AssertionError: got 3, want 4"])
    (tree / "suite.py").write_text("raise OSError('outside any test')\n")
    equal(run(tree)[1].splitlines()[-2].strip(), "OSError: outside any test")
    (tree / "suite.py").write_text("from tests.harness.pytest_suite import run_pytest\n"
                                   "def helper(number): assert number == 2\ndef test_it(): helper(1)\n"
                                   "if __name__ == '__main__': raise SystemExit(run_pytest(__file__))\n")
    equal([line.strip() for line in run(tree)[1].splitlines()[-3:-1]], ["suite.py:2: in helper", "E   assert 1 == 2"])


def share_is_lifted_in_a_long_run(tree):
    register(tree, 'echo "$SEEDS passed, 0 failed"', "LABELS script ENVIRONMENT SEEDS=9 ENVIRONMENT_MODIFICATION SEEDS=set:2")
    equal(run(tree)[0], "2 passed, 0 failed, 0 skipped")
    equal(run(tree, "--long")[0], "9 passed, 0 failed, 0 skipped")


def suite_under_nohup_gets_its_signals(tree):
    register(tree, f"kill -HUP $$; {PASSES}")
    done = subprocess.run(["nohup", *RUNNER, tree], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    check("killed by signal 1" in done.stdout, done.stdout)


def earlier_step_fails_the_run(tree):
    register(tree, PASSES)
    equal(run(tree, "--failed=scripts/fuzz.sh 300")[0], "1 passed, 1 failed, 0 skipped")


def suites_without_the_label_are_counted(tree):
    labels = {"chosen": "smoke", "first": "other", "second": "other", "privileged": "root"}
    (tree / "CTestTestfile.cmake").write_text("".join(
        f'add_test({name} /bin/sh -c "{PASSES}")\nset_tests_properties({name} PROPERTIES LABELS "script;{label}")\n'
        for name, label in labels.items()))
    output = run(f"{tree}:smoke", "--skip-label", "root", "--others-by", "test.sh --full")[1]
    equal(output.splitlines()[-3:], [f"excluded by the label root: {tree.name}/privileged",
                                     "2 more suites were left out; `test.sh --full` runs them", "1 passed, 0 failed, 0 skipped"])


def only_a_killed_runners_directory_is_deleted(tree):
    register(tree, 'echo "${ASAN_OPTIONS##*log_path=}" >new; mv new report; exec sleep 600')
    with subprocess.Popen([*RUNNER, tree], stdout=subprocess.DEVNULL) as runner:
        try:
            eventually((tree / "report").exists, "the suite runs")
            scratch = Path((tree / "report").read_text().strip()).parent
            os.utime(scratch, (0, 0))
            (tree / "other").mkdir()
            register(tree / "other", PASSES)
            run(tree / "other")
            check(scratch.exists(), "the directory of a running suite was deleted")
        finally:
            runner.kill()
    run(tree / "other")
    check(not scratch.exists(), f"{scratch} is left")


def long_suite_shows_progress(tree):
    """The suite ends only after the runner has named it as running, in a pipe."""
    register(tree, f"until test -e seen; do sleep 0.01; done; {PASSES}", "LABELS script TIMEOUT 60")
    with subprocess.Popen([*RUNNER, "--progress", "0.1", tree], stdout=subprocess.PIPE, text=True) as runner:
        for line in runner.stdout:
            if re.search(r"0 of 1 suites so far; running: \S+/suite \(\d+ s\)", line):
                (tree / "seen").touch()
    equal(runner.returncode, 0, "exit code")


def low_limit_is_named_at_once(_tree):
    done = subprocess.run(["prlimit", "--nofile=1024:4096", ROOT / "scripts/requirements.sh", "tests"],
                          capture_output=True, text=True, check=False)
    equal(done.returncode, 1, done.stderr)
    check("the hard limit on open files is 4096" in done.stderr, done.stderr)


def missing_registry_is_a_skip(tree):
    """The real suite, on a machine without Maven."""
    curator = module_command("tests.interop.curator.curator_test")
    register(tree, shlex.join(["env", "PATH=/nonexistent", f"SYNOD_BUILD_DIR={tree}", *curator]),
             f"LABELS script REQUIRED_FILES {ROOT}/tests/interop/curator")
    last_line, output = run(tree)
    equal(last_line, "0 passed, 0 failed, 1 skipped", output)
    check("mvn is not installed" in output, output)


def forbidden_mount_is_a_skip(tree):
    """The real suite, on a machine that allows no mounts."""
    overload = [*module_command("tests.overload.overload_test"), "unused", "--only", "full_disks"]
    register(tree, shlex.join(["env", "SYNOD_OWN_MOUNTS=no", *overload]))
    last_line, output = run(tree)
    equal(last_line, "0 passed, 0 failed, 1 skipped", output)
    check("full_disks" in output, output)


def finished_suite_leaves_nothing(tree):
    register(tree, f"{DETACHES}; {PASSES}")
    equal(run(tree)[0], "1 passed, 0 failed, 0 skipped")
    check(not exists((tree / "pid").read_text().strip()), "the detached process still runs")


def suite_that_hangs_leaves_nothing(tree):
    register(tree, f"{DETACHES}; sleep 600", "LABELS script TIMEOUT 5")
    check("did not end within 5 s" in run(tree)[1], "the timeout is not reported")
    check(not exists((tree / "pid").read_text().strip()), "the detached process still runs")


def killed_runner_leaves_nothing(tree, number):
    register(tree, f"{DETACHES}; sleep 600")
    with subprocess.Popen([*RUNNER, tree], start_new_session=True) as runner:
        eventually((tree / "pid").exists, "the suite has started", 60)
        os.killpg(runner.pid, number)
    pid = (tree / "pid").read_text().strip()
    eventually(lambda: not exists(pid), "the detached process is gone")


def test_killed_by_hand_leaves_no_server(tree):
    """The real suite with its real servers, started without the runner."""
    with subprocess.Popen([*module_command("tests.interop.kazoo.kazoo_test"), "--data", tree],
                          stdout=subprocess.DEVNULL) as test:
        def servers():
            return re.findall(r"^\d+", "".join(path.read_text() for path in tree.rglob("pid")), re.M)

        eventually(lambda: len(servers()) == 3, "three servers have started", 60)
        pids = servers()
        test.kill()
    eventually(lambda: not any(map(exists, pids)), "the servers are gone")


def main():
    # What is started here must find no supervisor.
    os.environ.pop("SYNOD_SUPERVISED", None)
    tests = [(name, is_counted, *case) for name, case in COUNTS.items()]
    tests += [(test.__name__, test) for test in (share_is_lifted_in_a_long_run, missing_registry_is_a_skip, forbidden_mount_is_a_skip,
                                                 earlier_step_fails_the_run, long_suite_shows_progress, low_limit_is_named_at_once,
                                                 finished_suite_leaves_nothing, suite_that_hangs_leaves_nothing,
                                                 suite_under_nohup_gets_its_signals, suites_without_the_label_are_counted,
                                                 only_a_killed_runners_directory_is_deleted,
                                                 summary_says_why_a_test_failed, test_killed_by_hand_leaves_no_server)]
    tests += [(f"runner killed by {number.name}", killed_runner_leaves_nothing, number) for number in (signal.SIGKILL, signal.SIGINT)]
    report = Report()
    for name, test, *arguments in tests:
        with tempfile.TemporaryDirectory() as tree:
            os.environ["XDG_CACHE_HOME"] = tree
            report.run(name, test, Path(tree), *arguments)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
