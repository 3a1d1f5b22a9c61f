"""Adds up the results of a run, and prints them as they come and at the end. Thread-safe."""
import threading
import time

from testing.results import Tally, gist


class Summary:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._total = Tally()
        self._remembered: list[int] = []  # the tests of each suite that did not have to run
        self._excluded: dict[str, list[str]] = {}  # suites by label
        self._left_out = ""
        self._phases: dict[str, tuple[float, float]] = {}  # first start and last end
        self._started = time.monotonic()

    def say(self, line: str) -> None:
        with self._lock:
            print(line, flush=True)

    def add(self, name: str, tally: Tally, details: str) -> None:
        with self._lock:
            self._total.add(tally)
            print(f"{'FAIL' if tally.failed else 'SKIP' if tally.skipped else 'ok  '} {name}: {details}", flush=True)
            for test, explanation in tally.failed:
                print(f"---- FAILED {test}\n{explanation}\n----", flush=True)

    def add_remembered(self, name: str, tests: int) -> None:
        with self._lock:
            self._remembered.append(tests)
            print(f"same {name}: {tests} passed before, and nothing that it depends on has changed", flush=True)

    def add_excluded(self, name: str, label: str) -> None:
        with self._lock:
            self._excluded.setdefault(label, []).append(name)

    def set_left_out(self, suites: int, command: str) -> None:
        self._left_out = f"{suites} more suites were left out; `{command}` runs them"

    def extend_phase(self, name: str, started: float) -> None:
        with self._lock:
            self._phases[name] = (min(started, self._phases.get(name, (started,))[0]), time.monotonic())

    def finish(self, costs: list[str]) -> bool:
        """Prints the end of the output, and says whether the run has passed."""
        print(*costs, f"== phases (minutes; they overlap)\n{'start':>7} {'length':>7}", sep="\n")
        for name, (start, end) in sorted(self._phases.items(), key=lambda phase: phase[1]):
            print(f"{(start - self._started) / 60:7.1f} {(end - start) / 60:7.1f}  {name}")
        print(f"{'':7} {(time.monotonic() - self._started) / 60:7.1f}  all of these")
        for label, names in self._excluded.items():
            print(f"excluded by the label {label}: {' '.join(names)}")
        if self._remembered:
            print(f"remembered, and not counted below: {sum(self._remembered)} tests in {len(self._remembered)} suites")
        for name, reason in self._total.skipped:
            print(f"skipped: {name}: {reason}")
        first_explanations: dict[str, str] = {}
        for name, explanation in self._total.failed:
            first_explanations.setdefault(name, explanation)
        for name, explanation in first_explanations.items():
            print("\n  ".join([f"failed: {name}", *gist(explanation)]))
        if self._left_out:
            print(self._left_out)
        print(self._total, flush=True)
        return bool(self._total.passed or self._remembered) and not self._total.failed and not self._total.skipped
