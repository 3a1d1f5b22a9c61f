"""Lists the HTTP routes, admin commands, four-letter commands, metrics and topic settings of a running cluster."""
import contextlib
import json
import re

from kazoo.client import KazooClient

from tests.compatibility.cases import share_group
from tests.compatibility.harness import TIMEOUT, Cluster, equal, eventually, four_letters, http_get
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.kafka_members import LASTING_MEMBERS, Member, Producer
from tests.compatibility.stored_znodes import SUPER, digest, synod
from tests.harness.schema_registry import LOGIN, Registry

BASE_PORT = 12600
TOPIC, GROUP = "sample", "group"
SETTINGS = {"preAllocSize": 1024, "diskReserveMb": 1, "DigestAuthenticationProvider.superDigest": digest(SUPER)}
# The Python programs of the releases rely on this limit.
LIMIT = ("digest:limited", "--ephemerals", 1)


@contextlib.contextmanager
def _registry(settings):
    """Writes the settings of a schema registry in which TOPIC has a schema, and yields their path."""
    with Registry() as registry:
        registry.prefix(f"{TOPIC}-value", {"type": "string"})
        settings.write_text(f"schema.registry.url={registry.url}\nbasic.auth.user.info={LOGIN}\n")
        yield settings


@contextlib.contextmanager
def _cluster(directory, registry):
    cluster = Cluster(directory, BASE_PORT, brokers=1, settings={**SETTINGS, "admin.console.schemaRegistry": registry},
                      broker_settings={"group.initial.rebalance.delay.ms": 0, **LASTING_MEMBERS, **share_group.LASTING_MEMBERS,
                                       "synod.link.sync.interval.ms": 200, "super.users": "User:ANONYMOUS",
                                       "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"})
    try:
        yield cluster
    finally:
        cluster.down()


@contextlib.contextmanager
def loaded_cluster(directory):
    """Some metrics appear with the first request, partition, group, transaction or limit."""
    with _registry(directory.with_suffix(".registry")) as registry, _cluster(directory, registry) as cluster:
        cluster.up()
        client = KazooClient(cluster.hosts())
        client.start(TIMEOUT)
        client.get(client.create("/sample"))
        client.stop()
        kafka = Kafka(cluster)
        kafka.create_topic(TOPIC, [[1]], {})
        kafka.produce(TOPIC, 0, batch([(1, b"key", b"value", [])]))
        kafka.read(TOPIC, 0)
        kafka.commit(GROUP, TOPIC, 0, 0)
        # Its own topic: an open transaction hides all later records from the console.
        kafka.create_topic("transactional", [[1]], {})
        producer = Producer.start(kafka, "open", 3_600_000)
        for commit in (True, False):
            producer.send("transactional", 0, "ended")
            producer.end(commit)
        producer.send("transactional", 0, "open")
        Member(kafka, "consumers", "member").join(subscribed_topic_names=["transactional"])
        share_group.fill(cluster)
        synod(cluster, "limit", "set", *LIMIT)
        yield cluster


def documented_routes(checkout):
    """Everything in the release's documentation that may be a route or a command; the running release decides which are."""
    pages = ("reference/metrics.md", "metrics.md", "monitoring.md", "operations.md")  # from the latest releases to the earliest
    page = next(path for name in pages if (path := checkout / "docs" / name).exists())
    names = set(re.findall(r"`(/[a-z_/]+|[a-z_]+)`", page.read_text()))
    return [entry for name in names for entry in (
        [f"coordinator GET {name}", f"broker GET {name}"] if name.startswith("/") else
        [f"coordinator GET /commands/{name}"] + [f"coordinator word {name}"] * (len(name) == 4))]


def _fields(body):
    """The top-level fields of a JSON object, without the metrics (a list of their own) and echoes of the configuration file."""
    value = json.loads(body) if body.startswith("{") else {}
    return [] if value.get("command") == "monitor" else [name for name in value if not name.startswith("zookeeper.")]


def observe_routes(cluster, candidates):
    """Those of the candidates that a server answers, and the fields of each JSON answer. The leader answers with the most."""
    found, leader = set(), cluster.leader()
    ports = {"coordinator": cluster.admin_port(leader), "broker": cluster.broker_admin_port(1)}
    for server, kind, name in {tuple(entry.split()[:3]) for entry in candidates}:
        if kind == "word":
            answer = four_letters(cluster.port(leader), name, TIMEOUT)
            if answer and "not in the whitelist" not in answer:
                found.add(f"{server} word {name}")
            continue
        status, body = http_get(ports[server], name)
        if status == 200:
            found |= {f"{server} GET {name}", *(f"{server} GET {name} field {field}" for field in _fields(body))}
    return found


def parse_metrics(server, page):
    found = {f"{server} {name} {kind}" for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", page, re.M)}
    for name, labels in re.findall(r"^([\w:]+)(\{.*\})? ", page, re.M):
        found |= {f"{server} {name}", *(f"{server} {name} label {label}" for label in re.findall(r'[{,](\w+)="', labels))}
    return found


def named_metrics(cluster, prefix):
    """Those of the first coordinator that begin with `prefix`. It is for stored cases, in which metrics appear that no other load has."""
    def named():
        return sorted(entry for entry in parse_metrics("coordinator", http_get(cluster.admin_port(1), "/metrics")[1])
                      if entry.startswith(f"coordinator {prefix}"))
    return eventually(named, f"the coordinator has metrics named {prefix}*", TIMEOUT)


def check_named_metrics(cluster, prefix, stored):
    equal(set(stored) - set(named_metrics(cluster, prefix)), set(), "missing metrics")


def observe_metrics(cluster):
    found = parse_metrics("broker", http_get(cluster.broker_admin_port(1), "/metrics")[1])

    # The leader has all that a follower has, and more; one that lost its leadership meanwhile does not.
    def from_leader():
        leader = cluster.leader()
        pages = http_get(cluster.admin_port(leader), "/metrics")[1], http_get(cluster.admin_port(leader), "/commands/monitor")[1]
        mntr = four_letters(cluster.port(leader), "mntr", TIMEOUT) or ""
        return (*pages, mntr) if "zk_server_state\tleader" in mntr else None
    metrics, monitor, mntr = eventually(from_leader, "a leader answers mntr", TIMEOUT)
    return (found | parse_metrics("coordinator", metrics) | {f"monitor {name}" for name in json.loads(monitor)}
            | {f"mntr {line.split()[0]}" for line in mntr.splitlines()})


def observe_topic_settings(cluster):
    return set(Kafka(cluster).settings(TOPIC))
