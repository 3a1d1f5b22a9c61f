"""Apache Kafka 3.9 from Maven Central on loopback: brokers in ZooKeeper mode, MirrorMaker 2 and the Java clients."""
import functools
import json
import os
import subprocess
import time

from tests import CLIENTS
from tests.harness.registries import java_class_path
from tests.harness.servers import Process
from tests.migration.zookeepers import DEADLINE_SECONDS, JAVA, check, eventually

HERE = os.path.dirname(os.path.abspath(__file__))
LOG4J = """log4j.rootLogger=WARN, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %c{1} %m%n
log4j.logger.kafka.server.KafkaServer=INFO
log4j.logger.kafka.zookeeper=INFO
log4j.logger.org.apache.zookeeper.ClientCnxn=INFO
"""


def class_path():
    """The first call needs Maven Central."""
    return java_class_path(os.path.join(HERE, "kafka"), os.path.join(CLIENTS, "apache-kafka"))


def wait_for(condition, what):
    """Like `eventually`, for conditions that are expensive to ask."""
    return eventually(lambda: condition() or time.sleep(0.5), what, 3 * DEADLINE_SECONDS)


class Program(Process):
    """A Java program with its own directory and log. Use it in a `with`, which kills it but does not start it."""

    def __init__(self, directory, main_class, properties=None, java=(*JAVA, "-Xmx512m")):
        super().__init__(os.path.basename(directory), directory)
        self._command = [*java, f"-Dlog4j.configuration=file:{self._write('log4j.properties', LOG4J)}", "-cp", class_path(),
                         main_class, *([self._write("program.properties", properties)] if properties else [])]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        return self.launch(self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def _write(self, name, text):
        path = os.path.join(self.directory, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path


class KafkaBroker(Program):
    def __init__(self, path, number, zookeeper_connect, replicas=1, settings=None):
        self.id, self.address, self._starts = number, f"127.0.0.1:{26000 + number}", 0
        directory = os.path.join(path, f"kafka-{number}")
        settings = {"broker.id": number, "listeners": f"PLAINTEXT://{self.address}", "log.dirs": os.path.join(directory, "data"),
                    "zookeeper.connect": zookeeper_connect, "offsets.topic.replication.factor": replicas, "offsets.topic.num.partitions": 2,
                    "transaction.state.log.replication.factor": replicas, "transaction.state.log.min.isr": 1,
                    "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0, "log.cleaner.enable": "false",
                    **(settings or {})}
        super().__init__(directory, "kafka.Kafka", "".join(f"{key}={value}\n" for key, value in settings.items()))

    def start(self):
        self._starts += 1
        return super().start()

    def wait_ready(self):
        def ready():
            check(self.running(), f"Kafka's broker {self.id} has exited:\n{self.log()[-3000:]}")
            return self.log().count(f"[KafkaServer id={self.id}] started") == self._starts
        wait_for(ready, f"Kafka's broker {self.id} has started")
        return self


class MirrorMaker(Program):
    """What connect-mirror-maker.sh runs."""

    def __init__(self, directory, properties):
        super().__init__(directory, "org.apache.kafka.connect.mirror.MirrorMaker", properties)


class Clients(Program):
    """Client.java. `clients.of(brokers).create(topic="t")` runs its operation "create" on that cluster."""

    def __init__(self, path):
        super().__init__(os.path.join(path, "clients"), "synod.migration.Client")

    def of(self, brokers):
        return Cluster(self, ",".join(broker.address for broker in brokers))

    def ask(self, brokers, operation, **arguments):
        print(json.dumps({"brokers": brokers, "operation": operation, **arguments}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        check(line, f"the Java clients have exited:\n{self.log()[-3000:]}")
        answer = json.loads(line)
        check("error" not in answer, f"{operation} on {brokers}: {answer.get('error')}")
        return answer["result"]


class Cluster:
    def __init__(self, clients, bootstrap):
        self._clients, self.bootstrap = clients, bootstrap

    def __getattr__(self, operation):
        return functools.partial(self._clients.ask, self.bootstrap, operation)


def check_load(result):
    """`result` is that of stop_load."""
    faults = [key for key in ("missing", "duplicates", "reordered", "errors") if result[key]]
    check(result["acknowledged"] > 0 and not faults, f"the load: {result}")
