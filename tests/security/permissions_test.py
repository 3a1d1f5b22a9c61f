"""A1: published faults by which a client learned or changed what a znode's ACL denies it."""

import sys

from tests.security.coordinator_clients import Caller, Grpc, ZooKeeper, digest_id, encoded, wire
from tests.security.harness import check, equal, main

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


if __name__ == "__main__":
    sys.exit(
        main(
            "permissions",
            [
                cve_2019_0201_get_acl_needs_a_permission_and_hides_hashes,
                cve_2024_23944_watches_show_only_readable_znodes,
                etcd_cve_2023_32082_listings_of_ephemerals_show_only_readable_names,
                etcd_cve_2026_33343_every_operation_of_a_transaction_is_checked,
            ],
        )
    )
