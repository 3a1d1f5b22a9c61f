"""The dearest suites, and how long a run with empty caches would take, from the recorded times."""
import re
import subprocess
from pathlib import Path

from testing import history
from testing.suites import Lane, Suite

DEAREST = 10


def describe(builds: list[tuple[Path, str]], suites: list[Suite], jobs: int) -> list[str]:
    """`builds` are the trees and targets that the run has built."""
    costs = {suite.name: cost for suite in suites if (cost := history.cost_of(suite.name))}
    lines = [f"== the dearest suites (seconds, when they last passed)\n{'CPU':>7} {'elapsed':>7}"]
    for name, cost in sorted(costs.items(), key=lambda item: -item[1].cpu_seconds)[:DEAREST]:
        lines.append(f"{cost.cpu_seconds:7.1f} {cost.seconds:7.1f}  {name}")

    unknown = len(suites) - len(costs)
    work: dict[str, float] = {}
    for tree in dict.fromkeys(tree for tree, _ in builds):
        times = _build_seconds(tree, [target for other, target in builds if other == tree])
        unknown += times.count(None)
        work[f"build {tree.name}"] = sum(seconds or 0 for seconds in times)
    alone = 0.0
    for suite in suites:
        if suite.name in costs and suite.lane is Lane.ALONE:
            alone += costs[suite.name].seconds
        elif suite.name in costs:
            work[suite.lane.value] = work.get(suite.lane.value, 0) + costs[suite.name].cpu_seconds
    lines.append("== estimate of a run with empty caches (minutes, without downloads)")
    lines += [f"{seconds / 60 / jobs:7.1f}  {name}: {seconds / 60:.1f} of CPU" for name, seconds in work.items()]
    lines.append(f"{alone / 60:7.1f}  {Lane.ALONE.value}")
    caveat = f"; too low, because {unknown} compilations and suites have no recorded time" if unknown else ""
    return [*lines, f"{(sum(work.values()) / jobs + alone) / 60:7.1f}  cold estimate on {jobs} processors{caveat}"]


def _build_seconds(tree: Path, targets: list[str]) -> list[float | None]:
    """Processor time of each compilation, and the elapsed time of each link, which no cache saves."""
    commands = subprocess.run(["ninja", "-C", str(tree), "-t", "commands", *targets], stdout=subprocess.PIPE, text=True, check=True).stdout
    steps = (line.split("\t") for line in (tree / ".ninja_log").read_text(encoding="utf-8").splitlines()[1:])
    elapsed = {output: (int(end) - int(start)) / 1000 for start, end, _, output, _ in steps}
    return [history.compile_seconds(tree, output) if compiles else elapsed.get(output, 0)
            for output, compiles in re.findall(r" -o (\S+)( -c )?", commands)]
