"""Applications that copy a topic in transactions while processes are killed, and the check that each input is in the output once."""
import collections
import os

from tests.harness import drivers
from tests.harness.java import JAVA
from tests.harness.report import check, equal, eventually
from tests.harness.streams import Stream

INPUT, PARTITIONS, KEYS = "input", 3, 5
# The applications pause inside their transactions, so a kill nearly always finds one open, and the input lasts for 20 minutes.
RECORDS_PER_PARTITION, PAUSE_MS = 4000, 100
ABORT_EVERY = 4
TIMEOUT = 120


def input_values(partition, count):
    return [f"{partition}.{offset % KEYS}-{offset}" for offset in range(count)]


def key_of(value):
    return value.split("-")[0]


def write_input(cluster, admin):
    admin.ask("create_topic", topic=INPUT, partitions=PARTITIONS, replicas=3, config={})
    for partition in range(PARTITIONS):
        lines = "".join(f"{key_of(value)}:{value}\n" for value in input_values(partition, RECORDS_PER_PARTITION))
        drivers.Kcat(cluster.bootstrap()).run(["-P", "-t", INPUT, "-p", str(partition), "-K:", "-Xenable.idempotence=true"], lines)


class Reader(Stream):
    def __init__(self, cluster, kafka_driver, topic):
        self.values = [[] for _ in range(PARTITIONS)]
        super().__init__([kafka_driver], cluster.bootstrap(), "follow", topic, PARTITIONS)

    def take(self, line):
        partition, _, value = line.split(" ", 2)
        if partition == "error":
            print(f"     a reader reports: {line}", flush=True)
        else:
            self.values[int(partition)].append(value)


class Application:
    """`name` is its output topic and its group. A read_committed consumer follows the output all the time."""

    def __init__(self, cluster, kafka_driver, name, program, *arguments):
        self.name, self.kcat = name, drivers.Kcat(cluster.bootstrap())
        self._command = (program, cluster.bootstrap(), *arguments)
        self.runs = [Stream(*self._command)]
        self.reader = Reader(cluster, kafka_driver, name)

    def restart(self):
        self.check_alive()
        self.runs[-1].kill()
        self.runs.append(Stream(*self._command))

    def close(self):
        self.runs[-1].kill()
        self.reader.kill()

    def check_alive(self):
        equal(self.runs[-1].process.poll(), None, f"exit code of {self.name}")

    def progress(self):
        return self.processed(self.reader.values)

    def offsets(self, admin):
        return [max(offset, 0) for offset in admin.ask("group_offsets", group=self.name, topic=INPUT, partitions=PARTITIONS)]

    def verify(self, admin):
        """After the last kill, the output must be exactly what the input below the group's offsets gives."""
        def settled():  # a commit may still be in progress
            offsets, output = self.offsets(admin), self.kcat.values(self.name, PARTITIONS)
            last[:] = offsets, output
            return self.processed(output) == sum(offsets) and output == self.reader.values
        last = []
        try:
            eventually(settled, f"the offsets, the output and the live reader of {self.name} agree", TIMEOUT / 4)
        finally:
            if last:
                self.check_output([input_values(partition, offset) for partition, offset in enumerate(last[0])], last[1])
        aborted = sum(map(len, self.kcat.values(self.name, PARTITIONS, "read_uncommitted"))) - sum(map(len, last[1]))
        print(f"     {self.name}: {sum(last[0])} inputs, {aborted} uncommitted records", flush=True)


def check_once(got, want, what):
    got, want = collections.Counter(got), collections.Counter(want)
    check(got == want, f"{what} lacks {list(want - got)[:10]} and has too many of {list(got - want)[:10]}")


class Copier(Application):
    """Writes each input to every partition of the output, and aborts some transactions (CopyTopic in librdkafka/transactions.h)."""

    def __init__(self, cluster, kafka_driver, name, program):
        super().__init__(cluster, kafka_driver, name, program, "copy", INPUT, name, PARTITIONS, PAUSE_MS, ABORT_EVERY)

    def processed(self, output):
        return sum(map(len, output)) / PARTITIONS

    def check_output(self, consumed, output):
        for partition, values in enumerate(output):
            check_once(values, sum(consumed, []), f"partition {partition} of {self.name}")
        acknowledged = [line for run in self.runs for _, line in run.lines]
        check_once(acknowledged, set(acknowledged) & set(output[0]), "the list of acknowledged commits")


class Counter(Application):
    """Kafka Streams (Counter.java). A count is wrong if the state store has lost or repeated an update."""

    def __init__(self, cluster, kafka_driver, name):
        # RocksDB unpacks its library into java.io.tmpdir, and a killed JVM leaves it there.
        program = [*JAVA, "-Xmx256m", f"-Djava.io.tmpdir={cluster.data}", "-cp", drivers.streams_class_path(), "synod.interop.Counter"]
        super().__init__(cluster, kafka_driver, name, program, INPUT, name, PAUSE_MS, os.path.join(cluster.data, "streams"))

    def processed(self, output):
        return sum(map(len, output))

    def check_output(self, consumed, output):
        want = [f"{value}/{offset // KEYS + 1}" for values in consumed for offset, value in enumerate(values)]
        check_once(sum(output, []), want, self.name)


class Faults:
    """Every application must commit during and after each fault."""

    def __init__(self, cluster, applications):
        self.cluster, self.applications = cluster, applications

    def wait_for_commits(self):
        def reached(application, goal):
            application.check_alive()
            return application.progress() >= goal
        for each, goal in [(each, each.progress() + 6) for each in self.applications]:
            eventually(lambda each=each, goal=goal: reached(each, goal), f"{each.name} commits", TIMEOUT)

    def wait_in_sync(self):
        def in_sync(status):
            return status and status["ready"] and status["partitions"]["under_replicated"] == status["partitions"]["offline"] == 0
        eventually(lambda: all(in_sync(self.cluster.broker_status(i)) for i in self.cluster.broker_ids()), "replicas are in sync", TIMEOUT)

    def kill_each_broker(self):
        for broker in self.cluster.broker_ids():
            self.cluster.kill_broker(broker)
            self.wait_for_commits()
            self.cluster.start_broker(broker)
            self.wait_in_sync()

    def kill_all_brokers(self):
        for step in (self.cluster.kill_broker, self.cluster.start_broker):
            for broker in self.cluster.broker_ids():
                step(broker)
        self.wait_in_sync()

    def kill_the_leading_coordinator(self):
        leader = self.cluster.leader()
        self.cluster.kill(leader)
        self.wait_for_commits()
        self.cluster.start(leader)
        self.cluster.wait(leader)

    def kill_the_applications(self):
        for application in self.applications:
            application.restart()

    def run(self, fault):
        fault()
        self.wait_for_commits()

    def all(self):
        return [self.kill_each_broker, self.kill_the_leading_coordinator, self.kill_the_applications, self.kill_all_brokers]
