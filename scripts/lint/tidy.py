"""clang-tidy, made affordable.

Nearly all of its time goes into the headers of libraries, so the files of a folder are checked as one translation unit, as the build
compiles them. A unit that passed is remembered under a hash of everything that it includes from the project. Units that are not remembered
are first tried together, one batch for each source tree; if a batch fails, its units are checked one by one.
"""
import hashlib
import json
import os
import re
import shlex
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PROGRAM = "clang-tidy-16"
CONFIGURATION = Path(__file__).resolve().parents[2] / ".clang-tidy"
TREES = ("coordinator/", "broker/", "tests/unit/coordinator/", "tests/unit/broker/")


class Tidy:
    def __init__(self, root: Path, build: Path, cache: Path) -> None:
        self._root, self._cache = root, cache
        self._directories = [root, build, build / "proto"]
        self._definitions = _definitions(build)
        version = subprocess.run([PROGRAM, "--version"], capture_output=True, check=True).stdout
        # Some definitions name the checkout, and all checkouts share the cache.
        definitions = " ".join(self._definitions).replace(str(root), "").encode()
        self._setup = version + CONFIGURATION.read_bytes() + Path(__file__).read_bytes() + definitions

    def check(self, paths: list[str]) -> str:
        """The findings; empty if there are none."""
        units: dict[tuple[str, str], list[str]] = {}
        for path in paths:
            # A folder can have several programs.
            program = path if re.search(r"^int main\(", (self._root / path).read_text(errors="replace"), re.M) else ""
            units.setdefault((os.path.dirname(path), program), []).append(path)
        batches: dict[str, list[list[str]]] = {}
        for (folder, program), unit in units.items():
            if not (self._cache / self._hash(unit)).exists():
                tree = next((tree for tree in TREES if f"{folder}/".startswith(tree)), folder)
                batches.setdefault(program or tree, []).append(unit)
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            results = list(zip(batches.values(), pool.map(self._check_units, batches.values()), strict=True))
            # Names of different folders may collide, so the findings of a batch with several units do not count.
            again = [[unit] for batch, findings in results if findings and len(batch) > 1 for unit in batch]
            return "".join([*(findings for batch, findings in results if len(batch) == 1), *pool.map(self._check_units, again)])

    def _check_units(self, units: list[list[str]]) -> str:
        paths = [path for unit in units for path in unit]
        markers = [self._cache / self._hash(unit) for unit in units]
        with tempfile.TemporaryDirectory() as scratch:
            unit = Path(scratch, "unit.cc")
            unit.write_text("".join(f'#include "{path}"  // NOLINT\n' for path in paths))
            only_these = "|".join(re.escape(str(self._root / path)) for path in paths)
            includes = [f"-I{self._root}", *(f"-isystem{directory}" for directory in self._directories[1:])]
            done = subprocess.run([PROGRAM, "--quiet", f"--config-file={CONFIGURATION}", "--warnings-as-errors=*",
                                   f"--header-filter=^({only_these})$", str(unit), "--", "-std=c++20", "-w", *includes, *self._definitions],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        if done.returncode != 0:
            return done.stdout or f"{PROGRAM} exited with {done.returncode} on {' '.join(paths)}\n"
        self._cache.mkdir(parents=True, exist_ok=True)
        for marker in markers:
            marker.touch()
        return ""

    def _hash(self, paths: list[str]) -> str:
        contents: dict[str, bytes] = {}
        pending = list(paths)
        while pending:
            name = pending.pop()
            file = next((directory / name for directory in self._directories if (directory / name).is_file()), None)
            if file is not None and name not in contents:
                contents[name] = file.read_bytes()
                for included in re.findall(r'^\s*#\s*include\s*["<]([^">]+)', contents[name].decode(errors="replace"), re.M):
                    pending += [included, os.path.normpath(os.path.join(os.path.dirname(name), included))]
        return hashlib.sha256(self._setup + repr((paths, sorted(contents.items()))).encode()).hexdigest()


def _definitions(build: Path) -> list[str]:
    """The -D options of all targets. They configure libraries, and no two of them conflict."""
    commands = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return sorted({word for command in commands for word in shlex.split(command["command"]) if word.startswith("-D")})
