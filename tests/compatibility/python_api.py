"""Runs releases/COMMIT/python_program.py, a program that was written for that release's Python client."""
import sys

from tests.compatibility.harness import check, run

SINCE = (0, 3)


def check_program(release, checkout, cluster):
    """With the client of `checkout`: the release's own when it is recorded, and later the current one."""
    program = release / "python_program.py"
    check(program.exists(), f"{program} does not exist; write a program that uses what the release added to the Python client")
    run("env", f"PYTHONPATH={checkout / 'coordinator/client/python'}", sys.executable, "-B", program, cluster.hosts(), f"/{release.name}")
