"""What the benchmarks use of tests/harness. Those modules have no type annotations."""
import importlib
import sys
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2]))

APACHE_KAFKA: Any = importlib.import_module("tests.harness.apache_kafka")
COORDINATOR_CLIENTS: Any = importlib.import_module("tests.harness.coordinator_clients")
KAFKA_WIRE: Any = importlib.import_module("tests.harness.kafka_wire")
REGISTRIES: Any = importlib.import_module("tests.harness.registries")
WIRE: Any = importlib.import_module("tests.harness.wire")
ZOOKEEPERS: Any = importlib.import_module("tests.harness.zookeepers")


def port_of(address: str) -> int:
    """All servers of a benchmark are on loopback."""
    return int(address.rpartition(":")[2])
