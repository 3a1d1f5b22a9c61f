"""An ensemble whose membership was changed online, with the commands of state-machine versions 2 to 4 in its snapshot and in its log.

Every zoo.cfg still lists four voters. Only the stored data says that server 3 is an observer.
"""
from tests.compatibility import stored_ensemble, stored_znodes
from tests.compatibility.harness import equal, same
from tests.compatibility.stored_znodes import IN_LOG, IN_SNAPSHOT, acl, connect, synod

SINCE = (0, 2)
SERVERS, BROKERS = 4, 0
SETTINGS = {"reconfigEnabled": "true", "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "authProvider.2": "org.apache.zookeeper.server.auth.X509AuthenticationProvider"}
BROKER_SETTINGS = {}


def _write_nodes(release, cluster, root):
    with connect(release, cluster, 1) as connection:
        connection.do(multi={"operations": [{"create": {"path": root}}] + [{"check": {"path": root, "version": 0}}] * 5000})
        connection.do(create={"path": root + "/protected", "acl": acl(("x509", "CN=alice,O=Example", 31), ("sasl", "bob@EXAMPLE.COM", 1))})


def _members(release, cluster, server):
    with connect(release, cluster, server) as connection:
        reply = connection.ensemble("Members")
    return {str(member["server_id"]): [member["role"], member["address"], member["storage_id"]] for member in reply["members"]}


def write(release, cluster):
    _write_nodes(release, cluster, IN_SNAPSHOT)
    synod(cluster, "ensemble", "demote", 3)
    stored_znodes.take_snapshots(release, cluster, cluster.ids())
    synod(cluster, "ensemble", "remove", 4)
    synod(cluster, "ensemble", "add", 4, f"127.0.0.1:{cluster.base_port + 204}:{cluster.base_port + 304};{cluster.port(4)}")
    cluster.wait(4)
    _write_nodes(release, cluster, IN_LOG)
    members = _members(release, cluster, 1)
    equal([role for role, *_ in members.values()], ["voter", "voter", "learner", "voter"], "roles")
    equal(stored_ensemble.status(release, cluster, 1)["state_machine_version"], 4, "state-machine version")
    return {"members": members, **stored_ensemble.freeze(release, cluster)}


def _check_members(release, cluster, expected):
    for server in cluster.ids():
        same(_members(release, cluster, server), expected["members"], f"members on server {server}")


def _check_quorum(release, cluster):
    """Two of the four voters in zoo.cfg would be no majority."""
    cluster.kill(1)
    cluster.kill(3)
    cluster.wait(4)
    with connect(release, cluster, 4) as connection:
        equal(connection.do(create={"path": "/two-voters"})["result"]["path"], "/two-voters", "the created path")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        test("every server has the changed membership", _check_members, release, cluster, expected)
        test("two of the three voters are a quorum", _check_quorum, release, cluster)
