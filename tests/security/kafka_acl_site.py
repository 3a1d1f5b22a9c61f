"""Brokers with an authorizer."""
import contextlib

from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.kafka_wire import Connection
from tests.security import kafka_site

USERS = ("alice", "bob", "admin")


def settings(broker, more=None):
    return {**kafka_site.listeners(broker, "SASL_PLAINTEXT", "PLAINTEXT"), **kafka_site.plain("SASL_PLAINTEXT", *USERS),
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:broker; User:admin",
            "group.initial.rebalance.delay.ms": 0, **(more or {})}


def start(site, more=None, numbers=(1,)):
    """A new cluster enables its features just after it begins to serve, and some ACLs need them."""
    brokers = kafka_site.start(site, lambda broker: settings(broker, more), numbers)
    for broker in brokers:
        eventually(lambda broker=broker: _has_features(broker), f"{broker.name} has the cluster's features", DEADLINE_SECONDS)
    return brokers


def _has_features(broker):
    with contextlib.closing(connect(broker)) as client:
        response = client.ask("ApiVersions", 3, client_software_name="test", client_software_version="1")
    return any(feature["name"] == "synod.acl.ranges" for feature in response.get("finalized_features", []))


def connect(broker, user=None, **options):
    """Without a user: User:ANONYMOUS, on the plaintext listener."""
    return Connection(kafka_site.port(broker, "SASL_PLAINTEXT" if user else "PLAINTEXT"), user, kafka_site.password_of(user), **options)
