"""Creates many topics, records and groups at a Synod site, and reads the groups' offsets, in few requests."""
import contextlib

from tests.harness.kafka_sites import PATIENCE, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.report import equal


class Bulk(contextlib.AbstractContextManager):
    def __init__(self, site):
        self.brokers = {i: Connection(int(site.broker_host(i).split(":")[1]), seconds=PATIENCE) for i in site.broker_ids()}

    def __exit__(self, *_):
        for connection in self.brokers.values():
            connection.close()

    def create(self, topics, partitions, replicas=1):
        wanted = [{"name": name, "num_partitions": partitions, "replication_factor": replicas} for name in topics]
        for start in range(0, len(wanted), 200):
            equal(errors(self.brokers[1].ask("CreateTopics", topics=wanted[start:start + 200])), set())
        for connection in self.brokers.values():
            wait(lambda to=connection: not errors(to.ask("Metadata", 9, topics=[{"name": name} for name in topics])), "all have leaders")

    def produce(self, topics, records):
        """Appends the batch `records` to every partition."""
        for topic in self.brokers[1].ask("Metadata", 9, topics=[{"name": name} for name in topics])["topics"]:
            for partition in topic["partitions"]:
                data = [{"name": topic["name"], "partition_data": [{"index": partition["partition_index"], "records": records}]}]
                equal(errors(self.brokers[partition["leader_id"]].ask("Produce", 9, acks=-1, timeout_ms=60000, topic_data=data)), set())

    def coordinators(self, groups):
        def find():
            found = self.brokers[1].ask("FindCoordinator", 4, coordinator_keys=list(groups))
            return not errors(found) and {each["key"]: self.brokers[each["node_id"]] for each in found["coordinators"]}
        return wait(find, "all groups have coordinators")

    def commit(self, offsets):
        """`offsets` is {group: {(topic, partition): offset}}."""
        for group, coordinator in self.coordinators(offsets).items():
            topics = {}
            for (topic, partition), offset in offsets[group].items():
                topics.setdefault(topic, []).append({"partition_index": partition, "committed_offset": offset})
            listed = [{"name": name, "partitions": partitions} for name, partitions in topics.items()]
            equal(errors(coordinator.ask("OffsetCommit", 8, group_id=group, topics=listed)), set())

    def committed(self, groups):
        """In the form that `commit` takes."""
        by_coordinator, offsets = {}, {}
        for group, coordinator in self.coordinators(groups).items():
            by_coordinator.setdefault(coordinator, []).append({"group_id": group})
        for coordinator, asked in by_coordinator.items():
            for group in coordinator.ask("OffsetFetch", 8, groups=asked)["groups"]:
                offsets[group["group_id"]] = {(topic["name"], each["partition_index"]): each["committed_offset"]
                                              for topic in group["topics"] for each in topic["partitions"]}
        return offsets
