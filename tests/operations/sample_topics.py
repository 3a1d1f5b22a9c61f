"""Fills a topic with records that are hard to bring back, and reads all that must be the same afterwards."""
import json

from tests.harness import drivers
from tests.harness.kafka_load import librdkafka
from tests.harness.kafka_sites import wait


def described(site, topic):
    return json.loads(site.synod("--json", "topic", "describe", topic))


def fill(site, topic):
    """A start within a batch, an aborted transaction, and a partition whose records are all deleted."""
    site.create(topic, 3, "retention.ms=123456789", "segment.bytes=1048576")
    driver = librdkafka(site)
    for partition, start in ((0, 3), (2, 10)):
        site.produce(topic, range(10), "-p", str(partition), "-X", "linger.ms=200")
        driver.ask("delete_records", topic=topic, partition=partition, offset=start)
    producer = drivers.TransactionalProducer(driver, topic)
    producer.begin().send(topic, "aborted", 1).abort()
    producer.begin().send(topic, "committed", 1).commit()
    driver.end()
    wait(lambda: (1, 2) in site.records(topic, "read_committed") and described(site, topic)["partitions"][1]["end_offset"] == 4,
         "the markers")
    return contents(site, topic)


def contents(site, topic):
    def ranges():
        partitions = described(site, topic)["partitions"]
        led = all("end_offset" in each and len(each["in_sync"]) == len(each["replicas"]) for each in partitions)
        return led and [(each["first_offset"], each["end_offset"], len(each["replicas"])) for each in partitions]
    wait(lambda: '"partitions"' in site.synod("--json", "topic", "describe", topic, code=None), f"{topic} is known")
    return wait(ranges, f"{topic} is in sync"), site.records(topic), site.records(topic, "read_committed")
