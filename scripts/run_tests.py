#!/usr/bin/env python3
"""Runs the tests of one or more build trees and adds up what they say. The last line is `N passed, N failed, N skipped`.

What to run, and how, comes from CTest; see tests/functions.cmake. BUILD_DIR:LABEL,... runs only the suites with one of these labels. The
output of each suite is kept in BUILD_DIR/logs. A suite that dies or hangs has failed, and one that runs no test is skipped. Any failure or
skip makes the exit code 1.

A suite that has passed is not run again until something that it depends on changes. Passes are kept in ~/.cache/synod.

A suite is a GoogleTest binary, unless it has the label `script`. A script's last line must be `N passed, N failed` or
`N passed, N failed, N skipped`. It prints what failed, and for each skipped test a line `skipped: NAME: REASON`.
"""
import argparse
import os
import re
import signal
import sys
from pathlib import Path

from testing import inputs
from testing.schedule import Options, Schedule, Tree
from testing.suites import discover


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="processors to keep busy (default: all)")
    parser.add_argument("--skip-label", action="append", default=[], metavar="LABEL", help="exclude the suites with this label; repeatable")
    parser.add_argument("--only", default="", metavar="REGEX", help="run only the suites whose name matches, as in asan/tree_test")
    parser.add_argument("--long", action="store_true", help="run every search in full, not only the share that CI runs; implies --rerun")
    parser.add_argument("--rerun", action="store_true", help="run the suites whose passes are remembered too")
    parser.add_argument("--list-inputs", action="store_true", help="run nothing; print each suite with each file that it depends on")
    parser.add_argument("--build", action="store_true", help="build each tree first, with scripts/build.sh")
    parser.add_argument("--progress", type=float, default=30, metavar="SECONDS", help="say what is running at this interval (default: 30)")
    parser.add_argument("--failed", action="append", default=[], metavar="COMMAND", help="count this earlier step as a failure; repeatable")
    parser.add_argument("--others-by", default="", metavar="COMMAND",
                        help="say how many suites lack the trees' labels, and that COMMAND runs them")
    parser.add_argument("trees", nargs="+", metavar="BUILD_DIR[:LABEL,...]")
    arguments = parser.parse_args()

    # The supervisor of each suite notices that we are gone, and kills it.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    trees = [Tree(Path(path).resolve(), labels.split(",") if labels else [])
             for path, _, labels in (tree.partition(":") for tree in arguments.trees)]
    if arguments.list_inputs:
        for suite in (suite for tree in trees for suite in discover(tree.path, False) if re.search(arguments.only, suite.name)):
            print("".join(f"{suite.name} {path}\n" for path in inputs.files(suite)), end="")
        return 0
    options = Options(arguments.jobs, arguments.build, arguments.long, arguments.rerun or arguments.long, arguments.skip_label, arguments.only,
                      arguments.progress, arguments.others_by)
    return 0 if Schedule(options).run(trees, arguments.failed) else 1


if __name__ == "__main__":
    sys.exit(main())
