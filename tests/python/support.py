"""What the suites of the Python client share. Importing this puts the client's sources on the path."""
import importlib
import os
import sys
import zipfile

import pytest

from tests import CLIENTS, ROOT
from tests.harness.pytest_suite import running_site

SOURCES = ROOT / "coordinator/client/python"
sys.path.insert(0, str(SOURCES))
if "SYNOD_GRPCIO_DIR" in os.environ:
    sys.path.insert(0, os.environ["SYNOD_GRPCIO_DIR"])
    print("grpcio from", importlib.import_module("grpc").__file__)


@pytest.fixture(scope="module")
def newest_grpcio(tmp_path_factory):
    """A folder for the front of the path, with the newest grpcio and protobuf. Debian's are the oldest that the client supports."""
    folder = tmp_path_factory.mktemp("newest")
    wheels = [wheel for wheel in (CLIENTS / "wheels").glob("*.whl") if not wheel.name.startswith("setuptools")]
    assert wheels, "run python3 -m tests.interop.fetch_clients"
    for wheel in wheels:
        with zipfile.ZipFile(wheel) as archive:
            archive.extractall(folder)
    return folder


@pytest.fixture(scope="module")
def server(request):
    """One for all tests of a module."""
    for running in running_site(request, 24000):
        yield running.start_ensemble(1, {"maxSessionTimeout": 120_000})[0]


@pytest.fixture
def root(request):
    return f"/{request.node.name}"
