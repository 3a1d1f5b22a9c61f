"""`synod topic backup` and `restore` with a directory, as docs/topic_backup.md describes them."""
import json
import subprocess
import sys

import pytest

from tests import BIN
from tests.harness import drivers
from tests.harness.kafka_sites import SynodSite, synod
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest
from tests.operations.restoring import flip_byte
from tests.operations.sample_topics import contents, described, fill

CLUSTER_AUTHORIZATION_FAILED = 31


@pytest.fixture(name="site", scope="module")
def shared_site(tmp_path_factory):
    with SynodSite(tmp_path_factory.mktemp("site") / "synod", 21000, 3, {"default.replication.factor": 3}) as site:
        yield site


def test_p2_p3_a_restore_to_a_time_has_the_offsets_settings_and_groups(site, tmp_path):
    before = fill(site, "ledger")
    site.synod("group", "reset-offsets", "billing", "--topic", "ledger", "--to-latest", "--execute")
    backup = ["topic", "backup", tmp_path / "store"]
    assert "no topic matches" in site.synod(*backup, "--topics", "ledge", code=1)
    first = json.loads(site.synod("--json", *backup, "--topics", "ledger").splitlines()[-1])["point_ms"]
    site.produce("ledger", ["later"], "-p", "0")
    after = contents(site, "ledger")
    site.synod(*backup, "--topics", "ledger", "--metrics-file", tmp_path / "backup.prom")
    listed = json.loads(synod("--json", *backup, "--list"))
    assert (listed["points"], [topic["offsets"] for topic in listed["topics"]]) == (2, [12])
    assert f"oldest_entry_timestamp_seconds {listed['oldest_entry_ms'] // 1000}\n" in (tmp_path / "backup.prom").read_text()
    assert "Verified" in synod(*backup, "--verify")

    restore = ["topic", "restore", tmp_path / "store"]
    assert "these topics exist: ledger" in site.synod(*restore, "--execute", code=1)
    assert "no restore point has" in site.synod(*restore, "ledgr", code=1)
    assert "before the oldest" in site.synod(*restore, "--to-time=-1h", code=1)
    earlier = [*restore, "ledger", "--as", "earlier", "--to-time", first, "--groups"]
    assert "Nothing was changed" in site.synod(*earlier)
    assert "earlier" not in site.synod("topic", "list")
    assert "--config retention.ms=123456789" in site.synod(*earlier, "--execute")
    assert contents(site, "earlier") == before
    assert described(site, "earlier")["settings"].items() >= {"retention.ms": "-1", "segment.bytes": "1048576"}.items()
    assert [site.synod("get", f"/consumers/billing/offsets/earlier/{index}").strip() for index in range(3)] == ["10", "4", "10"]

    site.synod("topic", "delete", "ledger")
    site.create("other")
    site.synod(*backup, "--topics", "other")
    site.synod(*restore, "ledger", "--keep-retention", "--execute")
    assert contents(site, "ledger") == after
    restores = [loss for loss in map(json.loads, site.synod("--json", "loss", "list").splitlines()) if loss["kind"] == "restore"]
    assert [(loss["acknowledged"], loss["partitions"][0]["topic"]) for loss in restores] == [(True, "ledger")], "a copy is no loss"
    assert described(site, "ledger")["settings"]["retention.ms"] == "123456789"
    site.produce("ledger", ["next"], "-p", "2")
    assert site.records("ledger")[2, 10][1] == "next"


def test_a_single_backup_takes_as_many_rounds_as_it_needs_and_names_topics_that_it_drops(site, tmp_path):
    for topic in ("long", "short"):
        site.create(topic)
    site.produce("long", [f"{n:01000}" for n in range(8000)])
    site.synod("topic", "backup", tmp_path, "--topics", "long|short", "--every", "1ms")
    assert [topic["offsets"] for topic in json.loads(synod("--json", "topic", "backup", tmp_path, "--list"))["topics"]] == [8000, 0]
    assert "long does not match --topics" in site.synod("topic", "backup", tmp_path, "--topics", "short")


def test_p5_p6_a_restore_stops_at_damage_and_resumes_after_kills(site, tmp_path):
    site.create("bulk", 2)
    backup = ["topic", "backup", tmp_path]
    for part in range(6):
        site.produce("bulk", [f"{part}-{n:0500}" for n in range(1000)])
        site.synod(*backup, "--topics", "bulk")
    before = contents(site, "bulk")
    damaged = sorted(tmp_path.glob("chunks/*/*"))[2]
    flip_byte(damaged, 1000)
    assert f"{damaged} is damaged" in synod(*backup, "--verify", code=1)
    restore = ["topic", "restore", tmp_path, "bulk", "--as", "copy", "--execute"]
    assert f"{damaged} is damaged" in site.synod(*restore, code=1)
    assert len(site.records("copy")) == 2000
    with pytest.raises(drivers.Refused, match="Not enough in-sync"):
        site.produce("copy", ["early"], "-X", "enable.idempotence=false", "-X", "retries=0")
    assert "being restored" in site.synod("topic", "alter", "copy", "--partitions", 3, code=1)

    assert "copy: it is being restored" in synod("--servers", site.hosts(), "--timeout", "1s", "topic", "backup", tmp_path / "other",
                                                 "--topics", "copy", code=1)
    assert json.loads(synod("--json", "topic", "backup", tmp_path / "other", "--list"))["topics"] == []

    site.produce("bulk", ["in a later point"])
    site.synod(*backup, "--topics", "bulk", "--full")
    assert "Verified" in synod(*backup, "--verify")
    assert "unfinished restore of something else" in site.synod(*restore, "--to-time", "2999-01-01", code=1)
    flip_byte(damaged, 1000)
    with subprocess.Popen([BIN / "synod", "--servers", site.hosts(), *restore], stdout=subprocess.PIPE, text=True) as running:
        assert running.stdout.readline().startswith("Resume bulk as copy")
        site.kill_broker(1, "STOP")
        running.kill()
    site.kill_broker(1)
    site.start_broker(1)
    site.synod(*restore, "--skip-existing")
    assert contents(site, "copy") == before


def test_p5_a_restore_needs_alter_on_the_cluster(tmp_path):
    settings = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true"}
    with SynodSite(tmp_path / "synod", 22500, 1, settings) as site:
        site.create("t")
        site.synod("topic", "backup", tmp_path / "store")
        broker = Connection(int(site.broker_host(1).split(":")[1]))
        assert not errors(broker.ask("CreateAcls", creations=[{
            "resource_type": 4, "resource_name": "kafka-cluster", "resource_pattern_type": 3, "principal": "User:ANONYMOUS", "host": "*",
            "operation": 5, "permission_type": 3}]))
        assert "authorization failed" in site.synod("topic", "restore", tmp_path / "store", "t", "--as", "u", code=1).lower()
        records = [{"name": "t", "partition_data": [{"index": 0, "records": b"", "restore_start": 5}]}]
        assert errors(broker.ask("Produce", 9, acks=-1, topic_data=records)) == {CLUSTER_AUTHORIZATION_FAILED}


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
