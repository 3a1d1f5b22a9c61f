"""Runs a module of pytest tests as a suite, and gives its tests the fixture `site`:

    def test_a_znode_is_created(site):
        site.start_ensemble(1)
        site.synod("create", "/a")

    if __name__ == "__main__":
        sys.exit(run_pytest(__file__))
"""
import os
import sys

import pytest

from tests.harness.ensemble import Scratch
from tests.harness.hosts import Site, print_logs
from tests.harness.report import Report
from tests.support.supervise import ensure_supervised


def running_site(request, base_port=21000):
    """The body of a fixture of any scope. After a failure it prints the ends of the servers' logs, and keeps their directories."""
    scratch, failures = Scratch("site"), request.session.testsfailed
    site = Site(os.path.join(scratch.path, "site"), base_port)
    yield site
    failed = request.session.testsfailed > failures
    try:
        if failed:
            print_logs(site)
    finally:
        for host in site.hosts():
            host.stop()
    scratch.end(failed)


class _Fixtures:
    @pytest.fixture
    def site(self, request):
        """A new hosts.Site for each test."""
        yield from running_site(request)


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
    options = ["-s", "-p", "no:terminal", "-p", "no:cacheprovider", "--import-mode=importlib"]
    code = pytest.main([path, *options, *sys.argv[1:]], [reporter, _Fixtures()])
    return reporter.report.end() or int(code)
