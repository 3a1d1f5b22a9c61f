"""A restore names all that it lacks before it changes anything, and docs/topic_backup.md lists exactly its rights (P11)."""
import re
import sys
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, eventually, run
from tests.harness.kafka_wire import Connection, errors
from tests.harness.pytest_suite import run_pytest
from tests.harness.sasl_wire import PLAIN_MODULE, sasl_listener, sasl_port

CLUSTER_AUTHORIZATION_FAILED = 31
RESOURCES = {"topics": ["--topic", "new"], "cluster": ["--cluster"], "groups": ["--group", "billing"]}


def write(directory, name, text):
    path = Path(directory, name)
    path.touch(0o600)
    path.write_text(text)
    return path


def documented_rights():
    """(operation, resource) from the table in the manual."""
    manual = (Path(__file__).parents[2] / "docs/topic_backup.md").read_text()
    rows = re.findall(r"^\| the (topics|cluster|groups)\b.*? \| (.*) \|$", manual, re.MULTILINE)
    return [(operation, resource) for resource, operations in rows for operation in operations.split(", ")]


def test_p5_p11_each_documented_right_is_needed_and_together_they_suffice(site):
    [server] = site.start_ensemble(1)
    digest = write(site.path, "broker.auth", "kafka:broker-password\n")
    login = write(site.path, "login.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                  f'sasl.jaas.config={PLAIN_MODULE} required username="operator" password="secret";\n')
    broker = site.broker(1)
    settings = {"synod.zookeeper.auth.file": digest, "zookeeper.set.acl": "true", "super.users": "User:ANONYMOUS",
                "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
                **sasl_listener(broker, {"PLAIN": f'{PLAIN_MODULE} required user_operator="secret";'})}
    broker.configure([server], settings).start().wait_ready()
    store = Path(site.path, "store")

    def synod(*words, code=0):
        done = run("synod", "--servers", server.address, "--timeout", "30s", *words, code=code)
        return done.stdout + done.stderr

    def change(verb, operation, resource):
        synod("topic", "acl", verb, "--allow-principal", "User:operator", "--operation", operation, *RESOURCES[resource])

    def as_operator(*words, code=1, identity=("--auth-file", digest)):
        return synod(*identity, "--command-config", login, "topic", "restore", store, *words, code=code)

    eventually(lambda: "topic.links" in synod("get", "/synod/features", code=None), "links are enabled", DEADLINE_SECONDS)
    for topic in ("new", "hidden.one"):
        synod("topic", "create", topic, "--partitions", 1, "--replication-factor", 1)
        synod("produce", topic, "x" * 20000)
    wire = Connection(broker.port)
    offsets = [{"name": "new", "partitions": [{"partition_index": 0, "committed_offset": 1, "committed_metadata": "m" * 100}]}]
    eventually(lambda: not errors(wire.ask("OffsetCommit", 8, group_id="billing", generation_id_or_member_epoch=-1, topics=offsets)),
               "the commit", DEADLINE_SECONDS)
    synod("topic", "backup", store)
    synod("topic", "delete", "new")

    rights = documented_rights()
    said = as_operator("--groups", "--execute", identity=())
    assert len(rights) == 5 and all(f"{operation} on the {resource}" in said for operation, resource in rights), said
    for part in ("these topics exist: hidden.one", "NoAuth", "/synod/restores", "/synod/linked_topics", "/synod/losses"):
        assert part in said

    restore = ["--groups", "--skip-existing", "--execute"]
    for right in rights:
        change("add", *right)
    assert "NoAuth" in as_operator(*restore, identity=())
    for operation, resource in rights:
        change("remove", operation, resource)
        for words in (restore, restore[:-1]):
            assert re.findall(r"(\w+) on the (\w+)", as_operator(*words).split("the user lacks")[1]) == [(operation, resource)]
        if operation == "Alter":
            records = [{"name": "new", "partition_data": [{"index": 0, "records": b"", "restore_start": 5}]}]
            operator = Connection(sasl_port(broker))
            operator.ask("SaslHandshake", 1, mechanism="PLAIN")
            operator.ask("SaslAuthenticate", 1, auth_bytes=b"\0operator\0secret")
            assert errors(operator.ask("Produce", 9, acks=-1, topic_data=records)) == {CLUSTER_AUTHORIZATION_FAILED}
        change("add", operation, resource)
    assert "new" not in synod("topic", "list") and "restores" not in synod("ls", "/synod"), "nothing was changed"
    assert "not checked without DescribeConfigs" in as_operator(*restore, code=0)
    assert synod("--auth-file", digest, "get", "/consumers/billing/offsets/new/0").strip() == "1"
    synod("produce", "new", "writable")

    broker.stop()
    broker.configure([server], {**settings, "socket.request.max.bytes": 10000, "offset.metadata.max.bytes": 50, "max.broker.partitions": 2})
    broker.start().wait_ready()
    elsewhere = ["--auth-file", digest, "topic", "restore", store, "new", "--groups", "--as"]
    said = synod(*elsewhere, "third", code=1)
    assert all(key in said for key in ("socket.request.max.bytes", "offset.metadata.max.bytes", "max.broker.partitions")), said
    assert "collide" in synod(*elsewhere, "hidden_one", code=1)
    assert "new needs 2 replicas" in synod(*elsewhere, "third", "--replication-factor", 2, code=1)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
