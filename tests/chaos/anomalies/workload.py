"""Java and librdkafka clients send and poll in transactions until SIGTERM. The history is then checked, and the last line is the verdict.
Usage: BOOTSTRAP_SERVERS TOPIC PARTITIONS SEED. Without arguments, it only fetches the clients."""
import collections
import itertools
import random
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.chaos.anomalies.checker import Transaction, find_anomalies
from tests.harness import confluent, drivers
from tests.harness.report import check

sys.path.insert(0, str(confluent.install()))
import confluent_kafka  # noqa: E402 (the newest librdkafka, from the folder above)

JAVA = drivers.java(drivers.JAVA_VERSIONS[-1])
REFUSALS = drivers.Refused, confluent_kafka.KafkaException
SECONDS = 30


class Librdkafka:
    def __init__(self, brokers, topic, partitions, name):
        self.config = {"bootstrap.servers": brokers, "reconnect.backoff.max.ms": 500, "log_level": 0}
        self.topic, self.name, self.producer, self.ended = topic, name, None, set()
        self.consumer = confluent_kafka.Consumer({**self.config, "group.id": name, "enable.auto.commit": False,
                                                  "auto.offset.reset": "error", "enable.partition.eof": True})
        self.consumer.assign([confluent_kafka.TopicPartition(topic, partition, 0) for partition in range(partitions)])

    def restart(self):
        self.producer = confluent_kafka.Producer({**self.config, "transactional.id": self.name, "linger.ms": 0})
        self.producer.init_transactions(SECONDS)

    def begin(self):
        self.producer.begin_transaction()

    def send(self, partition, value):
        reports = []
        self.producer.produce(self.topic, value, partition=partition, on_delivery=lambda *report: reports.append(report))
        self.producer.flush()
        (error, message), = reports
        if error:
            raise confluent_kafka.KafkaException(error)
        return message.offset()

    def poll(self):
        records = []
        for message in self.consumer.consume(1000, 0.01):
            code = message.error() and message.error().code()
            check(code != confluent_kafka.KafkaError._AUTO_OFFSET_RESET, f"a position has left the log: {message.error()}")
            if code == confluent_kafka.KafkaError._PARTITION_EOF:
                self.ended.add(message.partition())
            elif message.error() is None:
                records.append((message.partition(), message.offset(), message.value().decode()))
            else:
                print(f"{self.name} cannot poll: {message.error()}", flush=True)
        return records

    def end(self, commit):
        (self.producer.commit_transaction if commit else self.producer.abort_transaction)(SECONDS)

    def close(self):
        self.consumer.close()


class Java:
    def __init__(self, brokers, topic, partitions, name):
        self.topic, self.partitions, self.name = topic, partitions, name
        self.driver = drivers.Driver(name, ["setpriv", "--pdeathsig", "KILL", *JAVA, brokers])

    def step(self, step, **what):
        return self.driver.ask("transact", producer=self.name, step=step, **what)

    def restart(self):
        self.step("close", properties={})
        self.step("init", properties={"transactional.id": self.name, "linger.ms": 0, "max.block.ms": SECONDS * 1000})

    def begin(self):
        self.step("begin")

    def send(self, partition, value):
        return self.step("send", topic=self.topic, partition=partition, value=value)

    def poll(self):
        try:
            return list(map(tuple, self.driver.ask("poll", topic=self.topic, partitions=self.partitions)))
        except drivers.Refused as refusal:  # the client itself retries all that may pass
            raise AssertionError(str(refusal)) from None

    def end(self, commit):
        self.step("commit" if commit else "abort")

    def close(self):
        self.driver.end()


def restart(client):
    """This also ends the client's open transaction."""
    while True:
        try:
            return client.restart()
        except REFUSALS as refusal:
            print(f"{client.name} cannot start: {refusal}", flush=True)
            time.sleep(0.2)


def transact(client, partitions, rng, stopping):
    history, numbers = [], itertools.count()
    restart(client)
    while not stopping.wait(0.02):
        history.append(transaction := Transaction(client.name))
        try:
            client.begin()
            for _ in range(rng.randint(1, 5)):
                if rng.random() < 0.4:
                    transaction.polls += client.poll()
                    continue
                partition, value = rng.randrange(partitions), f"{client.name}-{next(numbers)}"
                transaction.sends.append((partition, None, value))
                transaction.sends[-1] = partition, client.send(partition, value), value
            commit = rng.random() < 0.8
            transaction.outcome = "unknown" if commit else "aborted"
            client.end(commit)
            transaction.outcome = "committed" if commit else "aborted"
        except REFUSALS as refusal:
            print(f"{client.name}: {refusal}", flush=True)
            restart(client)
    restart(client)
    return history


def catch_up(client, history, log, deadline):
    """The client's last polls. A new consumer would not show that the faults have left this one stalled."""
    last, missing = Transaction(client.name), len(log) - sum(len(transaction.polls) for transaction in history)
    while len(last.polls) < missing and time.monotonic() < deadline:
        last.polls += client.poll()
    client.close()
    return last


def main(brokers, topic, partitions, seed):
    partitions, stopping = int(partitions), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    clients = [kind(brokers, topic, partitions, f"{kind.__name__}{number}") for kind in (Java, Librdkafka) for number in (1, 2)]
    with ThreadPoolExecutor(len(clients)) as pool:
        histories = list(pool.map(lambda client: transact(client, partitions, random.Random(seed + client.name), stopping), clients))
    reader, log = Librdkafka(brokers, topic, partitions, "reader"), []
    while len(reader.ended) < partitions:
        log += reader.poll()
    reader.close()
    history = list(itertools.chain(*histories))
    deadline = time.monotonic() + 4 * SECONDS
    last_polls = [catch_up(client, own, log, deadline) for client, own in zip(clients, histories, strict=True)]
    print(*history, *last_polls, sep="\n")
    idle = [client.name for client, own in zip(clients, histories, strict=True)
            if not any(done.outcome == "committed" and done.sends and done.polls for done in own)]
    wrong = find_anomalies(history + last_polls, log) | ({"clients that did no work": idle} if idle else {})
    print(wrong or ", ".join(f"{count} {outcome}" for outcome, count in collections.Counter(done.outcome for done in history).items()))
    return 1 if wrong else 0


if __name__ == "__main__" and sys.argv[1:]:
    sys.exit(main(*sys.argv[1:]))
