"""Group offsets over a link (C6): a group that is set back, and the groups that `link failover` names."""
import re
import sys

from tests.harness.kafka_sites import SynodSite, wait
from tests.harness.pytest_suite import run_pytest

QUICK = {"synod.link.sync.interval.ms": 200}


def reset(site, group, offset, topic="orders"):
    site.synod("group", "reset-offsets", group, "--topic", topic, "--to-offset", offset, "--execute")


def wait_for_offset(site, group, offset, topic="orders"):
    wait(lambda: site.synod("get", f"/consumers/{group}/offsets/{topic}/0", code=None).strip() == str(offset), f"{group} is at {offset}")


def skipping(said):
    """The reasons in the output of `link failover`, by group."""
    return dict(re.findall(r"warning: group (.*) may skip records: (.*)", said))


def test_failover_names_the_groups_that_would_skip_records(tmp_path):
    with SynodSite(tmp_path / "east", 21000, 1, QUICK) as east, SynodSite(tmp_path / "west", 22500, 1, QUICK) as west:
        for topic in ("orders", "trimmed"):
            east.create(topic)
            east.produce(topic, range(100))
        for group in ("replayed", "moved", "moved-later", "deleted", "lost", "busy"):
            reset(east, group, 50)
        reset(east, "slow", 5, "trimmed")
        source = west.source_file("east", east.bootstrap())
        east.synod("group", "reset-offsets", "jobs", "--share", "--topic", "orders", "--to-offset", 7, "--execute")
        uncopied = "share groups are not copied: jobs. So that a share group skips nothing, run `synod group reset-offsets"
        assert uncopied in west.synod("link", "create", "east", "--topics", ".*", "--check", *source)
        west.synod("link", "create", "east", "--topics", ".*", *source)
        wait_for_offset(west, "replayed", 50)
        wait(lambda: uncopied in west.synod("link", "promote", "east", *source, code=None), "the promotion names the share group")
        assert "jobs" not in west.synod("group", "list")

        # A share group here keeps out the offsets of the source's consumer group of that name.
        west.synod("group", "reset-offsets", "clash", "--share", "--topic", "orders", "--to-earliest", "--execute")
        reset(east, "clash", 50)
        wait(lambda: "group clash, which is a share group here" in west.synod("link", "describe", "east", code=None), "a fault")
        west.synod("group", "delete", "clash")
        wait_for_offset(west, "clash", 50)
        wait(lambda: "no group would skip records" in west.synod("link", "failover", "east"), "all groups are read")

        # The brokers do not record mere progress at once, and it must not look like a group that is ahead.
        reset(east, "busy", 90)
        wait_for_offset(west, "busy", 90)
        assert "no group would skip records" in west.synod("link", "failover", "east")

        reset(west, "moved", 70)
        reset(east, "replayed", 20)
        east.synod("group", "delete", "deleted")
        east.synod("topic", "delete-records", "trimmed", "--before", 10, "--execute")
        wait_for_offset(west, "replayed", 20)
        wait(lambda: set(skipping(west.synod("link", "failover", "east"))) == {"moved", "deleted", "slow"}, "three groups are named")

        east.kill_broker(1)
        west.kill_broker(1, "TERM")  # a crash can undo the start offset that was just copied
        west.up()
        reset(west, "moved-later", 60)
        west.synod("group", "delete", "lost")
        said = west.synod("link", "failover", "east", "orders")
        assert skipping(said) == {
            "moved": "orders-0 is at 70 here and was at 50 at the source",
            "moved-later": "orders-0 is at 60 here and was at 50 at the source",
            "deleted": "orders-0 is at 50 here and its offset was deleted at the source",
            "lost": "orders-0 has no offset here and had 50 at the source"}
        assert "cannot tell" not in said
        assert "does not copy the progress of share groups" in said
        said = west.synod("link", "failover", "east", "trimmed")
        assert skipping(said) == {"slow": "trimmed-0 is at 5 but this cluster's log starts at 10"}, said

        # As if a broker of release 0.4 had that slot.
        west.synod("delete", "/synod/link_groups/east/0")
        said = west.synod("link", "failover", "east", "--execute")
        assert "never read all groups" in said
        assert len(skipping(said)) == 5
        assert len(west.synod("consume", "orders", "--group", "replayed", "--until-end").split()) == 80

        west.synod("link", "delete", "east")
        assert west.synod("ls", "/synod/link_groups").strip() == ""


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
