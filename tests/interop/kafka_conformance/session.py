"""Runs the scenarios against one broker, and reduces its replies to what two brokers must agree on."""
from kafka.record.default_records import DefaultRecordBatchBuilder

from tests.harness.kafka_requests import creation, filter_of
from tests.harness.kafka_wire import APIS, Connection, errors
from tests.harness.report import equal, eventually

UNKNOWN_ID, TIME = b"?" * 16, 1_700_000_000_000
SOFTWARE = {"client_software_name": "comparison", "client_software_version": "1"}
# Kafka's controller answers these before its broker knows of the change.
CHANGES = {"CreateTopics", "DeleteTopics", "CreatePartitions", "AlterConfigs", "IncrementalAlterConfigs", "CreateAcls", "DeleteAcls",
           "AlterClientQuotas", "AlterUserScramCredentials"}
PROSE = {"error_message", "batch_index_error_message", "acknowledge_error_message", "documentation"}
# Values that each broker chooses. Only whether they are set is compared.
CHOSEN = {"port", "cluster_id", "log_dir", "total_bytes", "usable_bytes", "finalized_features_epoch", "transaction_start_time_ms",
          "producer_id", "member_id", "leader"}
# The fields that identify an entry of a list, whose order is then not compared.
KEYS = ("api_key", "name", "topic", "topic_id", "partition_index", "partition", "partition_id", "index", "group_id", "resource_name",
        "key", "user", "transactional_id")


def covers(*apis):
    """The scenario runs once for each version of each of these APIs. Its other requests have their newest version."""
    def register(scenario):
        scenario.apis = apis
        return scenario
    return register


def batch(count=1, producer=(-1, -1, -1), transactional=False, builder=DefaultRecordBatchBuilder):
    records = builder(2, 0, transactional, *producer, 1 << 20)
    for i in range(count):
        records.append(i, TIME + i, b"key", b"value", [])
    return bytes(records.build())


def announced(port):
    """{API: versions}, of those that the codec knows."""
    rows = {row["api_key"]: row for row in Connection(port).ask("ApiVersions", 0)["api_keys"]}
    return {name: range(max(api.first, rows[api.key]["min_version"]), rows[api.key]["max_version"] + 1)
            for name, api in APIS.items() if api.key in rows}


class Session:
    """One run of a scenario. `name` is its own, for topics, groups and users. `replies` is {case: {path: value}}."""

    def __init__(self, port, name, api, version):
        self.connection, self.name, self.api, self.version = Connection(port), name, api, version
        self.replies, self._aliases, self._barriers = {}, {bytes(16): "no id", UNKNOWN_ID: "unknown id"}, 0

    def version_of(self, api):
        return self.version if api == self.api else APIS[api].last

    def ask(self, api, case, default_version=None, /, **request):
        """The reply is kept if this run is about its API and the case has a name."""
        reply = self.connection.ask(api, self.version if api == self.api else default_version, **request)
        if api == self.api and case:
            self.replies[case] = dict(self._flatten("", "", reply))
        if api in CHANGES:
            self._await_metadata()
        return reply

    def note(self, case, **values):
        """Keeps values that the scenario has taken from replies."""
        self.replies[case] = dict(self._flatten("", "", values))

    def topic(self, partitions=2):
        """Creates the topic, and returns the fields that name it in old and new versions."""
        reply = self.connection.ask("CreateTopics", topics=[{"name": self.name, "num_partitions": partitions, "replication_factor": 1,
                                                             "configs": [{"name": "retention.ms", "value": "-1"}]}])
        equal(errors(reply), set(), f"creating {self.name}")
        self._await_metadata()
        self._aliases[reply["topics"][0]["topic_id"]] = "own id"
        return {"name": self.name, "topic_id": reply["topics"][0]["topic_id"]}

    def produce(self, case, topic, records, index=0, default_version=None, **more):
        return self.ask("Produce", case, default_version, **{"acks": -1, "timeout_ms": 30000, **more},
                        topic_data=[{**topic, "partition_data": [{"index": index, "records": records}]}])

    def _await_metadata(self):
        """Changes arrive in order, so all earlier ones are there when a new ACL is."""
        self._barriers += 1
        acl = f"Allow barrier Read Group barrier-{self.name}-{self._barriers}"
        self.connection.ask("CreateAcls", creations=[creation(acl)])
        eventually(lambda: self.connection.ask("DescribeAcls", **filter_of(acl))["resources"], "the broker has the change", 60)

    def _plain(self, field, value):
        if field in CHOSEN and value not in (None, "", -1):
            return "set"
        if field == "session_id" and value:
            return "set"
        if field == "topic_id":
            return self._aliases.get(value, "another id")
        return value.replace(self.name, "own") if isinstance(value, str) else value

    def _flatten(self, path, field, value):
        if isinstance(value, dict):
            yield path, "present"
            for name, inner in value.items():
                if name not in PROSE:
                    yield from self._flatten(f"{path}/{name}", name, inner)
        elif isinstance(value, list) and all(isinstance(entry, dict) for entry in value):
            seen = []
            for entry in value:
                key = next((self._plain(name, entry[name]) for name in KEYS if entry.get(name) is not None), "-")
                yield from self._flatten(f"{path}/{key}{'+' * seen.count(key)}", field, entry)
                seen.append(key)
        else:
            yield path, [self._plain(field, each) for each in value] if isinstance(value, list) else self._plain(field, value)


def record(port, modules, versions):
    """{(API, version, case): {path: value}}"""
    client = Connection(port)

    def coordinators_are_ready():
        client.ask("FindCoordinator", 3, key="first")
        client.ask("FindCoordinator", 3, key="first", key_type=1)
        return not errors([client.ask("OffsetFetch", 7, group_id="first"), client.ask("ListTransactions"),
                           client.ask("InitProducerId", transactional_id="first", transaction_timeout_ms=1000)])
    eventually(coordinators_are_ready, "the coordinators have loaded", 120)
    replies = {}
    for scenario in (each for module in modules for each in vars(module).values()):
        for api in getattr(scenario, "apis", ()):
            for version in versions[api]:
                session = Session(port, f"{scenario.__name__}-{api}-{version}", api, version)
                scenario(session)
                replies.update({(api, version, case): reply for case, reply in session.replies.items()})
    return replies
