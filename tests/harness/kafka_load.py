"""A load of plain, compacted and transactional records on the topics orders, table and payments, which outlasts killed brokers."""
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

from tests import BIN
from tests.harness import drivers
from tests.harness.kafka_sites import wait


def librdkafka(site):
    return drivers.Driver("librdkafka", [BIN / "kafka_driver", site.bootstrap()])


class Load:
    """Plain, compacted and transactional records, and which of them were acknowledged."""

    def __init__(self, kafka):
        self.orders, self.payments, self._stopped = [], [], threading.Event()
        self._running = ThreadPoolExecutor().submit(self._run, librdkafka(kafka))

    def _run(self, driver):
        producer = None
        for n in itertools.takewhile(lambda _: not self._stopped.wait(0.05), itertools.count()):
            options = {"codec": drivers.CODECS[n % 5], "acks": "all", "idempotent": True}
            orders = [{"key": f"k{i}", "value": f"order-{n}-{i}", "headers": {"trace": str(n)}} for i in range(20)]
            rows = [{"key": f"k{(n + i) % 9}", "value": f"row-{n}" if i else None, "headers": {}} for i in range(3)]
            try:
                driver.ask("produce", topic="orders", partition=n % 3, records=orders, **options)
                self.orders += [order["value"] for order in orders]
                driver.ask("produce", topic="table", partition=0, records=rows, **options)
                producer = producer or drivers.TransactionalProducer(driver, "pay")
                value = f"commit-{n}" if n % 3 else f"abort-{n}"
                producer.begin().send("payments", value, 0).send("payments", value, 1)
                if n % 3:
                    producer.commit()
                    self.payments.append(value)
                else:
                    producer.abort()
            except drivers.Refused:  # a broker is down for longer than the driver waits
                producer = None
        driver.end()

    def advance(self):
        goal = len(self.payments) + 5
        wait(lambda: self._running.result() if self._running.done() else len(self.payments) >= goal, "the load goes on")

    def stop(self):
        self._stopped.set()
        self._running.result()
