"""Silent failures of the network, and one slow disk (L18, B23, B48 to B51)."""
import contextlib
import json
import sys
import threading
from pathlib import Path

import pytest

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_requests import produce_request
from tests.harness.kafka_wire import Connection, batch, errors
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest

TOPIC = "orders"
NOT_LEADER_OR_FOLLOWER = 6
QUICK = {"zookeeper.session.timeout.ms": 3000, "leader.imbalance.check.interval.seconds": 1}


class Gate(Proxy):
    """While it is shut, nothing passes and nothing is closed."""

    def __init__(self, target_port):
        self.open = threading.Event()
        self.open.set()
        super().__init__(0, target_port)

    def hold(self, direction, data, offset):
        self.open.wait()
        return 0

    def close(self):
        self.open.set()
        super().close()


@pytest.fixture
def gate():
    with contextlib.ExitStack() as stack:
        yield lambda port: stack.enter_context(Gate(port))


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def state(site, topic=TOPIC):
    return json.loads(site.synod("get", f"/brokers/topics/{topic}/partitions/0/state").stdout)


def health(site, words):
    return wait(lambda: text if words in (text := site.synod("health", code=None).stdout) else None, f"health says: {words}")


def produce(broker, value, acks=-1, topic=TOPIC):
    """The error codes."""
    with Connection(broker.port) as connection:
        request = {**produce_request(topic, records=batch(value)), "acks": acks, "timeout_ms": 1000}
        return sorted(errors(connection.ask("Produce", 9, **request)))


def start_cluster(site, settings_of):
    servers = site.start_ensemble(1)
    brokers = [site.broker(number) for number in (1, 2, 3)]
    for broker in brokers:
        broker.configure(servers, {**QUICK, **settings_of(broker)}).start()
    for broker in brokers:
        broker.wait_ready()
    wait(lambda: "agreed.start" in site.synod("get", "/synod/features", code=None).stdout, "the features are in force")
    site.synod("topic", "create", TOPIC, "--partitions", 1, "--replication-factor", 3)
    site.synod("produce", TOPIC, "before")
    return site.broker(state(site)["leader"])


# With a short lag time, the leader has removed its followers before they report it.
@pytest.mark.parametrize("lag_time", [None, 1000])
def test_a_leader_that_no_follower_reaches_hands_over_and_lists_what_it_alone_acknowledged(site, gate, lag_time):
    gates = {}

    def behind_gate(broker):
        inner = broker.port + 20
        gates[broker.id] = gate(inner)
        return {"listeners": f"CLIENT://{broker.address},INNER://127.0.0.1:{inner}", "inter.broker.listener.name": "INNER",
                "advertised.listeners": f"CLIENT://{broker.address},INNER://{gates[broker.id].address}",
                "listener.security.protocol.map": "CLIENT:PLAINTEXT,INNER:PLAINTEXT", "replica.lag.time.max.ms": lag_time}

    old = start_cluster(site, behind_gate)
    gates[old.id].open.clear()
    assert produce(old, b"alone", acks=1) == []
    new = site.broker(wait(lambda: leader if (leader := state(site)["leader"]) not in (old.id, -1) else None, "another broker leads"))
    wait(lambda: produce(new, b"after") == [], "the partition takes writes")
    health(site, "Brokers {} and {} cannot reach each other.".format(*sorted((old.id, new.id))))
    # The report names the registration that it means, so that it does not count against the broker's next one.
    report = json.loads(site.synod("get", f"/brokers/ids/{new.id}").stdout)["disks"]
    registered = json.loads(site.synod("--json", "stat", f"/brokers/ids/{old.id}").stdout)
    assert report["unreachable_czxid"] == registered["stat"]["czxid"]
    assert "the disk is full" not in old.log()
    [loss] = map(json.loads, wait(lambda: site.synod("--json", "loss", "list").stdout, "the loss is listed").splitlines())
    assert "acks=1" in loss["reason"] and [(each["from_offset"], each["end_offset"]) for each in loss["partitions"]] == [(1, 2)]
    assert any(b"alone" in path.read_bytes() for path in Path(old.data).glob("quarantine/*/*/*.log"))

    wait(lambda: old.id in state(site)["isr"], "the old leader follows, over connections of its own")
    site.synod("topic", "elect", TOPIC, code=None)
    assert state(site)["leader"] == new.id
    gates[old.id].open.set()
    wait(lambda: state(site)["leader"] == old.id, "the preferred leader returns")
    assert set(site.synod("consume", TOPIC, "--until-end").stdout.split()) == {"before", "after"}


def test_a_broker_without_the_ensemble_sends_clients_to_its_successors_and_serves_the_rest(site, gate):
    gates = {}

    def behind_gate(broker):
        gates[broker.id] = gate(site.coordinator(1).port)
        return {"zookeeper.connect": gates[broker.id].address}

    def coordinators(broker):
        with Connection(broker.port) as connection:
            found = connection.ask("FindCoordinator", 4, coordinator_keys=[f"group-{number}" for number in range(50)])
            return [each["node_id"] for each in found["coordinators"]]

    old = start_cluster(site, behind_gate)
    with Connection(old.port) as connection:
        solo = {"name": "solo", "num_partitions": -1, "replication_factor": -1,
                "assignments": [{"partition_index": 0, "broker_ids": [old.id]}]}
        assert not errors(connection.ask("CreateTopics", topics=[solo], timeout_ms=10000))
    assert produce(old, b"before", topic="solo") == []
    wait(lambda: old.id in coordinators(old), "it coordinates groups")
    gates[old.id].open.clear()
    new = site.broker(wait(lambda: leader if (leader := state(site)["leader"]) != old.id else None, "another broker leads"))
    wait(lambda: produce(old, b"late", acks=1) == [NOT_LEADER_OR_FOLLOWER], "the old leader refuses writes")
    with Connection(old.port) as connection:
        [partition] = connection.ask("Metadata", topics=[{"name": TOPIC}])["topics"][0]["partitions"]
    assert (partition["leader_id"], partition["leader_epoch"]) == (new.id, state(site)["leader_epoch"])
    wait(lambda: old.id not in coordinators(new) and coordinators(old) == coordinators(new), "it names the new coordinators")
    assert produce(old, b"meanwhile", topic="solo") == []

    gates[old.id].open.set()
    wait(lambda: state(site)["leader"] == old.id and len(state(site)["isr"]) == 3, "it leads again")
    assert site.synod("consume", "solo", "--until-end").stdout.split() == ["before", "meanwhile"]


def start_with_slow_disk(host, monkeypatch):
    """Returns the file whose first byte is the delay of its syncs in milliseconds."""
    delay = Path(host.directory, "delay")
    delay.write_bytes(b"\0")
    with monkeypatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(Path(BIN, "libslow_sync.so")))
        patch.setenv("SLOW_SYNC_FILE", str(delay))
        host.start()
    return delay


def set_delay(path, milliseconds):
    with path.open("r+b") as file:
        file.write(bytes([milliseconds]))


def test_a_coordinator_whose_disk_stays_slow_hands_over_and_is_named(site, monkeypatch):
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    timeouts = {"electionTimeoutMin": 1000, "electionTimeoutMax": 2000}
    delays = {server.id: start_with_slow_disk(server.configure(servers, timeouts), monkeypatch) for server in servers}

    def leader():
        return next((server.id for server in servers if server.status().get("role") == "leader"), None)

    for server in servers:
        server.wait_ready()
    slow = wait(leader, "a server leads")
    site.synod("create", "/a")
    set_delay(delays[slow], 250)
    wait(lambda: site.synod("set", "/a", "x") and leader() not in (slow, None), "another server leads")
    health(site, f"The log syncs of server {slow} take")


def test_a_broker_whose_syncs_stay_far_slower_gives_up_its_partitions_and_is_named(site, monkeypatch):
    settings = {"synod.log.dir.slow.ms": 1000}
    slow = start_cluster(site, lambda _: settings)
    slow.stop()
    delay = start_with_slow_disk(slow, monkeypatch)
    slow.wait_ready()
    site.synod("broker", "wait", slow.id)
    wait(lambda: state(site)["leader"] == slow.id, "the preferred leader returns")
    set_delay(delay, 250)

    def has_left():
        produce(site.broker(state(site)["leader"]), b"x")
        return slow.id not in state(site)["isr"]

    wait(has_left, "it leaves the ISR")
    health(site, f"of broker {slow.id} is slow")
    assert "far longer than those of the other brokers" in slow.log()


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
