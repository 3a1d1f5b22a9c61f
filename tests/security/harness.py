"""The hosts of tests/operations, and the paths of the real clients, for the security suites."""
import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "operations"))

from hosts import BIN, DEADLINE_SECONDS, ROOT, TOKEN, Broker, Coordinator, Site, check, equal, eventually, main, run  # noqa: E402

__all__ = ["BIN", "CLIENTS", "DEADLINE_SECONDS", "ROOT", "TOKEN", "Broker", "Coordinator", "Site", "check", "equal", "eventually", "main",
           "run"]

# What tests/interop/fetch_clients.py has fetched: curator/ and kafka/.
CLIENTS = os.path.join(os.path.dirname(BIN), "tests", "interop")
