"""The hosts of tests/operations, and the paths of the real clients, for the security suites."""
import os

from tests.harness.hosts import BIN, DEADLINE_SECONDS, ROOT, TOKEN, Broker, Coordinator, Site, check, equal, eventually, main, run

__all__ = ["BIN", "CLIENTS", "DEADLINE_SECONDS", "ROOT", "TOKEN", "Broker", "Coordinator", "Site", "check", "equal", "eventually", "main",
           "run"]

# What tests/interop/fetch_clients.py has fetched: curator/ and kafka/.
CLIENTS = os.path.join(os.path.dirname(BIN), "tests", "interop")
