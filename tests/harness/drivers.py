"""Kafka's clients, each in a process of its own, all asked alike.

A driver reads a command a line, {"do": NAME, ...}, and answers with a line: {"result": ...}, or {"error": NUMBER, "text": ...} with Kafka's
number of the error (negative: the client's own). The commands, with what they take and give:

    produce topic partition codec acks idempotent records    the first offset; -1 with acks=0. A record is {key, value, headers}
    consume topic partitions count                           records from the beginning on, with partition and offset
    read_as_group topic group count                          the next records of the group; what was read is committed
    begin_transaction id
    create_topic topic partitions replicas config            delete_topic topic
    add_partitions topic partitions                          count_partitions topic
    alter_config topic config                                describe_config topic
    offsets topic partitions                                 [first, end] of each
    delete_records topic partition offset
    list_groups                                              describe_group group: {state, members}
    group_offsets group topic partitions                     delete_group group

Only librdkafka and Java take `isolation` in consume, and the command `transact`, which TransactionalProducer sends. Only Java takes
the commands of Members.java and Poller.java.
"""
import json
import os
import subprocess
import uuid

from tests import CLIENTS, ROOT, module_command
from tests.harness.ensemble import EnsembleError
from tests.harness.java import JAVA, KAFKA_VERSIONS, kafka_class_path
from tests.harness.registries import go_program, java_class_path, node_modules
from tests.harness.report import Unavailable

HERE = os.path.join(ROOT, "tests", "interop", "kafka")  # the sources of the drivers
BUILD = CLIENTS / "kafka"
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
JAVA_VERSIONS = list(KAFKA_VERSIONS)
# Name: (package of go/, versions that replace those of its go.mod). sarama before 1.45.1 leaves a batch's max_timestamp at -1.
GO_CLIENTS = {"sarama-1.45.0": ("sarama", ["github.com/IBM/sarama@v1.45.0"]), "sarama": ("sarama", []), "franz-go": ("franz", [])}
PATIENCE = 60


class Refused(Exception):
    """What a client says when it, or the broker, does not do something."""

    def __init__(self, client, number, text):
        super().__init__(f"{client}: {text} ({number})")
        self.number = number


class Driver:
    """A client that takes commands. `lacks` names those that the library does not have."""

    def __init__(self, name, words, environment=None, lacks=()):
        self.name, self.lacks = name, lacks
        self.process = subprocess.Popen(words, env={**os.environ, **(environment or {})}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def can(self, command):
        return command not in self.lacks

    def ask(self, command, **what):
        self.process.stdin.write(json.dumps({"do": command, **what}) + "\n")
        self.process.stdin.flush()
        answer = self.process.stdout.readline()
        if not answer:
            raise EnsembleError(f"{self.name} ended with {self.process.wait(5)} when asked to {command}")
        answer = json.loads(answer)
        if "error" in answer:
            raise Refused(self.name, answer["error"], answer["text"])
        return answer["result"]

    def end(self):
        self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()


class TransactionalProducer:
    """A producer that lives in a driver until the driver ends. Each method raises Refused if the client reports an error."""

    def __init__(self, driver, transactional_id, properties=None):
        self._driver, self._name = driver, uuid.uuid4().hex
        self._step("init", properties={"transactional.id": transactional_id, "transaction.timeout.ms": "600000", **(properties or {})})

    def _step(self, step, **what):
        self._driver.ask("transact", producer=self._name, step=step, **what)
        return self

    def begin(self):
        return self._step("begin")

    def send(self, topic, value, partition=0):
        """Waits for the acknowledgement. librdkafka reports a failed delivery only at the commit."""
        return self._step("send", topic=topic, partition=partition, value=value)

    def send_offset(self, group, topic, offset):
        return self._step("send_offset", group=group, topic=topic, partition=0, offset=offset)

    def commit(self):
        return self._step("commit")

    def abort(self):
        return self._step("abort")


class Kcat:
    """kcat has no administration, and ends after each command."""
    name = "kcat"

    def __init__(self, brokers):
        self.brokers = brokers

    def can(self, command):
        return command in ("produce", "idempotence", "consume", "read_as_group")

    def ask(self, command, **what):
        return getattr(self, command)(**what)

    def end(self):
        pass

    def produce(self, topic, partition, codec, acks, idempotent, records):
        """Its headers are those of all records; what is empty is null."""
        headers = [word for name, value in records[0]["headers"].items() for word in ("-H", f"{name}={value}")]
        lines = "".join(f"{r['key'] or ''}\t{r['value'] or ''}\n" for r in records)
        self.run(["-P", "-t", topic, "-p", str(partition), "-z", codec, "-X", f"acks={acks}", "-X", f"enable.idempotence={str(idempotent).lower()}",
                  "-K", "\t", "-Z", *headers], lines)

    def consume(self, topic, partitions, count):  # pylint: disable=unused-argument
        return self.records(["-C", "-t", topic, "-o", "beginning", "-c", str(count)])

    def read_as_group(self, topic, group, count):
        return self.records(["-X", "auto.offset.reset=earliest", "-c", str(count), "-G", group, topic])

    def values(self, topic, partitions=1, isolation="read_committed"):
        """For each partition, all values that a consumer can read now."""
        found = self.records(["-C", "-t", topic, "-o", "beginning", "-e", "-X", f"isolation.level={isolation}", "-X", "fetch.wait.max.ms=10"])
        return [[record["value"] for record in found if record["partition"] == partition] for partition in range(partitions)]

    def offsets_at(self, topic, partitions, timestamp_ms):
        """For each partition, the first offset whose timestamp is not earlier; -1 if there is none."""
        lines = self.run(["-Q", *(f"-t{topic}:{partition}:{timestamp_ms}" for partition in range(partitions))]).splitlines()
        found = {int(line.split()[1].strip("[]")): int(line.split()[-1]) for line in lines}
        return [found[partition] for partition in range(partitions)]

    def records(self, words):
        found = [json.loads(line) for line in self.run(["-J", "-q", *words]).splitlines()]
        return [{"partition": r["partition"], "offset": r["offset"], "key": r["key"], "value": r["payload"],
                 "headers": dict(zip(r.get("headers", [])[::2], r.get("headers", [])[1::2]))} for r in found]

    def run(self, words, given=""):
        done = subprocess.run(["kcat", "-b", self.brokers, *words], input=given, capture_output=True, text=True, timeout=PATIENCE, check=False)
        if done.returncode != 0:
            raise Refused("kcat", -1, done.stderr.strip())
        return done.stdout


def java(version):
    """How the Java client of a version from Maven Central is run."""
    return [*JAVA, "-Xmx256m", "-cp", kafka_class_path(version), "synod.interop.Driver"]


def tools(version):
    """How Kafka's command-line tools of a version are run; the next word is the class of one (Tool.java)."""
    artifact = "kafka_2.13" if version.startswith("3.") else "kafka-tools"
    class_path = java_class_path(os.path.join(HERE, "tools"), os.path.join(BUILD, f"tools-{version}"), f"-Dkafka.version={version}",
                                 f"-Dkafka.tools={artifact}")
    return [*JAVA, "-Xmx256m", "-cp", class_path, "synod.interop.Tool"]


def streams_class_path():
    return java_class_path(os.path.join(HERE, "kafka_streams"), os.path.join(BUILD, "streams"), f"-Dkafka.version={JAVA_VERSIONS[-1]}")


def kafkajs_modules():
    return node_modules(os.path.join(HERE, "kafkajs"), os.path.join(BUILD, "kafkajs"))


def start_all(program, brokers, skip):
    """All clients that can be had; `skip` is called with the name and the reason for each of the others. `program` is kafka_driver."""
    drivers = [
        Kcat(brokers),
        Driver("librdkafka", [program, brokers]),
        Driver("kafka-python", [*module_command("tests.interop.kafka.kafka_python_driver"), brokers],
               lacks=("idempotence", "delete_records", "begin_transaction")),
    ]
    try:
        drivers.append(Driver("kafkajs", ["node", os.path.join(HERE, "kafkajs", "driver.js"), brokers], {"NODE_PATH": kafkajs_modules()}))
    except Unavailable as reason:
        skip("kafkajs", reason)
    for version in JAVA_VERSIONS:
        try:
            drivers.append(Driver(f"java-{version}", [*java(version), brokers]))
        except Unavailable as reason:
            skip(f"java-{version}", reason)
    return drivers


def start_go(brokers, skip):
    """The clients written in Go, with the arguments of start_all."""
    drivers = []
    for name, (package, requirements) in GO_CLIENTS.items():
        try:
            drivers.append(Driver(name, [go_program(os.path.join(HERE, "go"), package, os.path.join(BUILD, name), *requirements), brokers]))
        except Unavailable as reason:
            skip(name, reason)
    return drivers
