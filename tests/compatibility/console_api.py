"""Lists the operations of /api/v1 from a running cluster: their parameters, their status, and the fields of their answers at any depth."""
import contextlib
import itertools
import json
import re
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import yaml
from kazoo.client import KazooClient

from tests.compatibility import stored_topics
from tests.compatibility.cases import link, share_group
from tests.compatibility.grpc_client import encoded
from tests.compatibility.harness import TIMEOUT, Cluster, equal, eventually, http_get
from tests.compatibility.kafka_client import Kafka, batch
from tests.compatibility.kafka_members import Producer
from tests.compatibility.stored_znodes import synod, synod_json
from tests.compatibility.web_api import BASE_PORT, GROUP, SETTINGS, TOPIC

SINCE = (0, 2)
PREFIX = "/api/v1"
IDLE_GROUP = "without-members"
ACL = f"resource_type=Topic&name={TOPIC}&principal=User:reader&permission=Allow&operation=Read&host=*"
# One request for each operation, in the order in which they are sent. {session} owns /console/lock and watches /console; it differs in
# each round. {start_ms} is the start of the open transaction `aborted`.
REQUESTS = f"""
GET /openapi.yaml
GET /console
GET /overview
GET /history
GET /load
GET /subtrees?path=/
GET /slow
GET /limits
GET /sessions
GET /session?id={{session}}
GET /znode/watchers?path=/console
POST /znode?path=/console/written
PUT /znode?path=/console/written&version=0
PUT /znode/acl?path=/console/written
GET /znode?path=/console/written
GET /znode/data?path=/console/written
GET /znode/children?path=/console
GET /znode/count?path=/console
GET /znode/search?path=/&name=written
GET /znode/changes?path=/console/written
GET /znode/watch?path=/console/written
GET /znode/lock?path=/console/lock
GET /brokers
GET /topics
GET /topic?name={TOPIC}
POST /topic?name=topic-{{session}}
POST /topic/settings?name={TOPIC}
POST /topic/records?name={TOPIC}
GET /topic/consumers?name={TOPIC}
GET /topic/offsets?name={TOPIC}
GET /topic/record?name={TOPIC}&partition=0&offset=0
GET /topic/records?name={TOPIC}&offset=0
GET /topic/tail?name={TOPIC}
GET /groups
GET /group?name={GROUP}
GET /group?name={urllib.parse.quote(share_group.GROUP)}
POST /group/offsets?name={IDLE_GROUP}
GET /traffic
GET /transactions
POST /acls?{ACL}
GET /acls
DELETE /acls?{ACL}
GET /users
GET /quotas
GET /setting/value?name=retention.ms&value=7d
GET /time?text=2h%20ago
GET /schemas
GET /schema?subject={TOPIC}-value
GET /links
GET /link?name={link.LINK}
GET /link?name={link.LINK}&topic={link.FOLLOWING}
GET /link?name={link.LINK}&topic={link.PROMOTED}
POST /broker/settings?id=1
GET /broker/settings?id=1
POST /topic/partitions?name=topic-{{session}}&total=2
POST /topic/election?name={TOPIC}&partition=0
DELETE /topic/records?name={TOPIC}&partition=0&before=0
DELETE /transaction?id=aborted&start_time_ms={{start_ms}}
DELETE /group?name=deleted
DELETE /topic?name=topic-{{session}}
DELETE /znode?path=/console/written
DELETE /session?id={{session}}
""".strip().splitlines()
# The other requests that write send plain bytes.
JSON_BODIES = {
    "PUT /znode/acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}],
    "POST /topic": {"retention.ms": "-1"},
    "POST /topic/settings": {"retention.ms": "-1", "segment.ms": None},
    "POST /topic/records": {"key": {"text": "key"}, "value": {"base64": "/w=="}, "headers": [{"name": "name", "value": {"text": "text"}}]},
    "POST /broker/settings": {"message.max.bytes": "2000000", "log.retention.ms": None},
    "POST /group/offsets": [{"topic": TOPIC, "partition": 0, "offset": 0}],
}
FAILING = "GET /znode?path=/missing"
# Recording waits until these have a value.
FILLED = ("GET /history 200 samples[].read_p50_ms number", "GET /history 200 samples[].write_p50_ms number", "GET /load 200 paths[]",
          "GET /load 200 clients[]", "GET /traffic 200 samples[]", "GET /transactions 200 transactions[]",
          "GET /limits 200 tenants[]", "GET /brokers 200 losses[]", "GET /link 200 faults[]", "GET /link 200 groups[]")
# Whether these lists have entries depends on the machine's speed.
INCIDENTAL = ("GET /slow 200 operations[]", "GET /history 200 elections[]")
KINDS = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}


def _fields(value, path=""):
    """`PATH` for each field, and `PATH TYPE` unless it is null."""
    if path:
        yield path
        if value is not None:
            yield f"{path} {KINDS[type(value)]}"
    if isinstance(value, dict):
        for name, item in value.items():
            yield from _fields(item, f"{path}.{name}".lstrip("."))
    elif isinstance(value, list):
        for item in value:
            yield from _fields(item, f"{path}[]")


def _until_change(stream, change):
    """The first line of a stream, which is a progress mark, and the lines up to the first that has other fields."""
    first = json.loads(stream.readline())
    change()
    lines = itertools.islice(map(json.loads, stream), TIMEOUT)
    return [first, next((line for line in lines if set(_fields(line)) != set(_fields(first))), first)]


def _answer(cluster, request, change):
    """The entries that one request shows. `change` gives a stream something to send."""
    method, target = request.split()
    operation = request.split("?")[0]
    body = json.dumps(JSON_BODIES[operation]).encode() if operation in JSON_BODIES else b"data"
    token = (cluster.server_data(1) / "synod-admin.token").read_bytes().strip()
    sent = urllib.request.Request(f"http://127.0.0.1:{cluster.admin_port(1)}{PREFIX}{target}", body if method[0] == "P" else None,
                                  {"Authorization": f"Basic {encoded(token)}"}, method=method)
    try:
        answer = urllib.request.urlopen(sent, timeout=TIMEOUT)
    except urllib.error.HTTPError as error:
        answer = error
    with answer:
        name, kind = f"{operation} {answer.status}", answer.headers.get_content_type()
        if answer.status == 204:
            return {name}
        values = {"application/json": lambda: [json.load(answer)], "application/x-ndjson": lambda: _until_change(answer, change)}
        return {name, f"{name} as {kind}", *(f"{name} {field}" for value in values.get(kind, list)() for field in _fields(value))}


def _round(cluster):
    def change():
        client.set("/console/written", b"changed")
        Kafka(cluster).produce(TOPIC, 0, batch([(2, b"key", b"\xff", [("header", b"value")])]))

    client = KazooClient(cluster.host(1), timeout=TIMEOUT)
    client.start(TIMEOUT)
    with contextlib.closing(client), contextlib.ExitStack() as cleanup:
        cleanup.callback(client.stop)
        client.Lock("/console/lock", "holder").acquire()
        client.get("/console", watch=lambda _: None)
        session = hex(client.client_id[0])
        Kafka(cluster).commit("deleted", TOPIC, 0, 0)
        producer = Producer.start(Kafka(cluster), "aborted", 3_600_000)
        producer.send("transactional", 0, "aborted")
        values = {"session": session, "start_ms": producer.described()["transaction_start_time_ms"]}
        return set().union(*(_answer(cluster, request.format(**values), change) for request in [FAILING, *REQUESTS]))


def _described(cluster):
    """{operation: its parameters}, from the description that the server gives."""
    spec = yaml.load(http_get(cluster.admin_port(1), f"{PREFIX}/openapi.yaml")[1], yaml.CSafeLoader)

    def name(parameter):
        return (spec["components"]["parameters"][parameter["$ref"].rpartition("/")[2]] if "$ref" in parameter else parameter)["name"]
    return {f"{method.upper()} {path}": [name(parameter) for parameter in operation.get("parameters", [])]
            for path, methods in spec["paths"].items() for method, operation in methods.items()}


@contextlib.contextmanager
def _linked(cluster):
    """Gives the cluster a link with a following topic, a group, and a topic that was failed over, which is a loss and then a fault."""
    def copied():
        found, = synod_json(cluster, "link", "describe", link.LINK, "--groups")
        return found["following"] == 2 and found["lag_complete"] and found["groups"] and not found["group_offsets"]["differing"]

    source = Kafka(Cluster(Path(cluster.data) / "source", BASE_PORT + 50, 1, 1, SETTINGS))
    record = batch([(1, b"key", b"value", [])])
    try:
        source.cluster.up()
        for topic in (link.FOLLOWING, link.PROMOTED):
            source.create_topic(topic, [[1]], {"retention.ms": "-1"})
            source.produce(topic, 0, record)
        source.commit(link.GROUP, link.FOLLOWING, 0, 1)
        link.create_link(source.cluster, cluster)
        eventually(copied, "the link has copied both topics and the group", TIMEOUT)
        synod(cluster, "link", "failover", link.LINK, link.PROMOTED, "--execute")
        source.produce(link.PROMOTED, 0, record)
        yield
    finally:
        source.cluster.down()


def observe(cluster, wanted):
    with _linked(cluster):
        return _observe(cluster, wanted)


def _observe(cluster, wanted):
    """Charts and rates fill over seconds, so the requests are repeated until all of `wanted` has been seen, or the time is up."""
    stored_topics.join_group(Kafka(cluster), GROUP, stored_topics.assignment(TOPIC, 0))
    Kafka(cluster).commit(IDLE_GROUP, TOPIC, 0, 0)
    found = {f"{operation} parameter {name}" for operation, names in _described(cluster).items() for name in names}
    deadline = time.monotonic() + TIMEOUT
    while True:
        found |= _round(cluster)
        if found >= wanted or time.monotonic() > deadline:
            return found
        time.sleep(0.5)


def check_complete(cluster, found):
    """`found` is the result of `observe`."""
    equal(set(_described(cluster)) - {request.split("?")[0] for request in REQUESTS}, set(), "operations that REQUESTS lacks")
    equal({request.split("?")[0] for request in REQUESTS} - {entry[:-4] for entry in found if re.fullmatch(r"\S+ \S+ 2\d\d", entry)},
          set(), "operations that never succeeded")


def record(cluster):
    found = observe(cluster, set(FILLED))
    check_complete(cluster, found)
    equal(set(FILLED) - found, set(), "entries that the release does not show")
    equal({entry for entry in found if re.fullmatch(r"\S+ \S+ [^2]\d\d", entry)}, {"GET /znode 404"}, "requests that failed")
    return {entry for entry in found if not entry.startswith(INCIDENTAL)}
