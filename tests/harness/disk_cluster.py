"""Three brokers with two log directories each, under verified load. For tests/operations/disks_test.py and scripts/bench/disks.py."""
import contextlib
import shutil
import signal
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from tests import BIN
from tests.harness.drivers import Kcat
from tests.harness.hosts import DEADLINE_SECONDS, Site, check, equal, eventually
from tests.harness.kafka_wire import Connection, errors
from tests.harness.loop_disk import LoopDisk
from tests.harness.streams import Writer

BROKERS = (1, 2, 3)
# Topics of one partition, and their replicas. The letter is the log directory, and the digit the preferred leader.
TOPICS = {f"{letter}{first}": [*BROKERS[first - 1:], *BROKERS[:first - 1]] for letter in "ab" for first in BROKERS}


def wait(condition: Callable[[], object], what: str) -> None:
    eventually(condition, what, DEADLINE_SECONDS)


class DiskCluster:
    def __init__(self, site: Site, records_per_second: int) -> None:
        self.site: Any = site
        self.records_per_second = records_per_second
        self.bootstrap = ",".join(site.broker(broker).address for broker in BROKERS)
        self.writers: dict[str, Any] = {}

    def directory(self, broker: int, letter: str) -> Path:
        return Path(self.site.broker(broker).data, letter)

    @contextlib.contextmanager
    def loop_disk(self) -> Iterator[LoopDisk]:
        """Puts directory `a` of broker 1 on an image. Enter it before `running`."""
        disk = LoopDisk(self.directory(1, "a"))
        try:
            yield disk
        finally:
            if disk.path.is_mount():
                disk.unmount()

    @contextlib.contextmanager
    def running(self, settings: dict[str, object] | None = None, coordinators: int = 3) -> Iterator[None]:
        """With a producer for each of TOPICS. In the end, each topic must hold what was sent to it, once and in order."""
        try:
            self._start(settings or {}, coordinators)
            yield
            self._verify()
        finally:
            for writer in self.writers.values():
                writer.kill()
            for host in self.site.hosts():
                host.stop()

    def ask(self, broker: int, api: str, **request: object) -> Any:
        with Connection(self.site.broker(broker).port) as connection:
            return connection.ask(api, **request)

    def partition(self, topic: str, broker: int = 2) -> Any:
        """As that broker's Metadata shows it."""
        return self.ask(broker, "Metadata", topics=[{"name": topic}])["topics"][0]["partitions"][0]

    def states(self, broker: int) -> list[str]:
        return [directory["state"] for directory in self.site.broker(broker).status().get("log_dirs", [])]

    def copies(self, broker: int, topic: str) -> dict[str, Any]:
        """The broker's replica and future replica, by the letter of the directory."""
        results = self.ask(broker, "DescribeLogDirs", topics=[{"topic": topic, "partitions": [0]}])["results"]
        return {Path(result["log_dir"]).name: copy for result in results for each in result["topics"] for copy in each["partitions"]}

    def create(self, topics: dict[str, list[int]]) -> None:
        requests = [{"name": name, "num_partitions": -1, "replication_factor": -1,
                     "assignments": [{"partition_index": 0, "broker_ids": replicas}]} for name, replicas in topics.items()]
        equal(errors(self.ask(1, "CreateTopics", topics=requests, timeout_ms=1000 * DEADLINE_SECONDS)), set())
        wait(lambda: all(self.copies(broker, name) for name in topics for broker in topics[name]), "the new replicas are open")

    def start_move(self, broker: int, topics: list[str], letter: str) -> None:
        target = {"path": str(self.directory(broker, letter)), "topics": [{"name": topic, "partitions": [0]} for topic in topics]}
        equal(errors(self.ask(broker, "AlterReplicaLogDirs", dirs=[target])), set())

    def is_in(self, broker: int, topic: str, letter: str) -> bool:
        return {where: copy["is_future_key"] for where, copy in self.copies(broker, topic).items()} == {letter: False}

    def move(self, broker: int, topics: list[str], letter: str) -> None:
        self.start_move(broker, topics, letter)
        wait(lambda: all(self.is_in(broker, topic, letter) for topic in topics), f"broker {broker} has {topics} in {letter}")

    def wait_for_writes(self) -> None:
        """Until every producer has had another half second of its records acknowledged."""
        goals = {writer: writer.acked + self.records_per_second // 2 for writer in self.writers.values()}
        for writer, goal in goals.items():
            writer.flows(goal - writer.acked, DEADLINE_SECONDS)

    def wait_until_out_of_sync(self, broker: int, topics: Iterable[str]) -> None:
        wait(lambda: all(broker not in self.partition(topic)["isr_nodes"] for topic in topics), f"broker {broker} is dropped from {topics}")

    def wait_until_healthy(self) -> None:
        wait(lambda: all(self.states(broker) == ["online"] * 2 for broker in BROKERS), "all directories are online")
        wait(lambda: all(len(self.partition(topic)["isr_nodes"]) == 3 for topic in TOPICS), "all replicas are in sync")
        wait(lambda: all(self.site.broker(broker).page("/caught-up") for broker in BROKERS), "all brokers have caught up")

    def elect_preferred_leaders(self) -> None:
        def elected() -> bool:
            self.ask(2, "ElectLeaders", topic_partitions=[{"topic": topic, "partitions": [0]} for topic in TOPICS])
            return all(self.partition(topic)["leader_id"] == replicas[0] for topic, replicas in TOPICS.items())
        wait(elected, "the preferred replicas lead")

    def restart_by_the_runbook(self, broker: int, wipe: bool) -> None:
        host = self.site.broker(broker)
        self.site.synod("broker", "maintenance", broker, admin=True)
        host.stop(signal.SIGTERM)
        if wipe:
            for letter in "ab":
                shutil.rmtree(self.directory(broker, letter))
        host.start().wait_until(lambda: host.page("/caught-up"), "has caught up")
        self.site.synod("broker", "maintenance", broker, "--end", admin=True)

    def _start(self, settings: dict[str, object], coordinators: int) -> None:
        servers = self.site.start_ensemble(coordinators, {"tickTime": 2000})
        for broker in BROKERS:
            directories = ",".join(str(self.directory(broker, letter)) for letter in "ab")
            self.site.broker(broker).configure(servers, {"log.dirs": directories, **settings}).start()
        hosts = [self.site.broker(broker).wait_ready() for broker in BROKERS]
        wait(lambda: all(len(host.status().get("brokers", [])) == 3 for host in hosts), "the brokers know each other")
        wait(lambda: "log.dirs" in self.site.synod("get", "/synod/features", code=None).stdout, "several directories may be used")
        self.create(TOPICS)
        for broker in BROKERS:
            for letter in "ab":
                self.move(broker, [topic for topic in TOPICS if topic[0] == letter], letter)
        self.wait_until_healthy()
        self.elect_preferred_leaders()
        for topic in TOPICS:
            self.writers[topic] = Writer([BIN / "kafka_driver"], self.bootstrap, topic, 0, self.records_per_second)
        self.wait_for_writes()

    def _verify(self) -> None:
        """Reads from the preferred leaders, so also from the disk that had the fault."""
        self.wait_until_healthy()
        self.elect_preferred_leaders()
        self.wait_for_writes()
        for topic, writer in self.writers.items():
            writer.finish()
            equal((writer.failed, writer.acked), ([], writer.sent), f"failures and acknowledgements of {topic}")
            numbers = [int(value.split()[0]) for value in Kcat(self.bootstrap).values(topic)[0]]
            check(numbers == list(range(writer.sent)),
                  f"{topic} does not hold its {writer.sent} records in order: it has {len(numbers)}, {len(set(numbers))} of them distinct")
