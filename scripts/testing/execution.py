"""Runs one suite: supervised, within its timeout, and on a network of its own if it starts servers."""
import contextlib
import functools
import hashlib
import os
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

from testing import temporary
from testing.history import Cost
from testing.results import TAIL, Tally, count_gtest, count_script
from testing.suites import ROOT, Lane, Suite

SUPERVISE = [sys.executable, "-B", str(ROOT / "tests/support/supervise.py")]
OWN_NETWORK = str(ROOT / "tests/support/own_network.sh")
SERVER_CORES = "8"  # on every machine, so servers run with four threads in a pool


@functools.cache
def has_own_networks() -> bool:
    """Whether this machine allows network namespaces. Without them, suites that start servers must take turns."""
    return subprocess.run([OWN_NETWORK, "true"], capture_output=True, check=False).returncode == 0


def run(suite: Suite, yields_until: threading.Event | None = None) -> tuple[Tally, Cost]:
    """With `yields_until` it runs at low priority, and its timeout starts when that is set."""
    started = time.monotonic()
    script = "script" in suite.labels
    in_memory = script and "disk" not in suite.labels and temporary.tmpfs_is_usable()
    with temporary.directory(in_memory) as scratch:
        report = Path(scratch, "report.json")
        command = suite.command + ([] if script else [f"--gtest_output=json:{report}"])
        if suite.lane is not Lane.COMPUTE and has_own_networks():
            command = [OWN_NETWORK, *command]
        environment = {**suite.environment, "SYNOD_BIN_DIR": str(_bin_directory(suite)), "SYNOD_INPUTS": "\n".join(map(str, suite.inputs))}
        if suite.lane is not Lane.COMPUTE:
            environment.setdefault("SYNOD_CORES", os.environ.get("SYNOD_CORES", SERVER_CORES))
        if script:
            os.chmod(scratch, 0o1777)  # some suites start servers as other users
            # A suite that kills servers would not notice that a sanitizer has ended one.
            environment |= {name: f"{os.environ.get(name, '')}:log_path={scratch}/sanitizer" for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS")}
        if in_memory:
            environment["TMPDIR"] = scratch
        problem, cpu_seconds = run_command(command, suite.directory, environment, suite.log, suite.timeout, yields_until)
        output = suite.log.read_text(encoding="utf-8", errors="replace")
        tally = count_script(suite.name, output, problem) if script else count_gtest(suite.name, output, problem, report)
        for path in sorted(Path(scratch).glob("sanitizer.*")):
            text = path.read_text(errors="replace")[:TAIL]
            tally.failed.append((suite.name, f"the process {path.suffix[1:]} has a sanitizer report\n{text}"))
        if tally.failed and in_memory:
            _keep(Path(scratch), suite.log.with_suffix(".data"))
    if tally.total() == 0:
        tally.skipped.append((suite.name, "it ran no test"))
    return tally, Cost(time.monotonic() - started, cpu_seconds)


def _keep(scratch: Path, destination: Path) -> None:
    """The servers' logs and data of a failed suite."""
    shutil.rmtree(destination, ignore_errors=True)
    with contextlib.suppress(shutil.Error):  # sockets and the like are left out
        shutil.copytree(scratch, destination, symlinks=True)


def _bin_directory(suite: Suite) -> Path:
    """Links to the suite's programs and no others, so that it cannot depend on a program that is missing from its key."""
    paths = [program.relative_to(suite.tree) for program in suite.programs if program.parent.name != "lib"]
    # Beside bin, because libraries are found as ../lib.
    directory = suite.tree / f".bin-{hashlib.sha256(repr(paths).encode()).hexdigest()[:8]}"
    directory.mkdir(exist_ok=True)
    for path in paths:
        with contextlib.suppress(FileExistsError):
            (directory / path.name).symlink_to(".." / path)
    return directory


def run_command(command: list[str], directory: str, environment: dict[str, str], log: Path, timeout: float,
                yields_until: threading.Event | None) -> tuple[str, float]:
    """Returns what was wrong with the way it ended (empty: nothing), and its processor time."""
    log.parent.mkdir(parents=True, exist_ok=True)
    if yields_until is not None:
        command = [str(ROOT / "tests/support/low_priority.sh"), *command]
    variables = {**os.environ, **environment}
    variables.pop("SYNOD_SUPERVISED", None)  # each command needs a supervisor of its own, even if the runner has one
    with log.open("wb") as output:
        process = subprocess.Popen([*SUPERVISE, *command], cwd=directory, env=variables, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=subprocess.STDOUT)
    expired, ended = threading.Event(), threading.Event()

    def watch() -> None:
        if yields_until is not None:
            yields_until.wait()
        if not ended.wait(timeout):
            expired.set()
            process.terminate()

    threading.Thread(target=watch, daemon=True).start()
    _, status, usage = os.wait4(process.pid, 0)
    code = process.returncode = os.waitstatus_to_exitcode(status)
    ended.set()
    if code == 0:
        problem = ""
    elif expired.is_set():
        problem = f"did not end within {timeout:.0f} s"
    else:
        problem = f"exited with {code}" if code > 0 else f"was killed by signal {-code}"
    return problem, usage.ru_utime + usage.ru_stime
