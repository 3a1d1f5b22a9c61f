"""Builds trees and runs their suites in an order that keeps the processors busy.

Suites that start servers mostly wait, so they begin as soon as their programs are built. Beside them, at low priority, everything else is
built and the suites that only compute are run. Suites that need the whole machine come last.
"""
import dataclasses
import re
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path

from testing import estimate, execution, history, inputs, temporary
from testing.progress import Progress
from testing.results import Tally
from testing.suites import ROOT, Lane, Suite, discover
from testing.summary import Summary

BUILD_TIMEOUT = 3 * 3600


@dataclasses.dataclass(frozen=True)
class Tree:
    path: Path
    labels: list[str]  # only suites with one of these run; empty: all


@dataclasses.dataclass(frozen=True)
class Options:
    jobs: int
    build: bool
    long_run: bool
    rerun: bool  # remembered passes do not count
    skip_labels: list[str]
    only: str  # a regular expression for the names of suites
    progress_seconds: float
    others_by: str  # the command that runs the suites without the trees' labels; empty: they are not mentioned


class Schedule:
    def __init__(self, options: Options) -> None:
        self._options = options
        self._summary = Summary()
        self._progress = Progress(self._summary.say)
        self._finished: list[str] = []
        self._suites: dict[str, Suite] = {}  # all that were selected
        self._builds: list[tuple[Path, str]] = []
        self._servers_done = threading.Event()

    def run(self, trees: list[Tree], failed_steps: list[str]) -> bool:
        """Whether all has passed."""
        for step in failed_steps:
            self._summary.add(step, Tally(failed=[(step, "it failed before the suites; its output is above")]), "")
        history.forget_old_passes()
        temporary.delete_abandoned()
        with self._progress.reporting(self._options.progress_seconds, self._count):
            self._build_and_run(trees)
        if self._options.others_by:
            self._name_left_out(trees)
        suites = list(self._suites.values())
        return self._summary.finish([] if self._options.long_run else estimate.describe(self._builds, suites, self._options.jobs))

    def _name_left_out(self, trees: list[Tree]) -> None:
        configured = [tree for tree in trees if tree.labels and (tree.path / "CTestTestfile.cmake").exists()]
        others = [suite for tree in configured for suite in discover(tree.path, False) if not set(tree.labels) & set(suite.labels)]
        self._summary.set_left_out(sum(not self._exclude(suite) for suite in others), self._options.others_by)

    def _exclude(self, suite: Suite) -> bool:
        """Whether it has a label to skip. The summary then names it."""
        if label := next((label for label in self._options.skip_labels if label in suite.labels), None):
            self._summary.add_excluded(suite.name, label)
        return bool(label)

    def _count(self) -> str:
        return f"{len(self._finished)} of {len(self._suites)} suites so far"

    def _build_and_run(self, trees: list[Tree]) -> None:
        jobs = self._options.jobs
        at_once = jobs + 1 if jobs > 1 and execution.has_own_networks() else 1
        with ThreadPoolExecutor(at_once) as servers, ThreadPoolExecutor(jobs) as computers:
            waiting: list[Future[None]] = []
            for tree, target, lanes in self._steps(trees):
                if self._options.build and not self._build(tree.path, target):
                    break
                found = self._select(tree, lanes)
                waiting += [servers.submit(self._run, suite) for suite in _in_lane(found, Lane.SERVERS)]
            computing = [computers.submit(self._run, suite) for suite in _in_lane(list(self._suites.values()), Lane.COMPUTE)]
            wait(waiting)
            self._servers_done.set()
        for future in waiting + computing:
            future.result()
        for suite in _in_lane(list(self._suites.values()), Lane.ALONE):
            self._run(suite)

    def _steps(self, trees: list[Tree]) -> list[tuple[Tree, str, set[Lane]]]:
        """Each target to build, and the lanes whose suites can then run."""
        steps = []
        for tree in trees:
            if not tree.labels:
                steps += [(tree, "server_tests", {Lane.SERVERS}), (tree, "release_tests", {Lane.COMPUTE, Lane.ALONE})]
            steps += [(Tree(tree.path, [label]), f"{label}_tests", set(Lane)) for label in tree.labels]
        return steps

    def _select(self, tree: Tree, lanes: set[Lane]) -> list[Suite]:
        suites = [suite for suite in discover(tree.path, self._options.long_run) if not tree.labels or set(tree.labels) & set(suite.labels)]
        if not suites and Lane.COMPUTE in lanes:
            self._summary.add(tree.path.name, Tally(skipped=[(str(tree.path), "the tree has no suite to run")]), "")
        found = []
        for suite in suites:
            if suite.lane not in lanes or suite.name in self._suites or not re.search(self._options.only, suite.name):
                continue
            if not self._exclude(suite):
                self._suites[suite.name] = suite
                found.append(suite)
        return found

    def _build(self, tree: Path, target: str) -> bool:
        started, name, log = time.monotonic(), f"build {tree.name} {target}", tree / f"logs/build_{target}.log"
        self._summary.say(f"== {name} (output in {log})")
        timed = threading.Event()  # at low priority, but with its timeout from the start
        timed.set()
        with self._progress.running(name, log):
            problem, cpu_seconds = execution.run_command(["scripts/build.sh", tree.name, target], str(ROOT), {}, log, BUILD_TIMEOUT, timed)
        self._summary.extend_phase(name, started)
        tally = Tally()
        if problem:
            lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
            errors = [line[:300] for line in lines if re.search(r"error[: ]|FAILED", line)][:50]
            tally.failed.append((name, "\n".join([f"the build {problem}", *errors, *lines[-10:]])))
        else:
            self._builds.append((tree, target))
        self._summary.add(name, tally, f"({time.monotonic() - started:.1f} s, {cpu_seconds:.1f} s of CPU)")
        return not problem

    def _run(self, suite: Suite) -> None:
        started, key, linked = time.monotonic(), inputs.key(suite), inputs.is_linked(suite)
        if not self._options.rerun and "always" not in suite.labels and (tests := history.passed_tests(key)):
            self._summary.add_remembered(suite.name, tests)
            self._finished.append(suite.name)
            return
        # Before it runs, because a run that is interrupted may have been about to fail.
        history.forget(key)
        # Suites with threads have deadlines of their own, and must not be starved.
        yields = suite.lane is Lane.COMPUTE and not {"tsan", "tsan_long"} & set(suite.labels) and not self._servers_done.is_set()
        with self._progress.running(suite.name):
            tally, cost = execution.run(suite, self._servers_done if yields else None)
        self._finished.append(suite.name)
        if not tally.failed and not tally.skipped:
            if linked and inputs.key(suite) == key:  # nothing was edited meanwhile
                history.remember(key, tally.passed)
            if not self._options.long_run:
                history.record_cost(suite.name, cost)
        self._summary.extend_phase(suite.lane.value, started)
        self._summary.add(suite.name, tally, f"{tally} ({cost.seconds:.1f} s, {cost.cpu_seconds:.1f} s of CPU)")


def _in_lane(suites: list[Suite], lane: Lane) -> list[Suite]:
    """The longest first, or one of them would run alone in the end."""
    return sorted((suite for suite in suites if suite.lane is lane), key=lambda suite: -suite.cost)
