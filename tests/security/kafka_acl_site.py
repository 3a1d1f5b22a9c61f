"""Brokers with an authorizer."""
from tests.harness.kafka_wire import Connection
from tests.security import kafka_site

USERS = ("alice", "bob", "admin")


def settings(broker, more=None):
    return {**kafka_site.listeners(broker, "SASL_PLAINTEXT", "PLAINTEXT"), **kafka_site.plain("SASL_PLAINTEXT", *USERS),
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:broker; User:admin",
            "group.initial.rebalance.delay.ms": 0, **(more or {})}


def start(site, more=None, numbers=(1,)):
    return kafka_site.start(site, lambda broker: settings(broker, more), numbers)


def connect(broker, user=None, **options):
    """Without a user: User:ANONYMOUS, on the plaintext listener."""
    return Connection(kafka_site.port(broker, "SASL_PLAINTEXT" if user else "PLAINTEXT"), user, kafka_site.password_of(user), **options)
