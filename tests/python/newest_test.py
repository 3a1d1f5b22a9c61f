"""Runs suites of the Python client again with the newest grpcio. SYNOD_PYTHON_NEWEST chooses them, as SUITE or SUITE:PART_OF_A_NAME."""
# ruff: noqa: F811
import os
import subprocess
import sys

import pytest

from tests import module_command
from tests.harness.pytest_suite import run_pytest
from tests.python.support import newest_grpcio  # noqa: F401


@pytest.mark.parametrize("choice", os.environ.get("SYNOD_PYTHON_NEWEST", "client faults links recipes").split())
def test_with_the_newest_grpcio(newest_grpcio, choice):
    suite, _, name = choice.partition(":")
    environment = {**os.environ, "SYNOD_GRPCIO_DIR": str(newest_grpcio)}
    done = subprocess.run([*module_command(f"tests.python.{suite}_test"), "-k", name], env=environment, capture_output=True, text=True,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert f"grpcio from {newest_grpcio}" in done.stdout


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
