"""The applications: Kafka Streams, transactions, a queue with dead letters, a compacted table, and events that expire."""
import collections
import itertools
import subprocess
import threading

from confluent_kafka import OFFSET_BEGINNING, AcknowledgeType, Consumer, KafkaError, KafkaException, Producer, ShareConsumer, TopicPartition

from tests.harness.drivers import streams_class_path
from tests.harness.java import JAVA
from tests.harness.kafka_sites import PATIENCE, wait
from tests.harness.servers import Process

PAUSE_SECONDS = 0.1


def is_rejected(job):
    return job % 20 == 0


def read(site, topic):
    """The keys and values of all committed records."""
    consumer = Consumer({**site.client_settings(), "group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True,
                         "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10})
    unread = set(consumer.list_topics(topic, PATIENCE).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unread])
    records = []
    while unread:
        record = consumer.poll(PATIENCE)
        assert record is not None, f"{topic} cannot be read to its end"
        if record.error() is None:
            records.append((record.key(), record.value()))
        else:
            assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
            unread.discard(record.partition())
    consumer.close()
    return records


class Applications:
    def __init__(self, directory):
        self.streams = Process("Kafka Streams", directory / "streams")
        self.numbers, self.runs = itertools.count(1), itertools.count(1)
        self.acknowledged = collections.defaultdict(list)  # values by topic
        self.aborted, self.worked, self.errors = set(), set(), []
        self.stopping, self.threads = threading.Event(), []

    def start(self, site):
        site.command("group", "config", "workers", "--config", "errors.deadletterqueue.topic.name=dlq.jobs",
                     "--config", "errors.deadletterqueue.copy.record.enable=true")
        # A link does not carry the progress of a share group.
        site.command("group", "reset-offsets", "workers", "--share", "--topic", "jobs", "--to-earliest", "--execute")
        state = f"{self.streams.directory}/state-{next(self.runs)}"
        self.streams.launch([*JAVA, "-cp", streams_class_path(), "synod.interop.Tally", site.bootstrap, state,
                             site.client_file(site.home / "app.properties", "app")], stdin=subprocess.PIPE)
        self.stopping.clear()
        self.threads = [threading.Thread(target=self._guarded, args=(work, site.client_settings()), daemon=True)
                        for work in (self._write, self._pay, self._work)]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.stopping.set()
        self.streams.process.stdin.close()
        for thread in self.threads:
            thread.join(PATIENCE)
            assert not thread.is_alive(), "an application does not end"
        assert self.streams.process.wait(PATIENCE) == 0, self.streams.log()[-3000:]

    def check_progress(self):
        """Waits until each producer and the queue have done more."""
        def progress():
            assert not self.errors and self.streams.running(), (self.errors, self.streams.log()[-3000:])
            return len(self.acknowledged["words"]), len(self.acknowledged["payments"]), len(self.worked)
        before = progress()
        wait(lambda: all(now > then for now, then in zip(progress(), before, strict=True)), f"the applications get beyond {before}")

    def check_results(self, site):
        """Nothing that was acknowledged until now is lost, and Kafka Streams has counted each word once."""
        jobs, payments, words = (list(self.acknowledged[topic]) for topic in ("jobs", "payments", "words"))
        wait(lambda: set(jobs) <= self.worked, "every job is done")
        letters = {job for job in jobs if is_rejected(int(job))}
        wait(lambda: letters <= {value for _, value in read(site, "dlq.jobs")}, "every rejected job has a letter")
        assert all(is_rejected(int(value)) for _, value in read(site, "dlq.jobs"))
        wait(lambda: set(payments) <= {value for _, value in read(site, "payments")}, "every committed payment is read")
        assert not self.aborted & {value for _, value in read(site, "payments")}
        least = collections.Counter(words)
        wait(lambda: least <= collections.Counter(word for word, _ in read(site, "totals")), "every word is counted")
        counts = collections.defaultdict(list)
        for word, count in read(site, "totals"):
            counts[word].append(int(count))
        assert all(sorted(each) == list(range(1, len(each) + 1)) for each in counts.values()), counts
        assert collections.Counter({word: len(each) for word, each in counts.items()}) <= collections.Counter(
            word for _, word in read(site, "words"))

    def _guarded(self, work, settings):
        try:
            work(settings)
        except Exception as error:
            self.errors.append(f"{work.__name__}: {error!r}")

    def _write(self, settings):
        def delivered(error, record):
            if error:
                self.errors.append(f"{record.topic()}: {error}")
            else:
                self.acknowledged[record.topic()].append(record.value())
        producer = Producer({**settings, "enable.idempotence": True, "on_delivery": delivered})
        while not self.stopping.wait(PAUSE_SECONDS):
            number = next(self.numbers)
            producer.produce("words", f"word-{number % 7}", str(number))
            producer.produce("table", str(number) if number % 5 else None, f"key-{number % 11}")
            producer.produce("events", str(number), str(number))
            producer.produce("jobs", str(number), str(number))
            producer.poll(0)
        assert producer.flush(PATIENCE) == 0

    def _pay(self, settings):
        producer = Producer({**settings, "transactional.id": "payer"})
        producer.init_transactions(PATIENCE)
        for round_number in itertools.count():
            if self.stopping.wait(2 * PAUSE_SECONDS):
                return
            values = [str(next(self.numbers)).encode() for _ in range(2)]
            producer.begin_transaction()
            for partition, value in enumerate(values):
                producer.produce("payments", value, partition=partition)
            if round_number % 4 and self._commit(producer):
                self.acknowledged["payments"] += values
            else:
                producer.flush(PATIENCE)
                producer.abort_transaction(PATIENCE)
                self.aborted.update(values)

    @staticmethod
    def _commit(producer):
        try:
            producer.commit_transaction(PATIENCE)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            return False
        return True

    def _work(self, settings):
        worker = ShareConsumer({**settings, "group.id": "workers", "share.acknowledgement.mode": "explicit"})
        worker.subscribe(["jobs"])
        while not self.stopping.is_set():
            for job in worker.poll(0.5):
                self.worked.add(job.value())
                worker.acknowledge(job, AcknowledgeType.REJECT if is_rejected(int(job.value())) else AcknowledgeType.ACCEPT)
            worker.commit_sync()
        worker.close()
