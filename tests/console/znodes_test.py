"""The operations under /api/v1/znode against three servers, with kazoo and curl as the other clients."""
import base64
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import types

from kazoo.client import KazooClient
from kazoo.exceptions import CancelledError
from kazoo.security import make_acl, make_digest_acl

from tests.harness.console_api import WRITE, Api, alone, check, equal, eventually, main

ALICE, BOB = "alice:secret", "bob:other"
DATA_MAX = 1048575


def connect(site, server, user=None):
    client = KazooClient(server.address, timeout=10, auth_data=[("digest", user)] if user else None)
    client.start(60)
    site.cleanup.callback(client.close)
    site.cleanup.callback(client.stop)
    return client


def setup(site):
    servers = site.start_ensemble(3, {**WRITE, "audit.enable": "true", "watchWindowMb": 1})
    return types.SimpleNamespace(site=site, servers=servers, api=Api(servers[0]), zk=connect(site, servers[1]),
                                 alice=connect(site, servers[1], ALICE))


def create_all(zk, paths):
    for start in range(0, len(paths), 2000):
        transaction = zk.transaction()
        for path in paths[start:start + 2000]:
            transaction.create(path)
        equal(transaction.commit(), paths[start:start + 2000], "created")


def exists(s, path):
    s.zk.sync("/")
    return s.zk.exists(path)


def metric(server, name):
    return float(re.search(rf"^{name}(?:_total)? (\S+)$", server.page("/metrics"), re.M)[1])


def changes(lines, count):
    """The next `count` changes of a stream as (type, path), and the cursor after them."""
    seen = []
    for line in itertools.islice(lines, 100):
        check("end" not in line, f"the stream ended: {line}")
        seen += [(change["type"], change["path"]) for change in line["changes"]]
        if len(seen) >= count:
            return seen, line["cursor"]
    raise AssertionError(f"only {len(seen)} of {count} changes arrived")


def get_shows_what_zookeeper_clients_see(s):
    _, stat = s.zk.create("/get", "grüß".encode(), ephemeral=True, include_data=True)
    znode = s.api.get("/znode", path="/get")
    equal((znode["data"]["text"], znode["mode"]), ("grüß", "ephemeral"), "data and mode")
    equal((znode["stat"]["czxid"], znode["stat"]["ctime_ms"], znode["stat"]["ephemeral_owner"]),
          (hex(stat.czxid), stat.ctime, hex(s.zk.client_id[0])), "Stat")
    equal(znode["acl"], [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}], "ACL")
    s.zk.set("/get", None)
    equal(s.api.get("/znode", path="/get")["data"], None, "null data")
    s.api.call("PUT", "/znode", b"", path="/get")
    equal(s.api.get("/znode", path="/get")["data"], {"size": 0, "text": "", "truncated": False}, "empty data")
    s.api.fails(404, "NoNode", "GET", "/znode", path="/missing")
    s.api.fails(409, "NoChildrenForEphemerals", "POST", "/znode", path="/get/child")
    for path in ("", "get", "/get/", "/a//b", "/a/..", "/a\0b", "/a\n", b"/\xff"):
        for method in ("GET", "POST", "PUT", "DELETE"):
            s.api.fails(400, "BadArguments", method, "/znode", path=path)


def odd_names_and_binary_data_are_unchanged(s):
    names = ["<img src=x onerror=alert(1)>", "a+b", "a b", "100%", "%2F", "a&path=b", "a=b;c", "q?#", '"quoted"\\', "日本語"]
    s.api.call("POST", "/znode", path="/odd")
    for name in names:
        equal(s.api.call("POST", "/znode", name, path=f"/odd/{name}")["path"], f"/odd/{name}", "created path")
        raw = s.api.request("GET", "/znode/data", path=f"/odd/{name}")
        equal(raw.body, name.encode(), "raw data")
        check(re.fullmatch(r'attachment; filename="[\w.-]+"', raw.headers["Content-Disposition"], re.A), str(raw.headers))
    s.zk.sync("/")
    equal(sorted(s.zk.get_children("/odd")), sorted(names), "names that kazoo sees")
    equal([child["name"] for child in s.api.get("/znode/children", path="/odd")["children"]], sorted(names), "names")

    data = (bytes(range(256)) * 4096)[:DATA_MAX]
    s.api.call("PUT", "/znode", data, path="/odd")
    check(base64.b64decode(s.api.get("/znode", path="/odd")["data"]["base64"]) == data, "base64 of the largest data")
    s.api.fails(413, "TooLarge", "PUT", "/znode", data + b"x", path="/odd")
    check(s.api.get("/znode/data", path="/odd") == data, "the largest data")


def writes_check_version_and_czxid(s):
    old = s.api.call("POST", "/znode", "1", path="/edit")["stat"]["czxid"]
    s.api.fails(409, "NodeExists", "POST", "/znode", path="/edit")
    s.api.fails(404, "NoNode", "POST", "/znode", path="/missing/child")
    equal(s.api.call("PUT", "/znode", "2", path="/edit", version=0, czxid=old)["stat"]["version"], 1, "version")
    for method in ("PUT", "DELETE"):
        s.api.fails(409, "BadVersion", method, "/znode", path="/edit", version=0)
        s.api.fails(409, "BadVersion", method, "/znode", path="/edit", version=0, czxid=old)
        s.api.fails(400, "BadArguments", method, "/znode", path="/edit", verison=0)
    s.zk.delete("/edit")
    s.api.fails(404, "NoNode", "PUT", "/znode", path="/edit", czxid=old)
    _, stat = s.zk.create("/edit", b"new", include_data=True)
    s.api.fails(409, "BadVersion", "PUT", "/znode", path="/edit", version=0, czxid=old)
    s.api.fails(409, "BadVersion", "DELETE", "/znode", path="/edit", version=0, czxid=old)
    s.api.fails(409, "BadVersion", "DELETE", "/znode", path="/edit", czxid=old, descendants=0)
    equal(s.api.get("/znode/data", path="/edit"), b"new", "data after refused writes")
    equal(s.api.call("DELETE", "/znode", path="/edit", version=0, czxid=hex(stat.czxid)), {"deleted": 1}, "delete")
    s.api.call("POST", "/znode", path="/box", mode="container")
    equal(s.api.get("/znode", path="/box")["mode"], "container", "mode")
    equal(s.api.call("POST", "/znode", path="/box/", mode="sequential")["path"], "/box/0000000000", "sequential path")


def acls_quotas_and_audit_apply(s):
    alice, bob = Api(s.servers[0], ALICE), Api(s.servers[0], BOB)
    acl = [make_digest_acl("alice", "secret", all=True), make_digest_acl("bob", "other", read=True, create=True)]
    s.zk.create("/acl")
    s.alice.create("/acl/secret", b"hidden", acl=acl)
    for path in ("", "/data", "/children", "/count", "/lock", "/watch"):
        s.api.fails(403, "NoAuth", "GET", "/znode" + path, path="/acl/secret")
    s.api.fails(403, "NoAuth", "GET", "/znode/search", path="/acl/secret", name="a")
    equal(s.api.get("/znode/children", path="/acl")["children"], [{"name": "secret", "stat": None}], "an unreadable child")
    equal([entry["id"] for entry in alice.get("/znode", path="/acl/secret")["acl"]], [entry.id.id for entry in acl], "digests")
    equal([entry["id"] for entry in bob.get("/znode", path="/acl/secret")["acl"]], ["alice:x", "bob:x"], "masked digests")
    bob.fails(403, "NoAuth", "PUT", "/znode", path="/acl/secret")

    with s.api.stream("/znode/watch", path="/acl", recursive=True) as lines:
        alice.call("POST", "/znode", path="/acl/secret/child")
        s.api.call("POST", "/znode", path="/acl/child")
        equal(changes(lines, 1)[0], [("created", "/acl/child")], "changes that anyone may see")
    equal(s.api.get("/znode/search", path="/acl", name="child")["paths"], ["/acl/child"], "paths that anyone may find")
    equal([change["path"] for change in s.api.get("/znode/changes", path="/acl")["changes"]], ["/acl/child", "/acl"], "changes")
    s.alice.sync("/")
    equal(s.alice.get_acls("/acl/secret/child")[0], acl, "the copied ACL")
    check("ADMIN" in bob.fails(403, "NoAuth", "POST", "/znode", path="/acl/secret/bob")["error"], "masked digests are not copied")
    bob.call("POST", "/znode", path="/acl/secret/bob", acl="creator")
    alice.fails(403, "NoAuth", "GET", "/znode", path="/acl/secret/bob")
    s.api.fails(400, "InvalidAcl", "POST", "/znode", path="/acl/nobody", acl="creator")
    s.api.fails(403, "NoAuth", "DELETE", "/znode", path="/acl", descendants=10)
    equal(s.api.get("/znode/count", path="/acl"), {"descendants": 4}, "after a refused delete")

    s.zk.create("/by-address", b"ok", acl=[make_acl("ip", "127.0.0.1", read=True)])
    equal(s.api.get("/znode/data", path="/by-address"), b"ok", "data that the address may read")
    s.zk.create("/limited")
    s.zk.create("/zookeeper/quota/limited/zookeeper_limits", b"count=-1,bytes=-1=;byteHardLimit=4", makepath=True)
    s.zk.create("/zookeeper/quota/limited/zookeeper_stats", b"count=0,bytes=0")
    s.api.fails(409, "QuotaExceeded", "PUT", "/znode", "too much", path="/limited")

    def audited():
        with open(os.path.join(s.servers[0].data, "audit.log"), encoding="utf-8") as file:
            records = [json.loads(line) for line in file if line.endswith("\n")]
        return [(r["operation"], r["result"], r["identities"], r["address"]) for r in records if r.get("resource") == "/acl/secret/child"]
    eventually(audited, "the create is audited")
    equal(audited(), [("create", "success", ["digest:alice"], "127.0.0.1")], "audit records")


def an_acl_is_replaced_only_as_it_was_seen(s):
    alice, entry = Api(s.servers[0], ALICE), {"scheme": "world", "id": "anyone", "permissions": "r"}
    stat = s.api.call("POST", "/znode", path="/guarded")["stat"]
    alice.call("PUT", "/znode/acl", json.dumps([entry, {"scheme": "auth", "id": "", "permissions": "adcwr"}]), path="/guarded", version=0,
               czxid=stat["czxid"])
    s.alice.sync("/")
    equal(s.alice.get_acls("/guarded")[0], [make_acl("world", "anyone", read=True), make_digest_acl(*ALICE.split(":"), all=True)])
    alice.fails(409, "BadVersion", "PUT", "/znode/acl", json.dumps([entry]), path="/guarded", version=0)
    s.api.fails(403, "NoAuth", "PUT", "/znode/acl", json.dumps([entry]), path="/guarded")
    for masked_or_invalid in (s.api.get("/znode", path="/guarded")["acl"], [], [{**entry, "scheme": "nosuch"}]):
        alice.fails(400, "InvalidAcl", "PUT", "/znode/acl", json.dumps(masked_or_invalid), path="/guarded")
    alice.fails(400, "BadArguments", "PUT", "/znode/acl", json.dumps([{**entry, "permissions": "rx"}]), path="/guarded")


def a_large_parent_is_listed_searched_and_deleted(s):
    names = [f"n{number:05}" for number in range(10_001)]
    create_all(s.zk, ["/big"] + [f"/big/{name}" for name in names])
    page = s.api.get("/znode/children", path="/big")
    equal((len(page["children"]), page["total"], page["next"]), (100, 10_001, "n00099"), "the first page")
    listed, after = [], None
    for _ in range(3):
        page = s.api.get("/znode/children", path="/big", prefix="n071", limit=40, after=after)
        listed, after = listed + [child["name"] for child in page["children"]], page["next"]
    equal((listed, after), (names[7100:7200], None), "pages with a prefix")
    found, after = [], ""
    while after is not None:
        page = s.api.get("/znode/search", path="/big", name="N099", limit=30, after=after)
        found, after = found + page["paths"], page["next"]
    equal(found, [f"/big/{name}" for name in names[9900:10_000]], "search")
    s.api.fails(400, "BadArguments", "GET", "/znode/search", path="/big", name="")
    equal(s.api.get("/znode/lock", path="/big"), {"contenders": [], "total": 0, "complete": False}, "too many children for a lock")

    for descendants in (None, 0, 4999, 10_000):
        s.api.fails(409, "NotEmpty", "DELETE", "/znode", path="/big", descendants=descendants)
    s.api.fails(409, "BadVersion", "DELETE", "/znode", path="/big", descendants=10_001, version=7)
    equal(s.api.get("/znode/count", path="/big"), {"descendants": 10_001}, "after refused deletes")
    s.alice.create("/big/n05500/kept")
    s.alice.set_acls("/big/n05500", [make_digest_acl("alice", "secret", all=True)])
    equal(s.api.fails(403, "NoAuth", "DELETE", "/znode", path="/big", descendants=10_002)["deleted"], 5000, "deleted before the error")
    equal(Api(s.servers[2], ALICE).call("DELETE", "/znode", path="/big", descendants=5002), {"deleted": 5003}, "the rest")
    equal(exists(s, "/big"), None, "the subtree")


def a_subtree_of_5000_is_deleted_atomically(s):
    create_all(s.zk, ["/atomic"] + [f"/atomic/{number}" for number in range(4999)])
    s.api.fails(409, "NotEmpty", "DELETE", "/znode", path="/atomic", descendants=4998)
    with s.api.stream("/znode/watch", path="/atomic", recursive=True) as lines:
        next(lines)
        equal(s.api.call("DELETE", "/znode", path="/atomic", descendants=4999), {"deleted": 5000}, "delete")
        first = next(line for line in lines if line["changes"])
    equal(len(first["changes"]), 1000, "changes of one line")
    last = s.api.get("/znode/changes", path="/atomic", limit=1)["changes"]
    equal(last, [{"type": "deleted", "path": "/atomic", "zxid": first["changes"][0]["zxid"]}], "the last change has the first's zxid")
    with Api(s.servers[2]).stream("/znode/watch", path="/atomic", recursive=True, after=first["cursor"]) as lines:
        rest = [path for _, path in changes(lines, 4000)[0]]
    equal([change["path"] for change in first["changes"]] + rest, sorted(f"/atomic/{number}" for number in range(4999)) + ["/atomic"],
          "a stream resumed within a command")
    for path in ("/", "/zookeeper", "/zookeeper/config"):
        s.api.fails(400, "BadArguments", "DELETE", "/znode", path=path, descendants=1_000_000)


def a_watch_resumes_on_another_server(s):
    with s.api.stream("/znode/watch", path="/watched") as lines:
        equal(next(lines)["changes"], [], "the first line")
        equal(next(lines)["changes"], [], "a progress mark")
        s.zk.create("/watched/child", makepath=True)
        seen, cursor = changes(lines, 2)
        equal(seen, [("created", "/watched"), ("children", "/watched")], "changes")
    s.zk.set("/watched", b"missed")
    with Api(s.servers[2]).stream("/znode/watch", path="/watched", after=cursor) as lines:
        equal(next(lines), {"changes": [], "cursor": cursor}, "the first line")
        equal(changes(lines, 1)[0], [("changed", "/watched")], "the missed change")
    for cursor in ("", "12", "0x", "0x-1", "0x1.", "0x1.2.3", "0x1.99999999999", "0x" + "f" * 16):
        s.api.fails(400, "BadArguments", "GET", "/znode/watch", path="/", after=cursor)
    s.api.fails(409, "EventsLost", "GET", "/znode/watch", path="/", after="0x7" + "f" * 15)
    for server in s.servers:
        eventually(lambda server=server: metric(server, "synod_watch_streams") == 0, "abandoned streams are closed")


def a_stalled_reader_is_paused_and_then_told_what_it_lost(s):
    server, path = s.servers[0], "/stalled" + "x" * 4000
    start = hex(s.zk.create(path, include_data=True)[1].czxid)
    with socket.socket() as reader:
        reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        reader.settimeout(60)
        reader.connect(("127.0.0.1", server.admin_port))
        reader.sendall(b"GET /api/v1/znode/watch?path=/&recursive=true HTTP/1.1\r\nHost: localhost\r\n\r\n")
        received = reader.recv(4096)
        pauses = metric(server, "synod_watch_stream_pauses")
        for _ in range(15):  # 12 MB: more than the socket, the buffer and the event window hold together
            transaction = s.zk.transaction()
            for _ in range(200):
                transaction.set_data(path, b"")
            transaction.commit()
        equal(s.api.get("/znode", path=path)["stat"]["version"], 3000, "the version")
        check(metric(server, "synod_watch_stream_pauses") > pauses, "the stream was paused")
        received += b"".join(iter(lambda: reader.recv(1 << 20), b""))
    equal(json.loads(re.findall(rb"^\{.*\}$", received, re.M)[-1])["end"]["code"], "EventsLost", "the last line")
    s.api.fails(409, "EventsLost", "GET", "/znode/watch", path="/", after=start)


def queue(s, path):
    return [(entry["data"]["text"], entry["kind"], entry["holds"]) for entry in s.api.get("/znode/lock", path=path)["contenders"]]


@contextlib.contextmanager
def waiting(s, lock):
    def acquire():
        with contextlib.suppress(CancelledError):
            lock.acquire()
    thread = threading.Thread(target=acquire, daemon=True)
    thread.start()
    eventually(lambda: lock.data.decode() in [name for name, _, _ in queue(s, lock.path)], f"{lock.data} has queued")
    yield lock
    lock.cancel()
    thread.join()


def kazoo_locks_show_their_real_holders(s):
    first = s.zk.Lock("/mutex", "first")
    first.acquire()
    with waiting(s, s.alice.Lock("/mutex", "second")) as second, waiting(s, s.zk.Election("/mutex", "third").lock):
        equal(queue(s, "/mutex"), [("first", "exclusive", True), ("second", "exclusive", False), ("third", "exclusive", False)], "queue")
        first.release()
        eventually(lambda: second.is_acquired, "the lock passes on")
        holder = s.api.get("/znode/lock", path="/mutex")["contenders"][0]
        equal((holder["name"], holder["session"], holder["holds"]), (second.node, hex(s.alice.client_id[0]), True), "the holder")
    for name in ("r1", "r2"):
        s.zk.ReadLock("/shared", name).acquire()
    with waiting(s, s.zk.WriteLock("/shared", "w")), waiting(s, s.zk.ReadLock("/shared", "r3")):
        equal(queue(s, "/shared"), [("r1", "read", True), ("r2", "read", True), ("w", "write", False), ("r3", "read", False)], "queue")
    s.zk.Party("/party", "member").join()
    equal(s.api.get("/znode/lock", path="/party"), {"contenders": [], "total": 0, "complete": True}, "a group")


def other_recipes_are_recognized_by_name(s):
    high, low = (f"_c_{digit * 8}-0000-4000-8000-000000000000-" for digit in "f0")
    cases = [(["lock-", "lock-"], "+-"), (["candidate-", "candidate-"], "+-"), (["write-", "read-", "write-"], "+--"),
             (["read-", "read-", "write-", "read-"], "++--"), ([high + "lock-", low + "lock-"], "+-"),
             ([high + "latch-", low + "latch-"], "+-"), ([high + "__READ__", low + "__READ__", low + "__WRIT__"], "++-"),
             (["x-99-", "x-100-"], "+-"), (["n_", "n_"], "+-"), (["lock-", "a__lock__"], "++"),
             (["member-", "block-", "thread-", "lease-", "instance_n_", ""], "")]
    for number, (stems, holds) in enumerate(cases):
        names = [s.zk.create(f"/recipes/{number}/{stem}", ephemeral=True, sequence=True, makepath=True).split("/")[-1] for stem in stems]
        contenders = s.api.get("/znode/lock", path=f"/recipes/{number}")["contenders"]
        equal([(entry["name"], "+" if entry["holds"] else "-") for entry in contenders], list(zip(names, holds, strict=False)),
              str(stems))
    s.zk.create("/recipes/data/n_", sequence=True, makepath=True)
    equal(queue(s, "/recipes/data"), [], "persistent znodes with an ambiguous name")

    s.zk.create("/crowd/lock-", b"x" * 5000, sequence=True, makepath=True)
    s.alice.create("/crowd/lock-", b"secret", [make_digest_acl("alice", "secret", all=True)], ephemeral=True, sequence=True)
    create_all(s.zk, [f"/crowd/lock-{number:010}" for number in range(2, 150)])
    lock = s.api.get("/znode/lock", path="/crowd")
    equal((len(lock["contenders"]), lock["total"]), (100, 150), "contenders")
    equal([(entry["holds"], entry["session"], entry["data"]) for entry in lock["contenders"][:2]],
          [(True, None, {"size": 5000, "text": "", "truncated": True}), (False, None, None)], "a persistent and an unreadable contender")


def curl_gets_sets_lists_and_watches(s):
    url = f"http://127.0.0.1:{s.servers[0].admin_port}/api/v1/znode"
    command = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60", "--user", ALICE]

    def curl(*words):
        return subprocess.run([*command, *words], stdout=subprocess.PIPE, check=True).stdout
    curl("-X", "POST", f"{url}?path=/curl&acl=creator")
    with subprocess.Popen([*command, "--no-buffer", f"{url}/watch?path=/curl"], stdout=subprocess.PIPE) as watch:
        lines = map(json.loads, watch.stdout)
        next(lines)
        curl("-X", "PUT", "-d", "a=1&path=/other+%20", f"{url}?path=/curl&version=0")
        seen = changes(lines, 1)[0]
        watch.terminate()
    equal(seen, [("changed", "/curl")], "watch")
    equal(curl("--no-fail", "-o", "/dev/null", "-w", "%{http_code}", "-X", "PUT", f"{url}?path=/curl"), b"411", "a PUT without a body")
    equal(curl(f"{url}/data?path=/curl"), b"a=1&path=/other+%20", "get")
    equal([child["name"] for child in json.loads(curl(f"{url}/children?path=/&prefix=cur"))["children"]], ["curl"], "list")


def a_server_stops_with_an_open_stream(s):
    server = s.servers[2]
    with Api(server).stream("/znode/watch", path="/") as lines:
        next(lines)
        server.stop(signal.SIGTERM)
    equal(server.process.returncode, 0, "the exit code")
    server.start().wait_ready()


def without_a_quorum_only_local_reads_work(s):
    s.zk.stop()
    s.alice.stop()
    leader = next(server for server in s.servers if server.status()["role"] == "leader")
    api = Api(leader)
    api.call("POST", "/znode", "before", path="/last")
    with api.stream("/znode/watch", path="/last") as lines:
        for server in s.servers:
            if server is not leader:
                server.stop(signal.SIGKILL)
        error = api.fails(503, "NoQuorum", "PUT", "/znode", "after", path="/last")
        equal(list(lines)[-1]["end"]["code"], "NoQuorum", "the last line")
    for path in ("", "/children", "/count", "/changes", "/lock", "/watch"):
        api.fails(503, "NoQuorum", "GET", "/znode" + path, path="/last")
    check("may_have_been_done" not in api.fails(503, "NoQuorum", "DELETE", "/znode", path="/last"), "a write that was refused")
    znode = api.get("/znode", path="/last", consistency="local")
    equal(znode["data"]["text"], "before", "local data")
    check(znode["age_ms"] >= 2000, f"the age is {znode['age_ms']} ms")
    check(api.get("/znode/children", path="/", consistency="local")["children"], "local children")

    # With one follower back, the longer log wins: the write is applied unless the leader had stepped down before it came.
    next(server for server in s.servers if server is not leader).start().wait_ready()
    leader.wait_ready()
    applied = api.get("/znode/data", path="/last") == b"after"
    print(f"    the write without a quorum was {'applied' if applied else 'not applied'}")
    check(error.get("may_have_been_done") or not applied, f"an applied write was reported as failed: {error}")


if __name__ == "__main__":
    sys.exit(main("console-znodes", (setup, [
        get_shows_what_zookeeper_clients_see, odd_names_and_binary_data_are_unchanged, writes_check_version_and_czxid,
        acls_quotas_and_audit_apply, an_acl_is_replaced_only_as_it_was_seen,
        a_large_parent_is_listed_searched_and_deleted, a_subtree_of_5000_is_deleted_atomically,
        a_watch_resumes_on_another_server, kazoo_locks_show_their_real_holders,
        other_recipes_are_recognized_by_name, curl_gets_sets_lists_and_watches]),
        *alone(setup, a_stalled_reader_is_paused_and_then_told_what_it_lost, a_server_stops_with_an_open_stream,
               without_a_quorum_only_local_reads_work)))
