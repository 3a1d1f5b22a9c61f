"""Address ranges in ACLs, from the feature's arrival on, and a link whose source has ACLs that cannot be copied (C10)."""
import json
import sys
from pathlib import Path

from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest

HOLD_BACK = "synod.features.hold.back"
SETTINGS = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true",
            "synod.link.sync.interval.ms": 200}
UNSUPPORTED_VERSION, INVALID_REQUEST = 35, 42
MARK = "User:synod-acl-not-copied"
NEAR, FAR = "127.0.0.1", "127.0.1.1"
TOPICS = ["inside", "outside", "plain", "staff"]


def port_of(site):
    return int(site.broker_host(1).split(":")[1])


def visible(site, address):
    """The topics that a client at this address may describe."""
    with Connection(port_of(site), source=address) as client:
        return sorted(topic["name"] for topic in client.ask("Metadata", topics=None)["topics"] if topic["name"] in TOPICS)


def create_deny(site, host):
    with Connection(port_of(site)) as admin:
        return errors(admin.ask("CreateAcls", creations=[{
            "resource_type": 2, "resource_name": "unused", "resource_pattern_type": 3, "principal": "User:*", "host": host, "operation": 2,
            "permission_type": 2}]))


def store(site, topic, *acls):
    """As Kafka does in ZooKeeper, without Synod's checks."""
    entries = [dict(zip(("permissionType", "principal", "operation", "host"), acl.split(), strict=True)) for acl in acls]
    site.synod("create", "-p", f"/kafka-acl/Topic/{topic}", json.dumps({"version": 1, "acls": entries}))


def marked(site):
    lines = site.synod("--json", "topic", "acl", "list", "--principal", MARK).splitlines()
    return {acl["name"] for acl in map(json.loads, (line for line in lines if line.startswith("{"))) if "name" in acl}


def uncopied(site):
    return [fault["detail"] for fault in site.describe("east")["faults"] if fault["reason"] == "acl not copied"]


def restart(site, held_back):
    site.kill_broker(1, "TERM")
    config = Path(site.data, "broker-1", "server.properties")
    config.write_text("".join(f"{HOLD_BACK}={held_back}\n" if line.startswith(HOLD_BACK) else line
                              for line in config.read_text(encoding="utf-8").splitlines(True)), encoding="utf-8")
    site.start_broker(1)
    site.wait_broker(1)


def test_the_copy_never_allows_more_than_the_source(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, SETTINGS) as east, \
            SynodSite(tmp_path / "west", 22500, 1, {**SETTINGS, HOLD_BACK: "acl.ranges"}) as west:
        for topic in TOPICS:
            east.create(topic)
        east.synod("topic", "acl", "add", "--topic", "inside", "--allow-principal", "User:*", "--allow-host", "127.0.0.9/24")
        east.synod("topic", "acl", "add", "--topic", "out", "--resource-pattern-type", "prefixed", "--allow-principal", "User:*")
        east.synod("topic", "acl", "add", "--topic", "outside", "--deny-principal", "User:*", "--deny-host", "127.0.1.0/24")
        store(east, "staff", "Allow User:* All *", f"Deny Group:guests All {FAR}")
        wait(lambda: "Group:guests" in east.synod("topic", "acl", "list"), "the broker has the stored ACLs")
        assert (visible(east, NEAR), visible(east, FAR)) == (TOPICS, ["plain", "staff"])
        assert (create_deny(east, "127.0.0.0/33"), create_deny(west, "127.0.0.0/8")) == ({INVALID_REQUEST}, {UNSUPPORTED_VERSION})

        source = west.source_file("east", east.bootstrap())
        create = ("link", "create", "east", "--topics", ".*", "--acls", *source)
        names = ("from 127.0.0.9/24 on Topic:inside is left out", "on Topic:outside is replaced by Deny User:* All from *", "Group:guests")
        said = west.synod(*create, "--check")
        assert all(name in said for name in names), said
        hide_acls = ("--cluster", "--deny-principal", "User:*", "--operation", "Describe")
        east.synod("topic", "acl", "add", "--cluster", "--allow-principal", "User:*")
        east.synod("topic", "acl", "add", *hide_acls)
        west.synod(*create, "--force")
        wait(lambda: ("", "denied") in west.faults("east"), "the link cannot read the ACLs")
        assert not visible(west, FAR), "no topic arrives without its ACLs"
        east.synod("topic", "acl", "remove", *hide_acls)
        wait(lambda: marked(west) == {"inside", "outside", "staff"} and visible(west, NEAR) == ["plain", "staff"], "the others are copied")
        assert visible(west, FAR) == ["plain"]
        wait(lambda: all(name in str(uncopied(west)) for name in names), "the faults name the ACLs")

        restart(west, "")
        wait(lambda: marked(west) == {"staff"} and visible(west, NEAR) == TOPICS, "the substitutes go with their cause")
        assert visible(west, FAR) == ["plain"]
        wait(lambda: len(uncopied(west)) == 1, "and so do their faults")

        west.synod("link", "pause", "east")
        east.synod("topic", "acl", "add", "--topic", "plain", "--deny-principal", "User:eve")
        restart(west, "")
        wait(lambda: "Topic:staff" in str(uncopied(west)), "a new controller reports the marks of a paused link")
        assert "User:eve" not in west.synod("topic", "acl", "list")
        assert MARK in west.synod("link", "failover", "east")
        east.synod("topic", "acl", "add", "--topic", "plain", "--allow-principal", "User:*")
        west.synod("link", "resume", "east")
        wait(lambda: "Group:guests" in str(uncopied(west)) and "plain" in visible(west, NEAR), "the link goes on")

        said = west.synod("link", "promote", "east", *source, "--settle", "200ms", "--execute")
        assert "Group:guests" in said and MARK in said, said
        wait(lambda: not uncopied(west), "the fault ends with the link")
        assert marked(west) == {"staff"}

        east.synod("topic", "acl", "add", "--topic", "plain", "--deny-principal", "User:*", "--operation", "All")
        wait(lambda: west.faults("east") == {("plain", "denied")}, "a promoted topic that cannot be watched is a fault")
        assert "late writes are not noticed" in west.synod("link", "delete", "east")
        east.synod("topic", "acl", "add", "--topic", "staff", "--deny-principal", "User:*", "--operation", "Write")
        said = west.synod(*create, "--attach", "--check", code=1)
        assert "may not describe these topics at the source: plain" in said and "earlier promotion's fence" in said, said

        # A broker that no longer offers the feature does not lift a Deny.
        restart(west, "acl.ranges")
        assert (visible(west, NEAR), visible(west, FAR)) == (TOPICS, ["plain"])
        assert create_deny(west, "127.0.0.0/8") == {UNSUPPORTED_VERSION}


def test_a_second_wave_spares_moved_topics_and_a_failover_names_what_it_never_copied(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, SETTINGS) as east, SynodSite(tmp_path / "west", 22500, 1, SETTINGS) as west:
        for topic in ("moved", "archived", "taken"):
            east.create(topic)
            east.synod("topic", "acl", "add", "--topic", topic, "--allow-principal", "User:*")
            east.synod("topic", "acl", "add", "--topic", topic, "--deny-principal", "User:*", "--operation", "Write")
        west.create("moved")
        west.create("taken")
        source = west.source_file("east", east.bootstrap())
        west.synod("link", "create", "east", "--topics", "archived|taken", "--acls", "--force", *source)
        wait(lambda: "archived" in west.synod("topic", "list") and west.faults("east") == {("taken", "conflict")}, "the link copies")
        denials = [line for line in west.synod("topic", "acl", "list").splitlines() if "deny" in line.lower()]
        assert len(denials) == 1 and "archived" in denials[0]
        west.synod("produce", "moved", "accepted")

        east.kill_broker(1)
        west.kill_broker(1)
        west.start_broker(1)
        west.wait_broker(1)
        assert "never copied: taken" in west.synod("link", "failover", "east", "--execute")
        assert "never copied: taken" in west.synod("--json", "loss", "list")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
