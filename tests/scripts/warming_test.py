"""When the benchmarks end a warm-up."""
import sys

from scripts.bench import warming
from tests.harness.pytest_suite import run_pytest


def passes(speeds, min_seconds=6):
    """The durations that a warm-up asks for from a server with these speeds."""
    durations = []

    def run(seconds):
        durations.append(seconds)
        return speeds[len(durations) - 1]

    warming.until_steady(run, min_seconds)
    return durations


def test_it_lasts_while_the_speed_rises():
    assert passes([100] * 9) == [2, 2, 2], "a steady server gets the minimum"
    assert len(passes([10, 30, 60, 61, 62, 99])) == 5, "two passes without a gain"
    assert len(passes([10, 30, 20, 60, 60, 60, 99])) == 6, "one slow pass"
    assert len(passes([2**number for number in range(99)])) == warming.MAX_PASSES, "the limit"
    assert not passes([], min_seconds=0)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
