"""A broker with SCRAM users, Kafka ACLs and quotas. Its plaintext listener belongs to the super user ANONYMOUS.

From release 0.3 on it also has an ACL znode of version 2, and from 0.4 on a group that names the principal that created it.
From 0.5 on it has an ACL with an address range.
"""
import json
from pathlib import Path

from tests.compatibility import stored_ensemble
from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, number, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.stored_cluster import BASE_PORT
from tests.compatibility.stored_znodes import synod
from tests.harness import kafka_requests, kafka_wire, sasl_wire

SINCE = (0, 2)
SERVERS, BROKERS = 1, 1
PLAIN_PORT, SASL_PORT = BASE_PORT + 6912, BASE_PORT + 6922
SETTINGS = {}
BROKER_SETTINGS = {
    "listeners": f"PLAINTEXT://127.0.0.1:{PLAIN_PORT},SASL_PLAINTEXT://127.0.0.1:{SASL_PORT}",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512", "connection.failed.authentication.delay.ms": 0,
    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS"}
PASSWORD = "pässword"
# The second name is escaped in its znode.
ALICE, BOB = "alice", "bob/ü@example.com"
TOPICS = ("orders", "logs-app", "logs-secret", "other")
# No znode can have these names, so their entries are in ACL znodes of version 2.
SLASHES_SINCE = (0, 3)
SLASHES = (f"Allow {ALICE} Describe Group team/*", f"Deny {ALICE} Describe Group team/secret")
PRINCIPAL_SINCE = (0, 4)
GROUP = "billing"
RANGES_SINCE = (0, 5)
RANGES = {"near": "127.0.0.0/8", "far": "192.0.2.0/24"}
DENIED = {kafka_requests.DENIALS["Topic"]}


def _described():
    """ACLs, quotas and credentials, as the broker lists them in Kafka's protocol."""
    admin = kafka_wire.Connection(PLAIN_PORT)
    answers = {"acls": admin.ask("DescribeAcls", 2, **kafka_requests.EVERY_ACL)["resources"],
               "quotas": admin.ask("DescribeClientQuotas", 1, components=[])["entries"],
               "users": admin.ask("DescribeUserScramCredentials", 0)["results"]}
    return {name: _unordered(answer) for name, answer in answers.items()}


def _unordered(value):
    if isinstance(value, list):
        return sorted(map(_unordered, value), key=lambda item: json.dumps(item, sort_keys=True))
    return {name: _unordered(item) for name, item in value.items()} if isinstance(value, dict) else value


def _invented_salt():
    with sasl_wire.Connection(SASL_PORT, "SCRAM-SHA-256") as connection:
        return connection.scram_first("nobody")["s"]


def write(release, cluster):
    for topic in TOPICS:
        Kafka(cluster).create_topic(topic, [[1]], {})
    password = Path(cluster.data) / "password"
    password.touch(0o600)
    password.write_text(PASSWORD)
    synod(cluster, "user", "add", ALICE, "--password-file", password)
    synod(cluster, "user", "add", BOB, "--password-file", password, "--mechanism", "SCRAM-SHA-512", "--iterations", 8192)
    for words in ((ALICE, "--produce", "1K", "--consume", "2M"), (BOB, "--client-id", "batch job", "--consume", "3M"),
                  ("--default-user", "--produce", "4M"), ("--default-client-id", "--consume", "5M")):
        synod(cluster, "user", "quota", *words)
    admin = kafka_wire.Connection(PLAIN_PORT)
    kafka_requests.grant(admin, f"Allow {ALICE} Write Topic orders", f"Allow {ALICE} Read Group billing", "Allow * Write Topic logs-*",
                         f"Deny {BOB} All Topic logs-secret", f"Allow {BOB} Describe Cluster")
    kafka_requests.grant(admin, f"Allow {ALICE} Write Topic other", host="192.0.2.1")
    kafka_requests.grant(admin, *SLASHES)
    # The broker answers CreateAcls when it has seen that change, and so all earlier ones.
    described = _described()
    equal({name: len(found) for name, found in described.items()}, {"acls": 8, "quotas": 4, "users": 2}, "entries")
    if number(release) >= RANGES_SINCE:
        for group, hosts in RANGES.items():
            kafka_requests.grant(admin, f"Allow {ALICE} Describe Group {group}", host=hosts)
    if number(release) >= PRINCIPAL_SINCE:
        kafka_requests.grant(admin, f"Allow {ALICE} Read Topic orders")
        described = _described()
        _commit(ALICE, 1)
    cluster.kill_broker(1, "TERM")
    cluster.start_brokers()
    salt = _invented_salt()
    cluster.kill_broker(1, "TERM")
    expected = stored_ensemble.freeze(release, cluster)
    equal(stored_ensemble.json_of(expected["znodes"]["/kafka-acl-extended/prefixed/Group/team"])["version"], 2, "version of the ACL znode")
    return {"described": described, "invented_salt": salt, **expected}


def _logs_in(connection, user, password, bits):
    return bool(connection.scram_first(user)) and connection.scram_final(f"sha{bits}", password)


def _check_logins(expected):
    for user, password, bits, accepted in ((ALICE, PASSWORD, 256, True), (ALICE, PASSWORD, 512, True), (BOB, PASSWORD, 512, True),
                                           (BOB, PASSWORD, 256, False), (ALICE, "wrong", 512, False)):
        with sasl_wire.Connection(SASL_PORT, f"SCRAM-SHA-{bits}") as connection:
            equal(_logs_in(connection, user, password, bits), accepted, f"login of {user} with {password} and SHA-{bits}")
    equal(_invented_salt(), expected["invented_salt"], "the salt of an unknown user")


def _ask(user, name, version, request):
    """The response to a request of `user`, in a version that is not flexible."""
    api = kafka_wire.APIS[name]
    with sasl_wire.Connection(SASL_PORT, "SCRAM-SHA-512") as connection:
        check(_logs_in(connection, user, PASSWORD, 512), f"{user} cannot log in")
        answer = connection.call(api.key, version, kafka_wire.Codec(api, version).write(api.messages["Request"], request))
    return kafka_wire.Codec(api, version, answer).read(api.messages["Response"])


def _produce(user, topic, size=1):
    return _ask(user, "Produce", 7, kafka_requests.produce_request(topic, records=batch([(0, None, b"x" * size, [])])))


def _commit(user, offset):
    request = {"group_id": GROUP, "topics": [{"name": "orders", "partitions": [{"committed_offset": offset}]}]}
    eventually(lambda: not kafka_wire.errors(_ask(user, "OffsetCommit", 7, request)), f"{user} commits an offset", TIMEOUT)


def _check_principal(release, cluster):
    """Another principal's commit does not take the group over."""
    kafka, path = Kafka(cluster), f"/consumers/{GROUP}"
    equal(kafka.offsets(GROUP), {"orders-0": [1, ""]}, "offsets")
    kafka.commit(GROUP, "orders", 0, 2)
    equal(stored_ensemble.tree(release, cluster, path)[path]["data"], {"value": encoded(f"User:{ALICE}".encode())}, path)


def _check_acls(cluster):
    for topic in TOPICS:
        Kafka(cluster).high_watermark(topic, 0)  # waits for its leader
    for user, denied in ((ALICE, {"other"}), (BOB, {"orders", "logs-secret", "other"})):
        equal({topic: kafka_wire.errors(_produce(user, topic)) for topic in TOPICS},
              {topic: DENIED if topic in denied else set() for topic in TOPICS}, f"errors of {user}")


def _check_denied_groups(groups, want):
    def denied(group):
        return kafka_requests.DENIALS["Group"] in kafka_wire.errors(_ask(ALICE, "FindCoordinator", 2, {"key": group}))
    equal([group for group in groups if denied(group)], want, "denied groups")


def _check_quotas():
    equal({user: _produce(user, "logs-app", 100_000)["throttle_time_ms"] > 0 for user in (ALICE, BOB)}, {ALICE: True, BOB: False},
          "who is throttled")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        test("it lists the ACLs, quotas and users", lambda: same(_described(), expected["described"], "described"))
        test("SCRAM users log in with their password alone", _check_logins, expected)
        test("ACLs allow and deny", _check_acls, cluster)
        if number(release) >= SLASHES_SINCE:
            test("ACLs on names with a slash allow and deny", _check_denied_groups, ("team/a", "team/secret", "teams"),
                 ["team/secret", "teams"])
        if number(release) >= RANGES_SINCE:
            test("an ACL allows only its address range", _check_denied_groups, RANGES, ["far"])
        if number(release) >= PRINCIPAL_SINCE:
            test("a group keeps its offset and its principal", _check_principal, release, cluster)
        test("quotas throttle", _check_quotas)
