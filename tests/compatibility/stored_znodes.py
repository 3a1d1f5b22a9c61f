"""The coordinators' part of a stored cluster: what the release writes, and the checks of what a later release reads."""
import base64
import hashlib
import json
import lzma
import socket
import struct
from pathlib import Path

from kazoo.client import KazooClient

from tests.compatibility.grpc_client import Server, Session, digest_credential, encoded, node_data, succeeded
from tests.compatibility.harness import TIMEOUT, attempt, check, equal, program, run, same

SUPER, OWNER = "super:secret", "owner:password"
SESSION_MS = 3_600_000
LONGEST_TTL_MS = 2**40 - 1
# The same znodes are written before and after the snapshot.
IN_SNAPSHOT, IN_LOG = "/in-snapshot", "/in-log"


def digest(user_and_password):
    return f"{user_and_password.split(':')[0]}:{encoded(hashlib.sha1(user_and_password.encode()).digest())}"


def connect(release, cluster, server, user=SUPER):
    return Server(release, cluster.grpc_host(server), [digest_credential(user)] if user else [])


def synod_command(cluster, *words):
    return [program("synod"), "--servers", cluster.hosts(), "--auth", f"digest:{SUPER}", "--timeout", f"{TIMEOUT}s", *map(str, words)]


def synod(cluster, *words):
    """The output of a command of the super user, which must succeed."""
    return run(*synod_command(cluster, *words))


def synod_json(cluster, *words):
    """The objects that a command prints with --json, without its notices."""
    return [json.loads(line) for line in synod(cluster, "--json", *words).splitlines() if line.startswith("{")]


def synod_refuses(cluster, mention, *words):
    """A command of the super user must fail, and its output must contain `mention`."""
    done = attempt(*synod_command(cluster, *words))
    check(done.returncode != 0 and mention in done.stdout,
          f"synod {words[0]} exited with {done.returncode}, but must fail and mention {mention!r}:\n{done.stdout}")


def take_snapshots(release, cluster, servers):
    for server in servers:
        with connect(release, cluster, server) as connection:
            connection.do(sync={"path": "/"})
            connection.ensemble("Snapshot")


def acl(*entries):
    return {"entries": [{"scheme": scheme, "id": name, "permissions": permissions} for scheme, name, permissions in entries]}


def write_nodes(owner, root):
    """Every kind of znode that needs no session, by every kind of write. Returns the name of the next sequential node."""
    def create(path, data=b"data", **options):
        return owner.do(create={"path": root + path, **node_data(data), **options})["result"]["path"]

    for path, data in {"": b"root", "/null": None, "/empty": b"", "/binary": bytes(range(256)), "/large": b"0123456789" * 7000,
                       "/größe 日本語": "ünïcödé".encode(), "/a": b"1", "/a/b": b"2", "/a/b/c": b"3", "/queue": b"", "/acl": b"",
                       "/quota": b"", "/quota/only": b"12345", "/deleted": b"", "/deleted/child": b""}.items():
        create(path, data)
    create("/container", mode="CONTAINER")
    create("/container/child")
    create("/unused-container", mode="CONTAINER")
    create("/ttl", mode="PERSISTENT_TTL", ttl_ms=LONGEST_TTL_MS)
    create("/ttl-", mode="PERSISTENT_SEQUENTIAL_TTL", ttl_ms=LONGEST_TTL_MS - 1)
    # The newest child is deleted, so the counter cannot be derived from the names.
    newest = [create("/queue/item-", mode="PERSISTENT_SEQUENTIAL") for _ in range(4)][-1]
    owner.do(delete={"path": newest, "version": 0})
    create("/acl/world", acl=acl(("world", "anyone", 1)))
    create("/acl/digest", acl=acl(("digest", digest(OWNER), 31)))
    create("/acl/auth", acl=acl(("auth", "", 31)))
    create("/acl/ip", acl=acl(("ip", "127.0.0.0/8", 3), ("ip", "::1", 31)))
    create("/acl/changed")
    owner.do(set_acl={"path": root + "/acl/changed", "acl": acl(("digest", digest(OWNER), 17), ("world", "anyone", 2)), "version": 0})
    create("/a/b", b"set by create", on_existing="SET")
    change = {"set_data": {"path": root + "/a", **node_data(b"changed"), "version": -1}}
    owner.do(**change)
    owner.do(multi={"operations": [{"check": {"path": root + "/a", "version": 1}}, change, {"create": {"path": root + "/by-multi"}}]})
    owner.do(txn={"compares": [{"path": root + "/a", "target": "VERSION", "number": 2}], "then_operations": [change]})
    owner.do(delete_tree={"path": root + "/deleted", "version": -1, "max_nodes": 10})
    equal(owner.status_of(create={"path": root + "/a"}), "ALREADY_EXISTS", "a failed write, which the log holds too")
    for path, data in {"": b"", "/quota": b"", "/quota/zookeeper_limits": b"count=-1,bytes=1000,countHardLimit=2",
                       "/quota/zookeeper_stats": b"count=0,bytes=0"}.items():
        owner.do(create={"path": f"/zookeeper/quota{root}{path}", **node_data(data)})
    return f"{newest[:-10]}{int(newest[-10:]) + 1:010}"


def write_grpc_session(owner, root):
    """A session with an ephemeral node and a reply that the client has not confirmed."""
    with Session(owner, timeout_ms=SESSION_MS) as session:
        request = {"create": {"path": root + "/grpc-", **node_data(b"mine"), "mode": "EPHEMERAL_SEQUENTIAL"}}
        result = succeeded(session.write(1, **request))["result"]
        return {"session_id": session.connected["session_id"], "password": session.connected["password"], "request": request,
                "result": result}


def write_zookeeper_session(client, root):
    session_id, password = client.client_id
    return {"session_id": session_id, "password": encoded(password), "path": client.create(root + "/zookeeper", b"mine", ephemeral=True)}


def check_verify(cluster, server):
    done = attempt(program("synod-coordinator"), "--verify", cluster.server_data(server))
    check(done.returncode == 0, f"--verify rejects the directory of server {server}:\n{done.stdout}")


def check_alone(release, cluster, server, want):
    """Started without its peers, a server has nobody to repair it: identity, snapshot and log must come from its own disk."""
    cluster.start(server)
    try:
        with connect(release, cluster, server) as connection:
            status = connection.ensemble("Status")
    finally:
        cluster.kill(server)
    same({name: status.get(name) for name in want}, want, f"status of server {server}")
    equal(status.get("damaged_records", "0"), "0", f"damaged records of server {server}")


def check_tree(release, cluster, server, expected):
    with connect(release, cluster, server) as connection:
        same(connection.tree("/"), expected["znodes"], "znodes")
        equal(connection.ensemble("Status")["storage_id"], expected["servers"][str(server)]["storage_id"], "storage id")


def check_history(release, cluster, server, expected):
    """The anonymous history is shorter: events keep the ACLs of their moment."""
    history = expected["history"]
    for name, user in (("super", SUPER), ("anonymous", None)):
        with connect(release, cluster, server, user) as connection:
            same(connection.events(history["after"], history["until"]), history[name], f"events for {name}")


def check_sessions(release, cluster, server, expected):
    for stored in expected["grpc_sessions"]:
        with connect(release, cluster, server, OWNER) as connection, \
                Session(connection, session_id=stored["session_id"], password=stored["password"], timeout_ms=SESSION_MS) as session:
            equal(session.connected["last_applied_sequence"], "1", "last applied write")
            reply = session.write(1, **stored["request"])
            equal((reply.get("repeated_reply"), reply.get("result")), (True, stored["result"]), "reply to a repeated write")
    for stored in expected["zookeeper_sessions"]:
        # A bare handshake, because kazoo cannot disconnect without closing the session.
        with socket.create_connection(("127.0.0.1", cluster.port(server)), TIMEOUT) as connection, connection.makefile("rb") as answer:
            password = base64.b64decode(stored["password"])
            connection.sendall(struct.pack(">iiqiqi16s?", 45, 0, 0, SESSION_MS, stored["session_id"], 16, password, False))
            equal(struct.unpack(">iq", answer.read(41)[8:20]), (SESSION_MS, stored["session_id"]), "timeout and id of the resumed session")


def check_rules(release, cluster, expected):
    """Counters, quotas and ACLs still act."""
    with connect(release, cluster, 1, OWNER) as owner, connect(release, cluster, 2, None) as anonymous:
        for root, name in expected["next_sequential"].items():
            equal(owner.do(create={"path": root + "/queue/item-", "mode": "PERSISTENT_SEQUENTIAL"})["result"]["path"], name, "next name")
            equal(owner.status_of(create={"path": root + "/quota/more"}), "RESOURCE_EXHAUSTED", "a write over the quota")
            for node in ("digest", "auth", "changed"):
                owner.do(get_data={"path": f"{root}/acl/{node}"})
                equal(anonymous.status_of(get_data={"path": f"{root}/acl/{node}"}), "PERMISSION_DENIED", f"anonymous read of {node}")


def check_closing(release, cluster, expected):
    """Closing a stored session deletes its ephemeral node."""
    with connect(release, cluster, 1) as connection:
        def ends(path, close):
            connection.do(exists={"path": path})
            close()
            equal(connection.status_of(exists={"path": path}), "NOT_FOUND", f"{path} after its session was closed")

        for stored in expected["grpc_sessions"]:
            with Session(connection, session_id=stored["session_id"], password=stored["password"], timeout_ms=SESSION_MS) as session:
                ends(stored["result"]["path"], lambda: succeeded(session.write(2, close_session={})))
        for stored in expected["zookeeper_sessions"]:
            client = KazooClient(cluster.hosts(), client_id=(stored["session_id"], base64.b64decode(stored["password"])))
            client.start(TIMEOUT)
            ends(stored["path"], client.stop)
            client.close()


def check_import(release, cluster, expected):
    def portable(nodes, root):
        return {path[len(root):]: {**node, "stat": None} for path, node in nodes.items()
                if (path + "/").startswith(root + "/") and "ephemeral_owner" not in node["stat"]}

    export = Path(cluster.data) / "export.jsonl"
    export.write_bytes(lzma.decompress((release / "export.jsonl.xz").read_bytes()))
    synod(cluster, "import", export, "--into", "/copy")
    with connect(release, cluster, 1) as connection:
        same(portable(connection.tree("/copy"), "/copy"), portable(expected["znodes"], IN_SNAPSHOT), "imported znodes")
