"""Settings that were changed at run time: of all brokers, of one, of a group and of an address, and an encrypted key store."""
import base64
import contextlib
import ssl
from pathlib import Path

from tests.compatibility import stored_ensemble
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, same
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.kafka_members import Member
from tests.compatibility.stored_cluster import BASE_PORT
from tests.harness import kafka_requests, kafka_wire, pki

SINCE = (0, 3)
SERVERS, BROKERS = 1, 1
SETTINGS = {}
BROKER_SETTINGS = {"password.encoder.secret": "encoder-secret"}
PLAIN_PORT, TLS_PORT = BASE_PORT + 6912, BASE_PORT + 6922
TOPIC, GROUP, BARRED = "limited", "tuned/ü", "127.0.0.2"
BROKER_RESOURCE, GROUP_RESOURCE = 4, 32
# The sources of DescribeConfigs for one broker, all brokers and a group.
DYNAMIC = (2, 3, 8)
MESSAGE_TOO_LARGE = 10
QUOTAS = {("ip", "192.0.2.1"): "connection_creation_rate", ("user", "alice"): "request_percentage",
          ("client-id", "admin tool"): "controller_mutation_rate"}


def _alter(kafka, kind, name, settings):
    configs = [{"name": key, "value": str(value)} for key, value in settings.items()]
    kafka.change("IncrementalAlterConfigs", 1, resources=[{"resource_type": kind, "resource_name": name, "configs": configs}])


def _described(kafka):
    resources = [{"resource_type": BROKER_RESOURCE, "resource_name": "1"}, {"resource_type": GROUP_RESOURCE, "resource_name": GROUP}]
    configs = [one for result in kafka.ask(1, "DescribeConfigs", 4, resources=resources)["results"] for one in result["configs"]]
    found = {one["name"]: [one["value"], one["config_source"]] for one in configs if one["config_source"] in DYNAMIC}
    for kind, name in QUOTAS:
        entries = kafka.ask(1, "DescribeClientQuotas", 1, components=[{"entity_type": kind, "match": name}])["entries"]
        found |= {f"{kind} {name} {one['key']}": one["value"] for entry in entries for one in entry["values"]}
    return found


def _certificate():
    """The one that the listener presents. It is compared, not verified, so its expiry does not matter."""
    return ssl.get_server_certificate(("127.0.0.1", TLS_PORT), timeout=TIMEOUT)


def write(release, cluster):
    kafka, authority = Kafka(cluster), pki.Authority(cluster.data)
    in_file, dynamic = (authority.issue(name, days=(-1, 36500)) for name in ("in-file", "dynamic"))
    store = Path(in_file.pem).rename(Path(cluster.broker_data(1)).with_name("store.pem"))
    cluster.restart_broker_with(1, {"listeners": f"PLAINTEXT://127.0.0.1:{PLAIN_PORT},SSL://127.0.0.1:{TLS_PORT}",
                                    "ssl.keystore.type": "PEM", "ssl.keystore.location": store})
    kafka.create_topic(TOPIC, [[1]], {})
    certificate, prefix = Path(dynamic.cert).read_text(), "listener.name.ssl.ssl.keystore."
    _alter(kafka, BROKER_RESOURCE, "", {"message.max.bytes": 1000, "max.connections.per.ip.overrides": f"{BARRED}:0"})
    _alter(kafka, BROKER_RESOURCE, "1", {"message.max.bytes": 2000, f"{prefix}key": Path(dynamic.key).read_text(),
                                         f"{prefix}certificate.chain": certificate})
    _alter(kafka, GROUP_RESOURCE, GROUP, {"consumer.heartbeat.interval.ms": 7000, "consumer.session.timeout.ms": 50_000})
    for (kind, name), key in QUOTAS.items():
        entry = {"entity": [{"entity_type": kind, "entity_name": name}], "ops": [{"key": key, "value": 50}]}
        kafka.change("AlterClientQuotas", 1, entries=[entry])
    eventually(lambda: len(_described(kafka)) == 9 and _certificate() == certificate, "the broker has all settings", TIMEOUT)
    described = _described(kafka)
    cluster.kill_broker(1, "TERM")
    expected = stored_ensemble.freeze(release, cluster)
    check(b"synod1:" in base64.b64decode(expected["znodes"]["/config/brokers/1"]["data"]["value"]), "no setting is encrypted")
    return {"described": described, "certificate": certificate, **expected}


def _check_record_size(kafka):
    """The broker's own limit overrides that of all brokers."""
    kafka.produce(TOPIC, 0, batch([(1, None, b"x" * 1500, [])]))
    request = kafka_requests.produce_request(TOPIC, records=batch([(1, None, b"x" * 2500, [])]))
    equal(kafka_wire.errors(kafka.ask(1, "Produce", 9, **request)), {MESSAGE_TOO_LARGE}, "error codes of a larger batch")


def _check_barred():
    connection = kafka_wire.Connection(PLAIN_PORT, source=BARRED)
    with connection.socket, connection.file, contextlib.suppress(ConnectionError):
        equal(connection.ask("ApiVersions", 0), None, f"the response to {BARRED}")


def _check_group(kafka):
    equal(Member(kafka, GROUP, "member").join(subscribed_topic_names=[TOPIC])["heartbeat_interval_ms"], 7000, "heartbeat interval")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected) and test("the broker starts", cluster.start_brokers):
        kafka = Kafka(cluster)
        test("it lists the settings and quotas", lambda: same(_described(kafka), expected["described"], "described"))
        test("it decrypts the key store", lambda: equal(_certificate(), expected["certificate"], "certificate"))
        test("it limits the size of batches", _check_record_size, kafka)
        test("it closes connections from a barred address", _check_barred)
        test("the group has its own heartbeat interval", _check_group, kafka)
