"""A17: the audit log of real coordinators and brokers."""

import datetime
import os
import re
import select
import signal
import socket
import sys
from pathlib import Path

from tests.harness import wire
from tests.harness.coordinator_clients import Caller, ZooKeeper, audit_lines, await_audit, digest_id, fetch
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main, run

ON = {"audit.enable": "true", "reconfigEnabled": "false"}  # a server that cannot grow starts sooner
ALICE, ADMIN = Caller("alice:a password"), Caller(TOKEN)
PRIVATE = ((wire.ALL, "digest", digest_id(ALICE.password)),)
ANY = wire.integer(-1)
CHECK_NOT_EXISTS, CREATE_IF_NOT_EXISTS, REMOVE_RECURSIVE, TRY_REMOVE = 501, 502, 503, 505  # ClickHouse Keeper's
DEBUG = '{"level": "debug"}'


def log_of(host):
    return Path(host.data, "audit.log")


def metric(host, name):
    return float(re.search(rf"^{name} (\S+)$", host.page("/metrics"), re.MULTILINE)[1])


def summary(lines):
    return [" ".join(line[field] for field in ("operation", "result", "resource", "detail") if field in line) for line in lines]


def stop_all(hosts):
    for host in hosts:
        host.stop(signal.SIGTERM)


def only_the_server_that_took_a_request_audits_it(site):
    servers = site.start_ensemble(3, ON)
    follower = next(server for server in servers if server.status()["role"] == "follower")
    with ZooKeeper(follower.port, ALICE) as alice, ZooKeeper(follower.port, Caller(source="127.0.0.2")) as stranger:
        alice.create("/a", b"the data", PRIVATE)
        created = alice.zxid
        alice.create("/a/e-", flags=wire.EPHEMERAL_SEQUENTIAL)
        alice.call(wire.GET_DATA, wire.string("/a") + wire.boolean(False))
        alice.call(wire.SET_DATA, wire.string("/a") + wire.buffer(b"the data") + wire.integer(7))
        alice.call(wire.SET_ACL, wire.string("/a") + wire.acl_list([(wire.ALL, "auth", ALICE.password)]) + ANY)
        alice.call(
            wire.MULTI,
            wire.multi_body(
                [(wire.CREATE, wire.create_body("/b")), (wire.CHECK, wire.string("/b") + ANY), (wire.DELETE, wire.string("/b") + ANY)]
            ),
        )
        keeper = [(CREATE_IF_NOT_EXISTS, wire.create_body(path)) for path in ("/a", "/k", "/k/1", "/k/2")]
        keeper += [(TRY_REMOVE, wire.string(path) + ANY) for path in ("/k", "/k/1")]
        keeper += [(REMOVE_RECURSIVE, wire.string("/k") + wire.integer(9))] * 2 + [(CHECK_NOT_EXISTS, wire.string("/k") + ANY)]
        alice.call(wire.MULTI, wire.multi_body(keeper))
        alice.call(wire.CLOSE_SESSION)
        stranger.call(CHECK_NOT_EXISTS, wire.string("/a") + ANY)
        stranger.call(wire.MULTI_READ, wire.multi_body([(wire.GET_DATA, wire.string("/a") + wire.boolean(False))]))
        stranger.call(wire.MULTI, wire.multi_body([(wire.CREATE, wire.create_body("/b")), (wire.CREATE, wire.create_body("/a/b"))]))
        stranger.create("/zookeeper/backups/ensemble-1a2b3c4d")
        ZooKeeper(follower.port, session=stranger.session, password=b"0123456789abcdef").close()
        stranger.call(wire.AUTH, wire.integer(0) + wire.string("unknown") + wire.string("x"))
    with Grpc(follower.port, ALICE) as remote, Grpc(follower.port) as remote_stranger:
        remote.do(
            txn={
                "compares": [{"path": "/none", "number": 1}],
                "then_operations": [{"create": {"path": "/then"}}],
                "else_operations": [{"create": {"path": "/a", "on_existing": "SET"}}],
            }
        )
        remote_stranger.do(get_children={"path": "/a"})
    stop_all(servers)

    lines = audit_lines(log_of(follower))
    equal(
        summary(lines),
        [
            "serverStart success",
            "login success new session",
            "login success digest",
            "login success new session",
            "create success /a digest:alice:x:cdrwa",
            "create success /a/e-0000000000 ephemeral; world:anyone:cdrwa",
            "setData failure /a BadVersion",
            "setAcl success /a auth:alice:x:cdrwa",
            "create success /b in multi; world:anyone:cdrwa",
            "delete success /b in multi",
            *(f"create success {path} in multi; world:anyone:cdrwa" for path in ("/k", "/k/1", "/k/2")),
            "delete success /k/1 in multi",
            "deleteTree success /k in multi; 2 znodes",
            "delete success /a/e-0000000000 session closed",
            "checkNotExists denied /a NoAuth",
            "getData denied /a NoAuth",
            "create failure /b in multi; world:anyone:cdrwa",
            "create denied /a/b in multi; world:anyone:cdrwa; NoAuth",
            "create denied /zookeeper/backups/ensemble-1a2b3c4d NoAuth",
            "login denied wrong password for the session",
            "login denied AuthFailed",
            "setData success /a in txn",
            "getChildren denied /a NoAuth",
            "serverStop success",
        ],
    )
    age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(lines[4].pop("time"))
    check(datetime.timedelta() <= age < datetime.timedelta(minutes=10), f"the line is {age} old")
    equal(
        lines[4],
        {
            "node": f"server {follower.id}",
            "operation": "create",
            "result": "success",
            "identities": ["digest:alice"],
            "address": "127.0.0.1",
            "resource": "/a",
            "detail": "digest:alice:x:cdrwa",
            "session": hex(alice.session),
            "zxid": hex(created),
        },
    )
    equal((lines[15]["identities"], lines[17]["address"]), (["digest:alice"], "127.0.0.2"))
    equal(log_of(follower).stat().st_mode & 0o777, 0o600)
    for other in set(servers) - {follower}:
        equal(summary(audit_lines(log_of(other))), ["serverStart success", "serverStop success"])


def writes_without_a_waiting_client_are_audited_once(site):
    server = site.start_ensemble(1, {**ON, "znode.container.checkIntervalMs": 100})[0]
    with ZooKeeper(server.port, ALICE, timeout=3000) as alice:
        alice.call(wire.CREATE_CONTAINER, wire.create_body("/locks", flags=wire.CONTAINER))
        alice.create("/locks/mine", flags=wire.EPHEMERAL)
        alice.send(wire.CREATE, wire.create_body("/unanswered"))
    await_audit(log_of(server), operation="create", resource="/unanswered", identities=["digest:alice"])
    await_audit(log_of(server), operation="delete", resource="/locks/mine", detail="session expired", identities=["digest:alice"])
    await_audit(log_of(server), operation="delete", resource="/locks")
    # The restart replays the log. It also finds a line that a crash has cut.
    server.stop()
    before = log_of(server).read_text() + '{"time":"20'
    log_of(server).write_text(before)
    server.start().wait_ready().stop(signal.SIGTERM)
    equal(
        re.findall(r'^\{"time":[^\n]*"operation":"(\w+)"', log_of(server).read_text()[len(before) + 1 :], re.MULTILINE),
        ["serverStart", "serverStop"],
    )


def clients_cannot_forge_lines_and_a_wrong_password_is_a_denial(site):
    enforced = {
        "enforce.auth.enabled": "true",
        "enforce.auth.schemes": "digest",
        "enforce.auth.identities": f"digest:{digest_id(ALICE.password)}",
    }
    server, forged = site.start_ensemble(1, {**ON, **enforced})[0], 'x"]}\n{"a"\\\x1b[2J\u2028\u202e\u00e9'
    for password in ("alice:wrong", f"{forged}:x", "a password alone"):
        ZooKeeper(server.port, Caller(password)).close()
    with ZooKeeper(server.port, ALICE) as alice:
        alice.create("/" + "p" * 10000)
    equal(len(await_audit(log_of(server), operation="create")[0]["resource"]), 4099)
    equal(
        [line["identities"] for line in await_audit(log_of(server), operation="login", result="denied")],
        [["digest:alice"], [f"digest:{forged}"], ["digest:***"]],
    )
    check(log_of(server).read_text(encoding="utf-8").replace("\n", "").isprintable(), "the file holds no control characters")


def administer(server):
    """What each administrative operation answers."""
    with Grpc(server.port, ADMIN) as admin:
        return [
            admin.call("synod.v1.Ensemble.Snapshot"),
            admin.call("synod.v1.Ensemble.Transfer", target=9),
            admin.call("synod.v1.Ensemble.Reconfigure", leaving=[9]),
            admin.call("synod.v1.Backup.Begin"),
            admin.call("synod.v1.Backup.ReadLog", archiver_id=1),
            fetch(server.admin_port, "/log/level", ADMIN, "PUT", DEBUG),
        ]


def administration_is_audited_before_it_runs_and_the_file_rotates(site):
    path = Path(site.path, "trail")
    server = site.start_ensemble(1, {**ON, "audit.file": path, "reconfigEnabled": "true"})[0]
    await_audit(path, operation="serverStart")
    path.rename(f"{path}.1")
    server.process.send_signal(signal.SIGHUP)
    administer(server)
    lines = audit_lines(path)  # without waiting: the lines were synced
    equal(
        [(line["operation"].removeprefix("synod.v1."), line["identities"]) for line in lines if line["result"] == "invoked"],
        [
            (name, ["digest:synod-admin"])
            for name in ("Ensemble.Snapshot", "Ensemble.Transfer", "reconfig", "Backup.Begin", "Backup.ReadLog", "setLogLevel")
        ],
    )
    for operation, result in (
        ("synod.v1.Ensemble.Snapshot", "success"),
        ("synod.v1.Ensemble.Transfer", "failure"),
        ("reconfig", "success"),
    ):
        await_audit(path, operation=operation, result=result)
    equal((path.stat().st_mode & 0o777, len(audit_lines(f"{path}.1")), log_of(server).exists()), (0o600, 1, False))


def a_full_disk_stops_only_administration(site):
    path = Path(site.path, "trail")
    path.symlink_to("/dev/full")
    server = site.start_ensemble(1, {**ON, "audit.file": path, "reconfigEnabled": "true"})[0]
    with ZooKeeper(server.port) as client:
        equal(client.create("/works"), "Ok")
    for answer in administer(server):
        check("cannot be audited" in answer[1] and "No space left" in answer[1], answer)
    check("debug" not in server.page("/log/level") and server.status()["snapshot_index"] == 0, "nothing was done")
    check("audit lines are being lost" in server.log(), "the server's log reports it")
    # The start, a login, a write, the read of the log level, and two lines for each operation.
    eventually(lambda: metric(server, "synod_audit_dropped_lines_total") == 16, "the lost lines are counted", DEADLINE_SECONDS)
    path.unlink()
    await_audit(path, operation="linesDropped", detail="16")
    site.synod("ensemble", "snapshot")


def a_hanging_disk_stops_only_administration(site):
    path = Path(site.path, "pipe")
    os.mkfifo(path)
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as pipe:
        server = site.start_ensemble(1, {**ON, "audit.file": path})[0]
        flood = wire.multi_body([(wire.DELETE, wire.string("/" + "p" * 4000) + ANY)] * 250)
        with ZooKeeper(server.port) as client, Grpc(server.port, ADMIN) as admin:
            for _ in range(20):  # 20 MB of lines, for a queue of 16 MiB
                client.call(wire.MULTI, flood)
            dropped = metric(server, "synod_audit_dropped_lines_total")
            check(dropped > 0, "the queue is bounded")
            check("does not respond" in admin.call("synod.v1.Ensemble.Snapshot")[1], "the snapshot is refused")
            equal(client.create("/works"), "Ok")
            text = bytearray()

            def reported():
                while select.select([pipe], [], [], 0.1)[0]:
                    text.extend(pipe.read(1 << 16))
                return sum(map(int, re.findall(rb'"linesDropped","result":"failure","detail":"(\d+)"', text))) >= dropped

            eventually(reported, "the file says how many lines it lacks", DEADLINE_SECONDS)
            client.call(wire.MULTI, flood)
        server.stop(signal.SIGTERM)
        equal(server.process.returncode, 0, "the exit code while the audit log hangs")


def an_unusable_file_stops_the_start_and_nothing_is_written_while_off(site):
    server, broker, missing = site.start_ensemble(1)[0], site.broker(1), Path(site.path, "missing", "trail")
    broker.configure([server], {"synod.audit.enable": "true", "synod.audit.file": missing})
    check("synod.audit.file" in run("synod-broker", broker.config, code=1).stderr, "the broker names the key")
    site.synod("create", "/a")
    server.stop(signal.SIGTERM)
    check(not log_of(server).exists(), "there is no file while auditing is off")
    server.configure([server], {**ON, "audit.file": missing})
    check("audit.file" in run("synod-coordinator", server.config, code=1).stderr, "the coordinator names the key")


def a_restore_is_audited_and_warns(site):
    server, backup = site.start_ensemble(1, ON)[0], Path(site.path, "a.backup")
    site.synod("backup", backup, admin=True)
    server.stop(signal.SIGTERM)
    check("revoked" in run("synod-coordinator", "--restore", backup, server.config).stdout, "the plan warns")
    lines = [line for line in audit_lines(log_of(server)) if line["operation"] == "restore"]
    equal([line["result"] for line in lines], ["invoked", "success"])
    check(
        str(backup) in lines[0]["resource"] and "revoked" in lines[0]["detail"] and lines[0]["identities"] == [f"uid:{os.getuid()}"], lines
    )


def a_broker_has_an_audit_log(site):
    server = site.coordinator(1)
    # It serves these requests while it waits for the ensemble.
    broker = site.broker(1).configure([server], {"synod.audit.enable": "true"}).start()
    broker.wait_until(lambda: broker.page("/metrics") is not None, "serves its admin port")
    equal(
        [fetch(broker.admin_port, "/log/level", method="PUT", body=DEBUG, headers=headers)[0] for headers in ({"Origin": "x"}, {})],
        [403, 200],
    )
    server.configure([server], {"reconfigEnabled": "false"}).start()
    broker.wait_ready()
    eventually(lambda: metric(broker, "synod_broker_audit_lines_total") >= 4, "the lines are counted", DEADLINE_SECONDS)
    equal(metric(broker, "synod_broker_audit_dropped_lines_total"), 0)
    broker.stop(signal.SIGTERM)
    lines = audit_lines(log_of(broker))
    equal(
        summary(lines),
        ["serverStart success", "setLogLevel denied", "setLogLevel invoked debug", "setLogLevel success debug", "serverStop success"],
    )
    equal(({line["node"] for line in lines}, log_of(broker).stat().st_mode & 0o777), ({"broker 1"}, 0o600))
    broker.start().wait_ready()
    eventually(lambda: len(audit_lines(log_of(broker))) == 6, "a restart keeps the file and appends to it", DEADLINE_SECONDS)


def a_start_that_fails_does_not_look_like_a_crash(site):
    broker = site.broker(1).configure(site.start_ensemble(1, ON), {"synod.audit.enable": "true"})
    with socket.create_server(("127.0.0.1", broker.port)):
        run("synod-broker", broker.config, code=1)
    equal(summary(audit_lines(log_of(broker))), ["serverStart success", "serverStop success"])


if __name__ == "__main__":
    sys.exit(
        main(
            "audit",
            [
                only_the_server_that_took_a_request_audits_it,
                writes_without_a_waiting_client_are_audited_once,
                clients_cannot_forge_lines_and_a_wrong_password_is_a_denial,
                administration_is_audited_before_it_runs_and_the_file_rotates,
                a_full_disk_stops_only_administration,
                a_hanging_disk_stops_only_administration,
                an_unusable_file_stops_the_start_and_nothing_is_written_while_off,
                a_restore_is_audited_and_warns,
                a_broker_has_an_audit_log,
                a_start_that_fails_does_not_look_like_a_crash,
            ],
        )
    )
