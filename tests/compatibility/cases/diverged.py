"""Three coordinators with two histories (D15). Only server 1 has /late, because server 2 was put back to an old copy of its data.

Server 1 has found that out, and its hard state (version 3) must keep it from serving. The archive also has its data from before that.
The others have deleted that part of their logs, so only their stored history marks can show that this copy has diverged.
"""
import shutil

from tests.compatibility import stored_ensemble, stored_znodes
from tests.compatibility.grpc_client import node_data
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, fails, same
from tests.compatibility.stored_znodes import connect

SINCE = (0, 5)
SERVERS, BROKERS = 3, 0
SETTINGS, BROKER_SETTINGS = {"logRetainMb": 1}, {}
MAJORITY = (2, 3)


def _status(release, cluster, server):
    with connect(release, cluster, server) as connection:
        return connection.ensemble("Status")


def _create(release, cluster, server, *paths):
    with connect(release, cluster, server) as connection:
        for path in paths:
            connection.do(create={"path": path})


def _start(cluster, *servers):
    for server in servers:
        cluster.start(server)
    for server in servers:
        cluster.wait(server)


def _delete_early_log(release, cluster):
    first = [min((cluster.server_data(server) / "synod" / "log").iterdir()) for server in MAJORITY]
    with connect(release, cluster, 2) as connection:
        for _ in range(8):
            connection.do(set_data={"path": "/after", "version": -1, **node_data(bytes(500_000))})
        connection.do(set_data={"path": "/after", "version": -1})
    stored_znodes.take_snapshots(release, cluster, MAJORITY)
    eventually(lambda: not any(path.exists() for path in first), "the first log segments are deleted", TIMEOUT)
    eventually(lambda: all((cluster.server_data(server) / "synod" / "history").exists() for server in MAJORITY), "the marks are stored",
               TIMEOUT)


def write(release, cluster):
    _create(release, cluster, 2, "/early")
    cluster.kill(2, "TERM")
    stored_ensemble.copy_aside(cluster, 2, "old")
    _start(cluster, 2)
    cluster.kill(3, "TERM")
    cluster.wait(1)
    _create(release, cluster, 1, "/late", "/later")  # the second record says that the first is committed
    for server in (1, 2):
        cluster.kill(server, "TERM")
    stored_ensemble.copy_aside(cluster, 1, "unaware")
    stored_ensemble.put_back(cluster, 2, "old")
    shutil.rmtree(cluster.server_data(2).with_name("data-old"))
    _start(cluster, *MAJORITY)
    _create(release, cluster, 3, "/after")
    _delete_early_log(release, cluster)
    _check_finds_out(release, cluster)
    with connect(release, cluster, 2) as connection:
        znodes = connection.tree("/")
    check("/after" in znodes and "/late" not in znodes, f"the majority has {sorted(znodes)}")
    servers = {server: {"storage_id": _status(release, cluster, server)["storage_id"]} for server in cluster.ids()}
    cluster.crash_servers()
    return {"znodes": znodes, "servers": servers}


def _check_remembers(release, cluster):
    cluster.start(1)
    equal(_status(release, cluster, 1).get("role"), "diverged", "role of server 1 without its peers")


def _check_finds_out(release, cluster):
    """Starts server 1 beside the majority. Without evidence, it takes their snapshot."""
    def outcome():
        status = _status(release, cluster, 1)
        return status if status.get("role") == "diverged" or int(status.get("snapshot_index", 0)) >= end else None

    end = min(int(_status(release, cluster, server)["snapshot_index"]) for server in MAJORITY)
    cluster.start(1)
    equal(eventually(outcome, "server 1 is fenced or catches up", TIMEOUT)["role"], "diverged", "role of server 1")


def _check_marks(release, cluster):
    stored_ensemble.put_back(cluster, 1, "unaware")
    _check_finds_out(release, cluster)


def _check_rejoins(release, cluster, expected):
    cluster.kill(1)
    stored_ensemble.put_back(cluster, 1, "fenced")
    stored_ensemble.offline(cluster, 1, "--rejoin")
    _start(cluster, 1)
    with connect(release, cluster, 1) as connection:
        same(connection.tree("/"), expected["znodes"], "znodes of server 1")


def compare(test, release, cluster, expected):
    stored_ensemble.copy_aside(cluster, 1, "fenced")
    test("server 1 remembers that it has diverged", _check_remembers, release, cluster)
    cluster.kill(1)
    if not test("the majority starts", _start, cluster, *MAJORITY):
        return
    for server in MAJORITY:
        test(f"server {server} has every znode", stored_znodes.check_tree, release, cluster, server, expected)
    test("the stored marks show that the earlier copy has diverged", _check_marks, release, cluster)
    test("the fenced server can rejoin", _check_rejoins, release, cluster, expected)


def damaged(test, release, cluster, expected):
    stored_ensemble.put_back(cluster, 1, "unaware")
    test("a hard state without the flag is noticed", fails, "without its peers", _check_remembers, release, cluster)
    cluster.kill(1)
    for server in MAJORITY:
        (cluster.server_data(server) / "synod" / "history").unlink()
    if test("the majority starts", _start, cluster, *MAJORITY):
        test("missing marks are noticed", fails, "role of server 1", _check_marks, release, cluster)
