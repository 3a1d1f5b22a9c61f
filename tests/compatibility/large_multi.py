"""A multi that needs state-machine version 2, during and after a rolling upgrade."""
from kazoo.client import KazooClient
from kazoo.exceptions import BadArgumentsError

from tests.compatibility.grpc_client import Server
from tests.compatibility.harness import TIMEOUT, equal, raises

PATHS = [f"/large-multi-{number}" for number in range(6000)]


def create_all(cluster, server):
    client = KazooClient(cluster.host(server))
    client.start(TIMEOUT)
    try:
        transaction = client.transaction()
        for path in PATHS:
            transaction.create(path)
        return transaction.commit_async().get(timeout=TIMEOUT)
    finally:
        client.stop()


def check_version(release, cluster, version):
    for server in cluster.ids():
        with Server(release, cluster.grpc_host(server)) as connection:
            connection.do(sync={"path": "/"})
            equal(connection.ensemble("Status")["state_machine_version"], version, f"state-machine version of server {server}")


def check_large_multi_refused(release, cluster):
    for server in cluster.ids():
        raises(BadArgumentsError, create_all, cluster, server)
    check_version(release, cluster, 1)


def check_large_multi_raises_version(release, cluster):
    """Sent to a follower, which has to forward it."""
    leader = cluster.leader()
    equal(create_all(cluster, next(server for server in cluster.ids() if server != leader)), PATHS, "results")
    check_version(release, cluster, 2)
    for server in cluster.ids():
        with Server(release, cluster.grpc_host(server)) as connection:
            equal(connection.status_of(get_data={"path": PATHS[-1]}), "OK", f"{PATHS[-1]} on server {server}")
