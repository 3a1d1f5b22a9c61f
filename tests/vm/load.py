"""Writes to coordinators and brokers until it is killed, and prints each acknowledgement as a line of JSON.
Usage: ZOOKEEPER_ADDRESS KAFKA_ADDRESS ROUND PAUSE_SECONDS. Every value is a number that is higher than those of earlier rounds."""
import contextlib
import itertools
import json
import os
import random
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

PARTITIONS, KEYS, TRANSACTIONAL_ID, GROUP = 8, 20, "transfers", "counter"
KINDS = {"znode", "record", "compacted", "committed", "aborted", "offset"}


def report(*fields):
    os.write(1, json.dumps(fields).encode() + b"\n")


def value(number):
    """Most are small and share the write-ahead log. A few are so large that they are synced in their segment."""
    return f"{number} ".encode() + random.Random(number).randbytes(300_000 if number % 100 == 99 else 200)


def znodes(address, numbers):
    client = KazooClient(address, timeout=60)
    client.start(600)
    ephemeral = client.create("/client-", ephemeral=True, sequence=True)
    for number in numbers:
        with contextlib.suppress(ConnectionLoss):  # not acknowledged
            client.create(f"/load/{number}", str(number).encode(), makepath=True)
            report("znode", number)
            assert client.exists(ephemeral), "the session has expired"


def records(config, numbers):
    def acknowledged(kind, number):
        return lambda error, message: error or report(kind, number, message.partition(), message.offset())

    producer = Producer({**config, "enable.idempotence": True, "linger.ms": 1})
    for number in numbers:
        producer.produce("records", value(number), partition=number % PARTITIONS, on_delivery=acknowledged("record", number))
        producer.produce("compacted", str(number), str(number % KEYS), on_delivery=acknowledged("compacted", number))
        producer.poll(0)
        while len(producer) > 20:
            producer.poll(0.01)


def transactions(config, numbers):
    producer = Producer({**config, "transactional.id": TRANSACTIONAL_ID, "transaction.timeout.ms": 600_000})
    producer.init_transactions()
    for number in numbers:
        producer.begin_transaction()
        for partition in 0, 1:
            producer.produce("transactions", str(number), partition=partition)
        producer.flush()
        if number % 3 == 0:
            report("aborted", number)  # before the call: it must never be read, whatever the outcome
            producer.abort_transaction()
        else:
            producer.commit_transaction()
            report("committed", number)


def offsets(config, numbers):
    consumer = Consumer({**config, "group.id": GROUP, "enable.auto.commit": False})
    for number in numbers:
        with contextlib.suppress(KafkaException):  # not acknowledged, as while the group is being loaded
            done, = consumer.commit(offsets=[TopicPartition("records", 0, number)], asynchronous=False)
            if done.error is None:
                report("offset", number)
        time.sleep(0.05)


def main(zookeeper, kafka, round_number, pause):
    def numbers():
        for number in itertools.count(int(round_number) * 1_000_000):
            yield number
            time.sleep(float(pause))

    config = {"bootstrap.servers": kafka, "log_level": 0}
    for work, target in (znodes, zookeeper), (records, config), (transactions, config), (offsets, config):
        threading.Thread(target=work, args=(target, numbers())).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
