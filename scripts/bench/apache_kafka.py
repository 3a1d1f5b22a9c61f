"""Apache Kafka in KRaft mode as the benchmarks run it."""
import json
import os
import shutil
from typing import Any

from ensembles import die_with_parent
from kit import APACHE_KAFKA
from machine import BenchError

# The heap and the collector of kafka-server-start.sh.
JAVA = ["java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"]


class ApacheKafka:
    """With `flush`, every append is synced, as in Synod. Without it, Kafka acknowledges from the page cache."""

    def __init__(self, data: str, class_path: str, flush: bool, base_port: int = 25_300,
                 nodes: tuple[int, ...] = (1, 2, 3), settings: dict[str, object] | None = None) -> None:
        self.directory = os.path.join(data, "apache-kafka")
        more: dict[str, object] = dict(settings or {})
        if flush:
            more.setdefault("log.flush.interval.messages", 1)
        self._arguments = self.directory, nodes, lambda *_: more, class_path, JAVA, base_port
        self._cluster: Any = None

    def prepare(self) -> None:
        """Writes and formats empty directories."""
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)
        self._cluster = APACHE_KAFKA.KraftCluster(*self._arguments)
        try:
            self._cluster.format()
        except AssertionError as error:
            raise BenchError(str(error)) from None

    def start_fresh(self) -> None:
        """Starts the prepared nodes, and does not wait for them."""
        self._cluster.start(preexec_fn=die_with_parent)

    def stop(self) -> None:
        if self._cluster:
            self._cluster.stop()
            for node in self._cluster.nodes.values():
                shutil.rmtree(node.data, ignore_errors=True)  # gigabytes; the logs stay

    def brokers(self) -> str:
        return str(self._cluster.bootstrap())

    def pids(self) -> list[int]:
        return [node.process.pid for node in self._cluster.nodes.values()]

    def victim(self) -> tuple[int, int]:
        """The id and the process of a node that does not lead the controllers."""
        nodes = self._cluster.nodes
        with open(f"{nodes[1].data}/__cluster_metadata-0/quorum-state", encoding="utf-8") as file:
            number: int = json.load(file)["leaderId"] % len(nodes) + 1
        return number, nodes[number].process.pid
