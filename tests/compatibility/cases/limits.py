"""Limits for tenants, for every resource and every kind of subject. Some are in the snapshot, and the others in the log after it.

The log also has the commands whose outcome depends on them (state-machine version 6): a create of an ephemeral znode that was refused,
and creates of an administrator beyond the default. Replaying them must give the same tree.
"""
from tests.compatibility import stored_ensemble, stored_znodes, web_api
from tests.compatibility.grpc_client import Session, succeeded
from tests.compatibility.harness import equal, fails, includes
from tests.compatibility.stored_znodes import OWNER, SESSION_MS, SUPER, connect, synod, synod_json

SINCE = (0, 5)
SERVERS, BROKERS = 1, 0
SETTINGS, BROKER_SETTINGS = {}, {}
TENANT = f"digest:{stored_znodes.digest(OWNER)}"
IN_SNAPSHOT = {
    "default": ("--ephemerals", 1, "--requests", 100_000),
    "ip:10.1.0.0/16": ("--write-bytes", "5M", "--connections", 50),
    "sasl:solr/größe": ("--watches", "unlimited"),
    "x509:CN=app,O=Example": ("--watches", 1000),
}
IN_LOG = {TENANT: ("--ephemerals", 2), "digest:any-password": ("--requests", 2000)}
METRICS = "synod_tenant_"


def _listed(cluster):
    """Without the use, which changes."""
    return [{**tenant, "limits": [{name: limit[name] for name in ("resource", "limit", "scope")} for limit in tenant["limits"]]}
            for tenant in synod_json(cluster, "limit", "list")[0]["tenants"]]


def _create(session, sequence, name):
    return session.write(sequence, create={"path": f"/{name}-{sequence}", "mode": "EPHEMERAL"})


def write(release, cluster):
    for subject, options in IN_SNAPSHOT.items():
        synod(cluster, "limit", "set", subject, *options)
    stored_znodes.take_snapshots(release, cluster, cluster.ids())
    for subject, options in IN_LOG.items():
        synod(cluster, "limit", "set", subject, *options)
    with connect(release, cluster, 1, SUPER) as connection, Session(connection, timeout_ms=SESSION_MS) as session:
        for sequence in (1, 2, 3):
            succeeded(_create(session, sequence, "exempt"))
    with connect(release, cluster, 1, OWNER) as connection, Session(connection, timeout_ms=SESSION_MS) as session:
        equal([_create(session, sequence, "tenant").get("error") for sequence in (1, 2, 3)], [None, None, "LIMIT_EXCEEDED"], "errors")
        stored = {name: session.connected[name] for name in ("session_id", "password")}
    return {"session": stored, "listed": _listed(cluster), "metrics": web_api.named_metrics(cluster, METRICS),
            **stored_ensemble.freeze(release, cluster, sessions=2)}


def _check_listed(cluster, expected):
    includes(_listed(cluster), expected["listed"], "limits")


def _check_enforced(release, cluster, expected):
    with connect(release, cluster, 1, OWNER) as connection, Session(connection, **expected["session"], timeout_ms=SESSION_MS) as session:
        repeated = _create(session, 3, "tenant")
        equal((repeated.get("repeated_reply"), repeated.get("error")), (True, "LIMIT_EXCEEDED"), "the stored reply")
        equal(_create(session, 4, "tenant").get("error"), "LIMIT_EXCEEDED", "error of a create at the limit")
        succeeded(session.write(5, delete={"path": "/tenant-1", "version": -1}))
        succeeded(_create(session, 6, "tenant"))


def compare(test, release, cluster, expected):
    if stored_ensemble.opens(test, release, cluster, expected):
        test("the limits are listed", _check_listed, cluster, expected)
        test("the stored ephemeral znodes count for the limit", _check_enforced, release, cluster, expected)
        test("the tenants have their metrics", web_api.check_named_metrics, cluster, METRICS, expected["metrics"])


def damaged(test, release, cluster, expected):
    if test("the ensemble starts", cluster.start_servers):
        synod(cluster, "limit", "set", TENANT, "--ephemerals", 3)
        test("another limit is noticed in the list", fails, "limits[", _check_listed, cluster, expected)
        test("another limit is noticed by a create", fails, "at the limit", _check_enforced, release, cluster, expected)
