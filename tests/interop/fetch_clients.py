#!/usr/bin/python3
"""Fetches and builds the clients that Debian does not have, so that the tests themselves need no network.

    fetch_clients.py DIR

DIR is this folder's place in the build tree. A client that cannot be fetched is named; its tests will then be skipped or fail.
"""
import functools
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))

from tests.harness.ensemble import EnsembleError
from tests.harness.registries import java_class_path
from tests.harness.report import Unavailable
from tests.interop.kafka import drivers
from tests.migration import zookeepers


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    build = os.path.abspath(sys.argv[1])
    kafka = os.path.join(build, "kafka")
    clients = {
        "Curator": functools.partial(java_class_path, os.path.join(HERE, "curator"), os.path.join(build, "curator")),
        "ZooKeeper's server": functools.partial(zookeepers.class_path, zookeepers.LATEST, build),
        "kafkajs": functools.partial(drivers.kafkajs_modules, kafka),
        **{f"Kafka's Java client {version}": functools.partial(drivers.java, version, kafka) for version in drivers.JAVA_VERSIONS},
        **{f"Kafka's tools {version}": functools.partial(drivers.tools, version, kafka) for version in drivers.JAVA_VERSIONS},
    }
    for name, fetch in clients.items():
        try:
            fetch()
        except (Unavailable, EnsembleError) as error:
            print(f"fetch_clients.py: cannot fetch {name}: {error}", flush=True)


if __name__ == "__main__":
    main()
