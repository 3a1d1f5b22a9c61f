"""scripts/lint/main.py fails when it should, on a small repository made here."""
import subprocess
import sys
import tempfile
from pathlib import Path

from tests import BUILD, ROOT
from tests.harness.report import Report, check, equal

IMPLICIT = "struct Box {\n  Box(int size);\n};\n"
UNTYPED = "def double(number):\n    return 2 * number\n"
UNQUOTED = "#!/bin/sh\nrm $1\n"
PAGE = "coordinator/server/console/ui/src/page.tsx"
OVERVIEW = 'import type { components } from "./schema";\n\ndeclare const overview: components["schemas"]["Overview"];\n'
CLEAN = {"broker/new/size.h": "#pragma once\n\nint Size();\n",
         "broker/new/box.h": "#pragma once\n\nstruct Box {\n  explicit Box(int size);\n};\n",
         "broker/new/box.cc": '#include "broker/new/box.h"\n',
         "scripts/new.py": "def double(number: int) -> int:\n    return 2 * number\n", "scripts/new.sh": '#!/bin/sh\nrm "$1"\n',
         "tests/new_test.py": UNTYPED, PAGE: OVERVIEW + "export const page = <p>{overview.leader_id}</p>;\n"}
# name: (files, the one check that must fail, what it must say)
FAULTS = {
    "unformatted new file": ({"broker/new/a.cc": "int  a;\n"}, "clang-format", "broker/new/a.cc"),
    "unformatted old file": ({"coordinator/base/log.cc": "int  a;\n"}, "clang-format", "coordinator/base/log.cc"),
    "finding in a source": ({"broker/new/a.cc": IMPLICIT}, "clang-tidy", "google-explicit-constructor"),
    "finding in a header that nothing includes": ({"coordinator/new/a.h": "#pragma once\n\n" + IMPLICIT},
                                                  "clang-tidy", "coordinator/new/a.h"),
    "header that does not compile alone": ({"coordinator/base/log.h": "#pragma once\n\nBox box();\n"}, "headers", "coordinator/base/log.h"),
    "finding in a test": ({"tests/unit/a_test.cc": IMPLICIT}, "clang-tidy", "tests/unit/a_test.cc"),
    "source that does not compile": ({"broker/new/a.cc": "int a = b;\n"}, "clang-tidy", "undeclared identifier"),
    "unused import in a test": ({"tests/a_test.py": "import os\n"}, "ruff", "F401"),
    "missing annotations": ({"scripts/a.py": UNTYPED}, "mypy", "no-untyped-def"),
    "wrong type": ({"scripts/packaging/a.py": 'SIZE: int = "large"\n'}, "mypy", "assignment"),
    "unquoted variable": ({"scripts/a.sh": UNQUOTED}, "shellcheck", "SC2086"),
    "shell script without a suffix": ({"scripts/packaging/postinst": UNQUOTED}, "shellcheck", "SC2086"),
    "null that the API may send": ({PAGE: OVERVIEW + "export const leader: number = overview.leader_id;\n"}, "tsc", f"{PAGE}(4,"),
    "text used as HTML": ({PAGE: "document.body.innerHTML = location.hash;\n"}, "eslint", "no-restricted-syntax"),
}


class Checkout:
    def __init__(self, scratch):
        self.path = Path(tempfile.mkdtemp(dir=scratch))
        subprocess.run(["git", "init", "-q", self.path], check=True)

    def lint(self, files, *checks):
        """Writes the files; returns the names of the checks that failed, and the output."""
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text)
        done = subprocess.run([sys.executable, "-B", ROOT / "scripts/lint/main.py", "--root", self.path, "--build", BUILD, *checks],
                              capture_output=True, text=True)
        failed = [line.split()[1].rstrip(":") for line in done.stdout.splitlines() if line.startswith("FAIL ")]
        equal(done.returncode, 1 if failed else 0, f"exit code after\n{done.stdout}{done.stderr}")
        return failed, done.stdout


def clean_files_pass(checkout):
    failed, output = checkout.lint(CLEAN)
    equal(failed, [], output)
    check(" 0 files" not in output, f"a check read nothing:\n{output}")


def fault_is_found(checkout, files, name, words):
    failed, output = checkout.lint(files)
    equal(failed, [name], output)
    check(words in output, f"{words!r} is not in:\n{output}")


def old_files_are_not_linted(checkout):
    failed, output = checkout.lint({"coordinator/base/log.h": "#pragma once\n\n" + IMPLICIT,
                                    "broker/new/a.cc": '#include "coordinator/base/log.h"\n',
                                    "scripts/bench/table.py": "import os\n" + UNTYPED, "scripts/sim.sh": UNQUOTED})
    equal(failed, [], output)


def record_hides_no_finding(checkout):
    """The finding is in the new file, but it takes a change of an old header to cause it."""
    source = '#include "coordinator/base/log.h"\n\nint Size(const Box box) { return box.size; }\n'
    cheap = {"broker/new/a.cc": source, "coordinator/base/log.h": "struct Box {\n  int size;\n};\n", "scripts/lint/passed.txt": ""}
    equal(checkout.lint(cheap, "--record", "clang-tidy")[0], [])
    recorded = (checkout.path / "scripts/lint/passed.txt").read_text().splitlines()[1:]
    equal([line.split()[:2] for line in recorded], [["clang-tidy", "broker/new/"]])
    costly = {"coordinator/base/log.h": "struct Box {\n  Box(const Box&);\n  int size;\n};\n"}
    for _ in range(2):
        failed, output = checkout.lint(costly, "--record", "clang-tidy")
        equal(failed, ["clang-tidy"], output)


def main():
    report = Report()
    with tempfile.TemporaryDirectory() as scratch:
        for test in (clean_files_pass, old_files_are_not_linted, record_hides_no_finding):
            report.run(test.__name__, test, Checkout(scratch))
        for name, fault in FAULTS.items():
            report.run(name, fault_is_found, Checkout(scratch), *fault)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
