"""Warms up a server until its speed has stopped rising. How long a JVM needs for that depends on the machine and on the load."""
from collections.abc import Callable

MIN_PASSES = 3
MAX_PASSES = 12
# A smaller gain cannot be told from noise.
GAIN = 1.05


def is_steady(speeds: list[float]) -> bool:
    """Neither of the last two passes has gained on the best before them. A single slow pass may be a garbage collection."""
    return len(speeds) >= MIN_PASSES and max(speeds[-2:]) <= GAIN * max(speeds[:-2])


def until_steady(run: Callable[[float], float], min_seconds: float) -> None:
    """`run` applies the load for the given seconds. It returns a rate, or anything else that is higher for a faster server."""
    if min_seconds == 0:
        return
    speeds: list[float] = []
    while not is_steady(speeds) and len(speeds) < MAX_PASSES:
        speeds.append(run(min_seconds / MIN_PASSES))
    print("  speeds during the warm-up:", ", ".join(f"{speed:,.1f}" for speed in speeds), flush=True)
    if not is_steady(speeds):
        print("note: the speed was still rising, so the next results are too low; raise the warm-up time", flush=True)
