"""kcat reads from the replica in its own rack (KIP-392), and from the leader when that replica has stopped."""
import json
import subprocess
import sys

from tests.harness.brokers import Brokers
from tests.harness.ensemble import Scratch, arguments
from tests.harness.kafka_requests import create_topics, produce
from tests.harness.kafka_wire import Connection
from tests.harness.report import Report, equal, eventually

SELECTOR = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
DEADLINE_SECONDS = 60


def consumers_read_in_their_rack(cluster):
    for broker, rack in ((1, "east"), (2, "west")):
        cluster.brokers, cluster.broker_settings = broker, {**SELECTOR, "broker.rack": rack}
        cluster.up()
    leader = Connection(int(cluster.broker_host(1).split(":")[1]))
    create_topics(leader, "t", replicas=(1, 2))
    eventually(lambda: len(leader.ask("Metadata")["topics"][0]["partitions"][0]["isr_nodes"]) == 2, "both are in sync", DEADLINE_SECONDS)
    equal(produce(leader, "t"), set())

    def source(rack):
        command = ["kcat", "-b", cluster.broker_host(1), "-C", "-t", "t", "-o", "beginning", "-c", "1", "-J", "-X", f"client.rack={rack}"]
        return json.loads(subprocess.run(command, capture_output=True, check=True, timeout=DEADLINE_SECONDS).stdout)["broker"]
    equal([source(rack) for rack in ("east", "west", "north")], [1, 2, 1])
    cluster.kill_broker(2, "TERM")
    equal(source("west"), 1)


def main():
    given = arguments(__doc__, 21200).parse_args()
    report, scratch = Report(given.only), Scratch("kafka-racks", given.data)
    cluster = Brokers(scratch.path, given.base_port)
    try:
        report.run("consumers_read_in_their_rack", consumers_read_in_their_rack, cluster)
    finally:
        cluster.down()
    scratch.end(report.failed)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
