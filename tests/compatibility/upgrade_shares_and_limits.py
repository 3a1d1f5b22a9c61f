"""What the old release stores before a rolling upgrade from 0.5 on, and the new one must have afterwards: a share group and a limit."""
import json

from tests.compatibility.cases import share_group
from tests.compatibility.harness import equal, program, run
from tests.compatibility.kafka_client import Kafka
from tests.harness import kafka_wire
from tests.harness.kafka_requests import ACCEPT, share_request

SINCE = (0, 5)
# A limit on ephemeral znodes would raise the state-machine version.
TENANT, WATCHES = "sasl:solr", 1000


def _limit(cluster, *words):
    token = cluster.server_data(1) / "synod-admin.token"
    return run(program("synod"), "--servers", cluster.host(1), "--auth-file", token, "--json", "limit", *words)


def write(cluster):
    """Returns what check_share_group() expects."""
    _limit(cluster, "set", TENANT, "--watches", WATCHES)
    worker, expected = share_group.fill(cluster)
    with worker.socket, worker.file:
        # Whether a record on loan counts as delivered depends on how its lock ends.
        accept = share_request(share_group.GROUP, bytes.fromhex(expected["topic_id"]), 2, (5, 5, ACCEPT))
        equal(kafka_wire.errors(worker.ask("ShareAcknowledge", 2, **accept)), set(), "error codes of the acknowledgement")
    return expected


def check_limit(cluster):
    listed = json.loads(_limit(cluster, "list"))
    limits = [(tenant["subject"], limit["resource"], limit["limit"]) for tenant in listed["tenants"] for limit in tenant["limits"]]
    equal(limits, [(TENANT, "watches", WATCHES)], "limits")


def check_share_group(cluster, expected):
    share_group.check_member(Kafka(cluster), expected)
    share_group.check_deliveries(cluster, expected, {1: 2, 4: 2, 6: 1, 7: 1})
