"""The clients that keep a cluster busy during a rolling upgrade.

Each has `progress` (operations acknowledged so far), `stop()`, and `verify()`, which compares the cluster with what was acknowledged.
"""
import base64
import subprocess
import threading
from collections import Counter

import grpc
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

from tests.compatibility.grpc_client import Server, Session, node_data, succeeded
from tests.compatibility.harness import TIMEOUT, check, equal, eventually
from tests.compatibility.kafka_client import Kafka

PACE_SECONDS = 0.005
SESSION_SECONDS = 30
TOPIC, PARTITIONS, GROUP = "upgrade", 3, "upgrade-readers"


class Worker:
    """Calls step() on a thread until it is stopped."""

    def __init__(self):
        self._stopping, self._error = threading.Event(), None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        try:
            while not self._stopping.wait(PACE_SECONDS):
                self.step()
        except Exception as error:
            self._error = error

    def raise_if_failed(self):
        if self._error:
            raise AssertionError(f"{self.name} failed: {self._error!r}") from self._error

    def stop(self):
        self._stopping.set()
        self._thread.join(TIMEOUT)
        check(not self._thread.is_alive(), f"{self.name} is still waiting for an answer after {TIMEOUT} s")
        self.raise_if_failed()


def check_ephemeral(release, cluster, root, session_id):
    """The writer's ephemeral node has survived on every server."""
    for server in cluster.ids():
        with Server(release, cluster.grpc_host(server)) as connection:
            reply, = connection.do(multi_read={"operations": [{"get_data": {"path": f"{root}/alive"}}]})["reads"]
        check("error" not in reply, f"server {server} has lost the ephemeral node {root}/alive: {reply}")
        equal(int(reply["stat"]["ephemeral_owner"]), int(session_id), f"owner of {root}/alive")


def stored_numbers(release, cluster, server, root):
    """The numbers in the sequential children of `root`, in order."""
    with Server(release, cluster.grpc_host(server)) as connection:
        names = sorted(name for name in connection.do(get_children={"path": root})["children"] if name.startswith("n-"))
        return [int(base64.b64decode(connection.do(get_data={"path": f"{root}/{name}"})["data"]["value"])) for name in names]


class ZooKeeperWriter(Worker):
    """A write whose connection broke may or may not have been applied, and is not repeated."""
    name, root = "the ZooKeeper writer", "/upgrade-zookeeper"

    def __init__(self, release, cluster):
        self.release, self.cluster, self.acknowledged, self.unknown = release, cluster, [], set()
        self.client = KazooClient(cluster.hosts(), timeout=SESSION_SECONDS)
        self.client.start(TIMEOUT)
        self.session_id = self.client.client_id[0]
        self.client.create(f"{self.root}/alive", ephemeral=True, makepath=True)
        super().__init__()

    @property
    def progress(self):
        return len(self.acknowledged)

    def step(self):
        number = len(self.acknowledged) + len(self.unknown)
        try:
            self.client.create(f"{self.root}/n-", b"%d" % number, sequence=True)
            self.acknowledged.append(number)
        except ConnectionLoss:
            self.unknown.add(number)

    def verify(self):
        check_ephemeral(self.release, self.cluster, self.root, self.session_id)
        for server in self.cluster.ids():
            numbers = stored_numbers(self.release, self.cluster, server, self.root)
            equal([number for number, count in Counter(numbers).items() if count > 1], [], f"writes that server {server} has twice")
            equal([number for number in numbers if number not in self.unknown], self.acknowledged, f"writes on server {server}")

    def close(self):
        self.client.stop()


class GrpcWriter(Worker):
    """Resends an unanswered write to the next server under the same sequence number, so each is applied exactly once."""
    name, root = "the gRPC writer", "/upgrade-grpc"

    def __init__(self, release, cluster):
        self.release, self.cluster, self.progress, self.sequence = release, cluster, 0, 1
        self.servers = [Server(release, cluster.grpc_host(server)) for server in cluster.ids()]
        self.session, self.identity = None, {}
        self._write(create={"path": self.root})
        self._write(create={"path": f"{self.root}/alive", "mode": "EPHEMERAL"})
        super().__init__()

    def _write(self, **operation):
        def attempt():
            try:
                if not self.session:
                    self.session = Session(self.servers[0], timeout=None, timeout_ms=SESSION_SECONDS * 1000, **self.identity)
                    self.identity = {name: self.session.connected[name] for name in ("session_id", "password")}
                return self.session.write(self.sequence, self.sequence, **operation)
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    raise
            except ConnectionError:
                pass
            self.close()
            self.servers.append(self.servers.pop(0))
            return None
        succeeded(eventually(attempt, f"a server answers write {self.sequence}", TIMEOUT))
        self.sequence += 1

    def step(self):
        self._write(create={"path": f"{self.root}/n-", **node_data(b"%d" % self.progress), "mode": "PERSISTENT_SEQUENTIAL"})
        self.progress += 1

    def verify(self):
        # An idle session of this client does not ping, so it is verified first. It may expire while the numbers are read.
        check_ephemeral(self.release, self.cluster, self.root, self.identity["session_id"])
        for server in self.cluster.ids():
            numbers = stored_numbers(self.release, self.cluster, server, self.root)
            equal(numbers, list(range(self.progress)), f"writes on server {server}")

    def close(self):
        if self.session:
            self.session.__exit__()
        self.session = None


class Pipeline(Worker):
    """`synod produce` (idempotent, acks=all) and `synod consume --group`, both of the old release."""
    name = "the producer and the consumer group"

    def __init__(self, cluster, cli, directory):
        self.kafka, self.sent, self.output = Kafka(cluster), 0, directory / "consumed"
        self.kafka.create_topic(TOPIC, [[1, 2, 3], [2, 3, 1], [3, 1, 2]], {"segment.bytes": "65536"})
        self.kafka.wait_in_sync(TOPIC)
        command = [cli, "--brokers", cluster.bootstrap(), "--timeout", f"{TIMEOUT}s"]
        self.producer = subprocess.Popen([*command, "produce", TOPIC, "-K", ":"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                         bufsize=0)
        with self.output.open("w") as output:
            self.consumer = subprocess.Popen([*command, "consume", TOPIC, "--group", GROUP], stdin=subprocess.DEVNULL, stdout=output)
        super().__init__()

    def _consumed(self):
        return [int(line) for line in self.output.read_text().split("\n")[:-1]]

    @property
    def progress(self):
        return len(set(self._consumed()))

    def step(self):
        check(self.consumer.poll() is None, f"synod consume exited with {self.consumer.returncode}")
        self.producer.stdin.write(b"%d:%d\n" % (self.sent, self.sent))
        self.sent += 1

    def verify(self):
        self.producer.stdin.close()
        equal(self.producer.wait(2 * TIMEOUT), 0, "exit code of synod produce, which is 0 if every record was acknowledged")
        partitions = [[int(base64.b64decode(record["value"])) for record in self.kafka.read(TOPIC, number)] for number in range(PARTITIONS)]
        equal(sorted(sum(partitions, [])), list(range(self.sent)), "records in the topic")
        check(all(numbers == sorted(numbers) for numbers in partitions), "the records of a partition are out of order")
        eventually(lambda: self.progress == self.sent, "the group has consumed every record", TIMEOUT)
        self.consumer.terminate()
        self.consumer.wait(TIMEOUT)
        equal(sorted(self._consumed()), list(range(self.sent)), "records consumed")
        equal({name: offset for name, (offset, _) in self.kafka.offsets(GROUP).items()},
              {f"{TOPIC}-{number}": len(numbers) for number, numbers in enumerate(partitions)}, "committed offsets")

    def close(self):
        for process in (self.producer, self.consumer):
            process.kill()
            process.wait()
