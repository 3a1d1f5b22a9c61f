"""The Python tests are one package. Run a suite from the checkout's root: /usr/bin/python3 -m tests.interop.kazoo.kazoo_test"""
import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]

# Suites start other modules of this package as programs, from other directories.
os.environ["PYTHONPATH"] = str(ROOT)
