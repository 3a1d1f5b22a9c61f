"""Old members beside a recovered ensemble (K4), and the wait before it serves (K6)."""
import os
import re
import shutil
import signal
import sys
import time

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run

FENCE_SECONDS = 4


def wait_for_role(server, role):
    eventually(lambda: server.status().get("role") == role, f"{server.name} has the role {role}", DEADLINE_SECONDS)


def metric(server, name):
    found = re.search(f"^{name} (.*)$", server.page("/metrics") or "", re.MULTILINE)
    return float(found[1]) if found else None


def stopped_ensemble(site, settings=None):
    servers = site.start_ensemble(settings=settings)
    site.synod("create", "/kept", servers=servers[:1])
    lineage = servers[0].status()["lineage_id"]
    for server in reversed(servers):
        server.stop()
    return servers, lineage


def recover(server, *options):
    run("synod-coordinator", "--recover", *options, server.config)


def rejoin(server):
    server.stop()
    run("synod-coordinator", "--rejoin", server.config)
    return server.start()


def check_superseded(site, server):
    wait_for_role(server, "superseded")
    # The service learns of it at its next sweep.
    eventually(lambda: server.page("/ready") is None and not server.serves(), f"{server.name} refuses clients", DEADLINE_SECONDS)
    check(server.page("/live") is not None, f"{server.name} is not live")
    check(site.synod("--timeout", "1s", "get", "--strength", "local", "/kept", servers=[server], code=None).returncode != 0, "a local read")
    equal(metric(server, "synod_superseded"), 1)


def two_old_members_return_beside_a_recovered_one(site):  # K4, K6
    (one, two, three), lineage = stopped_ensemble(site, {"readonlymode.enabled": "true"})
    recover(one, "--fence-wait", f"{FENCE_SECONDS}s")
    for server in (two, three):
        server.start()
    site.synod("create", "/doomed", servers=[two.wait_ready()])  # nothing can stop them while the successor is unreachable
    one.start()
    for server in (two, three):
        check_superseded(site, server)
    status = site.synod("ensemble", "status", code=None)
    check(status.returncode in (1, 3) and "--rejoin" in status.stdout, "the status does not fail and say what to do")
    for server in (one, two, three):
        server.stop(signal.SIGTERM)
        equal(server.process.returncode, 0)
    for server in (two, three):
        server.start()
    for server in (two, three):
        check_superseded(site, server)

    rejoin(two)  # it hears only a fenced member, and waits
    began = time.monotonic()
    one.start()
    eventually(lambda: "waits another" in one.log(), "the wait begins", DEADLINE_SECONDS)
    for server in (one, two):
        server.stop()
    restarted = time.monotonic()
    for server in (one, two):
        server.start()
    eventually(two.serves, "the recovered ensemble serves", DEADLINE_SECONDS)
    check(max(restarted - began, time.monotonic() - restarted) >= FENCE_SECONDS, "neither run waited for the whole time")
    rejoin(three).wait_ready()
    equal(site.synod("ls", "/", servers=[three]).stdout.split(), ["kept", "zookeeper"])
    equal({server.status()["lineage_id"] for server in (one, two, three)}, {lineage})
    equal(metric(three, "synod_superseded"), 0)


def empty_server_prefers_the_successor(site):  # K4
    (one, two, three), _ = stopped_ensemble(site)
    three.lose_disk()
    two.start()
    three.start()
    eventually(lambda: "no majority of its voters" in three.log(), "it waits", DEADLINE_SECONDS)
    two.stop()
    recover(one, "--fence-wait", "0")
    two.start()
    one.start()
    site.synod("get", "/kept", servers=[three.wait_ready()])
    check_superseded(site, two)
    removed = site.synod("ensemble", "remove", 2, servers=[two, one, three], admin=True)
    check("Server 2 is removed" in removed.stdout, removed.stdout)


def member_that_the_successor_does_not_list_is_fenced(site):  # K4
    (one, two, _), _ = stopped_ensemble(site)
    recover(one.configure([one]), "--fence-wait", "0", "--old-servers-stopped")
    one.start().wait_ready()
    check_superseded(site, two.start())


def clone_fences_nobody(site):  # K3, K4
    (one, two, three), lineage = stopped_ensemble(site)
    backup = os.path.join(site.path, "backup")
    for server in (two, three):
        server.start()
    site.synod("backup", backup, servers=[two.wait_ready()], admin=True)
    for server in (two, three):
        server.stop()
    shutil.rmtree(os.path.join(one.data, "synod"))
    run("synod-coordinator", "--restore", backup, "--clone", one.config)
    for server in (one, two, three):
        server.start()
    eventually(lambda: "server 1 belongs to ensemble" in one.log(), "they meet",
               DEADLINE_SECONDS)
    site.synod("create", "/later", servers=[two.wait_ready(), three.wait_ready()])
    check(one.status()["lineage_id"] != lineage, "the clone has the same lineage")


if __name__ == "__main__":
    sys.exit(main("fencing", [two_old_members_return_beside_a_recovered_one, empty_server_prefers_the_successor,
                              member_that_the_successor_does_not_list_is_fenced, clone_fences_nobody]))
