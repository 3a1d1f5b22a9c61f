"""An ensemble that was restored from a backup: a lineage in the hard state, zxids above the floor, and counters raised by the gap.

From release 0.5 on, the restore is listed as an accepted loss.
"""
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_znodes
from tests.compatibility.cases import losses
from tests.compatibility.harness import check, equal, number
from tests.compatibility.stored_znodes import IN_LOG, IN_SNAPSHOT, OWNER, connect, synod

SINCE = (0, 2)
SERVERS, BROKERS = 3, 0
SETTINGS, BROKER_SETTINGS = {}, {}
GAP = 1000


def write(release, cluster):
    file = Path(cluster.data) / "synod.backup"
    with connect(release, cluster, 1, OWNER) as owner:
        name = stored_znodes.write_nodes(owner, IN_SNAPSHOT)
    next_sequential = {IN_SNAPSHOT: f"{name[:-10]}{int(name[-10:]) + GAP:010}"}
    synod(cluster, "backup", file)
    original = stored_ensemble.status(release, cluster, 1)["ensemble_id"]
    cluster.crash_servers()
    stored_ensemble.offline(cluster, 1, "--restore", file, "--fence-wait", 0, "--counter-gap", GAP)
    for server in (2, 3):
        stored_ensemble.offline(cluster, server, "--rejoin")
    cluster.start_servers()
    with connect(release, cluster, 1, OWNER) as owner:
        next_sequential[IN_LOG] = stored_znodes.write_nodes(owner, IN_LOG)
    expected = {"losses": losses.listed(cluster), **stored_ensemble.freeze(release, cluster)}
    equal([loss["kind"] for loss in expected["losses"]], ["restore"], "kinds of losses")
    for found in expected["servers"].values():
        check(found["lineage_id"] == original != found["ensemble_id"] and found["history_floor"], f"not a restored server: {found}")
    return {"next_sequential": next_sequential, **expected}


def _check_zxids(release, cluster, expected):
    newest = max(int(znode["stat"].get("mzxid", 0)) for znode in expected["znodes"].values())
    with connect(release, cluster, 1) as connection:
        czxid = int(connection.do(create={"path": "/next"})["result"]["stat"]["czxid"])
    floor = int(expected["servers"]["1"]["history_floor"])
    check(floor < newest < czxid, f"the floor is {floor}, the newest stored zxid {newest}, and the next one {czxid}")


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        if number(release) >= losses.SINCE:
            test("the restore is listed as a loss", losses.check_listed, cluster, expected)
        test("zxids continue above the floor", _check_zxids, release, cluster, expected)
        test("counters, quotas and ACLs act", stored_znodes.check_rules, release, cluster, expected)
