"""Kafka 3.9's Java clients, for the checks with Apache Kafka's own brokers."""
import functools
import json
import os
import subprocess
import time

from tests.harness.apache_kafka import Program
from tests.harness.hosts import DEADLINE_SECONDS, check, eventually


def wait_for(condition, what):
    """Like `eventually`, for conditions that are expensive to ask."""
    return eventually(lambda: condition() or time.sleep(0.5), what, 3 * DEADLINE_SECONDS)


class Clients(Program):
    """Client.java. `clients.of(brokers).create(topic="t")` runs its operation "create" on that cluster."""

    def __init__(self, path):
        super().__init__(os.path.join(path, "clients"), "synod.migration.Client")

    def start(self):
        return super().start(stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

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
