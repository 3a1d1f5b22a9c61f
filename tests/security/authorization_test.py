"""A1, A13: every operation of every listener of a coordinator, and the admin routes of a broker, against each kind of caller.

The operations are enumerated from the product, so a new one fails here until it has a row. The rows prevent ZooKeeper's CVE-2017-5637
(wchc, wchp) and CVE-2025-58457 (snapshot, restore, backups), and etcd's CVE-2026-33413 (members, status and session calls).
"""

import re
import sys
from pathlib import Path

from tests import ROOT
from tests.harness import wire
from tests.harness.coordinator_clients import ANONYMOUS, Caller, ZooKeeper, ask, audit_lines, await_audit, digest_id, encoded, fetch
from tests.harness.grpc_client import Grpc, protos
from tests.harness.hosts import check, equal, main
from tests.harness.pki import Authority
from tests.security import kafka_site

# The callers, from the weakest. A row's level is the first caller that is admitted.
NOBODY, WRONG, USER, ADMIN = range(4)
UNSUPPORTED = 4
DENIED = "SessionClosedRequireSaslAuth"

PATH = wire.string("/missing")
READ, VERSION, CREATE = PATH + wire.boolean(False), wire.integer(-1), wire.create_body("/missing/child")
WATCHES = wire.long(0) + 3 * wire.vector([])

# Opcode: level, body, and the answer to a caller who is admitted.
OPCODES = {
    wire.CLOSE_SESSION: (NOBODY, b"", "Ok"),
    wire.PING: (NOBODY, b"", "Ok"),
    wire.AUTH: (NOBODY, wire.integer(0) + wire.string("digest") + wire.string("x:y"), "Ok"),
    wire.SASL: (NOBODY, wire.buffer(b""), "Ok"),
    wire.CREATE: (USER, CREATE, "NoNode"),
    wire.CREATE2: (USER, CREATE, "NoNode"),
    wire.CREATE_CONTAINER: (USER, wire.create_body("/missing/child", flags=wire.CONTAINER), "NoNode"),
    wire.CREATE_TTL: (USER, wire.create_body("/missing/child", flags=wire.TTL, ttl=1000), "NoNode"),
    wire.DELETE: (USER, PATH + VERSION, "NoNode"),
    wire.EXISTS: (USER, READ, "NoNode"),
    wire.GET_DATA: (USER, READ, "NoNode"),
    wire.SET_DATA: (USER, PATH + wire.buffer(b"") + VERSION, "NoNode"),
    wire.GET_ACL: (USER, PATH, "NoNode"),
    wire.SET_ACL: (USER, PATH + wire.acl_list(wire.OPEN) + VERSION, "NoNode"),
    wire.GET_CHILDREN: (USER, READ, "NoNode"),
    wire.GET_CHILDREN2: (USER, READ, "NoNode"),
    wire.SYNC: (USER, PATH, "Ok"),
    wire.MULTI: (USER, wire.multi_body([(wire.CREATE, CREATE)]), "Ok"),
    wire.MULTI_READ: (USER, wire.multi_body([(wire.GET_DATA, READ)]), "Ok"),
    wire.CHECK_WATCHES: (USER, PATH + wire.integer(3), "NoWatcher"),
    wire.REMOVE_WATCHES: (USER, PATH + wire.integer(3), "NoWatcher"),
    wire.SET_WATCHES: (USER, WATCHES, "Ok"),
    wire.SET_WATCHES2: (USER, WATCHES + 2 * wire.vector([]), "Ok"),
    wire.GET_EPHEMERALS: (USER, PATH, "Ok"),
    wire.GET_ALL_CHILDREN_NUMBER: (USER, PATH, "NoNode"),
    wire.ADD_WATCH: (USER, PATH + wire.integer(0), "Ok"),
    wire.WHO_AM_I: (USER, b"", "Ok"),
    wire.RECONFIG: (ADMIN, wire.string("") + wire.string("9") + wire.string(None) + wire.long(-1), "Ok"),
    # ClickHouse Keeper's.
    500: (USER, READ + bytes(1), "NoNode"),
    501: (USER, PATH + VERSION, "Ok"),
    502: (USER, CREATE, "NoNode"),
    503: (USER, PATH + wire.integer(1), "Ok"),
    504: (USER, PATH + VERSION + bytes(68), "NoNode"),
    505: (USER, PATH + VERSION, "Ok"),
    506: (USER, READ + bytes(3), "NoNode"),
}

# RPC: level, request, and the status for a caller who is admitted. The Session stream is checked request by request.
RPCS = {
    "Coordination.Call": (USER, {"request": {"exists": {"path": "/"}}}, "OK"),
    "Coordination.Watch": (USER, {"path": "/"}, "OK"),
    "Ensemble.Status": (USER, {}, "OK"),
    "Ensemble.Members": (USER, {}, "OK"),
    "Ensemble.Digest": (USER, {}, "OK"),
    "Ensemble.Reconfigure": (ADMIN, {"leaving": [9]}, "OK"),
    "Ensemble.Transfer": (ADMIN, {"target": 9}, "FAILED_PRECONDITION"),
    "Ensemble.Snapshot": (ADMIN, {}, "OK"),
    "Backup.Begin": (ADMIN, {"lease_ms": 1000}, "OK"),
    "Backup.ReadChunk": (ADMIN, {"backup_id": 1}, "NOT_FOUND"),
    "Backup.Finish": (ADMIN, {"backup_id": 1}, "NOT_FOUND"),
    "Backup.ReadLog": (ADMIN, {"archiver_id": 1, "ensemble_id": 1}, "FAILED_PRECONDITION"),
    "Migration.Begin": (ADMIN, {}, "INVALID_ARGUMENT"),
    "Migration.Apply": (ADMIN, {}, "INVALID_ARGUMENT"),
    "Migration.Finish": (ADMIN, {}, "INVALID_ARGUMENT"),
    "Migration.Describe": (ADMIN, {}, "OK"),
    "Inspection.Overview": (USER, {}, "OK"),
    "Inspection.Load": (ADMIN, {}, "OK"),
    "Inspection.Subtrees": (ADMIN, {}, "OK"),
    "Inspection.Slow": (ADMIN, {}, "OK"),
    "Inspection.ListSessions": (ADMIN, {}, "OK"),
    "Inspection.GetSession": (ADMIN, {}, "NOT_FOUND"),
    "Inspection.ExpireSession": (ADMIN, {}, "NOT_FOUND"),
    "Inspection.ListLimits": (ADMIN, {}, "OK"),
    "Inspection.SetLimits": (ADMIN, {}, "INVALID_ARGUMENT"),
}

WRITES = "create delete set_data check multi set_acl delete_tree txn raise_sequence jump_zxid set_stat raise_zxid"
READS = (
    "exists get_data get_children get_acl list multi_read get_ephemerals count_descendants sync add_watch remove_watch check_watch who_am_i"
)


def rows(names_by_level):
    return {name: level for level, names in names_by_level.items() for name in names.split()}


SESSION_REQUESTS = rows({NOBODY: "authenticate close_session", USER: f"{WRITES} {READS}"})
ROUTES = rows({NOBODY: "/live /ready /metrics /status", ADMIN: "/slow /log/level"})
COMMANDS = rows(
    {
        NOBODY: "configuration dirs environment is_read_only last_snapshot leader monitor observers ruok server_stats stats voting_view "
        "watch_summary zabstate",
        USER: "connection_stat_reset initial_configuration stat_reset system_properties",
        ADMIN: "connections dump watches watches_by_path",
        UNSUPPORTED: "get_trace_mask hash observer_connection_stat_reset restore set_trace_mask snapshot",
    }
)
WORDS = rows(
    {NOBODY: "conf dirs envi isro mntr ruok srvr stat wchs", USER: "crst srst", ADMIN: "cons dump wchc wchp", UNSUPPORTED: "gtmk stmk hash"}
)
BROKER_ROUTES = rows({NOBODY: "/live /ready /caught-up /metrics /status /log/level /ui"})


def source(path, pattern):
    return re.findall(pattern, Path(ROOT, path).read_text(encoding="utf-8"), re.MULTILINE)


def routes_in(path):
    return {*source(path, r'"(/[a-z][a-z/-]*)"'), *source("coordinator/runtime/http/log_level_route.h", r'"(/[a-z/]+)"')}


def command_aliases():
    table = source("coordinator/server/frontdoor/commands/commands.cc", r'^      \{"(\w+)", \{([^}]*)\}')
    return {name: [name, *re.findall(r"\w+", aliases)] for name, aliases in table}


def check_opcodes(port, callers):
    for opcode, (level, body, answer) in OPCODES.items():
        for rank, caller in enumerate(callers):
            with ZooKeeper(port, caller) as client:
                equal(
                    client.call(opcode, body)[0],
                    answer if rank >= level else "NoAuth" if rank == USER else DENIED,
                    f"opcode {opcode}, caller {rank}",
                )


def check_grpc(port, callers):
    for rank, caller in enumerate(callers):
        with Grpc(port, caller) as client:
            denial = "PERMISSION_DENIED" if rank == USER else "UNAUTHENTICATED"
            for name, (level, request, status) in RPCS.items():
                equal(client.call(f"synod.v1.{name}", **request)[0], status if rank >= level else denial, f"{name}, caller {rank}")
            for name, level in SESSION_REQUESTS.items():
                body = {"credential": {"scheme": "digest", "credential": encoded("x:y")}} if name == "authenticate" else {}
                status = client.session({name: body, "sequence": int(name not in READS.split())})[0]
                equal(status, "OK" if rank >= level else denial, f"{name} on a session, caller {rank}")
            status = client.session({"close_session": {}, "sequence": 1}, rearm=[{"path": "/"}])[0]
            equal(status, "OK" if rank >= USER else denial, f"watches that are set by connecting, caller {rank}")


def check_http(port, callers, with_aliases=True):
    names = command_aliases() if with_aliases else {name: [name] for name in COMMANDS}
    pages = {**ROUTES, **{f"/commands/{alias}": COMMANDS[name] for name, aliases in names.items() for alias in aliases}}
    for rank, caller in enumerate(callers):
        for path, level in pages.items():
            # ZooKeeper's CVE-2024-51504: the header must not give the caller the administrator's address.
            status = fetch(port, path, caller, headers={"X-Forwarded-For": "127.0.0.4"})[0]
            equal(status, 501 if level == UNSUPPORTED else 200 if rank >= level else 401, f"{path}, caller {rank}")
        equal(fetch(port, "/log/level", caller, "PUT", '{"level": "info"}')[0], 200 if rank == ADMIN else 401, f"PUT, caller {rank}")
        equal(fetch(port, "/commands/restore", caller, "POST", "x")[0], 405, f"restore, caller {rank}")


def check_words(port, callers):
    for rank, caller in enumerate(callers):
        for word, level in WORDS.items():
            equal("is not executed" not in ask(port, word, caller), rank >= level, f"{word}, caller {rank}")
        equal("127.0.0." in ask(port, "stat", caller), rank == ADMIN, f"the clients in stat, caller {rank}")


def every_operation_has_a_row(site):
    server = site.start_ensemble(1)[0]
    offered = set()
    declared = source("coordinator/server/frontdoor/zookeeper/protocol.h", r"(?s)enum class OpCode.*?\};")[0]
    for opcode in map(int, re.findall(r"= (-?\d+),", declared)):
        with ZooKeeper(server.port) as client:
            equal(client.get("/keeper/feature_flags"), "Ok")
            if client.call(opcode)[0] != "Unimplemented":
                offered.add(opcode)
    equal(offered, {*OPCODES, wire.CHECK})  # only ClickHouse may send a check alone
    pool, methods = protos()
    equal(set(methods), {f"synod.v1.{name}" for name in [*RPCS, "Coordination.Session"]})
    equal(
        {field.name for field in pool.FindMessageTypeByName("synod.v1.Request").oneofs_by_name["operation"].fields}, set(SESSION_REQUESTS)
    )
    equal(routes_in("coordinator/server/frontdoor/admin/http_server.cc"), set(ROUTES))
    equal(routes_in("broker/server/admin.cc"), set(BROKER_ROUTES))
    equal(set(command_aliases()), set(COMMANDS))
    equal(set(re.findall(r">(\w+)</a>", server.page("/commands"))), {name for name, level in COMMANDS.items() if level != UNSUPPORTED})
    equal(set(source("coordinator/server/frontdoor/commands/words.cc", r'^    \{"(\w{4})"')), set(WORDS))


def start(site, schemes, users, administrators, settings=None):
    return site.start_ensemble(
        1,
        {
            "enforce.auth.enabled": "true",
            "enforce.auth.schemes": schemes,
            "enforce.auth.identities": users,
            "adminUsers": administrators,
            "extendedTypesEnabled": "true",
            "audit.enable": "true",
            "maxClientCnxns": 0,
            **(settings or {}),
        },
    )[0]


def callers_with_passwords(site):
    server = start(site, "digest", f"digest:{digest_id('bob:right')}", f"digest:{digest_id('ops:right')}")
    callers = [ANONYMOUS, Caller("ops:wrong"), Caller("bob:right"), Caller("ops:right")]
    check_opcodes(server.port, callers)
    check_grpc(server.port, callers)
    check_http(server.admin_port, callers)

    # A17: each of these denials is in the audit log.
    log = Path(server.data, "audit.log")
    await_audit(log, operation="setLogLevel", result="success")
    denied = {line.get(field) for line in audit_lines(log) if line["result"] == "denied" for field in ("operation", "resource")}
    expected = {
        *(f"opcode {opcode}" for opcode, row in OPCODES.items() if row[0] != NOBODY),
        *(f"synod.v1.{name}" for name in RPCS),
        "reconfig",
        *(name for table in (SESSION_REQUESTS, ROUTES, COMMANDS) for name, level in table.items() if level in (USER, ADMIN)),
    }
    equal(expected - denied, set(), "denials without an audit line")


def callers_with_addresses(site):
    server = start(site, "ip", "ip:127.0.0.3", "ip:127.0.0.4")
    callers = [Caller(source=f"127.0.0.{rank + 1}") for rank in range(4)]
    check_opcodes(server.port, callers)
    check_http(server.admin_port, callers)
    check_words(server.port, callers)
    await_audit(Path(server.data, "audit.log"), operation="fourLetterWord", resource="wchp", result="denied", address="127.0.0.3")


def callers_with_certificates(site):
    authority = Authority(str(Path(site.path, "pki")))
    stores = {"keyStore.location": authority.issue("server").pem, "trustStore.location": authority.cert}
    port = site.coordinator(1).port + 50
    settings = {prefix + key: value for prefix in ("ssl.", "ssl.quorum.") for key, value in stores.items()}
    settings |= {"secureClientPort": port, "ssl.clientAuth": "want", "admin.portUnification": "true"}
    server = start(site, "x509", "x509:CN=bob", "x509:CN=ops", settings)
    callers = [Caller(authority=authority, certificate=name and authority.issue(name)) for name in (None, "eve", "bob", "ops")]
    check_opcodes(port, callers)
    check_grpc(port, callers)
    check_http(server.admin_port, callers, with_aliases=False)
    check_words(port, callers)
    log = Path(server.data, "audit.log")
    await_audit(log, operation="synod.v1.Ensemble.Snapshot", result="success", identities=["x509:CN=ops"], address="127.0.0.1")
    await_audit(log, operation="login", result="denied", identities=["x509:CN=eve"])


def the_admin_routes_of_a_broker(site):
    site.start_ensemble(1)
    broker = site.start_brokers([1])[0]
    for caller in (ANONYMOUS, Caller("ops:wrong")):
        for path in BROKER_ROUTES:
            equal(fetch(broker.admin_port, path, caller)[0], 200, path)
            check(path == "/log/level" or fetch(broker.admin_port, path, caller, "PUT", "{}")[0] >= 400, f"{path} changes nothing")
        for headers, status in (({"X-Forwarded-For": "192.0.2.1"}, 403), ({"Origin": "http://localhost"}, 403), ({}, 200)):
            equal(fetch(broker.admin_port, "/log/level", caller, "PUT", '{"level": "info"}', headers)[0], status, headers)

    authority = Authority(str(Path(site.path, "pki")))
    settings = {"synod.admin.ssl.enable": "true", "synod.admin.users": "User:CN=ops"}
    broker = site.broker(2).configure(site.coordinators.values(), {**settings, **kafka_site.tls(authority, authority.issue("broker"))})
    kafka_site.wait_for_log(broker.start(), "admin https://")
    for name in (None, "eve", "ops"):
        caller = Caller(authority=authority, certificate=name and authority.issue(name))
        for path in BROKER_ROUTES.keys() - {"/ready", "/caught-up"}:
            equal(fetch(broker.admin_port, path, caller)[0], 200, path)
        equal(fetch(broker.admin_port, "/log/level", caller, "PUT", '{"level": "info"}')[0], 200 if name == "ops" else 403, name)


if __name__ == "__main__":
    sys.exit(
        main(
            "authorization",
            [
                every_operation_has_a_row,
                callers_with_passwords,
                callers_with_addresses,
                callers_with_certificates,
                the_admin_routes_of_a_broker,
            ],
        )
    )
