"""What earlier runs on this machine have recorded: which keys passed, and what each suite and compilation cost."""
import contextlib
import dataclasses
import json
import os
import tempfile
import time
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "synod")
PASSES = CACHE / "passes"
PASS_LIFETIME = 30 * 24 * 3600


@dataclasses.dataclass(frozen=True)
class Cost:
    seconds: float
    cpu_seconds: float  # of the suite and every process that it started


def passed_tests(key: str) -> int:
    """How many tests the suite passed under this key; 0 if it has no pass."""
    try:
        return int((PASSES / key).read_text(encoding="utf-8"))
    except (FileNotFoundError, ValueError):
        return 0


def remember(key: str, tests: int) -> None:
    _write(PASSES / key, str(tests))


def forget(key: str) -> None:
    (PASSES / key).unlink(missing_ok=True)


def forget_old_passes() -> None:
    for path in PASSES.glob("*"):
        with contextlib.suppress(FileNotFoundError):  # another run may do the same
            if time.time() - path.stat().st_mtime > PASS_LIFETIME:
                path.unlink()


def record_cost(suite: str, cost: Cost) -> None:
    _write(CACHE / "suite-times" / suite, json.dumps(dataclasses.asdict(cost)))


def cost_of(suite: str) -> Cost | None:
    try:
        return Cost(**json.loads((CACHE / "suite-times" / suite).read_text(encoding="utf-8")))
    except (FileNotFoundError, ValueError):
        return None


def compile_seconds(tree: Path, output: str) -> float | None:
    """As time_compiler.sh recorded it."""
    try:
        return sum(map(float, (CACHE / "compile-times" / tree.name / output).read_text(encoding="utf-8").split()))
    except (FileNotFoundError, ValueError):
        return None


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=path.parent, delete=False) as file:
        file.write(text)
    os.replace(file.name, path)
