"""A proxy on loopback that makes a broker look like one of Kafka 2.4, and counts the round trips of `synod`."""
import contextlib
import select
import socket
import struct
import threading

from tests.harness.kafka_wire import APIS, Codec, decode, sized
from tests.harness.servers import connect, read_frame

# The newest version of each request. tests/migration/link_sources_check.py compares it with the real release.
KAFKA_2_4 = {
    "Produce": 8, "Fetch": 11, "ListOffsets": 5, "Metadata": 9, "OffsetCommit": 8, "OffsetFetch": 6, "FindCoordinator": 3, "JoinGroup": 6,
    "Heartbeat": 4, "LeaveGroup": 4, "SyncGroup": 4, "DescribeGroups": 5, "ListGroups": 3, "SaslHandshake": 1, "ApiVersions": 3,
    "CreateTopics": 5, "DeleteTopics": 4, "DeleteRecords": 1, "InitProducerId": 2, "OffsetForLeaderEpoch": 3, "AddPartitionsToTxn": 1,
    "AddOffsetsToTxn": 1, "EndTxn": 1, "WriteTxnMarkers": 0, "TxnOffsetCommit": 2, "DescribeAcls": 1, "CreateAcls": 1, "DeleteAcls": 1,
    "DescribeConfigs": 2, "AlterConfigs": 1, "AlterReplicaLogDirs": 1, "DescribeLogDirs": 1, "SaslAuthenticate": 1, "CreatePartitions": 1,
    "DescribeDelegationToken": 1, "DeleteGroups": 2, "ElectLeaders": 2, "IncrementalAlterConfigs": 1, "AlterPartitionReassignments": 0,
    "ListPartitionReassignments": 0, "OffsetDelete": 0}
NAMES = {api.key: api.name for api in APIS.values()}
# Requests that follow each other this closely, with no response between them, share a round trip.
PIPELINED_SECONDS = 0.005


class OldKafkaProxy(contextlib.AbstractContextManager):
    """Like Kafka, it closes a connection that sends an unlisted version. `unlisted` has those, as (client id, request, version)."""

    def __init__(self, target_port):
        self.unlisted, self.round_trips, self._target = set(), 0, target_port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with contextlib.suppress(OSError), client, connect(self._target) as server, server.makefile("rb") as responses:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while requests := _read_pipelined(client):
                self.round_trips += _header_of(requests[0])[0] == "synod"
                for request in requests:
                    _, name, version = header = _header_of(request)
                    if version > KAFKA_2_4.get(name, -1):
                        self.unlisted.add(header)
                        return
                    server.sendall(sized(request))
                    if (response := read_frame(responses)) is None:
                        return
                    client.sendall(sized(_aged(response, version) if name == "ApiVersions" else response))


def _read_pipelined(client):
    requests = []
    while not requests or select.select([client], [], [], PIPELINED_SECONDS)[0]:
        if len(size := client.recv(4, socket.MSG_WAITALL)) < 4:
            break
        requests.append(client.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL))
    return requests


def _header_of(request):
    key, version, _, length = struct.unpack_from(">hhih", request)
    return request[10:10 + max(length, 0)].decode(), NAMES.get(key, key), version


def _aged(response, version):
    """An ApiVersions response without what Kafka 2.4 lacks."""
    keys = [{**each, "max_version": min(each["max_version"], KAFKA_2_4[NAMES[each["api_key"]]])}
            for each in decode("ApiVersions", version, response)["api_keys"] if NAMES.get(each["api_key"]) in KAFKA_2_4]
    api = APIS["ApiVersions"]
    return response[:4] + Codec(api, version).write(api.messages["Response"], {"api_keys": keys})
