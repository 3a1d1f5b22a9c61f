"""`synod topic undelete` and `purge`, as docs/topic_backup.md describes them."""
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.kafka_sites import SynodSite, synod, wait
from tests.harness.pytest_suite import run_pytest
from tests.operations.sample_topics import contents, described, fill


@pytest.fixture(name="site", scope="module")
def shared_site(tmp_path_factory):
    with SynodSite(tmp_path_factory.mktemp("site") / "synod", 21000, 3, {"default.replication.factor": 3}) as site:
        yield site


def kept_files(site):
    return [path for broker in site.broker_ids() for path in Path(site.broker_data(broker)).glob("quarantine/*")]


def test_b30_a_deleted_topic_comes_back_beside_a_new_one_and_can_be_purged(site):
    before = fill(site, "orders")
    first_id = site.synod("get", "/brokers/topics/orders")
    assert "brings it back until" in site.synod("topic", "delete", "orders")
    site.create("orders")
    site.produce("orders", ["new life"])
    assert json.loads(site.synod("--json", "topic", "undelete"))["topic"] == "orders"
    assert "--as" in site.synod("topic", "undelete", "orders", code=1)
    assert "letters" in site.synod("topic", "undelete", "orders", "--as", "../up", code=1)
    site.kill_broker(2)
    site.start_broker(2)
    site.wait_broker(2)
    assert all("\nsynod_broker_quarantined_replicas 0\n" in site._page(broker, "metrics") for broker in site.broker_ids())
    assert "no broker reports" in site.synod("topic", "quarantine")
    site.synod("topic", "undelete", "orders", "--as", "orders-old")
    assert contents(site, "orders-old") == before
    assert described(site, "orders-old")["settings"] == {"retention.ms": "123456789", "segment.bytes": "1048576"}
    assert json.loads(site.synod("get", "/brokers/topics/orders-old"))["topic_id"] != json.loads(first_id)["topic_id"]
    site.produce("orders-old", ["next"], "-p", "2")
    assert site.records("orders-old")[2, 10][1] == "next"
    assert "keep no deleted topic" in site.synod("topic", "undelete", "orders", code=1)

    for topic in ("orders", "orders-old"):
        site.synod("topic", "delete", topic)
        site.synod("topic", "purge", topic)
    wait(lambda: not kept_files(site), "the files are erased")
    assert "keep no deleted topic" in site.synod("topic", "undelete")


def test_b30_an_undelete_waits_for_a_stopped_broker_unless_it_is_partial(site):
    before = fill(site, "partial")
    site.kill_broker(3, "TERM")
    site.synod("topic", "delete", "partial")
    wait(lambda: len(kept_files(site)) == 2, "the running brokers keep it")
    quickly = ["--servers", site.hosts(), "--timeout", "3s", "topic", "undelete", "partial"]
    assert "6 of the 9 replicas" in synod(*quickly, code=1)
    site.start_broker(3)
    site.synod("topic", "undelete", "partial")
    assert contents(site, "partial") == before

    site.synod("topic", "delete", "partial")
    wait(lambda: len(kept_files(site)) == 3, "all brokers keep it")
    site.kill_broker(3)
    subprocess.run(["rm", "-r", Path(site.broker_data(3), "quarantine")], check=True)
    site.start_broker(3)
    wait(lambda: not site.synod("ls", "/synod/quarantine/3").strip(), "broker 3 reports the loss")
    synod(*quickly, "--partial")
    assert contents(site, "partial") == before, "with three replicas again"
    assert "undelete --partial` ran although the brokers report 6 of the 9" in site.synod("loss", "list")

    site.kill_broker(3, "TERM")
    site.synod("topic", "delete", "partial")
    synod(*quickly, "--partial")
    site.start_broker(3)
    assert contents(site, "partial") == before, "the broker that was stopped has copied it"
    assert "no broker reports" in site.synod("topic", "quarantine")


def test_b30_names_that_are_ambiguous_are_refused(site):
    for _ in range(2):
        site.create("twice")
        site.synod("topic", "delete", "twice")
    site.create("a.b")
    for verb in ("undelete", "purge"):
        assert "choose one with --id" in site.synod("topic", verb, "twice", code=1)
    first = next(each["id"] for each in map(json.loads, site.synod("--json", "topic", "undelete").splitlines()) if each["topic"] == "twice")
    assert "collides" in site.synod("topic", "undelete", "twice", "--id", first, "--as", "a_b", code=1)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
