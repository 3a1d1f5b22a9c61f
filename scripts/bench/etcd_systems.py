"""Three members of etcd or of Synod on loopback, each with the load program that uses its own gRPC client."""
import json
import os
import urllib.request
from typing import Any

from kit import REGISTRIES
from machine import BenchError
from tls import ENSEMBLES


def go_program(package: str, binaries: str) -> str:
    build = os.path.join(os.path.dirname(binaries), "tests", "interop", f"etcd-{package}")
    try:
        return str(REGISTRIES.go_program(os.path.join(ENSEMBLES.TESTS, "bench", "etcd"), package, build))
    except (REGISTRIES.EnsembleError, REGISTRIES.Unavailable) as error:
        raise BenchError(f"cannot build etcd's {package}: {error}") from None


class Etcd(ENSEMBLES.Ensemble):  # type: ignore[misc]
    """With etcd's defaults: it syncs its log, and has an election timeout of one second."""
    name = "etcd"

    def __init__(self, directory: str, base_port: int, binaries: str) -> None:
        super().__init__(directory, base_port)
        self._server, self.load = go_program("server", binaries), go_program("load", binaries)
        self.addresses = [f"127.0.0.1:{port}" for port in self.ports]

    def write_configs(self) -> None:
        for i in range(ENSEMBLES.SERVERS):
            os.makedirs(self.server_directory(i))

    def start(self, i: int) -> None:
        peers = [f"http://127.0.0.1:{self.base + 11 + k}" for k in range(ENSEMBLES.SERVERS)]
        flags = {"name": i, "data-dir": "data", "log-level": "warn", "listen-peer-urls": peers[i], "initial-advertise-peer-urls": peers[i],
                 "listen-client-urls": f"http://{self.addresses[i]}", "advertise-client-urls": f"http://{self.addresses[i]}",
                 "initial-cluster": ",".join(f"{k}={peer}" for k, peer in enumerate(peers))}
        directory, command = self.server_directory(i), [self._server, *(f"--{key}={value}" for key, value in flags.items())]
        self.processes[i] = ENSEMBLES.launch(directory, command, cwd=directory)

    def _status(self, address: str) -> Any:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{address}/v3/maintenance/status", b"{}", 2) as response:
                return json.load(response)
        except OSError:
            return {}

    def roles(self) -> list[str]:
        statuses = [self._status(address) for address in self.addresses]
        return ["" if "leader" not in each else "leader" if each["leader"] == each["header"]["member_id"] else "follower"
                for each in statuses]

    def version(self) -> str:
        return str(self._status(self.addresses[0])["version"])


class Synod(ENSEMBLES.Synod):  # type: ignore[misc]
    def __init__(self, directory: str, base_port: int, binaries: str) -> None:
        super().__init__(directory, base_port)
        self.binaries, self.load = binaries, os.path.join(binaries, "grpc_load")
        self.extra_keys = ["clientPortAddress=127.0.0.1"]
        self.addresses = [f"127.0.0.1:{base_port + 31 + i}" for i in range(ENSEMBLES.SERVERS)]
