"""The hosts of tests/harness, for the security suites."""
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, Broker, Coordinator, Site, check, equal, eventually, main, run

__all__ = ["DEADLINE_SECONDS", "TOKEN", "Broker", "Coordinator", "Site", "check", "equal", "eventually", "main", "run"]
