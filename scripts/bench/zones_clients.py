"""The clients of `scripts/bench.sh zones`. Each request is a function that returns when it has been answered."""
import importlib
import itertools
import socket
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from kit import COORDINATOR_CLIENTS, WIRE
from machine import BenchError
from zones_network import BROKERS, Network, addresses, ip
from zones_servers import BOOTSTRAP, CLIENT_PORT

Request = Callable[[], object]

KEY, TOPIC, VALUE = "/zones", "zones", bytes(100)
ANSWER_SECONDS = 60
ETCD_RETRY_SECONDS = 1


class ZnodeSession:
    """One session at one server, without a library's threads."""
    password = ""  # of a coordinator_clients.Caller, which this stands in for

    def __init__(self, host: int) -> None:
        self._host = host
        self._session = COORDINATOR_CLIENTS.ZooKeeper(CLIENT_PORT, self)
        self._session.create(KEY)

    def connect(self, port: int, seconds: float) -> socket.socket:
        connection = socket.create_connection((ip(self._host), port), seconds)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def _call(self, *requests: tuple[int, bytes]) -> None:
        self._session.send_together(*requests)
        for _ in requests:
            if (error := self._session.receive()[0]) != "Ok":
                raise BenchError(f"a request to {ip(self._host)} failed: {error}")

    def write(self) -> None:
        self._call((WIRE.SET_DATA, WIRE.string(KEY) + WIRE.buffer(VALUE) + WIRE.integer(-1)))

    def read(self) -> None:
        self._call((WIRE.SYNC, WIRE.string(KEY)), (WIRE.GET_DATA, WIRE.string(KEY) + WIRE.boolean(False)))


class EtcdSession:
    """One connection to one member."""

    def __init__(self, host: int) -> None:
        channel = importlib.import_module("grpc").insecure_channel(f"{ip(host)}:{CLIENT_PORT}", [("grpc.use_local_subchannel_pool", 1)])
        self._put, self._range = (channel.unary_unary(f"/etcdserverpb.KV/{method}") for method in ("Put", "Range"))
        self._channel = channel
        self.write()

    @staticmethod
    def _message(*fields: bytes) -> bytes:
        """Protobuf's encoding of the fields 1, 2 and so on, each shorter than 128 bytes."""
        return b"".join(bytes([number << 3 | 2, len(field)]) + field for number, field in enumerate(fields, 1))

    def write(self, seconds: float = ANSWER_SECONDS) -> None:
        self._put(self._message(KEY.encode(), VALUE), seconds)

    def read(self) -> None:
        self._range(self._message(KEY.encode()), ANSWER_SECONDS)


def persistent_writer(system: str, hosts: Sequence[int]) -> Request:
    """It starts at the first host, and repeats a write until a server takes it. It is kazoo with its defaults, except for etcd."""
    if system == "etcd":
        sessions = deque(map(EtcdSession, hosts))
        failure = importlib.import_module("grpc").RpcError

        def attempt() -> None:
            try:
                sessions[0].write(ETCD_RETRY_SECONDS)
            except failure:
                sessions.rotate(-1)
                raise
    else:
        client = importlib.import_module("kazoo.client").KazooClient(addresses(hosts, CLIENT_PORT), randomize_hosts=False)
        failure = importlib.import_module("kazoo.exceptions").KazooException
        client.start()
        client.ensure_path(KEY)

        def attempt() -> None:
            client.set(KEY, VALUE)

    def write() -> None:
        while True:
            try:
                return attempt()
            except failure:
                time.sleep(0.01)

    return write


def rdkafka() -> Any:
    """Confluent's binding of librdkafka, which can be imported only after zones_servers.fetch_kafka."""
    importlib.import_module("confluent_kafka.admin")
    return importlib.import_module("confluent_kafka")


def rdkafka_settings(more: dict[str, Any]) -> dict[str, Any]:
    return {"bootstrap.servers": BOOTSTRAP, "log_level": 0, **more}


def create_topic(network: Network, replicas: Sequence[Sequence[int]]) -> None:
    """Waits for the brokers first. `replicas` has those of each partition, with the leader first."""
    kafka = rdkafka()
    admin = kafka.admin.AdminClient(rdkafka_settings({}))
    network.wait(lambda: len(admin.list_topics(timeout=2).brokers) == len(BROKERS), "all brokers serve", kafka.KafkaException)
    topic = kafka.admin.NewTopic(TOPIC, len(replicas), replica_assignment=[list(each) for each in replicas])
    admin.create_topics([topic])[TOPIC].result()
    network.wait(lambda: in_sync_replicas() == [list(each) for each in replicas], "all replicas are in sync", kafka.KafkaException)


def in_sync_replicas() -> list[list[int]]:
    """Of each partition, the leader and then its followers in the order of the assignment."""
    partitions = rdkafka().admin.AdminClient(rdkafka_settings({})).list_topics(TOPIC, 5).topics[TOPIC].partitions
    return [[each.leader, *(replica for replica in each.replicas if replica in each.isrs and replica != each.leader)]
            for _, each in sorted(partitions.items())]


def producer(partition: int) -> Request:
    client = rdkafka().Producer(rdkafka_settings({"acks": "all", "linger.ms": 0, "socket.nagle.disable": True}))

    def produce() -> None:
        errors: list[object] = []
        client.produce(TOPIC, VALUE, partition=partition, on_delivery=lambda error, _: errors.append(error))
        while not errors:
            client.poll(1)
        if errors[0]:
            raise BenchError(f"a produce failed: {errors[0]}")

    return produce


def committer(network: Network, group: str) -> Request:
    kafka, offsets = rdkafka(), itertools.count()
    client = kafka.Consumer(rdkafka_settings({"group.id": group, "enable.auto.commit": False, "socket.nagle.disable": True}))

    def commit() -> object:
        return client.commit(offsets=[kafka.TopicPartition(TOPIC, 0, next(offsets))], asynchronous=False)

    network.wait(commit, f"{group} has a coordinator", kafka.KafkaException)
    return commit
