"""What the suites of the Python client share. Importing this puts the client's sources on the path."""
import os
import sys

import pytest

from tests import ROOT
from tests.harness.hosts import Site

SOURCES = ROOT / "coordinator/client/python"
sys.path.insert(0, str(SOURCES))


def running_site(request, tmp_path_factory, base_port):
    """The body of a fixture."""
    site = Site(os.path.join(tmp_path_factory.mktemp("site"), "site"), base_port)
    failed = request.session.testsfailed
    yield site
    for host in site.hosts():
        if request.session.testsfailed > failed:
            print("\n".join(f"    {host.name}: {line}" for line in host.log().splitlines()[-12:]))
        host.stop()


@pytest.fixture
def site(request, tmp_path_factory):
    yield from running_site(request, tmp_path_factory, 21000)
