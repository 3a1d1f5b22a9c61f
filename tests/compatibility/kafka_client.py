"""Single Kafka requests, encoded by kafka-python, or by kafka_wire if it lacks them. Its producer cannot resend a given batch."""
import socket

from kafka.protocol.admin import CreateTopicsRequest, DescribeConfigsRequest, DescribeGroupsRequest
from kafka.protocol.api import Request, Response
from kafka.protocol.commit import GroupCoordinatorRequest, OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest, OffsetResetStrategy
from kafka.protocol.parser import KafkaProtocol
from kafka.protocol.produce import ProduceRequest
from kafka.protocol.types import Int16, Int32, Int64, Schema, String
from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.memory_records import MemoryRecords

from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, check, equal, eventually
from tests.harness import kafka_wire

CODECS = {"none": 0, "gzip": 1, "snappy": 2, "lz4": 3, "zstd": 4}
# The protocol tells clients to ask again: the partition or group is being loaded, or has just moved.
LEADER_MOVED = (3, 5, 6)
COORDINATOR_MOVED = (14, 15, 16)
CONCURRENT_TRANSACTIONS = 51
GROUP_KEY, TRANSACTION_KEY = 0, 1


class InitProducerIdResponse(Response):
    API_KEY, API_VERSION = 22, 0
    SCHEMA = Schema(("throttle_time_ms", Int32), ("error_code", Int16), ("producer_id", Int64), ("producer_epoch", Int16))


class InitProducerIdRequest(Request):
    API_KEY, API_VERSION, RESPONSE_TYPE = 22, 0, InitProducerIdResponse
    SCHEMA = Schema(("transactional_id", String("utf-8")), ("transaction_timeout_ms", Int32))


def batch(records, codec="none", producer=-1, sequence=-1, epoch=0, transactional=False):
    """`records` are (timestamp, key, value, headers)."""
    builder = DefaultRecordBatchBuilder(2, CODECS[codec], transactional, producer, -1 if producer < 0 else epoch, sequence, 1 << 20)
    for offset, record in enumerate(records):
        builder.append(offset, *record)
    return bytes(builder.build())


def decode(data):
    """The records of whole batches, as JSON values."""
    found, batches = [], MemoryRecords(data)
    while batches.has_next():
        one = batches.next_batch()
        check(one.validate_crc(), "a batch has a wrong checksum")
        found += [{"offset": record.offset, "timestamp": record.timestamp, "timestamp_type": record.timestamp_type,
                   "codec": one.compression_type, "key": encoded(record.key), "value": encoded(record.value),
                   "headers": [[name, encoded(value)] for name, value in record.headers]} for record in one]
    return found


class Kafka:
    def __init__(self, cluster, bootstrap=1):
        self.cluster, self.bootstrap = cluster, bootstrap

    def send(self, broker, request):
        protocol = KafkaProtocol(client_id="compatibility", api_version=(2, 1))
        protocol.send_request(request)
        host, port = self.cluster.broker_host(broker).split(":")
        with socket.create_connection((host, int(port)), TIMEOUT) as connection:
            connection.sendall(protocol.send_bytes())
            while data := connection.recv(1 << 16):
                for _, response in protocol.receive_bytes(data):
                    return response
        raise ConnectionError(f"broker {broker} closed the connection without answering {type(request).__name__}")

    def _routed(self, find, request, result, moved):
        """Sends to the broker that `find` names. result(response) is a tuple that starts with the error code; returns the rest."""
        def ask():
            broker = find()
            answer = result(self.send(broker, request)) if broker > 0 else None
            return answer if answer and answer[0] not in moved else None
        error, *rest = eventually(ask, f"a broker takes {type(request).__name__}", TIMEOUT)
        equal(error, 0, f"error code of {type(request).__name__}")
        return rest

    def to_leader(self, topic, partition, request):
        def leader():
            return self.partitions(topic).get(partition, {"leader": -1})["leader"]
        return self._routed(leader, request, lambda response: response.topics[0][1][0][1:], LEADER_MOVED)

    def to_coordinator(self, group, request, result=lambda response: (response.error_code, response)):
        def coordinator():
            return self.send(self.bootstrap, GroupCoordinatorRequest[0](group)).coordinator_id
        return self._routed(coordinator, request, result, COORDINATOR_MOVED)

    def ask(self, broker, api, version, /, **values):
        """The response as a dict, whatever its error codes."""
        connection = kafka_wire.Connection(int(self.cluster.broker_host(broker).split(":")[1]))
        with connection.socket, connection.file:
            response = connection.ask(api, version, **values)
        check(response is not None, f"broker {broker} closed the connection without answering {api}")
        return response

    def ask_coordinator(self, kind, key, api, version, /, errors=frozenset(), **values):
        """The response of the coordinator of a group or a transactional id, which must have exactly these `errors`."""
        def ask():
            broker = self.ask(self.bootstrap, "FindCoordinator", 3, key=key, key_type=kind)["node_id"]
            response = self.ask(broker, api, version, **values) if broker > 0 else None
            return None if kafka_wire.errors(response) & {*COORDINATOR_MOVED, CONCURRENT_TRANSACTIONS} else response
        response = eventually(ask, f"the coordinator of {key} takes {api}", TIMEOUT)
        equal(kafka_wire.errors(response), errors, f"error codes of {api} for {key}")
        return response

    def change(self, api, version, /, **values):
        equal(kafka_wire.errors(self.ask(self.bootstrap, api, version, **values)), set(), f"error codes of {api}")

    def partitions(self, topic):
        listed = self.send(self.bootstrap, MetadataRequest[4]([topic], False)).topics[0][3]
        return {number: {"leader": leader, "replicas": replicas, "isr": isr} for _, number, leader, replicas, isr in listed}

    def topics(self):
        listed = self.send(self.bootstrap, MetadataRequest[4](None, False)).topics
        return sorted(name for _, name, is_internal, _ in listed if not is_internal)

    def create_topic(self, topic, replicas, settings):
        """`replicas` has a list of brokers per partition."""
        request = CreateTopicsRequest[1]([(topic, -1, -1, list(enumerate(replicas)), list(settings.items()))], TIMEOUT * 1000, False)
        equal(self.send(self.bootstrap, request).topic_errors[0][1:], (0, None), f"result of creating {topic}")

    def settings(self, topic):
        error, _, _, _, entries = self.send(self.bootstrap, DescribeConfigsRequest[0]([(2, topic, None)])).resources[0]
        equal(error, 0, f"error code of describing {topic}")
        return {name: value for name, value, *_ in entries}

    def new_producer(self):
        return self._routed(lambda: self.bootstrap, InitProducerIdRequest(None, 0), lambda r: (r.error_code, r.producer_id),
                            COORDINATOR_MOVED)[0]

    def produce(self, topic, partition, data, transactional_id=None):
        """Writes a batch with acks=all; returns (its offset, the broker's timestamp or -1)."""
        request = ProduceRequest[7](transactional_id, -1, TIMEOUT * 1000, [(topic, [(partition, data)])])
        return tuple(self.to_leader(topic, partition, request)[:2])

    def _fetch(self, topic, partition, offset):
        request = FetchRequest[10](-1, 0, 0, 1 << 24, 0, 0, -1, [(topic, [(partition, -1, offset, -1, 1 << 24)])], [])
        return self.to_leader(topic, partition, request)

    def high_watermark(self, topic, partition):
        return self._fetch(topic, partition, 0)[0]

    def first_offset(self, topic, partition):
        return self.to_leader(topic, partition, OffsetRequest[1](-1, [(topic, [(partition, OffsetResetStrategy.EARLIEST)])]))[1]

    def read(self, topic, partition, start=0):
        """All records from `start` to the high watermark."""
        records = []
        while True:
            offset = records[-1]["offset"] + 1 if records else start
            more = [record for record in decode(self._fetch(topic, partition, offset)[-1]) if record["offset"] >= offset]
            if not more:
                return records
            records += more

    def commit(self, group, topic, partition, offset, metadata="", generation=-1, member=""):
        request = OffsetCommitRequest[2](group, generation, member, -1, [(topic, [(partition, offset, metadata)])])
        self.to_coordinator(group, request, lambda response: response.topics[0][1][0][1:])

    def offsets(self, group):
        topics = self.to_coordinator(group, OffsetFetchRequest[2](group, None))[0].topics
        return {f"{topic}-{number}": [offset, metadata] for topic, partitions in topics for number, offset, metadata, _ in partitions}

    def group(self, group):
        _, state, kind, protocol, members = self.to_coordinator(group, DescribeGroupsRequest[0]([group]), lambda r: r.groups[0])
        return {"state": state, "type": kind, "protocol": protocol,
                "members": [[*member[:3], encoded(member[3]), encoded(member[4])] for member in members]}

    def wait_in_sync(self, topic):
        def in_sync():
            partitions = self.partitions(topic).values()
            return partitions and all(one["leader"] > 0 and sorted(one["isr"]) == sorted(one["replicas"]) for one in partitions)
        eventually(in_sync, f"all replicas of {topic} are in sync", TIMEOUT)
