"""P10: health, the console and the metrics notice a continuous backup that has stopped, and a restore that is unfinished.

The brokers have a chroot and protected znodes, and each coordinator has a token of its own. A record is made old by rewriting its time.
"""
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time
import types
from pathlib import Path

import pytest
from kafka.record._crc32c import crc
from kazoo.client import KazooClient

from tests import BIN
from tests.harness.console_api import Api
from tests.harness.hosts import DEADLINE_SECONDS, eventually, run
from tests.harness.pytest_suite import run_pytest, running_site
from tests.harness.s3_mock import S3Mock

ROOT = "/zookeeper/backups"
BROKER = ("--auth", "digest:kafka:secret")


@pytest.fixture(scope="module")
def shared(request):
    yield from running_site(request)


@pytest.fixture(scope="module")
def cluster(shared):
    servers = [shared.coordinator(number) for number in (1, 2, 3)]
    for server in servers:
        Path(server.token_file).write_text(f"synod-admin:token-{server.id}\n")
        server.configure(servers, {"admin.console.access": "read", "admin.console.kafkaChroot": "/kafka"}).start()
    for server in servers:
        server.wait_ready()
    identity = Path(shared.path, "broker.auth")
    identity.write_text("kafka:secret\n")
    identity.chmod(0o600)
    connect = shared.connect_string() + "/kafka"
    shared.start_brokers([1], {"zookeeper.connect": connect, "zookeeper.set.acl": "true", "synod.zookeeper.auth.file": identity})
    state = types.SimpleNamespace(site=shared, servers=servers, connect=connect, admin=("--auth-file", servers[2].token_file),
                                  synod=lambda *words, **options: run("synod", "--servers", connect, *words, **options))
    state.synod("topic", "create", "orders")
    state.synod("produce", "orders", os.urandom(20_000).hex())
    healthy(state)
    return state


def wait(condition, what):
    return eventually(condition, what, DEADLINE_SECONDS)


def healthy(cluster):
    wait(lambda: cluster.synod("health", code=None).returncode == 0, "health is ok")


def as_admin(cluster, *words):
    return cluster.site.synod(*cluster.admin, *words, servers=cluster.servers[2:])


def listed(cluster):
    return [json.loads(line) for line in cluster.synod("--json", "backups", "list").stdout.splitlines()]


def recorded(cluster, store, state):
    return wait(lambda: next((row for row in listed(cluster) if row["store"].endswith(store.name) and row["state"] == state), None),
                f"the backup to {store} is {state}")


def make_old(cluster, row):
    data = cluster.site.synod("get", f"{ROOT}/{row['id']}", "--strength", "linearizable").stdout
    as_admin(cluster, "set", f"{ROOT}/{row['id']}", re.sub(r"stored_ms=\d+", f"stored_ms={row['last_success_ms'] - 3 * 3600_000}", data))


def warning(synod, text):
    def shown():
        done = synod("health", code=None)
        return done.returncode == 1 and text in " ".join(done.stdout.split()) and " ".join(done.stdout.split())
    return wait(shown, f"health warns: {text}")


def overdue(server):
    return [line for line in server.page("/metrics").splitlines() if re.fullmatch(r"synod_continuous_backup_overdue\{.*\} 1", line)]


@contextlib.contextmanager
def following(cluster, *words, **options):
    """Yields a function that returns the output so far."""
    log = Path(cluster.site.path, "follow.log")
    with log.open("wb") as file:
        process = subprocess.Popen([os.path.join(BIN, "synod"), "--servers", cluster.connect, *words, "--follow"], stdin=subprocess.DEVNULL,
                                   stdout=file, stderr=file, **options)
    try:
        yield log.read_text
        assert process.poll() is None, log.read_text()
    finally:
        process.kill()
        process.wait()


def store_more(cluster, store):
    """Waits until the running backup has stored objects twice."""
    for _ in range(2):
        before = set(store.rglob("*"))
        cluster.synod("produce", "orders", "more")
        wait(lambda before=before: set(store.rglob("*")) - before, "the backup goes on")


def test_a_stopped_archive_is_noticed_until_it_runs_again_or_is_forgotten(cluster):
    store = Path(cluster.site.path, "archive")
    with following(cluster, *cluster.admin, "backup", store):
        row = recorded(cluster, store, "ok")
    assert (row["kind"], row["store"]) == ("ensemble", f"{socket.gethostname()}:{store.resolve()}")
    cluster.synod("health")
    make_old(cluster, row)
    sentence = f"The backup of the ensemble to {row['store']} last succeeded 3 hours ago."
    for synod in (cluster.synod, cluster.site.synod):  # with and without the chroot
        assert "synod backups forget" in warning(synod, "last succeeded 3 hours ago")
    assert sentence in cluster.synod("--json", "health", code=1).stdout
    for server in cluster.servers:
        assert 'kind="ensemble"' in wait(lambda server=server: overdue(server), "the metric shows it")[0]
    assert sentence in Api(cluster.servers[0]).get("/overview")["health"]["summary"]

    with following(cluster, *cluster.admin, "backup", f"{store}/", cwd="/"):
        assert recorded(cluster, store, "ok")["id"] == row["id"]
        healthy(cluster)

    make_old(cluster, row)
    for credentials in ((), BROKER):
        assert "needs an administrator" in cluster.synod(*credentials, "backups", "forget", row["id"], code=1).stderr
    cluster.synod(*cluster.admin, "backups", "forget", row["id"])
    assert "no backup with the id" in cluster.synod(*cluster.admin, "backups", "forget", row["id"], code=1).stderr
    healthy(cluster)


def test_a_record_of_topics_is_protected_like_the_brokers_znodes(cluster):
    store = Path(cluster.site.path, 'top"ics\x1b[2J')
    command = ("topic", "backup", store, "--every", "1s")
    with following(cluster, *command) as output:
        wait(lambda: "will not notice if it stops" in output(), "an anonymous backup warns")
        store_more(cluster, store)
        assert output().count("will not notice if it stops") == 1
    assert listed(cluster) == []

    with following(cluster, *BROKER, *command, env={**os.environ, "KUBERNETES_SERVICE_HOST": "unused"}):
        row = recorded(cluster, Path(r'top"ics\x1b[2J'), "ok")
        began = time.monotonic()
        store_more(cluster, store)
        assert listed(cluster) == [row] or time.monotonic() - began > 40, "not every point is recorded"
    assert (row["kind"], row["chroot"], row["store"][0]) == ("topics", "/kafka", "/")
    make_old(cluster, row)
    assert "\x1b" not in warning(cluster.synod, "The backup of the topics under /kafka")
    (sample,) = wait(lambda: overdue(cluster.servers[0]), "the metric shows it")
    assert r'/top\"ics' in sample and sample.isprintable()

    path = f"{ROOT}/{row['id']}"
    for words in (("set", path, "x"), ("delete", path), ("rm", "-R", ROOT), ("multi", f"delete {path}"), ("create", f"{path}/child"),
                  ("acl", "set", path, "world:anyone:a"), ("acl", "set", ROOT, "world:anyone:a"),
                  ("create", f"{ROOT}/topics%2Fkafka-00000000"), ("create", f"{ROOT}/ensemble-00000000")):
        done = cluster.site.synod(*words, code=1)
        assert "NoAuth" in done.stdout + done.stderr, words
    assert [other["id"] for other in listed(cluster)] == [row["id"]]
    assert "/zookeeper" not in cluster.site.synod(*BROKER, "export", "/").stdout
    cluster.synod(*BROKER, "backups", "forget", row["id"])
    healthy(cluster)


def test_records_beyond_the_limit_are_not_hidden(cluster):
    as_admin(cluster, "create", "-p", f"{ROOT}/a")
    record = '"store=x\\nevery_ms=99999999"'
    as_admin(cluster, "multi", *[f"create {ROOT}/ensemble-{number:08x} {record}" for number in range(65)])
    warning(cluster.synod, "More than 64 backups are recorded")
    wait(lambda: overdue(cluster.servers[0]), "the metric shows it")
    with following(cluster, *cluster.admin, "backup", Path(cluster.site.path, "one-more")) as output:
        wait(lambda: "64 backups are recorded" in output(), "the backup warns")
    as_admin(cluster, "rm", "-R", ROOT)
    healthy(cluster)


def test_records_of_another_chroot_neither_warn_nor_fill_the_list(cluster):
    as_admin(cluster, "create", "-p", f"{ROOT}/a")
    as_admin(cluster, "multi", *[f"create {ROOT}/topics%2Fapp-{number:08x}" for number in range(70)])
    store = Path(cluster.site.path, "beside")
    with following(cluster, *BROKER, "topic", "backup", store):
        row = recorded(cluster, store, "ok")
    cluster.synod("health")
    assert row["id"] in cluster.servers[0].page("/metrics")
    as_admin(cluster, "rm", "-R", ROOT)


def test_a_tenant_cannot_fill_the_ensemble_with_records(cluster):
    cluster.site.synod("create", "-p", "/app/brokers/ids")
    cluster.site.synod("multi", f"create {ROOT}", *[f"create {ROOT}/topics%2Fapp-{number:08x}" for number in range(65)])
    for command in (("create", f"{ROOT}/topics%2Fapp-ffffffff"), ("set", f"{ROOT}/topics%2Fapp-00000000", "x" * 8193)):
        assert "64 records of 8 KiB" in cluster.site.synod(*command, code=1).stderr
    cluster.site.synod("set", f"{ROOT}/topics%2Fapp-00000000", "x" * 8192)
    as_admin(cluster, "rm", "-R", ROOT)
    cluster.site.synod("rm", "-R", "/app")


def test_nested_chroots_a_multi_and_pipelining_add_no_records_and_displace_none(cluster):
    def count(prefix):
        return sum(name.startswith(prefix) for name in as_admin(cluster, "ls", ROOT).stdout.split())

    as_admin(cluster, "create", "-p", f"{ROOT}/a")
    for chroot in [f"/tenants/a/{number}" for number in range(20)] + ["/tenants/b", "/app"]:
        cluster.site.synod("create", "-p", f"{chroot}/brokers/ids")
    as_admin(cluster, "quota", "set", "/tenants/a", "--count", 1000)
    cluster.site.synod("multi", *[f"create {ROOT}/topics%2Fapp-{number:08x}" for number in range(66)], code=1)
    client = KazooClient(hosts=cluster.site.connect_string())
    client.start()
    try:
        creates = [client.create_async(f"{ROOT}/topics%2Ftenants%2Fa%2F{number % 20}-{number:08x}") for number in range(1200)]
        for create in creates:
            create.wait()
    finally:
        client.stop()
    assert 100 <= count("topics%2Ftenants%2Fa") <= 114
    cluster.site.synod("create", f"{ROOT}/topics%2Ftenants%2Fb-00000000", "store=tenant-b")
    wait(lambda: "tenant-b" in cluster.servers[0].page("/metrics"), "the metrics show the other tenant's record")
    as_admin(cluster, "rm", "-R", ROOT)
    as_admin(cluster, "quota", "rm", "/tenants/a")
    for path in "/tenants", "/app":
        cluster.site.synod("rm", "-R", path)


def test_a_backup_is_known_by_its_store_and_takes_over_its_record_of_release_0_5(cluster):
    store, moved = Path(cluster.site.path, "here"), Path(cluster.site.path, "there")
    name = f"{socket.gethostname()}:{store.resolve()}"
    as_admin(cluster, "create", "-p", f"{ROOT}/topics%2Fkafka-{crc(name.encode()):08x}", f"store={name}\nstored_ms=1\n")
    with following(cluster, *BROKER, "topic", "backup", store):
        row = recorded(cluster, store, "ok")
        wait(lambda: len(listed(cluster)) == 1, "the old record is gone")
    store.rename(moved)
    with following(cluster, *BROKER, "topic", "backup", moved):
        assert recorded(cluster, moved, "ok")["id"] == row["id"]
    assert len(listed(cluster)) == 1

    with S3Mock() as near, S3Mock() as far:
        for count, bucket in enumerate((near, far), 1):
            with following(cluster, *BROKER, "topic", "backup", *bucket.store(cluster.site.path)):
                wait(lambda count=count: [row["state"] for row in listed(cluster) if row["store"].startswith("s3:")] == ["ok"] * count,
                     "each bucket has its record")
    as_admin(cluster, "rm", "-R", ROOT)


def test_health_names_a_backup_that_cannot_prune(cluster):
    with S3Mock(refuse=lambda method, *_: method == "DELETE" and (403, "AccessDenied", "no")) as bucket:
        command = (*BROKER, "topic", "backup", *bucket.store(cluster.site.path))
        cluster.synod(*command)
        point = next(key for key in bucket.objects if "/points/" in key)
        for age in (1, 2):
            bucket.objects[re.sub(r"points/\d+", f"points/{10**12 + age}", point)] = b""
        with following(cluster, *command, "--every", "1s"):
            warning(cluster.synod, "cannot delete old backups")
            assert "AccessDenied" in cluster.synod("backups", "list").stdout
    as_admin(cluster, "rm", "-R", ROOT)


def test_an_unfinished_restore_is_shown_until_it_ends(cluster):
    store = Path(cluster.site.path, "once")
    cluster.synod(*BROKER, "topic", "backup", store)
    assert listed(cluster) == [], "a single run is not expected again"
    chunk = max((path for path in store.rglob("*") if path.is_file()), key=lambda path: path.stat().st_size)
    content = chunk.read_bytes()
    chunk.write_bytes(content[:5000] + bytes([content[5000] ^ 1]) + content[5001:])
    restore = (*BROKER, "topic", "restore", store, "orders", "--as", "copy", "--execute")
    cluster.synod(*restore, code=1)
    sentence = "The restore of topic copy is unfinished"
    assert "synod topic restore" in warning(cluster.synod, sentence)
    wait(lambda: sentence in Api(cluster.servers[0]).get("/brokers")["health"]["summary"], "the console shows it")
    wait(lambda: "\nsynod_broker_restoring_topics 1\n" in cluster.site.broker(1).page("/metrics"), "the metric shows it")
    assert "copy is being restored" in cluster.synod(*BROKER, "topic", "backup", Path(cluster.site.path, "meanwhile")).stdout
    chunk.write_bytes(content)
    cluster.synod(*restore)
    healthy(cluster)
    wait(lambda: "\nsynod_broker_restoring_topics 0\n" in cluster.site.broker(1).page("/metrics"), "the metric is back")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
