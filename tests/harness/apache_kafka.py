"""Apache Kafka from Maven Central on loopback: clusters in KRaft mode, and, from release 3.9, brokers in ZooKeeper mode and MirrorMaker 2.

The first call for a class path needs Maven Central.
"""
import base64
import contextlib
import os
import subprocess
import uuid
from pathlib import Path

from tests import CLIENTS, ROOT
from tests.harness.java import JAVA
from tests.harness.registries import java_class_path
from tests.harness.report import check
from tests.harness.servers import DEADLINE_SECONDS, Process, write_config

KAFKA = "4.4.0"
LOG4J = """log4j.rootLogger=WARN, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %c{1} %m%n
log4j.logger.kafka.server.KafkaServer=INFO
log4j.logger.kafka.zookeeper=INFO
log4j.logger.org.apache.zookeeper.ClientCnxn=INFO
"""


def server_class_path(version=KAFKA):
    return java_class_path(str(ROOT / "tests/bench/apache_kafka"), str(CLIENTS / f"kafka-server-{version}"), f"-Dkafka.version={version}")


def class_path_3_9():
    """With ZooKeeper mode, MirrorMaker 2, and Client.java."""
    return java_class_path(str(ROOT / "tests/migration/kafka"), str(CLIENTS / "apache-kafka"))


class Program(Process, contextlib.AbstractContextManager):
    """A Java program with its own directory and log, by default of Kafka 3.9. A `with` kills it, but does not start it."""

    def __init__(self, directory, main_class, *arguments, java=(*JAVA, "-Xmx512m"), class_path=None):
        super().__init__(os.path.basename(directory), directory)
        if class_path is None:
            Path(directory, "log4j.properties").write_text(LOG4J, encoding="utf-8")
            java, class_path = [*java, f"-Dlog4j.configuration=file:{directory}/log4j.properties"], class_path_3_9()
        self.java, self._words = [*java, "-cp", class_path], [main_class, *arguments]

    def __exit__(self, *_):
        self.stop()

    def start(self, **options):
        """`options` are those of subprocess.Popen."""
        return self.launch([*self.java, *self._words], **options)


class MirrorMaker(Program):
    """What connect-mirror-maker.sh runs."""

    def __init__(self, directory, properties, **options):
        super().__init__(directory, "org.apache.kafka.connect.mirror.MirrorMaker", f"{directory}/mm2.properties", **options)
        Path(directory, "mm2.properties").write_text(properties, encoding="utf-8")


class KafkaServer(Program):
    def __init__(self, directory, settings, **options):
        self.config, self.data = f"{directory}/server.properties", f"{directory}/data"
        super().__init__(directory, "kafka.Kafka", self.config, **options)
        write_config(self.config, {"log.dirs": self.data, **settings})


class KafkaBroker(KafkaServer):
    """In ZooKeeper mode."""

    def __init__(self, path, number, zookeeper_connect, replicas=1, settings=None):
        self.id, self.address, self._starts = number, f"127.0.0.1:{26000 + number}", 0
        super().__init__(os.path.join(path, f"kafka-{number}"), {
            "broker.id": number, "listeners": f"PLAINTEXT://{self.address}", "zookeeper.connect": zookeeper_connect,
            "offsets.topic.replication.factor": replicas, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": replicas, "transaction.state.log.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0, "log.cleaner.enable": "false", **(settings or {})})

    def start(self, **options):
        self._starts += 1
        return super().start(**options)

    def wait_ready(self):
        started = f"[KafkaServer id={self.id}] started"
        self.wait_until(lambda: self.log().count(started) == self._starts, "has started", 3 * DEADLINE_SECONDS)
        return self


class KraftCluster:
    """Node N is a broker on base_port + N and a controller on base_port + 10 + N. `settings_of(N, listeners)` has its further settings."""

    def __init__(self, directory, numbers, settings_of, class_path, java=(*JAVA, "-Xmx1g"), base_port=26000):
        self.nodes, self.base_port = {}, base_port
        controllers = {number: f"127.0.0.1:{base_port + 10 + number}" for number in numbers}
        for number, controller in controllers.items():
            listeners = f"PLAINTEXT://127.0.0.1:{base_port + number},CONTROLLER://{controller}"
            self.nodes[number] = KafkaServer(f"{directory}/node-{number}", {
                "process.roles": "broker,controller", "node.id": number, "listeners": listeners, "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{each}@{address}" for each, address in controllers.items()),
                **settings_of(number, listeners)}, java=java, class_path=class_path)

    def format(self, *options):
        """`options` are those of kafka-storage.sh format."""
        cluster_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        for node in self.nodes.values():
            done = subprocess.run([*node.java, "kafka.tools.StorageTool", "format", f"--cluster-id={cluster_id}", "--config", node.config,
                                   *options], capture_output=True, text=True, check=False)
            check(done.returncode == 0, f"cannot format {node.data}: {done.stdout}{done.stderr}")

    def start(self, **options):
        """It does not wait for the nodes."""
        for node in self.nodes.values():
            node.start(**options)

    def stop(self):
        for node in self.nodes.values():
            node.stop()

    def bootstrap(self, first_port=None):
        return ",".join(f"127.0.0.1:{(first_port or self.base_port) + number}" for number in self.nodes)
