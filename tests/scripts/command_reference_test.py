"""docs/commands.md is what its generator makes of the current synod program's help."""
import difflib
import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
from scripts.packaging.manuals import reference
from tests.harness.report import Report, check


def the_page_matches_the_help():
    program = Path(os.environ.get("SYNOD_BIN_DIR", ROOT / "build/release/bin"), "synod")
    stored, current = reference.PAGE.read_text(encoding="utf-8"), reference.render(str(program))
    difference = difflib.unified_diff(stored.splitlines(), current.splitlines(), "docs/commands.md", "synod --help", n=0, lineterm="")
    check(stored == current, "\n".join([*difference, f"docs/commands.md is stale. Regenerate it: {reference.REGENERATE}"]))


if __name__ == "__main__":
    report = Report()
    report.run("the command reference matches the help", the_page_matches_the_help)
    sys.exit(report.end())
