"""Runs tests/vm/load.py in rounds, and checks that the servers have everything that they acknowledged."""
import contextlib
import json

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from kazoo.client import KazooClient

from tests import module_command
from tests.harness.report import check, equal, eventually
from tests.vm import load
from tests.vm.machine import SECONDS, in_background

TOPICS = (f"records -p {load.PARTITIONS} -c segment.bytes=1048576", "transactions -p 2",
          "compacted -c cleanup.policy=compact -c segment.ms=500 -c min.cleanable.dirty.ratio=0.01")


class LostRecords(AssertionError):
    pass


def is_stored(values, offset, value):
    """librdkafka reports no offset for a batch that timed out, and that the success of the next batch then acknowledged."""
    return list(values.values()).count(value) == 1 if offset is None else values.get(offset) == value


class Workload:
    """The first two ports of `machine` lead to ZooKeeper's and to Kafka's protocol. The caller creates TOPICS."""

    def __init__(self, machine):
        self.zookeeper, self.kafka = (f"127.0.0.1:{port}" for port in machine.ports[:2])
        self.output = machine.path / "acknowledgements"
        self.config = {"bootstrap.servers": self.kafka, "log_level": 0}
        self.rounds, self.compacted = [], False

    @contextlib.contextmanager
    def running(self, pause=0):
        """One round. Each client waits `pause` seconds between two writes."""
        with in_background([*module_command("tests.vm.load"), self.zookeeper, self.kafka, str(len(self.rounds)), str(pause)], self.output):
            self.wait_for_progress()
            yield
        self.rounds.append(self.current_round())

    def current_round(self):
        found = {kind: [] for kind in load.KINDS}
        for kind, *fields in map(json.loads, self.output.read_text().split("\n")[:-1]):
            found[kind].append(fields)
        return found

    def wait_for_progress(self):
        before = self.current_round()

        def stalled():
            return [kind for kind, writes in self.current_round().items() if len(writes) == len(before[kind])]

        try:
            eventually(lambda: not stalled(), "every kind of write is acknowledged", SECONDS)
        except AssertionError as error:
            raise AssertionError(f"{error}, but not {stalled()}\n{self.output.with_suffix('.err').read_text()[-3000:]}") from None

    def counts(self):
        return {kind: sum(len(done[kind]) for done in self.rounds) for kind in sorted(load.KINDS)}

    def consumer(self):
        return contextlib.closing(Consumer({**self.config, "group.id": load.GROUP, "enable.auto.commit": False, "fetch.wait.max.ms": 10,
                                            "enable.partition.eof": True, "check.crcs": True, "auto.offset.reset": "earliest"}))

    def read(self, starts):
        """The committed values of each partition in `starts`, by offset."""
        values, ended = {partition: {} for partition in starts}, set()
        with self.consumer() as consumer:
            consumer.assign([TopicPartition(*partition, offset) for partition, offset in starts.items()])
            while len(ended) < len(starts):
                message = consumer.poll(SECONDS)
                check(message is not None, f"only {ended} were read to their end")
                if message.error() is None:
                    values[message.topic(), message.partition()][message.offset()] = message.value()
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add((message.topic(), message.partition()))
                else:
                    raise KafkaException(message.error())
        return values

    def committed_offsets(self):
        with self.consumer() as consumer:
            try:
                return consumer.committed([TopicPartition("records", 0)], SECONDS)
            except KafkaException as error:
                if error.args[0].code() != KafkaError.COORDINATOR_NOT_AVAILABLE:  # which the client should retry, but does not
                    raise
                return None

    def check(self, recent, restored=False):
        """Records and znodes of the last `recent` rounds, and all else of every round."""
        def acknowledged(kind, rounds=self.rounds):
            return [fields for done in rounds for fields in done[kind]]

        Producer({**self.config, "transactional.id": load.TRANSACTIONAL_ID}).init_transactions(SECONDS)  # ends the open transaction
        records = acknowledged("record", self.rounds[-recent:])
        starts = {("records", partition): OFFSET_BEGINNING if offset is None else offset
                  for _, partition, offset in sorted(records, reverse=True)}
        values = self.read(starts | dict.fromkeys([("compacted", 0), ("transactions", 0), ("transactions", 1)], OFFSET_BEGINNING))
        lost = [(partition, offset) for number, partition, offset in records
                if not is_stored(values["records", partition], offset, load.value(number))]
        if lost:
            raise LostRecords(f"{len(lost)} of {len(records)} acknowledged records are lost or changed, first at {lost[0]}")

        table = values["compacted", 0]
        latest = {int(value) % load.KEYS: int(value) for value in table.values()}
        equal([number for number, *_ in acknowledged("compacted") if latest.get(number % load.KEYS, -1) < number], [], "lost updates")
        self.compacted |= len(table) <= max(table)

        first, second = ([int(value) for value in values["transactions", partition].values()] for partition in (0, 1))
        equal(set(first) ^ set(second), set(), "torn transactions")
        equal(first, sorted(set(first)), "the order of transactions")
        equal({number for number, in acknowledged("committed")} - set(first), set(), "lost transactions")
        equal({number for number, in acknowledged("aborted")} & set(first), set(), "aborted transactions that are read")

        committed, = eventually(self.committed_offsets, "the group has a coordinator", SECONDS)
        expected = acknowledged("offset")[-1][0]
        if restored:  # P3: a backup lowers an offset to the end of its partition
            expected = min(expected, max(values["records", 0]) + 1)
        check(committed.offset >= expected, f"the group's offset went back to {committed.offset}")

        client = KazooClient(self.zookeeper, timeout=60)
        client.start(SECONDS)
        try:
            equal({str(number) for number, in acknowledged("znode")} - set(client.get_children("/load")), set(), "lost znodes")
            reads = {number: client.get_async(f"/load/{number}") for number, in acknowledged("znode", self.rounds[-recent:])}
            equal([number for number, read in reads.items() if int(read.get()[0]) != number], [], "changed znodes")
        finally:
            client.stop()
            client.close()
