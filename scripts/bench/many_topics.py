"""Gives each of many topics one record at a time, with one request for each broker."""
import importlib
import struct
import time
from collections import defaultdict
from typing import Any

SITES: Any = importlib.import_module("tests.harness.kafka_sites")
WIRE: Any = importlib.import_module("tests.harness.kafka_wire")


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def record_batch(value: bytes) -> bytes:
    """With one record. `kafka_wire.batch` needs the package `kafka`, which kafka.py hides in this directory."""
    record = b"\0\0\0\1" + WIRE.varint(2 * len(value)) + value + b"\0"
    now = int(time.time() * 1000)
    checked: bytes = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + WIRE.varint(2 * len(record)) + record
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked


class ManyTopics:
    """Each has one partition."""

    def __init__(self, site: Any, prefix: str, count: int, replicas: int) -> None:
        self.names = [f"{prefix}{number}" for number in range(count)]
        self.brokers = {number: WIRE.Connection(int(site.broker_host(number).split(":")[1]), seconds=SITES.PATIENCE)
                        for number in site.broker_ids()}
        self.records = 0  # of each topic
        self.by_leader: dict[int, list[str]] = {}
        self.ask("CreateTopics", 5, topics=[{"name": name, "num_partitions": 1, "replication_factor": replicas} for name in self.names])
        self.find_leaders()

    def ask(self, api: str, version: int, broker: int = 1, **fields: object) -> Any:
        answer = self.brokers[broker].ask(api, version, **fields)
        if errors := WIRE.errors(answer):
            raise RuntimeError(f"{api} failed with the error codes {errors}")
        return answer

    def find_leaders(self) -> None:
        def look() -> dict[int, list[str]] | None:
            answer = self.brokers[1].ask("Metadata", 9, topics=[{"name": name} for name in self.names])
            if WIRE.errors(answer):
                return None
            by_leader = defaultdict(list)
            for topic in answer["topics"]:
                by_leader[topic["partitions"][0]["leader_id"]].append(topic["name"])
            ends = (self.brokers[leader].ask("ListOffsets", 5, replica_id=-1, topics=[
                {"name": name, "partitions": [{"partition_index": 0, "timestamp": -1}]} for name in names])
                for leader, names in by_leader.items())
            return None if any(map(WIRE.errors, ends)) else by_leader
        self.by_leader = SITES.wait(look, "the topics have leaders")

    def produce(self) -> None:
        """Fails unless each topic had exactly the earlier records."""
        partitions = [{"index": 0, "records": record_batch(b"x" * 100)}]
        for leader, names in self.by_leader.items():
            answer = self.ask("Produce", 9, leader, acks=-1, timeout_ms=60_000,
                              topic_data=[{"name": name, "partition_data": partitions} for name in names])
            if {topic["partition_responses"][0]["base_offset"] for topic in answer["responses"]} != {self.records}:
                raise RuntimeError(f"a topic does not have {self.records} records")
        self.records += 1

    def delete(self) -> None:
        self.ask("DeleteTopics", 4, topic_names=self.names, timeout_ms=60_000)
