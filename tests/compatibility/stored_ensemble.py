"""The coordinators of a stored case: records their state, and checks that a later release opens it whole."""
import base64
import json
import shutil

from tests.compatibility import stored_znodes
from tests.compatibility.harness import TIMEOUT, eventually, program, run, same
from tests.compatibility.stored_znodes import connect

IDENTITY = ("ensemble_id", "storage_id", "lineage_id", "history_floor", "state_machine_version")
ON_DISK = ("ensemble_id", "storage_id", "snapshot_index", "last_index")


def offline(cluster, server, *words):
    """Runs a command of synod-coordinator on a stopped server."""
    return run(program("synod-coordinator"), *words, cluster.server_config(server))


def copy_aside(cluster, server, name):
    """Copies the data of a stopped server to data-NAME, which is archived too."""
    shutil.copytree(cluster.server_data(server), cluster.server_data(server).with_name(f"data-{name}"))


def put_back(cluster, server, name):
    """Replaces the data of a stopped server by the copy data-NAME."""
    shutil.rmtree(cluster.server_data(server))
    shutil.copytree(cluster.server_data(server).with_name(f"data-{name}"), cluster.server_data(server))


def status(release, cluster, server):
    with connect(release, cluster, server) as connection:
        connection.do(sync={"path": "/"})
        return connection.ensemble("Status")


def tree(release, cluster, root="/"):
    with connect(release, cluster, 1) as connection:
        return connection.tree(root)


def json_of(znode):
    return json.loads(base64.b64decode(znode["data"]["value"]))


def freeze(release, cluster, sessions=0):
    """Records the ensemble once only `sessions` are left, and crashes it. The brokers must have stopped."""
    eventually(lambda: int(status(release, cluster, 1).get("sessions", 0)) == sessions, f"{sessions} sessions are left", TIMEOUT)
    expected = {"znodes": tree(release, cluster), "servers": {}}
    for server in cluster.ids():
        found = status(release, cluster, server)
        expected["servers"][server] = {name: found.get(name) for name in (*IDENTITY, *ON_DISK)}
    cluster.crash_servers()
    return expected


def _check_server(release, cluster, server, expected):
    stored_znodes.check_tree(release, cluster, server, expected)
    found, want = status(release, cluster, server), expected["servers"][str(server)]
    same({name: found.get(name) for name in IDENTITY}, {name: want[name] for name in IDENTITY}, f"status of server {server}")


def opens(test, release, cluster, expected):
    """Starts the coordinators and compares them with what freeze() recorded. Returns whether they started."""
    for server in cluster.ids():
        test(f"server {server} passes --verify", stored_znodes.check_verify, cluster, server)
        if cluster.servers > 1:  # a single server has no peer that could repair it
            want = {name: expected["servers"][str(server)][name] for name in ON_DISK}
            test(f"server {server} loads its own disk", stored_znodes.check_alone, release, cluster, server, want)
    if not test("the ensemble starts", cluster.start_servers):
        return False
    for server in cluster.ids():
        test(f"server {server} has every znode and its identity", _check_server, release, cluster, server, expected)
    return True
