"""Apache Kafka nodes on loopback, each a broker and a KRaft controller."""
import base64
import json
import os
import shutil
import subprocess
import uuid
from typing import Any

import ensembles
from machine import BenchError

ENSEMBLES: Any = ensembles  # it has no type annotations
# The heap and the collector of kafka-server-start.sh.
JAVA = ["java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"]


class ApacheKafka:
    """With `flush`, every append is synced, as in Synod. Without it, Kafka acknowledges from the page cache."""

    def __init__(self, data: str, class_path: str, flush: bool, base_port: int = 25_300,
                 nodes: tuple[int, ...] = (1, 2, 3), settings: dict[str, object] | None = None) -> None:
        self._nodes, self._more_settings = nodes, settings or {}
        self.directory = os.path.join(data, "apache-kafka")
        self._java, self._flush, self._base_port = [*JAVA, "-cp", class_path], flush, base_port
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def prepare(self) -> None:
        """Writes and formats empty directories."""
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)
        cluster_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        for node in self._nodes:
            os.makedirs(self._path(node, ""))
            ENSEMBLES.write_config(self._path(node, "server.properties"), self._settings(node))
            command = [*self._java, "kafka.tools.StorageTool", "format", f"--cluster-id={cluster_id}",
                       "--config", self._path(node, "server.properties")]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise BenchError(f"cannot format {self._path(node, 'data')}: {done.stdout}{done.stderr}")

    def start_fresh(self) -> None:
        """Starts the prepared nodes, and does not wait for them."""
        for node in self._nodes:
            command = [*self._java, "kafka.Kafka", self._path(node, "server.properties")]
            self._processes[node] = ENSEMBLES.launch(self._path(node, ""), command)

    def stop(self) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()
        self._processes.clear()
        for node in self._nodes:
            shutil.rmtree(self._path(node, "data"), ignore_errors=True)  # gigabytes; the logs stay

    def brokers(self) -> str:
        return ",".join(f"127.0.0.1:{self._base_port + node}" for node in self._nodes)

    def pids(self) -> list[int]:
        return [process.pid for process in self._processes.values()]

    def victim(self) -> tuple[int, int]:
        """The id and the process of a node that does not lead the controllers."""
        with open(self._path(1, "data/__cluster_metadata-0/quorum-state"), encoding="utf-8") as file:
            node: int = json.load(file)["leaderId"] % len(self._nodes) + 1
        return node, self._processes[node].pid

    def _path(self, node: int, name: str) -> str:
        return os.path.join(self.directory, f"node-{node}", name)

    def _settings(self, node: int) -> dict[str, object]:
        controller = {each: f"127.0.0.1:{self._base_port + 10 + each}" for each in self._nodes}
        return {"process.roles": "broker,controller", "node.id": node, "log.dirs": self._path(node, "data"),
                "listeners": f"PLAINTEXT://127.0.0.1:{self._base_port + node},CONTROLLER://{controller[node]}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{each}@{address}" for each, address in controller.items()),
                **({"log.flush.interval.messages": 1} if self._flush else {}), **self._more_settings}
