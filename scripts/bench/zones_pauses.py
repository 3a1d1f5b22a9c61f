"""The pauses of `scripts/bench.sh zones`: how long steady clients go unserved when packets are dropped and no connection is closed."""
import math
import random
import subprocess
import threading
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from kit import APACHE_KAFKA
from machine import BenchError
from zones_clients import TOPIC, VALUE, Request, create_topic, persistent_writer, rdkafka, rdkafka_settings
from zones_latency import Figures
from zones_network import BROKERS, CLIENT, ENSEMBLE, HOSTS, Network
from zones_servers import BOOTSTRAP, SHORT_LIVED_JAVA, leader_first, start_brokers, start_ensemble

WRITE_INTERVAL, RECORD_INTERVAL = 0.02, 0.1
# A pause may begin only when a session expires, and another may follow it.
SHORTEST_WATCH_SECONDS, STEADY_SECONDS = 20, 4
# The settings with which a client gives up on a silent broker sooner. More frequent refreshes of the metadata do not help.
TUNED = {
    "Java": {"request.timeout.ms": 3000, "socket.connection.setup.timeout.ms": 1000, "socket.connection.setup.timeout.max.ms": 1000},
    "librdkafka": {"socket.timeout.ms": 3000, "socket.connection.setup.timeout.ms": 1000},
}


class Timeline:
    """When each client was served. Each has a thread, which runs until the process ends."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._served: dict[str, list[float]] = {}
        self._errors: list[Exception] = []

    def follow(self, titles: Iterable[str], events: Iterable[str]) -> None:
        """`events` yields the title of a client whenever it is served."""
        def record() -> None:
            try:
                for title in events:
                    self._served[title].append(time.monotonic())
            except Exception as error:
                self._errors.append(error)

        self._served.update({title: [] for title in titles})
        threading.Thread(target=record, daemon=True).start()

    def _all_served(self) -> bool:
        if self._errors:
            raise BenchError(f"a client failed: {self._errors[0]!r}")
        return all(len(times) >= 10 for times in self._served.values())

    def _gaps(self, title: str, since: float, now: float) -> list[float]:
        times = [since, *(each for each in self._served[title] if since < each < now), now]
        return [later - earlier for earlier, later in zip(times, times[1:], strict=False)]

    def pauses(self, fault: Callable[[], object], titles: Sequence[str], limit: float) -> Figures:
        """The longest pause of each of these clients, in seconds. It is infinite if it exceeds `limit`, or if pauses keep coming."""
        self._network.wait(self._all_served, "all clients are served")
        time.sleep(random.uniform(1, 3))  # the fault must not keep step with a timer
        began = time.monotonic()
        fault()
        time.sleep(SHORTEST_WATCH_SECONDS)
        while True:
            self._network.check()
            self._all_served()
            now = time.monotonic()
            longest = {title: max(self._gaps(title, began, now)) for title in titles}
            steady = {title for title in titles if max(self._gaps(title, now - STEADY_SECONDS, now)) < 1}
            if all(title in steady or longest[title] > limit for title in titles) or now > began + 2 * limit:
                return {title: pause if title in steady and pause <= limit else math.inf for title, pause in longest.items()}
            time.sleep(0.5)


def _writes(title: str, write: Request) -> Iterator[str]:
    while True:
        write()
        yield title
        time.sleep(WRITE_INTERVAL)


def ensemble_leader_silent(network: Network, system: str, options: Namespace, _run: int) -> Figures:
    start_ensemble(network, system)
    leader, follower, other = leader_first(network, system)
    clients = {"ensemble's leader silent: writer at a follower": (follower, other, leader),
               "ensemble's leader silent: writer at that leader": (leader, follower, other)}
    timeline = Timeline(network)
    for title, hosts in clients.items():
        timeline.follow([title], _writes(title, persistent_writer(system, hosts)))
    return timeline.pauses(lambda: network.cut(leader), list(clients), options.limit)


@dataclass(frozen=True)
class Client:
    library: str
    role: str
    tuned: bool = False

    @property
    def title(self) -> str:
        return f"{self.library} {self.role}" + (", tuned" if self.tuned else "")

    @property
    def settings(self) -> dict[str, int]:
        return TUNED[self.library] if self.tuned else {}


ALL_CLIENTS = tuple(Client(library, role, tuned) for tuned in (False, True) for library in TUNED for role in ("producer", "consumer"))
PRODUCERS = tuple(Client(library, "producer") for library in TUNED)


def _rdkafka_produces(client: Client) -> Iterator[str]:
    producer = rdkafka().Producer(rdkafka_settings(client.settings))
    errors: list[object] = []
    while True:
        producer.produce(TOPIC, VALUE, partition=0, on_delivery=lambda error, _: errors.append(error))
        time.sleep(RECORD_INTERVAL)
        producer.poll(0)
        if None in errors:
            yield client.title
        errors.clear()


def _rdkafka_consumes(client: Client) -> Iterator[str]:
    kafka = rdkafka()
    consumer = kafka.Consumer(rdkafka_settings({"group.id": "unused", "enable.auto.commit": False, **client.settings}))
    consumer.assign([kafka.TopicPartition(TOPIC, 0, 0)])
    while True:
        if any(not message.error() for message in consumer.consume(1000, RECORD_INTERVAL)):
            yield client.title


def _follow_java(network: Network, timeline: Timeline, clients: Sequence[Client]) -> None:
    arguments = [" ".join([client.role, f"bootstrap.servers={BOOTSTRAP}", *(f"{key}={value}" for key, value in client.settings.items())])
                 for client in clients]
    command = [*SHORT_LIVED_JAVA, "-Xmx256m", "-cp", APACHE_KAFKA.server_class_path(), "synod.bench.SteadyClients", TOPIC, *arguments]
    lines = network.start(CLIENT, command, stdout=subprocess.PIPE, text=True).stdout
    timeline.follow([client.title for client in clients], (clients[int(line)].title for line in lines if line.strip().isdigit()))


@dataclass(frozen=True)
class BrokerFault:
    """A fault of one partition with three replicas. A consumer cannot resume before the fastest of the producers."""
    title: str
    cut: Callable[[Network, int, int], None]  # of the partition's leader and one of its followers
    clients: Sequence[Client]

    def __call__(self, network: Network, system: str, options: Namespace, run: int) -> Figures:
        # The brokers take turns, because one of them may also be the controller.
        replicas = [BROKERS[(run + i) % len(BROKERS)] for i in range(len(BROKERS))]
        start_brokers(network, system)
        create_topic(network, [replicas])
        timeline = Timeline(network)
        _follow_java(network, timeline, [client for client in self.clients if client.library == "Java"])
        for client in self.clients:
            if client.library == "librdkafka":
                timeline.follow([client.title], (_rdkafka_produces if client.role == "producer" else _rdkafka_consumes)(client))
        pauses = timeline.pauses(lambda: self.cut(network, *replicas[:2]), [client.title for client in self.clients], options.limit)
        return {f"{self.title}: {client}": pause for client, pause in pauses.items()}


BROKER_FAULTS = {
    "follower-silent": BrokerFault("follower silent", lambda network, _, follower: network.cut(follower, HOSTS), PRODUCERS),
    "pair-cut": BrokerFault("leader cut from one follower", lambda network, leader, follower: network.cut(leader, [follower]), PRODUCERS),
    "brokers-cut": BrokerFault("leader cut from all brokers", lambda network, leader, _: network.cut(leader, BROKERS), PRODUCERS),
    "ensemble-cut": BrokerFault("leader cut from the ensemble", lambda network, leader, _: network.cut(leader, ENSEMBLE),
                                (*PRODUCERS, Client("librdkafka", "consumer"))),
    "leader-silent": BrokerFault("leader silent", lambda network, leader, _: network.cut(leader, HOSTS), ALL_CLIENTS),
}
