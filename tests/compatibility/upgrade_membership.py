"""Membership changes during and after a rolling upgrade (M9)."""
from tests.compatibility.harness import attempt, check, program, run


def command(cluster, *words):
    tokens = [path for server in cluster.ids() if (path := cluster.server_data(server) / "synod-admin.token").exists()]
    return [program("synod"), "--servers", cluster.hosts(), *(f"--auth-file={path}" for path in tokens), "ensemble", *words]


def check_change_refused(cluster):
    done = attempt(*command(cluster, "demote", 3))
    check(done.returncode == 1 and "upgrade" in done.stdout, f"exit code {done.returncode}: {done.stdout}")


def check_change_works(cluster):
    leader = cluster.leader()
    check(f"Server {leader} is an observer" in run(*command(cluster, "demote", leader)), "the leader is demoted")
    check(f"Server {leader} is a voter" in run(*command(cluster, "promote", leader)), "it is promoted again")
