"""Confluent's Python client with its serializers, from PyPI."""
from tests import CLIENTS
from tests.harness import registries

PACKAGES = ("confluent-kafka[avro,json,protobuf]==2.16.2", "protobuf==7.37.1")


def install():
    """Returns the folder for the path."""
    registries.python_packages(PACKAGES, CLIENTS / "serializers")
    return CLIENTS / "serializers"
