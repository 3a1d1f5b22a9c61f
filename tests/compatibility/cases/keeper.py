"""A log with the commands of state-machine version 6: ClickHouse Keeper's writes, and the removal of a container that never had a child.

Each write is logged alone and in a multi, and decides whether a znode exists, so the tree shows whether it is replayed with its outcome.
The ensemble also has the ages of its containers, which only a leader reads.
"""
import time

from tests.compatibility import keeper_flags, stored_ensemble
from tests.compatibility.harness import TIMEOUT, equal, eventually
from tests.compatibility.stored_znodes import connect
from tests.harness import wire
from tests.harness.coordinator_clients import ZooKeeper

SINCE = (0, 5)
SERVERS, BROKERS = 1, 0
# Containers are removed after LIFETIME seconds. The old ones are half as old when the data is stored.
LIFETIME = 180


def _lifetime(seconds):
    return {"znode.container.checkIntervalMs": seconds * 1000, "znode.container.maxNeverUsedIntervalMs": seconds * 1000}


SETTINGS, BROKER_SETTINGS = _lifetime(LIFETIME), {}
CHECK_NOT_EXISTS, REMOVE_RECURSIVE, CHECK_STAT, TRY_REMOVE = 501, 503, 504, 505
ANY = wire.integer(-1)


def _write_operations(session):
    for path in ("/keep", "/keep/child", *(f"/{kind}{tail}" for kind in ("alone", "multi") for tail in ("", "/a", "/a/b", "/leaf"))):
        equal(session.create(path), "Ok", path)
    keep = wire.string("/keep")
    stat = session.call(wire.EXISTS, keep + wire.boolean(False))[1].take(68)
    for kind in ("alone", "multi"):
        for name, opcode, body, error in (
                ("absent", CHECK_NOT_EXISTS, wire.string("/missing") + ANY, "Ok"), ("present", CHECK_NOT_EXISTS, keep + ANY, "NodeExists"),
                ("same-stat", CHECK_STAT, keep + ANY + stat, "Ok"),
                ("other-stat", CHECK_STAT, keep + ANY + stat[:-8] + wire.long(1), "BadVersion"),
                ("removed", TRY_REMOVE, wire.string(f"/{kind}/leaf") + ANY, "Ok"), ("not-removed", TRY_REMOVE, keep + ANY, "Ok"),
                ("too-many", REMOVE_RECURSIVE, keep + wire.integer(1), "NotEmpty"),
                ("subtree", REMOVE_RECURSIVE, wire.string(f"/{kind}/a") + wire.integer(2), "Ok")):
            if kind == "alone":
                equal(session.call(opcode, body)[0], error, name)
            else:
                session.call(wire.MULTI, wire.multi_body([(opcode, body), (wire.CREATE, wire.create_body(f"/multi/{name}"))]))
                equal(session.get(f"/multi/{name}"), "Ok" if error == "Ok" else "NoNode", f"the znode of the multi {name}")


def _containers(release, cluster):
    with connect(release, cluster, 1) as connection:
        return sorted(connection.do(get_children={"path": "/containers"}).get("children", []))


def _create_containers(connection, age):
    for kind in ("emptied", "unused"):
        connection.do(create={"path": f"/containers/{age}-{kind}", "mode": "CONTAINER"})
    connection.do(create={"path": f"/containers/{age}-emptied/child"})
    connection.do(delete={"path": f"/containers/{age}-emptied/child", "version": 0})


def write(release, cluster):
    with ZooKeeper(cluster.port(1), read_only=True) as session:
        equal(keeper_flags.announced(session), keeper_flags.VERSION_6_FLAGS, "Keeper's feature flags")
        _write_operations(session)
        session.call(wire.CLOSE_SESSION)
    with connect(release, cluster, 1) as connection:
        connection.do(create={"path": "/containers"})
        _create_containers(connection, "removed")
        half = time.monotonic() + LIFETIME / 2
        eventually(lambda: time.monotonic() > half, "half of the lifetime passes", LIFETIME)
        _create_containers(connection, "old")
        eventually(lambda: _containers(release, cluster) == ["old-emptied", "old-unused"], "the first containers are removed", LIFETIME)
        _create_containers(connection, "young")
    expected = stored_ensemble.freeze(release, cluster)
    equal(expected["servers"][1]["state_machine_version"], 6, "state-machine version")
    return expected


def _check_ages(release, cluster):
    """With this lifetime the old containers are due at once. Without their stored ages they would outlast the wait."""
    cluster.restart_server_with(1, _lifetime(TIMEOUT + 20))
    eventually(lambda: _containers(release, cluster) == ["young-emptied", "young-unused"], "only the old containers are removed", TIMEOUT)


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        test("containers keep their ages", _check_ages, release, cluster)
