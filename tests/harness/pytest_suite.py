"""Runs a module of pytest tests as a suite: if __name__ == "__main__": sys.exit(run_pytest(__file__))"""
import sys

import pytest

from tests.harness.report import Report
from tests.support.supervise import ensure_supervised


class _Reporter:
    def __init__(self):
        self.report = Report()

    def pytest_configure(self, config):
        """Options of the terminal plugin, without which pytest cannot show a failed assertion."""
        config.option.verbose, config.option.tbstyle = 0, "short"

    def pytest_collectreport(self, report):
        if not report.passed:
            self.report.add(report.nodeid, report.longreprtext or "skipped as a whole")

    def pytest_runtest_logreport(self, report):
        name = report.nodeid.partition("::")[2]
        if report.skipped:
            self.report.skip(name, report.longreprtext)
        elif report.failed or report.when == "call":
            self.report.add(name, report.longreprtext if report.failed else "", report.duration)


def run_pytest(path):
    """The exit code. Arguments of the process, such as `-k NAME`, go to pytest."""
    ensure_supervised()
    reporter = _Reporter()
    code = pytest.main([path, "-s", "-p", "no:terminal", "-p", "no:cacheprovider", "--import-mode=importlib", *sys.argv[1:]], [reporter])
    return reporter.report.end() or int(code)
