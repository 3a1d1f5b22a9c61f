"""Fetches and builds the clients that Debian does not have, so that the tests themselves need no network.

    python3 -m tests.interop.fetch_clients

They go to tests/interop in $SYNOD_BUILD_DIR (default: build/release). The exit code is 1 if any of them is missing afterwards.
"""
import functools
import sys

from tests import CLIENTS, ROOT
from tests.harness.ensemble import EnsembleError
from tests.harness.registries import java_class_path
from tests.harness.report import Unavailable
from tests.interop.kafka import drivers
from tests.migration import zookeepers


def main():
    if len(sys.argv) != 1:
        sys.exit(__doc__)
    clients = {
        "Curator": functools.partial(java_class_path, ROOT / "tests/interop/curator", CLIENTS / "curator"),
        "ZooKeeper's server": functools.partial(zookeepers.class_path, zookeepers.LATEST),
        "kafkajs": drivers.kafkajs_modules,
        **{f"Kafka's Java client {version}": functools.partial(drivers.java, version) for version in drivers.JAVA_VERSIONS},
        **{f"Kafka's tools {version}": functools.partial(drivers.tools, version) for version in drivers.JAVA_VERSIONS},
    }
    code = 0
    for name, fetch in clients.items():
        try:
            fetch()
        except (Unavailable, EnsembleError) as error:
            print(f"fetch_clients.py: cannot fetch {name}: {error}", file=sys.stderr, flush=True)
            code = 1
    return code


if __name__ == "__main__":
    sys.exit(main())
