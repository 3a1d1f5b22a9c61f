"""The tools and the links against a broker that lists only the versions of Kafka 2.4. link_sources_check.py has the real releases."""
import sys

import pytest

from tests.harness.kafka_requests import create_topics, produce, wait_for_coordinator
from tests.harness.kafka_sites import SynodSite, synod, wait
from tests.harness.kafka_wire import Connection, errors
from tests.harness.old_kafka_proxy import OldKafkaProxy
from tests.harness.pytest_suite import run_pytest

MANY = 60
TOPICS, GROUPS = ([f"{kind}-{n}" for n in range(MANY)] for kind in ("topic", "group"))
SETTINGS = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS",
            "synod.link.sync.interval.ms": 500}


def connection_to(site):
    return Connection(int(site.broker_host(1).split(":")[1]))


@pytest.fixture(scope="module", name="source")
def source_site(tmp_path_factory):
    with SynodSite(tmp_path_factory.mktemp("versions") / "source", 21000, 1, SETTINGS, distant=True) as site, connection_to(site) as admin:
        create_topics(admin, *TOPICS)
        wait(lambda: not errors(admin.ask("Metadata", topics=None)), "all partitions have a leader")
        assert not produce(admin, *TOPICS)
        wait_for_coordinator(admin, GROUPS[0])
        for group, topic in zip(GROUPS, TOPICS, strict=True):
            offsets = [{"name": topic, "partitions": [{"committed_offset": 1}]}]
            assert not errors(admin.ask("OffsetCommit", 8, group_id=group, topics=offsets))
        site.proxies[0].set_round_trip(0)
        yield site


@pytest.fixture(name="old")
def old_proxy(source):
    with OldKafkaProxy(source.base_port + 6931) as proxy:
        source.proxies[0].redirect(proxy.port)
        yield proxy
        assert not proxy.unlisted


def test_commands_send_only_listed_versions(source, old):
    for words in (("topic", "list"), ("topic", "describe", TOPICS[0]), ("group", "list"), ("group", "describe", GROUPS[0]),
                  ("topic", "acl", "list"), ("topic", "create", "new"), ("topic", "delete", "new", "--force")):
        synod("--brokers", source.far_bootstrap(), *words)
    said = synod("--brokers", source.far_bootstrap(), "transaction", "list", code=None)
    assert "serves no version of ListTransactions" in said and not old.unlisted


def test_group_list_takes_no_round_trip_for_each_group(source, old):
    rows = synod("--brokers", source.far_bootstrap(), "group", "list").splitlines()[1:]
    print(f"the list took {old.round_trips} round trips")
    assert 0 < old.round_trips < MANY
    assert [row.split()[-1] for row in rows] == ["0"] * MANY


def test_backup_takes_no_round_trip_for_each_topic_or_group(source, old, tmp_path):
    synod("--brokers", source.far_bootstrap(), "topic", "backup", tmp_path / "store")
    print(f"the backup took {old.round_trips} round trips")
    assert 0 < old.round_trips < MANY
    with SynodSite(tmp_path / "restored", 22500, 1) as site, connection_to(site) as admin:
        site.synod("topic", "restore", tmp_path / "store", "--groups", "--execute")
        assert [admin.ask("OffsetFetch", 7, group_id=group)["topics"][0]["name"] for group in GROUPS] == TOPICS


def test_link_from_check_to_promotion(source, old, tmp_path):
    with SynodSite(tmp_path / "copy", 22500, 1, SETTINGS) as site, connection_to(site) as admin:
        config = site.source_file("old", source.far_bootstrap())
        create = ("link", "create", "old", "--topics", ".*", "--acls", *config)
        said = site.synod(*create, "--check")
        print(f"the check took {old.round_trips} round trips")
        assert 0 < old.round_trips < MANY
        for phrase in ("could not check users: they are not copied, and Kafka before 2.7", "could not check quotas", "without topic ids"):
            assert phrase in said
        site.synod(*create)
        site.wait_healthy("old", MANY)
        said = site.synod("link", "promote", "old", *config, "--execute", "--settle", "1s")
        assert "Kafka before 2.5" in said, "it names the check that it could not make"
        assert [admin.ask("OffsetFetch", 7, group_id=group)["topics"][0]["name"] for group in GROUPS] == TOPICS
        wait(lambda: not produce(admin, *TOPICS), "the topics are writable")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
