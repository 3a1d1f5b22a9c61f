#!/usr/bin/env python3
"""Runs the tests of one or more build trees and adds up what they say. The last line is `N passed, N failed, N skipped`.

What to run, and how, comes from CTest; see tests/functions.cmake. BUILD_DIR:LABEL runs only the suites with that label. The output of
each suite is kept in BUILD_DIR/logs. A suite that dies or hangs has failed, and one that runs no test is skipped. Any failure or skip
makes the exit code 1.

A suite is a GoogleTest binary, unless it has the label `script`. A script's last line must be `N passed, N failed` or
`N passed, N failed, N skipped`. It prints what failed, and for each skipped test a line `skipped: NAME: REASON`.
"""
import argparse
import os
import signal
import sys
from pathlib import Path

from testing.schedule import Options, Schedule, Tree


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="processors to keep busy (default: all)")
    parser.add_argument("--skip-label", default="", metavar="LABEL", help="exclude the suites with this label")
    parser.add_argument("--only", default="", metavar="REGEX", help="run only the suites whose name matches, as in asan/tree_test")
    parser.add_argument("--long", action="store_true", help="run every search in full, not only the share that CI runs")
    parser.add_argument("--build", action="store_true", help="build each tree first, with scripts/build.sh")
    parser.add_argument("trees", nargs="+", metavar="BUILD_DIR[:LABEL]")
    arguments = parser.parse_args()

    # The supervisor of each suite notices that we are gone, and kills it.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    trees = [Tree(Path(path).resolve(), label) for path, _, label in (tree.partition(":") for tree in arguments.trees)]
    total = Schedule(Options(arguments.jobs, arguments.build, arguments.long, arguments.skip_label, arguments.only)).run(trees)
    return 0 if total.passed > 0 and not total.failed and not total.skipped else 1


if __name__ == "__main__":
    sys.exit(main())
