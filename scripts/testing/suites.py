"""What there is to run, as CTest describes it. tests/functions.cmake sets the properties that are read here."""
import dataclasses
import enum
import json
import subprocess
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
LONG_RUN_TIMEOUT_FACTOR = 10


class Lane(enum.Enum):
    """What may run beside a suite."""

    COMPUTE = "suites that compute"
    SERVERS = "suites that start servers"
    ALONE = "suites that need the whole machine"


@dataclasses.dataclass(frozen=True)
class Suite:
    name: str
    tree: Path
    command: list[str]
    directory: str
    environment: dict[str, str]
    log: Path
    labels: list[str]
    programs: list[Path]  # what it runs or loads from the tree
    inputs: list[Path]  # the files and folders that it reads
    lane: Lane
    timeout: float
    cost: float  # expected seconds; the longest suites start first


def discover(tree: Path, long_run: bool) -> list[Suite]:
    listing = subprocess.run(["ctest", "--test-dir", str(tree), "--show-only=json-v1"], capture_output=True, text=True, check=True)
    return [_suite(tree, test, long_run) for test in json.loads(listing.stdout)["tests"]]


def _suite(tree: Path, test: dict[str, Any], long_run: bool) -> Suite:
    properties = {entry["name"]: entry["value"] for entry in test.get("properties", [])}
    labels = properties.get("LABELS", [])
    settings = properties.get("ENVIRONMENT", [])
    if not long_run:
        settings += [setting.replace("=set:", "=", 1) for setting in properties.get("ENVIRONMENT_MODIFICATION", [])]
    required = sorted(set(map(Path, properties.get("REQUIRED_FILES", []))))
    programs = [path for path in required if path.parent in (tree / "bin", tree / "ensemble-only", tree / "lib")]
    return Suite(
        name=f"{tree.name}/{test['name']}",
        tree=tree,
        # CTest gives no command for a program that is not built.
        command=test.get("command", [str(tree.resolve() / "bin" / test["name"])]),
        directory=properties.get("WORKING_DIRECTORY", str(tree)),
        environment=dict(setting.split("=", 1) for setting in settings),
        log=tree / "logs" / f"{test['name']}.log",
        labels=labels,
        programs=programs,
        inputs=[path for path in required if path not in programs],
        lane=Lane.ALONE if properties.get("RUN_SERIAL") else Lane.SERVERS if "servers" in labels else Lane.COMPUTE,
        timeout=float(properties.get("TIMEOUT", 300)) * (LONG_RUN_TIMEOUT_FACTOR if long_run else 1),
        cost=float(properties.get("COST", 0)),
    )
