"""A1: ways for a client to learn or change what a znode's ACL denies it: published faults, quotas and the open root."""

import json
import sys

from tests.harness import wire
from tests.harness.coordinator_clients import Caller, ZooKeeper, digest_id, encoded, fetch
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import TOKEN, check, equal, main

OWNER = Caller("owner:a password")
PRIVATE = ((wire.ALL, "digest", digest_id(OWNER.password)),)


def cve_2019_0201_get_acl_needs_a_permission_and_hides_hashes(site):
    port = site.start_ensemble(1)[0].port
    with ZooKeeper(port, OWNER) as owner, ZooKeeper(port) as stranger, Grpc(port) as remote:
        equal([owner.create("/private", acl=PRIVATE), owner.create("/readable", acl=PRIVATE + wire.READ_ONLY)], ["Ok", "Ok"])
        check(digest_id(OWNER.password).encode() in owner.call(wire.GET_ACL, wire.string("/readable"))[1].data, "the owner sees the hash")
        equal(stranger.call(wire.GET_ACL, wire.string("/private"))[0], "NoAuth")
        check(b"owner:x\0" in stranger.call(wire.GET_ACL, wire.string("/readable"))[1].data, "a reader sees a masked ID")
        equal(remote.do(get_acl={"path": "/private"})[0], "PERMISSION_DENIED")
        private, readable = remote.do(multi_read={"operations": [{"get_acl": {"path": path}} for path in ("/private", "/readable")]})[1][
            "reply"
        ]["reads"]
        equal((private["error"], "acl" in private), ("NO_AUTH", False))
        equal([entry["id"] for entry in readable["acl"]["entries"]], ["owner:x", "anyone"])


def paths_until(stream, last):
    paths = []
    while last not in paths:
        paths += [event["path"] for event in next(stream).get("events", [])]
    stream.cancel()
    return paths


def cve_2024_23944_watches_show_only_readable_znodes(site):
    port, watch = site.start_ensemble(1)[0].port, "synod.v1.Coordination.Watch"
    with ZooKeeper(port, OWNER) as owner, ZooKeeper(port) as stranger, Grpc(port) as remote, Grpc(port, OWNER) as remote_owner:
        equal(owner.create("/app"), "Ok")
        before = owner.zxid
        equal(stranger.call(wire.ADD_WATCH, wire.string("/app") + wire.integer(1))[0], "Ok")
        live = remote.stream(watch, path="/app", recursive=True, with_data=True)
        next(live)
        for path in ("/app/hidden", "/app/hidden/child", "/app/gone"):
            equal(owner.create(path, acl=PRIVATE), "Ok")
        equal(owner.call(wire.SET_DATA, wire.string("/app/hidden") + wire.buffer(b"x") + wire.integer(-1))[0], "Ok")
        equal(owner.call(wire.DELETE, wire.string("/app/gone") + wire.integer(-1))[0], "Ok")
        equal(owner.create("/app/open"), "Ok")

        stranger.call(wire.SYNC, wire.string("/"))
        equal(stranger.events, ["/app/open"], "a persistent watch")
        equal(paths_until(live, "/app/open"), ["/app/open"], "a Watch stream")
        resumed = {"path": "/app", "recursive": True, "after": {"zxid": before, "ordinal": 2**32 - 1}}
        equal(paths_until(remote.stream(watch, **resumed), "/app/open"), ["/app/open"], "a resumed Watch stream")
        equal(len(paths_until(remote_owner.stream(watch, **resumed), "/app/open")), 6, "the owner's events")

        rearm = [
            {"path": path, "kind": kind, "since_zxid": before, "since_ordinal": 2**32 - 1}
            for path, kind in (
                ("/app", "WATCH_PERSISTENT_RECURSIVE"),
                ("/app/hidden", "WATCH_PERSISTENT"),
                ("/app/hidden", "DATA"),
                ("/app/hidden", "EXISTS"),
                ("/app/hidden", "CHILDREN"),
            )
        ]
        items = remote.session({"sync": {"path": "/"}}, rearm=rearm)[1]
        equal([item["event"]["path"] for item in items if "event" in item], ["/app/open"], "the watches of a resumed gRPC session")
        with ZooKeeper(port) as late:
            equal(late.call(wire.SET_WATCHES, wire.long(before) + 3 * wire.vector(["/app/hidden", "/app/open"]))[0], "Ok")
            equal(set(late.events), {"/app/open"}, "the watches of a resumed ZooKeeper session")


def etcd_cve_2023_32082_listings_of_ephemerals_show_only_readable_names(site):
    port = site.start_ensemble(1)[0].port
    with ZooKeeper(port, OWNER) as owner, Grpc(port) as stranger, Grpc(port, OWNER) as remote_owner:
        equal(owner.create("/hidden", acl=PRIVATE), "Ok")
        for path in ("/a", "/hidden/name", "/z"):
            equal(owner.create(path, flags=wire.EPHEMERAL), "Ok")
        for query in ({"session_id": owner.session}, {"all_sessions": True}):
            equal(remote_owner.do(get_ephemerals=query)[1]["reply"]["children"], ["/a", "/hidden/name", "/z"])
            pages = [{"next": "", "more": True}]
            while pages[-1].get("more"):
                pages.append(stranger.do(get_ephemerals={**query, "limit": 1, "after": pages[-1]["next"]})[1]["reply"])
            equal([path for page in pages for path in page.get("children", [])], ["/a", "/z"])
            check("/hidden/name" not in str(pages), f"a cursor shows the name: {pages}")
        equal(stranger.do(get_ephemerals={"all_sessions": True, "prefix": "/hidden"})[0], "PERMISSION_DENIED")


def etcd_cve_2026_33343_every_operation_of_a_transaction_is_checked(site):
    port = site.start_ensemble(1)[0].port
    with ZooKeeper(port, OWNER) as owner, ZooKeeper(port) as stranger, Grpc(port) as remote:
        equal([owner.create("/top"), owner.create("/top/private", b"kept", PRIVATE), owner.create("/top/private/child")], ["Ok"] * 3)
        target, harmless = {"path": "/top/private", "version": -1}, {"create": {"path": "/harmless"}}
        for operation in (
            {"set_data": target},
            {"set_acl": target},
            {"check": target},
            {"create": {"path": "/top/private/new"}},
            {"create": {"path": "/top/private", "on_existing": "SET"}},
            {"delete": {**target, "path": "/top/private/child"}},
            {"delete_tree": {**target, "path": "/top"}},
        ):
            never = [{"path": "/missing", "number": 1}]
            for request in (
                {"multi": {"operations": [harmless, operation]}},
                {"txn": {"then_operations": [harmless, operation]}},
                {"txn": {"compares": never, "else_operations": [harmless, operation]}},
            ):
                equal(remote.do(**request)[0], "PERMISSION_DENIED", request)
        for compare in ({"target": "VALUE", "value": {"value": encoded("kept")}}, {"target": "VERSION"}, {"number": 1}):
            equal(
                remote.do(txn={"compares": [{"path": "/top/private", **compare}], "then_operations": [harmless]})[0],
                "PERMISSION_DENIED",
                compare,
            )
        write = (wire.SET_DATA, wire.string("/top/private") + wire.buffer(b"changed") + wire.integer(-1))
        check(wire.integer(-102) in stranger.call(wire.MULTI, wire.multi_body([write]))[1].data, "a multi gets NoAuth")
        check(stranger.call(wire.MULTI, wire.multi_body([(wire.MULTI, wire.multi_body([write]))]))[0] != "Ok", "a nested multi is refused")
        reads = wire.multi_body([(wire.GET_DATA, wire.string("/top/private") + wire.boolean(False))])
        with ZooKeeper(port) as reader:
            check(b"kept" not in reader.call(wire.MULTI_READ, reads)[1].data, "a multiRead returns the data")
        check(b"kept" in owner.call(wire.MULTI_READ, reads)[1].data, "the data is unchanged")
        equal(remote.do(exists={"path": "/harmless"})[0], "NOT_FOUND")


ADMIN = Caller("admin:another password")
WITH_ADMIN = {"adminUsers": f"digest:{digest_id(ADMIN.password)}"}
AS_ADMIN, AS_OWNER = (("--auth", f"digest:{caller.password}") for caller in (ADMIN, OWNER))
QUOTA, ANY = "/zookeeper/quota", wire.integer(-1)


def only_administrators_change_quotas(site):
    for settings in (WITH_ADMIN, {"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest"}):
        site.coordinator(1).lose_disk()
        port = site.start_ensemble(1, settings)[0].port
        site.synod("create", "/app", admin=True)
        check("only administrators" in site.synod(*AS_OWNER, "quota", "set", "/app", "--hard-count", 1, code=1).stderr, "the reason")
        site.synod("quota", "set", "/app", "--hard-count", 5, admin=True)
        limits = {"path": f"{QUOTA}/app/zookeeper_limits", "version": -1}
        with ZooKeeper(port, OWNER) as user, Grpc(port, OWNER) as remote:
            equal(user.create(f"{QUOTA}/zookeeper_limits", b"countHardLimit=1"), "NoAuth")
            equal(user.call(wire.MULTI, wire.multi_body([(wire.DELETE, wire.string(limits["path"]) + ANY)]))[0], "NoAuth")
            for operation in (
                {"create": {"path": limits["path"], "on_existing": "SET"}},
                {"set_data": limits},
                {"delete": limits},
                {"delete_tree": {**limits, "path": f"{QUOTA}/app"}},
                *({"set_acl": {**limits, "path": path}} for path in (limits["path"], QUOTA, "/zookeeper")),
            ):
                for request in (operation, {"multi": {"operations": [operation]}}, {"txn": {"then_operations": [operation]}}):
                    equal(remote.do(**request)[0], "PERMISSION_DENIED", request)
            equal(user.create("/zookeeper/quotas"), "Ok")
        equal(json.loads(site.synod(*AS_OWNER, "--json", "quota", "get", "/app").stdout)["count"]["hard"], 5)
        with ZooKeeper(port, Caller("other:password")) as pipelined:
            pipelined.send_together(
                (wire.AUTH, wire.integer(0) + wire.string("digest") + wire.string(TOKEN)),
                (wire.CREATE, wire.create_body(f"{QUOTA}/early", b"", wire.OPEN, 0)),
            )
            equal([pipelined.receive()[0], pipelined.receive()[0]], ["Ok", "Ok"], "a write that does not wait for its login")
        site.synod("acl", "set", QUOTA, f"digest:{digest_id(OWNER.password)}:cdrwa,world:anyone:r", admin=True)
        site.synod(*AS_OWNER, "quota", "rm", "/app")


def quotas_show_nothing_of_private_znodes(site):
    port, watch = site.start_ensemble(1, {**WITH_ADMIN, "admin.console.access": "read"})[0].port, "synod.v1.Coordination.Watch"
    with ZooKeeper(port, OWNER) as owner, ZooKeeper(port) as stranger, Grpc(port) as remote:
        equal([owner.create("/private", acl=PRIVATE), owner.create("/private/name", acl=PRIVATE), owner.create("/open")], ["Ok"] * 3)
        before = owner.zxid
        equal(stranger.call(wire.ADD_WATCH, wire.string(QUOTA) + wire.integer(1))[0], "Ok")
        live = remote.stream(watch, path=QUOTA, recursive=True)
        next(live)
        for path in ("/private/name", "/open"):
            site.synod(*AS_ADMIN, *AS_OWNER, "quota", "set", path, "--count", 9)
        usage = f"{QUOTA}/private/name/zookeeper_stats"
        for read in ("exists", "get_data", "get_children", "get_acl", "list", "count_descendants"):
            for path in (f"{QUOTA}/private", usage):
                equal(remote.do(**{read: {"path": path}})[0], "PERMISSION_DENIED", f"{read} {path}")
        equal(remote.do(txn={"compares": [{"path": usage, "target": "VALUE"}]})[0], "PERMISSION_DENIED")
        entries = remote.do(list={"path": QUOTA, "with_stat": True})[1]["reply"]["entries"]
        equal({entry["name"]: "stat" in entry for entry in entries}, {"open": True, "private": False})
        equal(stranger.call(wire.GET_DATA, wire.string(usage) + wire.boolean(False))[0], "NoAuth")
        for reader in (AS_OWNER, AS_ADMIN):
            site.synod(*reader, "get", usage)

        shown = [f"{QUOTA}/open{name}" for name in ("", "/zookeeper_limits", "/zookeeper_stats")]
        resumed = remote.stream(watch, path=QUOTA, recursive=True, after={"zxid": before, "ordinal": 2**32 - 1})
        rearm = [{"path": QUOTA, "kind": "WATCH_PERSISTENT_RECURSIVE", "since_zxid": before, "since_ordinal": 2**32 - 1}]
        replayed = [item["event"]["path"] for item in remote.session({"sync": {"path": "/"}}, rearm=rearm)[1] if "event" in item]
        equal([stranger.events, paths_until(live, shown[-1]), paths_until(resumed, shown[-1]), replayed], [shown] * 4)
        for page in ("search?path=/&name=e", "changes?path=/zookeeper"):
            status, body = fetch(site.coordinator(1).admin_port, f"/api/v1/znode/{page}")
            check(status == 200 and f"{QUOTA}/open" in body and "private/name" not in body, f"{page}: {body}")


def an_open_root_cannot_be_taken_over_and_administrators_take_it_back(site):
    mine = f"digest:{digest_id(OWNER.password)}:cdrwa"
    site.start_ensemble(1)
    for path in ("/zookeeper", "/"):
        site.synod(*AS_OWNER, "acl", "set", path, mine)
    site.coordinator(1).stop()
    port = site.start_ensemble(1, WITH_ADMIN)[0].port
    site.synod(*AS_OWNER, "acl", "set", "/", mine)
    site.synod(*AS_OWNER, "create", "/private", "--acl", mine)
    for path in ("/zookeeper", "/"):
        site.synod("acl", "set", path, "world:anyone:cdrwa", code=1)
        site.synod(*AS_ADMIN, "acl", "set", path, "world:anyone:cdrwa")
        check("only administrators" in site.synod(*AS_OWNER, "acl", "set", path, mine, code=1).stderr, "the reason")
    with Grpc(port, OWNER) as user, Grpc(port, ADMIN) as admin:
        for request in ({"jump_zxid": {}}, {"raise_zxid": {}}, {"set_stat": {"path": "/"}}, {"raise_sequence": {"path": "/", "next": 9}}):
            equal([user.do(**request)[0], admin.do(**request)[0]], ["PERMISSION_DENIED", "OK"], request)
        equal(admin.do(set_acl={"path": "/private", "version": -1})[0], "PERMISSION_DENIED", "another znode")


def cluster_secure_lets_nobody_read_more(site):
    site.start_ensemble(1)
    mine = f"digest:{digest_id(OWNER.password)}:cdrwa"
    for path in ("/cluster/id", "/synod/acl_owner", "/config/brokers/1", "/config/topics/hidden", "/config/topics/open"):
        site.synod("create", "-p", path)
    for path in ("/synod/acl_owner", "/config/topics/hidden"):
        site.synod("acl", "set", path, mine)
    site.synod(*AS_OWNER, "cluster", "secure")
    for path, code in (("/config/brokers/1", 1), ("/config/topics/hidden", 1), ("/config/topics/open", 0)):
        site.synod("get", path, code=code)
        site.synod("set", path, "x", code=1)


if __name__ == "__main__":
    sys.exit(
        main(
            "permissions",
            [
                cve_2019_0201_get_acl_needs_a_permission_and_hides_hashes,
                cve_2024_23944_watches_show_only_readable_znodes,
                etcd_cve_2023_32082_listings_of_ephemerals_show_only_readable_names,
                etcd_cve_2026_33343_every_operation_of_a_transaction_is_checked,
                only_administrators_change_quotas,
                quotas_show_nothing_of_private_znodes,
                an_open_root_cannot_be_taken_over_and_administrators_take_it_back,
                cluster_secure_lets_nobody_read_more,
            ],
        )
    )
