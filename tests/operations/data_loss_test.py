"""A loss that a broker finds reaches `synod health` and the metrics, and stays until it is acknowledged (B32)."""
import contextlib
import shutil
import signal
import sys
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import SystemZookeeperError

from tests.harness.coordinator_clients import audit_lines, await_audit
from tests.harness.hosts import DEADLINE_SECONDS, eventually, run
from tests.harness.pytest_suite import run_pytest


def test_a_lost_sole_replica_is_a_warning_until_it_is_acknowledged_in_a_protected_cluster(site):
    [server] = site.start_ensemble(1, {"audit.enable": "true"})
    secret = Path(site.path, "broker.auth")
    secret.write_text("kafka:broker-password\n")
    secret.chmod(0o600)
    stranger = ["--servers", f"{server.address}/kafka"]
    owner = [*stranger, "--auth-file", secret]
    [broker] = site.start_brokers([1], {"zookeeper.connect": f"{server.address}/kafka", "zookeeper.set.acl": "true",
                                        "synod.zookeeper.auth.file": secret})
    run("synod", *stranger, "topic", "create", "orders", "--partitions", 1, "--replication-factor", 1)
    run("synod", *stranger, "produce", "orders", "one", "two")

    def warns():
        return "replicas-lost" in run("synod", *stranger, "health", code=None).stdout

    def wait_for_metric(count):
        eventually(lambda: f"\nsynod_broker_unacknowledged_losses {count}\n" in broker.page("/metrics"),
                   f"the metric is {count}", DEADLINE_SECONDS)

    assert not warns()
    broker.stop(signal.SIGTERM)
    shutil.rmtree(Path(broker.data, "orders-0"))
    broker.start().wait_ready()
    eventually(warns, "health names the loss", DEADLINE_SECONDS)
    assert "orders-0 offsets 0 to 1" in run("synod", *stranger, "loss", "list", code=None).stdout
    [entry] = run("synod", *stranger, "ls", "/synod/losses").stdout.split()
    assert "NoAuth" in run("synod", *stranger, "delete", f"/synod/losses/{entry}", code=1).stderr
    audit = Path(server.data, "audit.log")
    await_audit(audit, operation="delete", result="denied")
    assert not [line for line in audit_lines(audit) if line["result"] == "denied" and "/synod/shares" in line["resource"]], "by health"

    broker.stop(signal.SIGTERM)
    run("synod", *owner, "delete", f"/synod/losses/{entry}")  # as a restore would
    broker.start().wait_ready()
    eventually(warns, "the broker reports the loss again", DEADLINE_SECONDS)
    wait_for_metric(1)
    run("synod", *owner, "loss", "acknowledge", entry)
    wait_for_metric(0)
    assert not warns()


def test_at_the_memory_limit_crashed_replicas_recover_and_a_loss_is_reported(site):  # L11
    [server] = site.start_ensemble(1, {"memoryLimitMb": 16})
    brokers = site.start_brokers([1, 2])
    for topic, replicas in (("safe", 2), ("sole", 1)):
        site.synod("topic", "create", topic, "--partitions", 1, "--replication-factor", replicas)
        site.synod("produce", topic, "one", "two")
    client = KazooClient(server.address)
    client.start(DEADLINE_SECONDS)
    for size in (500_000, 20_000, 500, 0):
        with contextlib.suppress(SystemZookeeperError):
            while True:
                client.create("/fill-", bytes(size), sequence=True)
    client.stop()

    for broker in brokers:
        broker.stop(signal.SIGKILL)
    shutil.rmtree(next(path for broker in brokers for path in Path(broker.data).glob("sole-0")))
    for broker in brokers:
        broker.start()
    eventually(lambda: "all replicas in sync" in site.synod("topic", "describe", "safe", code=None).stdout,
               "the partition has a leader", DEADLINE_SECONDS)
    eventually(lambda: "sole-0" in site.synod("loss", "list", code=None).stdout, "the loss is listed", DEADLINE_SECONDS)
    site.synod("topic", "delete-records", "safe", "--before", 1, "--execute")  # B39
    assert site.synod("consume", "safe", "--until-end").stdout.split() == ["two"]
    assert "memory" in site.synod("create", "/more", code=None).stderr


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
