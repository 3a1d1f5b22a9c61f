"""Settings that change on a running broker: connection limits, quotas, the log level and TLS stores (A18)."""
import pathlib
import shutil
import socket
import sys

from kafka.record.default_records import DefaultRecordBatchBuilder

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.kafka_requests import create_topics, fetch_request, produce
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pki import STORE_PASSWORD, Authority
from tests.security import kafka_site

BROKER, LOGGER = 4, 8
LEADER_NOT_AVAILABLE, INVALID_CONFIG, INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED = 5, 40, 42, 89


def alter(admin, changes, name="1", kind=BROKER, **more):
    """None removes a setting. Returns the error codes."""
    configs = [{"name": key, "config_operation": int(value is None), "value": value} for key, value in changes.items()]
    resource = {"resource_type": kind, "resource_name": name, "configs": configs}
    return errors(admin.ask("IncrementalAlterConfigs", resources=[resource], **more))


def describe(admin, kind=BROKER):
    response = admin.ask("DescribeConfigs", resources=[{"resource_type": kind, "resource_name": "1"}], include_synonyms=True)
    return {config["name"]: config for config in response["results"][0]["configs"]}


def set_quota(admin, kind, name, key, value):
    entry = {"entity": [{"entity_type": kind, "entity_name": name}], "ops": [{"key": key, "value": value}]}
    return errors(admin.ask("AlterClientQuotas", entries=[entry]))


def admitted(broker, source, attempts=4):
    """Opens all connections at once, and returns those that are served."""
    def is_served(connection):
        try:
            return connection.ask("ApiVersions", 0) is not None
        except ConnectionError:
            return False
    return list(filter(is_served, [Connection(broker.port, source=source) for _ in range(attempts)]))


def test_connection_limits(site):
    (broker,) = kafka_site.start(site, lambda _: {
        "max.connections.per.ip": 1, "max.connections.per.ip.overrides": "localhost:50,127.0.0.9:500", "quota.window.num": 2})
    admin = Connection(broker.port)
    equal(len(admitted(broker, "127.0.0.1")), 4)
    equal(len(admitted(broker, "127.0.0.2")), 1)
    eventually(lambda: admitted(broker, "127.0.0.2"), "a closed connection frees its place", DEADLINE_SECONDS)
    equal(alter(admin, {"max.connections.per.ip": "2"}, name=""), set())
    equal(len(admitted(broker, "127.0.0.3")), 2)
    equal(alter(admin, {"max.connections.per.ip": "3"}), set())
    equal(len(admitted(broker, "127.0.0.4")), 3)
    equal([(one["value"], one["source"]) for one in describe(admin)["max.connections.per.ip"]["synonyms"]], [("3", 2), ("2", 3), ("1", 4)])
    for bad in ({"max.connections": "-1"}, {"max.connections.per.ip.overrides": "x"}, {"listener.name.other.max.connections": "1"},
                {"max.connections": "0"}, {"max.connections.per.ip": "0", "max.connections.per.ip.overrides": ""}):
        equal(alter(admin, bad), {INVALID_REQUEST}, str(bad))

    equal(set_quota(admin, "ip", "127.0.0.0/8", "connection_creation_rate", 1), {INVALID_REQUEST})
    equal(set_quota(admin, "ip", None, "producer_byte_rate", 1), {INVALID_REQUEST})
    equal(set_quota(admin, "ip", "127.0.0.9", "connection_creation_rate", 1), set())
    (entry,) = admin.ask("DescribeClientQuotas", components=[{"entity_type": "ip", "match_type": 2}])["entries"]
    equal((entry["entity"][0]["entity_name"], entry["values"][0]["value"]), ("127.0.0.9", 1))
    check(2 <= len(admitted(broker, "127.0.0.9", 100)) < 100, "one connection is served at once, one later, and a flood is refused")


def test_request_and_mutation_quotas(site):
    (broker,) = kafka_site.start(site, lambda _: {})
    admin = Connection(broker.port)
    equal(set_quota(admin, "user", None, "controller_mutation_rate", 0.0001), set())
    create_topics(admin, "first")
    new = {"name": "new", "num_partitions": 1, "replication_factor": 1}
    equal(errors(admin.ask("CreateTopics", topics=[new], validate_only=True)), set())
    for api, version, request, expected in (
            ("CreateTopics", 6, {"topics": [new]}, {THROTTLING_QUOTA_EXCEEDED}),
            ("CreatePartitions", 3, {"topics": [{"name": "first", "count": 2}], "timeout_ms": 60000}, {THROTTLING_QUOTA_EXCEEDED}),
            ("DeleteTopics", 5, {"topic_names": ["first"], "timeout_ms": 60000}, {THROTTLING_QUOTA_EXCEEDED}),
            ("Metadata", 9, {"topics": [{"name": "new"}], "allow_auto_topic_creation": True}, {LEADER_NOT_AVAILABLE}),
            ("CreateTopics", 5, {"topics": [new]}, set())):
        response = Connection(broker.port).ask(api, version, **request)
        equal((errors(response), response["throttle_time_ms"]), (expected, 600000), f"{api} {version}")
    equal(admin.ask("Metadata")["throttle_time_ms"], 0)
    equal(set_quota(admin, "user", None, "request_percentage", 1e-9), set())
    equal(admin.ask("Metadata")["throttle_time_ms"], 1000)
    equal(kafka_site.metric(broker, "synod_broker_throttled_responses_total", api="any"), 6)


def test_replication_has_no_request_quota(site):
    leader, other = kafka_site.start(site, lambda _: {}, (1, 2))
    create_topics(Connection(other.port), "t", replicas=(1, 2))
    admin = Connection(leader.port)
    eventually(lambda: not produce(admin, "t"), "both replicas are in sync", DEADLINE_SECONDS)
    equal(set_quota(admin, "client-id", "replica", "request_percentage", 1e-9), set())
    for _ in range(3):
        equal(produce(admin, "t"), set())
    equal(kafka_site.metric(leader, "synod_broker_throttled_responses_total", api="any"), 0)


def test_log_level(site):
    (broker,) = kafka_site.start(site, lambda _: {})
    admin = Connection(broker.port)
    equal(alter(admin, {"root": "DEBUG"}, kind=LOGGER), set())
    equal(alter(admin, {"root": "WARN"}, kind=LOGGER, validate_only=True), set())
    for bad, code in (({"root": "loud"}, INVALID_CONFIG), ({"kafka.log": "INFO"}, INVALID_CONFIG), ({"root": None}, INVALID_REQUEST)):
        equal(alter(admin, bad, kind=LOGGER), {code})
    equal(describe(admin, LOGGER)["root"]["value"], "DEBUG")


def test_compaction_does_not_wait_for_the_retention_check(site):
    (broker,) = kafka_site.start(site, lambda _: {"log.cleaner.backoff.ms": 50, "log.roll.ms": 1, "log.cleanup.policy": "compact"})
    admin = Connection(broker.port)
    create_topics(admin, "t")

    def write_and_read(value):
        builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1 << 20)
        builder.append(0, None, b"key", value, [])
        equal(produce(admin, "t", records=bytes(builder.build())), set())
        return admin.ask("Fetch", 11, **fetch_request("t"))["responses"][0]["partitions"][0]["records"]

    check(b"superseded" in write_and_read(b"superseded"), "the first record is readable")
    eventually(lambda: b"superseded" not in write_and_read(b"newer"), "the first record is compacted away", DEADLINE_SECONDS)


def test_key_stores(site):
    authority = Authority(site.path)
    first, second, third = (authority.issue(name) for name in ("first", "second", "third"))
    prefix, encoder_secret = "listener.name.ssl.ssl.keystore.", "encoder-secret-55d1"

    def start(secret):
        (started,) = kafka_site.start(site, lambda one: {
            **kafka_site.listeners(one, "SSL", "PLAINTEXT"), **kafka_site.tls(authority, first),
            "password.encoder.secret": secret, "plugin.credential": STORE_PASSWORD})
        return started, Connection(started.port)

    def presents(name):
        plain = socket.create_connection(("127.0.0.1", kafka_site.port(broker, "SSL")), DEADLINE_SECONDS)
        with authority.client_context().wrap_socket(plain, server_hostname="localhost") as secured:
            return name in str(secured.getpeercert()["subject"])

    broker, admin = start(encoder_secret)
    change = {prefix + "location": second.pkcs12(), prefix + "password": STORE_PASSWORD}
    foreign = Authority(site.path, "foreign").issue("stranger")
    for bad in ({prefix + "password": "wrong"}, {prefix + "location": site.path}, {prefix + "location": foreign.pkcs12()},
                {"listener.name.ssl.ssl.truststore.certificates": ""}, {"listener.name.plaintext.ssl.keystore.password": "x"}):
        equal(alter(admin, {**change, **bad}), {INVALID_REQUEST}, str(bad))
    equal(alter(admin, change, name=""), {INVALID_REQUEST})
    equal(alter(admin, change, validate_only=True), set())
    check(presents("first"), "nothing has changed")
    equal(alter(admin, change), set())
    eventually(lambda: presents("second"), "the new store is in use", DEADLINE_SECONDS)

    key = pathlib.Path(third.key).read_text()
    inline = {prefix + "location": None, prefix + "key": key, prefix + "certificate.chain": pathlib.Path(third.cert).read_text()}
    equal(alter(admin, inline), set())
    eventually(lambda: presents("third"), "the inline store is in use", DEADLINE_SECONDS)
    described = describe(admin)
    for name in (prefix + "key", prefix + "password", "ssl.keystore.password", "password.encoder.secret"):
        equal((described[name]["value"], described[name]["is_sensitive"]), (None, True), name)
    equal(described["ssl.truststore.location"]["value"], authority.cert)
    visible = str(described) + site.synod("get", "/config/brokers/1").stdout + broker.log()
    equal([secret for secret in (STORE_PASSWORD, encoder_secret, key.splitlines()[2]) if secret in visible], [])

    broker.stop()
    broker, admin = start(encoder_secret)
    check(presents("third"), "the store is in use from the start")
    equal(alter(admin, dict.fromkeys(inline)), set())
    eventually(lambda: presents("first"), "the file's store is in use again", DEADLINE_SECONDS)
    broker.stop()
    broker, admin = start(None)
    kafka_site.wait_for_log(broker, "cannot use the stores of the dynamic settings.*password.encoder.secret")
    equal(alter(admin, change), {INVALID_REQUEST})

    trusted = pathlib.Path(shutil.copy(authority.cert, authority.cert + ".copy"))
    equal(alter(admin, {prefix + "password": None, "listener.name.ssl.ssl.truststore.location": str(trusted)}), set())
    broker.stop()
    trusted.unlink()
    check("dynamic trust store" in run("synod-broker", broker.config, code=1).stderr, "the file's trust store is no fallback")


if __name__ == "__main__":
    sys.exit(main("kafka_settings", [
        test_connection_limits, test_request_and_mutation_quotas, test_replication_has_no_request_quota, test_log_level,
        test_compaction_does_not_wait_for_the_retention_check, test_key_stores]))
