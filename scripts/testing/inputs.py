"""What the result of a suite depends on, and a key that changes when any of it does."""
import ast
import functools
import hashlib
import os
import platform
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from testing import debian
from testing.suites import ROOT, Suite

RUNNER = (ROOT / "scripts/run_tests.py", ROOT / "scripts/testing", ROOT / "tests/support")
# Programs that need not come from a Debian package.
TOOLS = ("c++", "cmake", "git", "go", "helm", "java", "javac", "mvn", "node", "npm", "python3")
# The suites of the short run use only these tools and package groups, so their passes still count once the others are installed.
SHORT_LABELS, SHORT_TOOLS, SHORT_GROUPS = {"smoke", "core"}, ("python3",), ("build", "core")
VARIABLES = ("SYNOD_", "GTEST_", "RC_PARAMS", "ASAN_", "UBSAN_", "LSAN_", "TSAN_", "LD_", "JAVA_", "JDK_",
             "NODE_OPTIONS", "LANG", "LC_", "TZ")
# They hold the commit and the checkout's path, which differ where nothing else does.
NOT_HASHED = ("build_version.cc.o", "libtest_places.a")


def key(suite: Suite) -> str:
    """The same in every checkout that has the same content."""
    variables = {name: value for name, value in {**os.environ, **suite.environment}.items()
                 if name in suite.environment or (name.startswith(VARIABLES) and name != "SYNOD_SUPERVISED")}
    facts = [_machine(bool(SHORT_LABELS & set(suite.labels))), suite.name, suite.command, suite.labels, sorted(variables.items()),
             [_link_command(suite.tree, program) for program in suite.programs],
             [(str(path), _hash(path)) for path in files(suite)]]
    return hashlib.sha256(repr(facts).replace(str(ROOT), "").encode()).hexdigest()


def files(suite: Suite) -> list[Path]:
    """Its inputs with what they import, and the objects and libraries that its programs are linked from."""
    found = {path for given in (*suite.inputs, *RUNNER) for path in _expand(given)}
    pending = [path for path in found if path.suffix == ".py" and path.is_file()]
    while pending:
        imported = set(_imports(pending.pop())) - found
        found |= imported
        pending += imported
    found |= {path for program in suite.programs for path in _linked_from(suite.tree, program)}
    if any("libtest_places.a" in word for program in suite.programs for word in _link_command(suite.tree, program)):
        found.add(ROOT / "tests/support/places.cc")
    return sorted(found)


def is_linked(suite: Suite) -> bool:
    """Whether its programs are made of the objects that are in its key. A build of other targets may have replaced those."""
    return all(program.exists() and path.exists() and path.stat().st_mtime_ns <= program.stat().st_mtime_ns
               for program in suite.programs for path in _linked_from(suite.tree, program))


def _linked_from(tree: Path, program: Path) -> list[Path]:
    return [tree / word for word in _link_command(tree, program) if word.endswith((".o", ".a")) and not word.endswith(NOT_HASHED)]


def _expand(given: Path) -> Iterator[Path]:
    """In a folder of tests, C++ counts through the programs, and the script of another suite only if it is imported."""
    if not given.is_dir():
        yield given
    ignored = (".cc", ".h", "CMakeLists.txt", "_test.py") if given.is_relative_to(ROOT / "tests") else ()
    for folder, folders, names in os.walk(given):
        generated = ("build", "run", ".git", ".cache") if Path(folder) == ROOT else ("__pycache__", "node_modules")
        folders[:] = [name for name in folders if name not in generated]
        yield from (Path(folder, name) for name in names if not name.endswith(ignored))


def _imports(path: Path) -> Iterator[Path]:
    for module in _imported_names(path.read_bytes()):
        parts = module.split(".")
        for length in range(1, len(parts) + 1):
            stem = ROOT.joinpath(*parts[:length])
            yield from (file for file in (stem.with_suffix(".py"), stem / "__init__.py") if file.is_file())


@functools.cache
def _imported_names(source: bytes) -> list[str]:
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError:
        return []  # the suite will report it
    return [f"{node.module}.{alias.name}" if isinstance(node, ast.ImportFrom) else alias.name
            for node in nodes if isinstance(node, ast.Import | ast.ImportFrom) for alias in node.names if alias.name != "*"]


@functools.cache
def _link_command(tree: Path, program: Path) -> list[str]:
    command = ["ninja", "-C", str(tree), "-t", "commands", "-s", str(program.relative_to(tree))]
    return shlex.split(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout)


def _hash(path: Path) -> str:
    if not path.is_file():
        return "absent"
    status = path.stat()
    return f"{_hash_content(path, status.st_ctime_ns, status.st_size)} {status.st_mode & 0o100}"


@functools.cache
def _hash_content(path: Path, *_version: int) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@functools.cache
def _machine(short: bool) -> str:
    packages = debian.needed_by(SHORT_GROUPS) if short else debian.installed()
    tools = [Path(found).resolve() for found in map(shutil.which, SHORT_TOOLS if short else TOOLS) if found]
    return repr([os.geteuid(), os.getegid(), platform.release(), platform.machine(), len(os.sched_getaffinity(0)), packages,
                 [(str(tool), _hash(tool)) for tool in tools]])
