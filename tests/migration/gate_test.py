"""Z4: the Migration RPCs and the closed ensemble, on real Synod servers. The test plays the part of `synod migrate`."""
import base64
import concurrent.futures
import contextlib
import json
import signal
import sys
import time
from pathlib import Path

from tests.harness import wire
from tests.harness.coordinator_clients import Caller, ZooKeeper, ask, await_audit, encoded
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main
from tests.migration import trees

SOURCE = "zk1:2888,zk2:2888"
ZXID = 0x7_0000_0100
POSITION = {"zxid": ZXID, "digest": 42}
PASSWORD = bytes(range(16))
# As ZooKeeper's servers 200, 100 and 1 give them out.
NEGATIVE, HIGH, ABANDONED = (200 << 56 | 1) - (1 << 64), 100 << 56 | 2, 1 << 56 | 3


def call(server, method, service="Migration", password=TOKEN, **fields):
    with Grpc(server.port, Caller(password)) as client:
        return client.call(f"synod.v1.{service}.{method}", **fields)


def settled(server, method, **fields):
    """Sends the call again while its outcome is unknown, as the API asks."""
    def attempt():
        answer = call(server, method, **fields)
        return answer[0] != "UNAVAILABLE" and answer
    return eventually(attempt, f"{server.name} answers {method}", DEADLINE_SECONDS)


def refused(answer, code, text):
    check(answer[0] == code and text in answer[1], f"expected {code} with '{text}', got {answer}")


def znode(path, data=b"", **fields):
    acl = [{"permissions": 31, "scheme": encoded("world"), "id": encoded("anyone")}]
    return {"path": encoded(path), "data": base64.b64encode(data).decode(), "acl": acl, "czxid": 5, "mzxid": 5, "pzxid": 5, **fields}


def session(number, timeout_ms):
    return {"id": number, "timeout_ms": timeout_ms, "password": base64.b64encode(PASSWORD).decode()}


class Mirror:
    def __init__(self, server, caller=1):
        code, state = settled(server, "Begin", source=SOURCE, caller=caller)
        equal(code, "OK", state)
        self.generation, self.sequence = state["generation"], 0

    def attempt(self, server, **fields):
        return settled(server, "Apply", generation=self.generation, sequence=self.sequence + 1, position=POSITION, **fields)

    def apply(self, server, **fields):
        code, state = self.attempt(server, **fields)
        equal(code, "OK", state)
        self.sequence += 1

    def finish(self, server):
        return settled(server, "Finish", generation=self.generation, position=POSITION, zxid=ZXID + 1)


def phase(server):
    return server.status().get("migration", {}).get("phase")


def await_phase(servers, wanted):
    eventually(lambda: all(phase(server) == wanted for server in servers), f"every server is {wanted}", DEADLINE_SECONDS)


def leader_of(servers):
    return eventually(lambda: next((s for s in servers if s.status().get("role") == "leader"), None), "a leader", DEADLINE_SECONDS)


def check_closed(server, reason):
    for connect in ({}, {"read_only": True}, {"session": HIGH, "password": PASSWORD}, {"session": 77}, {"session": HIGH}):
        with Caller().connect(server.port) as connection:
            connection.sendall(wire.frame(wire.connect_request(**connect)))
            equal(connection.recv(1), b"", f"the answer of {server.name} to {connect}")
    with Grpc(server.port) as client:
        refused(client.do(exists={"path": "/"}), "UNAVAILABLE", reason)
        equal(client.session({"exists": {"path": "/"}})[0], "UNAVAILABLE")
        equal(client.call("synod.v1.Coordination.Watch", path="/")[0], "UNAVAILABLE")
    equal(ask(server.port, "isro"), "null")


def check_operators_see_the_mirror(site, server):
    equal(server.status()["migration"], {"phase": "mirroring", "source": SOURCE, "zxid": ZXID})
    check(f'synod_migration_phase{{phase="mirroring",source="{SOURCE}"}} 1' in server.page("/metrics"), "the metric has the phase")
    for text in (server.page("/ready"), ask(server.port, "srvr"), ask(server.port, "mntr"), site.synod("ensemble", "status").stdout):
        check(f"mirroring ZooKeeper at {SOURCE} (zxid {ZXID:#x})" in text, text)
    equal(call(server, "Members", "Ensemble", linearizable=True)[0], "OK")
    site.synod("backup", Path(site.path, "mirror.backup"), admin=True)


def check_watches_are_restored(server):
    with ZooKeeper(server.port, session=HIGH, password=PASSWORD, zxid=ZXID, timeout=20000) as client, ZooKeeper(server.port) as other:
        equal((client.session, client.timeout), (HIGH, 20000))
        lists = (["/same", "/changed", "/gone"], ["/missing"], ["/same", "/changed"], ["/lock"], ["/same"])
        equal(client.call(wire.SET_WATCHES2, wire.long(ZXID - 1) + b"".join(map(wire.vector, lists)))[0], "Ok")
        equal(sorted(client.events), ["/changed", "/changed", "/gone"])
        client.events.clear()
        equal((other.create("/missing"), other.create("/same/child")), ("Ok", "Ok"))
        check(other.zxid > ZXID + 1, "the zxid continues")
        equal(other.call(wire.SET_DATA, wire.string("/lock") + wire.buffer(b"x") + wire.integer(-1))[0], "Ok")
        equal(client.call(wire.PING)[0], "Ok")
        equal(sorted(client.events), ["/lock", "/missing", "/same", "/same/child"])


def a_mirror_survives_faults_and_hands_its_sessions_over(site):
    settings = {"awaitMigration": "true", "readonlymode.enabled": "true", "logRetainMb": 1, "maxSessionTimeout": 60000,
                "znode.container.checkIntervalMs": 100, "audit.enable": "true"}
    servers = site.start_ensemble(3, settings)
    check_closed(servers[0], "awaits a migration")
    leader = leader_of(servers)
    follower, laggard = (server for server in servers if server is not leader)
    mirror = Mirror(follower)
    await_audit(Path(follower.data, "audit.log"), operation="synod.v1.Migration.Begin", result="success", resource=SOURCE)
    mirror.apply(follower, sessions=[session(NEGATIVE, 30000), session(HIGH, 60000), session(ABANDONED, 1000)], znodes=[
        znode("/lock", ephemeral_owner=NEGATIVE), znode("/abandoned", ephemeral_owner=ABANDONED),
        znode("/container", container=True, children_created=1),
        znode("/same", mzxid=ZXID - 1, pzxid=ZXID - 1), znode("/changed", mzxid=ZXID, pzxid=ZXID)])
    check_operators_see_the_mirror(site, follower)

    laggard.stop()
    for _ in range(6):
        mirror.apply(leader, znodes=[znode("/large", bytes(1048575))])
    for server in (leader, follower):
        equal(call(server, "Snapshot", "Ensemble")[0], "OK")
    laggard.lose_disk()
    laggard.start().wait_ready()
    check("installed" in laggard.log(), "the server has caught up from a snapshot")
    eventually(lambda: [m["role"] for m in laggard.status()["members"]] == 3 * ["voter"], "it votes again", DEADLINE_SECONDS)
    leader_of(servers).stop()
    mirror.apply(next(server for server in servers if server.running()), deleted_paths=[encoded("/large")])

    # Without a quorum, and in read-only mode.
    for server in servers:
        server.stop(signal.SIGTERM)
    laggard.start()
    eventually(lambda: "entering read-only mode" in laggard.log(), "read-only mode", DEADLINE_SECONDS)
    check_closed(laggard, "the ensemble is mirroring")
    for server in (leader, follower):
        server.start()
    for server in servers:
        check_closed(server.wait_ready(), "the ensemble is mirroring")
        equal((server.status()["sessions"], server.status()["ephemerals"]), (3, 2))

    fenced, mirror = mirror, Mirror(laggard, caller=2)
    equal(fenced.attempt(follower)[0], "ABORTED")
    mirror.apply(follower, finishing=True)
    await_phase(servers, "finishing")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        held = pool.submit(ZooKeeper, follower.port, session=HIGH, password=PASSWORD, zxid=ZXID + 1)
        eventually(lambda: follower.status()["connections"] == 1, "the handshake is held", DEADLINE_SECONDS)
        equal(mirror.finish(leader)[0], "OK")
        with held.result() as client:
            equal(client.session, HIGH)
    equal(mirror.finish(follower)[1]["phase"], "PHASE_FINISHED")
    equal(settled(follower, "Begin", source=SOURCE, caller=3)[0], "FAILED_PRECONDITION")

    check_watches_are_restored(follower)
    with trees.connected(site.connect_string(), timeout=4, client_id=(NEGATIVE, PASSWORD)) as kazoo:
        states = []
        kazoo.add_listener(states.append)
        eventually(lambda: not kazoo.exists("/abandoned") and not kazoo.exists("/container"), "expiry has resumed", DEADLINE_SECONDS)
        # Only its heartbeats keep the session alive for longer than its timeout.
        until = time.monotonic() + 5
        eventually(lambda: kazoo.exists("/lock").ephemeralOwner != NEGATIVE or time.monotonic() > until, "a timeout has passed")
        equal((kazoo.client_id[0], kazoo.exists("/lock").ephemeralOwner), (NEGATIVE, NEGATIVE))
        check("LOST" not in states, states)


def bad_calls_are_refused_and_harm_nothing(site):
    servers = site.start_ensemble(3)
    server = leader_of(servers)
    refused(call(server, "Begin", password="", source=SOURCE, caller=1), "PERMISSION_DENIED", "needs an administrator")
    refused(call(server, "Begin", source="x" * 5000, caller=1), "INVALID_ARGUMENT", "4096")
    refused(settled(server, "Apply", generation=1, sequence=1), "FAILED_PRECONDITION", "not mirroring")
    with ZooKeeper(server.port) as client:
        equal(client.create("/taken"), "Ok")
        refused(settled(server, "Begin", source=SOURCE, caller=1), "FAILED_PRECONDITION", "already has znodes")
        check(server.status()["state_machine_version"] < 5, "a refused call leaves a rollback possible")
        equal(client.call(wire.DELETE, wire.string("/taken") + wire.integer(-1))[0], "Ok")
    described = settled(server, "Describe")[1]
    equal((described["empty"], described["max_data_bytes"], described["acl_schemes"]), (True, 1048575, ["world", "ip", "digest"]))

    for other in servers:
        other.stop()
        other.configure(servers, {"memoryLimitMb": 2})
    for other in servers[:2]:
        other.start()
    server = servers[0].wait_ready()
    refused(settled(server, "Begin", source=SOURCE, caller=1), "FAILED_PRECONDITION", "server 3 is not connected")
    servers[2].start().wait_ready()
    eventually(lambda: all(m["connected"] for s in servers for m in s.status()["members"]), "all are connected", DEADLINE_SECONDS)
    with ZooKeeper(server.port) as client:
        mirror = Mirror(server)
        with contextlib.suppress(ConnectionError):
            check(False, f"a connection from before the mirror was answered with {client.call(wire.PING)[0]}")

    refused(mirror.attempt(server, znodes=[znode("/large", bytes(1048576))]), "FAILED_PRECONDITION", "/large has 1048576 bytes")
    refused(mirror.attempt(server, znodes=[znode(f"/{i}", bytes(10**6)) for i in range(4)]), "INVALID_ARGUMENT", "smaller batches")
    refused(mirror.attempt(server, deleted_sessions=list(range(1, 5002))), "INVALID_ARGUMENT", "5001 items")
    bad_znodes = [znode("/no/parent"), znode("relative"), znode("/a", acl=[]), znode("/a", czxid=-1), znode("/zookeeper/config"),
                  znode("/a", container=True, ttl_ms=5), znode("/a", ttl_ms=(1 << 64) - 1)]
    for fields in (*({"znodes": [znode("/good"), bad]} for bad in bad_znodes), {"sessions": [session(0, 1000)]}, {"sessions": [{"id": 1}]}):
        equal(mirror.attempt(server, **fields)[0], "INVALID_ARGUMENT", json.dumps(fields))
    check(settled(server, "Describe")[1]["empty"], "nothing of a refused batch is applied")
    equal(mirror.finish(server)[0], "FAILED_PRECONDITION")
    for number in range(3):
        answer = mirror.attempt(server, znodes=[znode(f"/{number}", bytes(1048575))])
        mirror.sequence += 1
    refused(answer, "RESOURCE_EXHAUSTED", "memoryLimitMb")
    check(all(other.running() for other in servers), "every server runs")


if __name__ == "__main__":
    sys.exit(main("gate", [a_mirror_survives_faults_and_hands_its_sessions_over, bad_calls_are_refused_and_harm_nothing]))
