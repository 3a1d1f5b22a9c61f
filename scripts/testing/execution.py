"""Runs one suite: supervised, within its timeout, and on a network of its own if it starts servers."""
import dataclasses
import functools
import os
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from testing.results import Tally, count_gtest, count_script
from testing.suites import Lane, Suite

ROOT = Path(__file__).resolve().parents[2]
SUPERVISE = [sys.executable, "-B", str(ROOT / "tests/support/supervise.py")]
OWN_NETWORK = str(ROOT / "tests/support/own_network.sh")


@dataclasses.dataclass(frozen=True)
class Outcome:
    tally: Tally
    seconds: float
    cpu_seconds: float  # of the suite and every process that it started


@functools.cache
def has_own_networks() -> bool:
    """Whether this machine allows network namespaces. Without them, suites that start servers must take turns."""
    return subprocess.run([OWN_NETWORK, "true"], capture_output=True, check=False).returncode == 0


def run(suite: Suite, background: bool) -> Outcome:
    """A `background` suite yields the processors to others."""
    started = time.monotonic()
    script = "script" in suite.labels
    with tempfile.TemporaryDirectory() as scratch:
        report = Path(scratch, "report.json")
        command = suite.command + ([] if script else [f"--gtest_output=json:{report}"])
        if suite.lane is not Lane.COMPUTE and has_own_networks():
            command = [OWN_NETWORK, *command]
        problem, cpu_seconds = run_command(command, suite.directory, suite.environment, suite.log, suite.timeout, background)
        output = suite.log.read_text(encoding="utf-8", errors="replace")
        tally = count_script(suite.name, output, problem) if script else count_gtest(suite.name, output, problem, report)
    if tally.total() == 0:
        tally.skipped.append((suite.name, "it ran no test"))
    return Outcome(tally, time.monotonic() - started, cpu_seconds)


def run_command(command: list[str], directory: str, environment: dict[str, str], log: Path, timeout: float,
                background: bool) -> tuple[str, float]:
    """Returns what was wrong with the way it ended (empty: nothing), and its processor time."""
    log.parent.mkdir(parents=True, exist_ok=True)
    if background:
        command = [str(ROOT / "tests/support/low_priority.sh"), *command]
    variables = {**os.environ, **environment}
    variables.pop("SYNOD_SUPERVISED", None)  # each command needs a supervisor of its own, even if the runner has one
    with log.open("wb") as output:
        process = subprocess.Popen([*SUPERVISE, *command], cwd=directory, env=variables, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=subprocess.STDOUT)
    expired = threading.Event()

    def expire() -> None:
        expired.set()
        process.terminate()

    timer = threading.Timer(timeout, expire)
    timer.daemon = True
    timer.start()
    _, status, usage = os.wait4(process.pid, 0)
    code = process.returncode = os.waitstatus_to_exitcode(status)
    timer.cancel()
    if code == 0:
        problem = ""
    elif expired.is_set():
        problem = f"did not end within {timeout:.0f} s"
    else:
        problem = f"exited with {code}" if code > 0 else f"was killed by signal {-code}"
    return problem, usage.ru_utime + usage.ru_stime
