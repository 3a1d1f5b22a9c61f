"""A transactional producer and a member of a KIP-848 group. Their state is JSON, so a later release can be asked to continue them."""
from dataclasses import dataclass, field

from tests.compatibility.kafka_client import GROUP_KEY, TRANSACTION_KEY, Kafka, batch

# Broker settings under which a member stays without heartbeats, and gets its assignment at once.
LASTING_MEMBERS = {"group.consumer.session.timeout.ms": 1_800_000, "group.consumer.max.session.timeout.ms": 1_800_000,
                   "group.consumer.assignment.interval.ms": 0}


def state_of(client):
    """The arguments that make the client again, after the first."""
    return {name: value for name, value in vars(client).items() if name != "kafka"}


@dataclass
class Producer:
    kafka: Kafka
    name: str
    id: int
    epoch: int
    sequences: dict = field(default_factory=dict)

    @classmethod
    def start(cls, kafka, name, timeout_ms):
        found = kafka.ask_coordinator(TRANSACTION_KEY, name, "InitProducerId", 4, transactional_id=name, transaction_timeout_ms=timeout_ms)
        return cls(kafka, name, found["producer_id"], found["producer_epoch"])

    def _identity(self):
        return {"transactional_id": self.name, "producer_id": self.id, "producer_epoch": self.epoch}

    def _ask(self, api, version, **values):
        return self.kafka.ask_coordinator(TRANSACTION_KEY, self.name, api, version, **self._identity(), **values)

    def send(self, topic, partition, text):
        self._ask("AddPartitionsToTxn", 3, topics=[{"name": topic, "partitions": [partition]}])
        sequence = self.sequences.get(f"{topic}-{partition}", 0)
        data = batch([(1, None, text.encode(), [])], producer=self.id, sequence=sequence, epoch=self.epoch, transactional=True)
        self.kafka.produce(topic, partition, data, self.name)
        self.sequences[f"{topic}-{partition}"] = sequence + 1

    def send_offset(self, group, topic, partition, offset):
        self._ask("AddOffsetsToTxn", 3, group_id=group)
        partitions = [{"partition_index": partition, "committed_offset": offset, "committed_metadata": self.name}]
        self.kafka.ask_coordinator(GROUP_KEY, group, "TxnOffsetCommit", 3, **self._identity(), group_id=group,
                                   topics=[{"name": topic, "partitions": partitions}])

    def end(self, commit, new_epoch=False, errors=frozenset()):
        """With `new_epoch` as in KIP-890."""
        ended = self._ask("EndTxn", 5 if new_epoch else 3, committed=commit, errors=errors)
        if new_epoch:
            self.id, self.epoch, self.sequences = ended["producer_id"], ended["producer_epoch"], {}

    def described(self):
        """What the coordinator says of the transactional id."""
        found = self.kafka.ask_coordinator(TRANSACTION_KEY, self.name, "DescribeTransactions", 0, transactional_ids=[self.name])
        return found["transaction_states"][0]


@dataclass
class Member:
    kafka: Kafka
    group: str
    id: str
    epoch: int = 0
    owned: dict = field(default_factory=dict)  # partitions by hexadecimal topic id

    def heartbeat(self, **values):
        """Acknowledges the last assignment, and takes the next. Returns the response."""
        owned = [{"topic_id": bytes.fromhex(topic), "partitions": partitions} for topic, partitions in self.owned.items()]
        response = self.kafka.ask_coordinator(GROUP_KEY, self.group, "ConsumerGroupHeartbeat", 1, group_id=self.group, member_id=self.id,
                                              member_epoch=self.epoch, topic_partitions=owned, **values)
        self.epoch = response["member_epoch"]
        if response["assignment"] is not None:
            self.owned = {one["topic_id"].hex(): sorted(one["partitions"]) for one in response["assignment"]["topic_partitions"]}
        return response

    def join(self, **values):
        return self.heartbeat(rebalance_timeout_ms=1_800_000, **values)
