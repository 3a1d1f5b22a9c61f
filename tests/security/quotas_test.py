"""Byte-rate quotas with real brokers. The arithmetic is tested with a fake clock in tests/unit/broker/users."""
import re
import subprocess
import sys
import time

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually
from tests.harness.kafka_requests import produce_request
from tests.harness.kafka_wire import Connection, batch, decode, encode, errors
from tests.harness.pytest_suite import run_pytest
from tests.harness.sasl_wire import PLAIN_MODULE, sasl_listener, sasl_port

TOPIC = "metered"


def produce(connection, size):
    """Returns the throttle time in ms. Version 3 is older than KIP-219, and this client never pauses."""
    reply = connection.ask("Produce", 3, **produce_request(TOPIC, records=batch(bytes(size))))
    equal(errors(reply), set(), "the error of a Produce")
    return reply["throttle_time_ms"]


def fetch(connection):
    """Returns the throttle time in ms, and the size of the response."""
    topics = [{"topic": TOPIC, "partitions": [{"partition_max_bytes": 1 << 20}]}]
    frame = connection.exchange(encode("Fetch", 4, connection.client_id, max_bytes=1 << 20, topics=topics))
    return decode("Fetch", 4, frame)["throttle_time_ms"], len(frame)


def metric(broker, name, api):
    return float(re.search(rf'^{name}{{api="{api}"}} (\S+)', broker.page("/metrics"), re.M)[1])


def set_quota(site, *words):
    """Returns when every broker enforces it: they see changes in order, so a later one serves as a marker."""
    site.synod("user", "quota", *words)
    marker = f"marker{time.monotonic_ns()}"
    site.synod("user", "quota", "--client-id", marker, "--produce", "1G")
    for broker in site.brokers.values():
        with Connection(broker.port) as connection:
            eventually(lambda: marker in str(connection.ask("DescribeClientQuotas", 0)), "the quota arrives", DEADLINE_SECONDS)  # noqa: B023


def start(site, count, settings):
    """Returns the leader of the topic."""
    servers = site.start_ensemble(1)
    for broker in map(site.broker, range(1, count + 1)):
        broker.configure(servers, {**sasl_listener(broker, {"PLAIN": f'{PLAIN_MODULE} required user_alice="a" user_bob="b";'}), **settings})
        broker.start().wait_ready()
    site.synod("--timeout", DEADLINE_SECONDS, "topic", "create", TOPIC, "--partitions", 1, "--replication-factor", count)

    def leaders():
        return [broker for broker in site.brokers.values() if re.search(r"^synod_broker_partitions_led 1", broker.page("/metrics"), re.M)]

    eventually(leaders, "the topic has a leader", DEADLINE_SECONDS)
    return leaders()[0]


def test_a_client_that_does_not_pause_is_muted(site):
    broker = start(site, 1, {"quota.window.num": 2})
    set_quota(site, "--client-id", "greedy", "--produce", 100_000, "--consume", 100_000)
    # 300 KB take 3 s, of which the window covers 1 s.
    for name, request in (("Produce", lambda c: produce(c, 300_000)), ("Fetch", lambda c: fetch(c)[0]),
                          ("acks=0", lambda c: c.send("Produce", 3, **produce_request(TOPIC, records=batch(bytes(300_000)), acks=0)))):
        with Connection(broker.port, client_id="greedy") as connection:
            begun = time.monotonic()
            throttle_ms = request(connection)
            connection.ask("ApiVersions", 0)
            check(time.monotonic() - begun >= 1, f"the request after a throttled {name} was answered at once")
            check(name == "acks=0" or 1900 < throttle_ms < 2100, f"the throttle time of {name} is {throttle_ms} ms")
    with Connection(broker.port, client_id="modest") as connection:
        equal((produce(connection, 300_000), fetch(connection)[0]), (0, 0), "throttle times without a quota")
    equal([metric(broker, "synod_broker_throttled_responses_total", api) for api in ("Produce", "Fetch")], [2, 1], "throttled responses")

    set_quota(site, "--client-id", "kcat", "--consume", 200_000)
    done = subprocess.run(["kcat", "-b", broker.address, "-X", "client.id=kcat", "-C", "-t", TOPIC, "-e", "-q", "-f", "%S\n"], check=True,
                          capture_output=True, text=True, timeout=DEADLINE_SECONDS)
    equal(done.stdout.split(), ["300000"] * 3, "what a throttled consumer reads, in batches larger than its window")
    check(metric(broker, "synod_broker_throttled_responses_total", "Fetch") > 1, "kcat was throttled")


def test_users_have_their_own_quotas_and_replication_has_none(site):
    # In so long a window nothing is forgotten during the test. It allows 10,000 bytes.
    broker = start(site, 2, {"quota.window.size.seconds": 1000, "min.insync.replicas": 2})
    set_quota(site, "--default-user", "--consume", 1)
    set_quota(site, "alice", "--produce", 1)

    def login(user, client_id):
        return Connection(sasl_port(broker), user, user[0], client_id=client_id)

    with login("bob", "one") as connection:
        equal([produce(connection, 100_000) for _ in range(3)], [0] * 3, "throttle times of replicated records")
    equal(metric(broker, "synod_broker_quota_meters", "Fetch"), 0, "meters for the follower")
    with login("alice", "one") as one, login("alice", "two") as two:
        equal((produce(one, 8000), produce(two, 8000) > 0), (0, True), "the client ids of a user share the user's quota")
    with login("alice", "one") as connection:
        equal(produce(connection, 100_000), 600_000, "the longest throttle time")
    for user in ("alice", "bob"):
        with login(user, "one") as first, login(user, "one") as second:
            throttle_ms, size = fetch(first)
            check(throttle_ms > 0 and 100_000 < size < 200_000, f"{user} gets one batch, and is throttled: {throttle_ms} ms, {size} bytes")
            throttle_ms, size = fetch(second)
            check(throttle_ms > 0 and size < 100, f"another connection of {user} gets no records: {throttle_ms} ms, {size} bytes")
    set_quota(site, "alice", "--produce", "none")
    with login("alice", "one") as connection:
        equal(produce(connection, 8000), 0, "the throttle time after the quota was removed")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
