"""Builds trees and runs their suites in an order that keeps the processors busy, and reports as it goes.

Suites that start servers mostly wait, so they begin as soon as their tree is built. Beside them, at low priority, the other trees are
built and the suites that only compute are run. Suites that need the whole machine come last.
"""
import dataclasses
import re
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from testing import execution
from testing.results import Tally, gist
from testing.suites import Lane, Suite, discover

BUILD_TIMEOUT = 3 * 3600


@dataclasses.dataclass(frozen=True)
class Tree:
    path: Path
    label: str  # only suites with this label run; empty: all


@dataclasses.dataclass(frozen=True)
class Options:
    jobs: int
    build: bool
    long_run: bool
    skip_label: str
    only: str  # a regular expression for the names of suites


class Schedule:
    def __init__(self, options: Options) -> None:
        self._options = options
        self._lock = threading.Lock()  # guards the output and the two fields below
        self._total = Tally()
        self._phases: dict[str, tuple[float, float]] = {}  # first start and last end
        self._started = time.monotonic()

    def run(self, trees: list[Tree]) -> Tally:
        jobs = self._options.jobs
        suites: list[Suite] = []
        with ThreadPoolExecutor(jobs + 1 if jobs > 1 and execution.has_own_networks() else 1) as servers:
            waiting: list[Future[None]] = []
            for tree in trees:
                if self._options.build and not self._build(tree):
                    break
                found = self._select(tree)
                suites += found
                waiting += [servers.submit(self._run, suite, False) for suite in _in_lane(found, Lane.SERVERS)]

            def compute(suite: Suite) -> None:
                # Suites with threads have deadlines of their own, and must not be starved.
                self._run(suite, "tsan" not in suite.labels and not all(future.done() for future in waiting))

            with ThreadPoolExecutor(jobs) as computers:
                computing = [computers.submit(compute, suite) for suite in _in_lane(suites, Lane.COMPUTE)]
        for future in waiting + computing:
            future.result()
        for suite in _in_lane(suites, Lane.ALONE):
            self._run(suite, False)
        self._print_summary()
        return self._total

    def _select(self, tree: Tree) -> list[Suite]:
        suites = [suite for suite in discover(tree.path, self._options.long_run) if not tree.label or tree.label in suite.labels]
        if not suites:
            self._record(tree.path.name, Tally(skipped=[(str(tree.path), "the tree has no suite to run")]), "")
        excluded = [suite.name for suite in suites if self._options.skip_label in suite.labels]
        if excluded:
            print(f"excluded by the label {self._options.skip_label}: {' '.join(excluded)}", flush=True)
        return [suite for suite in suites if suite.name not in excluded and re.search(self._options.only, suite.name)]

    def _build(self, tree: Tree) -> bool:
        started, kind, log = time.monotonic(), tree.path.name, tree.path / "logs/build.log"
        command = ["scripts/build.sh", kind, *([f"{tree.label}_tests"] if tree.label else [])]
        with self._lock:
            print(f"== build {kind} (output in {log})", flush=True)
        problem, cpu_seconds = execution.run_command(command, str(execution.ROOT), {}, log, BUILD_TIMEOUT, background=True)
        self._extend_phase(f"build {kind}", started)
        tally = Tally()
        if problem:
            lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
            errors = [line[:300] for line in lines if re.search(r"error[: ]|FAILED", line)][:50]
            tally.failed.append((f"build {kind}", "\n".join([f"the build {problem}", *errors, *lines[-10:]])))
        self._record(f"build {kind}", tally, f"({time.monotonic() - started:.1f} s, {cpu_seconds:.1f} s of CPU)")
        return not problem

    def _run(self, suite: Suite, background: bool) -> None:
        started = time.monotonic()
        outcome = execution.run(suite, background)
        self._extend_phase(suite.lane.value, started)
        self._record(suite.name, outcome.tally, f"{outcome.tally} ({outcome.seconds:.1f} s, {outcome.cpu_seconds:.1f} s of CPU)")

    def _extend_phase(self, name: str, started: float) -> None:
        with self._lock:
            self._phases[name] = (min(started, self._phases.get(name, (started,))[0]), time.monotonic())

    def _record(self, name: str, tally: Tally, details: str) -> None:
        with self._lock:
            self._total.add(tally)
            print(f"{'FAIL' if tally.failed else 'SKIP' if tally.skipped else 'ok  '} {name}: {details}", flush=True)
            for test, explanation in tally.failed:
                print(f"---- FAILED {test}\n{explanation}\n----", flush=True)

    def _print_summary(self) -> None:
        print(f"== phases (minutes; they overlap)\n{'start':>7} {'length':>7}")
        for name, (start, end) in sorted(self._phases.items(), key=lambda phase: phase[1]):
            print(f"{(start - self._started) / 60:7.1f} {(end - start) / 60:7.1f}  {name}")
        print(f"{'':7} {(time.monotonic() - self._started) / 60:7.1f}  all of these")
        for name, reason in self._total.skipped:
            print(f"skipped: {name}: {reason}")
        first_explanations: dict[str, str] = {}
        for name, explanation in self._total.failed:
            first_explanations.setdefault(name, explanation)
        for name, explanation in first_explanations.items():
            print("\n  ".join([f"failed: {name}", *gist(explanation)]))
        print(self._total, flush=True)


def _in_lane(suites: list[Suite], lane: Lane) -> list[Suite]:
    """The longest first, or one of them would run alone in the end."""
    return sorted((suite for suite in suites if suite.lane is lane), key=lambda suite: -suite.cost)
