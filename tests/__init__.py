"""The Python tests are one package. Run a suite from the checkout's root: /usr/bin/python3 -m tests.interop.kazoo.kazoo_test"""
import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# The programs under test. The directory may hold only links, to another tree than BUILD.
BIN = Path(os.environ.get("SYNOD_BIN_DIR", ROOT / "build/release/bin")).absolute()
BUILD = Path(os.environ.get("SYNOD_BUILD_DIR", ROOT / "build/release")).resolve()
# What tests.interop.fetch_clients has fetched and compiled.
CLIENTS = BUILD / "tests/interop"

# Suites start other modules of this package as programs, from other directories.
os.environ["PYTHONPATH"] = str(ROOT)


def module_command(name):
    """The command that runs a module of this package as a program."""
    return [sys.executable, "-B", "-m", name]
