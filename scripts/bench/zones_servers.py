"""Starts each system on the simulated hosts, with its default timeouts."""
import importlib
import subprocess
import sys
from pathlib import Path
from typing import Any

from apache_kafka import JAVA
from kit import APACHE_KAFKA, REGISTRIES, ZOOKEEPERS
from machine import BenchError
from zones_network import BROKERS, ENSEMBLE, Network, addresses, ip

TESTS: Any = importlib.import_module("tests")
SERVERS: Any = importlib.import_module("tests.harness.servers")
CONFLUENT: Any = importlib.import_module("tests.harness.confluent")
SHORT_LIVED_JAVA: tuple[str, ...] = importlib.import_module("tests.harness.java").JAVA

CLIENT_PORT, QUORUM_PORT, ELECTION_PORT, BROKER_PORT, CONTROLLER_PORT = 2181, 2888, 3888, 9092, 9093
BOOTSTRAP = addresses(BROKERS, BROKER_PORT)
KAFKA_CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"


def etcd_program() -> str:
    return str(REGISTRIES.go_program(TESTS.ROOT / "tests/bench/etcd", "server", TESTS.CLIENTS / "etcd-server"))


def fetch_ensemble(system: str) -> None:
    """The hosts reach no registry, so whatever they run is fetched first."""
    if system == "zookeeper":
        ZOOKEEPERS.class_path(ZOOKEEPERS.LATEST)
    if system == "etcd":
        etcd_program()


def fetch_kafka() -> None:
    """Apache Kafka with its Java clients, and librdkafka."""
    APACHE_KAFKA.server_class_path()
    sys.path.insert(0, str(CONFLUENT.install()))


def _etcd_command(host: int) -> list[str]:
    peer, client = (f"http://{ip(host)}:{port}" for port in (QUORUM_PORT, CLIENT_PORT))
    flags = {"name": host, "data-dir": "data", "log-level": "warn", "listen-peer-urls": peer, "initial-advertise-peer-urls": peer,
             "listen-client-urls": client, "advertise-client-urls": client,
             "initial-cluster": ",".join(f"{each}=http://{ip(each)}:{QUORUM_PORT}" for each in ENSEMBLE)}
    return [etcd_program(), *(f"--{key}={value}" for key, value in flags.items())]


def _zoo_cfg(home: Path, host: int, more: dict[str, object]) -> Path:
    SERVERS.write_myid(home / "data", host)
    SERVERS.write_config(home / "zoo.cfg", {
        "tickTime": 2000, "initLimit": 10, "syncLimit": 5, "dataDir": home / "data", "clientPort": CLIENT_PORT,
        "clientPortAddress": ip(host), "maxClientCnxns": 0, **more,
        **{f"server.{each}": f"{ip(each)}:{QUORUM_PORT}:{ELECTION_PORT}" for each in ENSEMBLE}})
    return home / "zoo.cfg"


def _role(system: str, host: int) -> str:
    if system == "etcd":
        metrics = SERVERS.page(ip(host), CLIENT_PORT, "/metrics") or ""
        return "leader" if "\netcd_server_is_leader 1" in metrics else "follower" if "\netcd_server_has_leader 1" in metrics else ""
    return str(SERVERS.ask((ip(host), CLIENT_PORT), "srvr", 5)).partition("Mode: ")[2].partition("\n")[0]


def leader_first(network: Network, system: str) -> list[int]:
    """The hosts of the ensemble, once all of them serve."""
    def look() -> list[int] | None:
        roles = {host: _role(system, host) for host in ENSEMBLE}
        ready = sorted(roles.values()) == ["follower", "follower", "leader"]
        return sorted(ENSEMBLE, key=lambda host: roles[host] != "leader") if ready else None

    return network.wait(look, f"{system} has a leader")


def start_ensemble(network: Network, system: str) -> None:
    for host in ENSEMBLE:
        if system == "etcd":
            network.start(host, _etcd_command(host))
        elif system == "zookeeper":
            config = _zoo_cfg(network.home(host), host, {"admin.enableServer": "false"})
            network.start(host, ZOOKEEPERS.server_command(config, ZOOKEEPERS.LATEST, ("java", "-Xmx1g")))
        else:
            network.start(host, [TESTS.BIN / "synod-coordinator", _zoo_cfg(network.home(host), host, {"admin.serverAddress": ip(host)})])
    leader_first(network, system)


def _properties(home: Path, host: int, more: dict[str, object]) -> Path:
    own = {"listeners": f"PLAINTEXT://{ip(host)}:{BROKER_PORT}", "broker.rack": f"zone-{BROKERS.index(host)}"} if host in BROKERS else {
        "listeners": f"CONTROLLER://{ip(host)}:{CONTROLLER_PORT}"}
    SERVERS.write_config(home / "server.properties", {
        "node.id": host, "log.dirs": home / "data", "default.replication.factor": 3, "min.insync.replicas": 2, **own, **more})
    return home / "server.properties"


def _start_kafka(network: Network, syncs: bool) -> None:
    """Its controllers run on the hosts of the ensemble."""
    class_path = APACHE_KAFKA.server_class_path()
    configs = {host: _properties(network.home(host), host, {
        "process.roles": "broker" if host in BROKERS else "controller", "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": ",".join(f"{each}@{ip(each)}:{CONTROLLER_PORT}" for each in ENSEMBLE),
        "log.flush.interval.messages": 1 if syncs else None}) for host in (*ENSEMBLE, *BROKERS)}
    for config in configs.values():
        done = subprocess.run([*SHORT_LIVED_JAVA, "-cp", class_path, "kafka.tools.StorageTool", "format", "--cluster-id", KAFKA_CLUSTER_ID,
                               "--config", config], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BenchError(f"cannot format the directory of {config}: {done.stdout}{done.stderr}")
    for host, config in configs.items():
        network.start(host, [*JAVA, "-cp", class_path, "kafka.Kafka", config])


def start_brokers(network: Network, system: str) -> None:
    """A broker's id is its host. It does not wait for them."""
    if system != "synod":
        _start_kafka(network, syncs=system == "kafka-sync")
        return
    start_ensemble(network, system)
    for host in BROKERS:
        more: dict[str, object] = {"zookeeper.connect": addresses(ENSEMBLE, CLIENT_PORT), "synod.admin.address": ip(host)}
        network.start(host, [TESTS.BIN / "synod-broker", _properties(network.home(host), host, more)])
