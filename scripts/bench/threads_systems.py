"""The systems that `scripts/bench.sh threads` compares, and how each is started."""
import argparse
import contextlib
import os
import shutil
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from apache_kafka import ApacheKafka
from kafka_comparison import brokers_known_to
from machine import BenchError
from tls import ENSEMBLES, KAFKA, run

THREADS = 4
CORES = {"single": 2, "threads": 16}
BROKER_THREADS = {"num.network.threads": THREADS, "num.io.threads": THREADS}


@dataclass(frozen=True)
class Brokers:
    pids: list[int]
    plaintext: str
    count: int
    tls: str  # a lone broker's second listener
    trust_store: str


def programs(options: argparse.Namespace, system: str) -> str:
    """Returns the directory of Synod's programs, and sets the environment that they inherit."""
    os.environ.pop("SYNOD_CORES", None)
    if system in CORES:
        os.environ["SYNOD_CORES"] = str(CORES[system])
    return str(options.old_bin if system == "old" else options.bin)


@contextlib.contextmanager
def ensemble(options: argparse.Namespace, system: str) -> Iterator[Any]:
    servers = (ENSEMBLES.ZooKeeper if system == "peer" else ENSEMBLES.Synod)(options.data, options.base_port)
    servers.extra_keys = ["clientPortAddress=127.0.0.1", *([f"nio.numWorkerThreads={THREADS}"] if system == "threads" else [])]
    if system == "peer":
        servers.class_path = ENSEMBLES.maven_class_path("migration/zookeeper", f"zookeeper-{options.zookeeper}", options.bin,
                                                        f"-Dzookeeper.version={options.zookeeper}")
    else:
        servers.binaries = programs(options, system)
    try:
        servers.start_fresh()
        yield servers
    finally:
        servers.stop()


def tls_settings(options: argparse.Namespace, certificates: str) -> dict[str, object]:
    shutil.rmtree(certificates, ignore_errors=True)
    run(f"{options.bin}/synod", "certs", certificates, "--host", "localhost,127.0.0.1")
    return {"ssl.keystore.type": "PEM", "ssl.keystore.location": f"{certificates}/hosts/localhost/keystore.pem"}


def start_kafka(cluster: ApacheKafka, count: int) -> None:
    cluster.prepare()
    cluster.start_fresh()
    deadline = time.monotonic() + 120
    while any(brokers_known_to(address) < count for address in cluster.brokers().split(",")):
        if time.monotonic() > deadline:
            raise BenchError(f"Kafka is not ready after 120 s; see the logs in {cluster.directory}")
        time.sleep(0.1)


@contextlib.contextmanager
def brokers(options: argparse.Namespace, system: str, count: int) -> Iterator[Brokers]:
    """A lone broker has both listeners, so that one start and one warm-up serve all its rows."""
    base, certificates = options.base_port + 50, os.path.join(options.data, "tls")
    plaintext, controller, tls = (f"127.0.0.1:{base + offset}" for offset in (1, 11, 21))  # the first two are ApacheKafka's
    settings: dict[str, object] = {**BROKER_THREADS} if system in ("peer", "threads") else {}
    if count == 1:
        listeners = f"PLAINTEXT://{plaintext},SSL://{tls}" + (f",CONTROLLER://{controller}" if system == "peer" else "")
        settings.update(tls_settings(options, certificates), listeners=listeners)
    with contextlib.ExitStack() as cleanup:
        if system == "peer":
            settings["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT"
            class_path = ENSEMBLES.maven_class_path("bench/apache_kafka", f"kafka-server-{options.kafka}", options.bin,
                                                    f"-Dkafka.version={options.kafka}")
            cluster: Any = ApacheKafka(options.data, class_path, False, base, tuple(range(1, count + 1)), settings)
            cleanup.callback(cluster.stop)
            start_kafka(cluster, count)
        else:
            cluster = KAFKA.Cluster(options.data, programs(options, system))
            cluster.prepare()
            cleanup.callback(cluster.stop)
            words = [f"{key}={value}" for key, value in settings.items()]
            words += [f"num.replica.fetchers={THREADS}"] if system == "threads" else []
            cluster.call("up", "--brokers", count, *(["--set", f"nio.numWorkerThreads={THREADS}"] if system == "threads" else []),
                         *(word for setting in words for word in ("--broker-set", setting)))
        yield Brokers(cluster.pids(), plaintext if count == 1 else cluster.brokers(), count, tls, f"{certificates}/ca.pem")
    if system != "peer":
        for broker in range(1, count + 1):
            shutil.rmtree(f"{cluster.directory}/broker-{broker}/data")  # gigabytes; the logs stay
