"""`synod-coordinator --recover` on a survivor (K3, K4, K5), and the choice between two histories (D15, D16)."""
import glob
import os
import re
import shutil
import signal
import sys

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.operations.restoring import check_kept, contents, flip_byte, offline, read_file, said, session


def segments(directory):
    return sorted(glob.glob(os.path.join(directory, "synod", "log", "*.log")))


def names(server, path="/n"):
    with session(server) as client:
        return sorted(client.get_children(path))


def two_of_three_disks_lost(site):
    """With a separate dataLogDir, and with writes both in the snapshot and after it."""
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    logs = [os.path.join(server.directory, "logs") for server in servers]
    for server, directory in zip(servers, logs, strict=True):
        server.configure(servers, {"dataLogDir": directory, "snapCount": 50}).start()
    survivor = servers[2]
    with session(*(server.wait_ready() for server in servers)) as client:
        written = [client.create(f"/n/{i:03}", makepath=True)[3:] for i in range(80)]
        client.create("/n/owned", ephemeral=True)
        eventually(lambda: survivor.status()["snapshot_index"] > 0, "the survivor has a snapshot", DEADLINE_SECONDS)
        token = client.exists(client.create("/last")).czxid
        eventually(lambda: survivor.status()["zxid"] >= token, "the survivor has every write", DEADLINE_SECONDS)
        said(offline(survivor, "--recover", code=1), "a server is running")
        survivor.stop()
        eventually(servers[0].serves, "the others serve", DEADLINE_SECONDS)
        said(offline(survivor, "--recover", code=1), "has a quorum")
        for server, directory in zip(servers[:2], logs[:2], strict=True):
            server.lose_disk()
            shutil.rmtree(directory)

    said(offline(servers[0], "--recover", code=1), "holds no data")
    before = contents(survivor.data, logs[2])
    check(re.search(r"last log entry: term \d+, index \d+", offline(survivor, "--recover", "--dry-run")), "it prints the log's end")
    equal(contents(survivor.data, logs[2]), before)

    said(offline(survivor, "--recover", "--fence-wait", "0"), "What may be lost", "Upgrade all brokers")
    check_kept(before, contents(survivor.data, logs[2]))
    for server in servers:
        server.start()
    for server in servers:
        equal(names(server.wait_ready()), written)
    eventually(lambda: [member["role"] for member in survivor.status()["members"]] == ["voter"] * 3, "all vote", DEADLINE_SECONDS)
    survivor.stop()
    with session(*servers[:2]) as client:
        check(client.exists("/last").czxid == token < client.exists(client.create("/next")).czxid, "fencing tokens rise")


def the_uncommitted_tail_is_kept(site):
    servers = site.start_ensemble(3, {"electionTimeoutMin": 4000, "electionTimeoutMax": 5000})
    leader = next(server for server in servers if server.status()["role"] == "leader")
    behind, lost = (server for server in servers if server is not leader)
    with session(leader) as client:
        client.create("/n/committed", makepath=True)
        eventually(lambda: behind.status()["zxid"] >= client.last_zxid, "the follower has it", DEADLINE_SECONDS)
        for server in (behind, lost):
            server.process.send_signal(signal.SIGSTOP)
        client.create_async("/n/in-the-tail")
        eventually(lambda: any(b"in-the-tail" in read_file(path) for path in segments(leader.data)), "the leader logs it", DEADLINE_SECONDS)
        behind.stop()
        lost.lose_disk()
        eventually(lambda: leader.status()["role"] != "leader", "the leader steps down", DEADLINE_SECONDS)
        said(offline(behind, "--recover", code=1), f"server {leader.id} at", "has a newer log")
        leader.stop()

    leader.configure([leader])
    said(offline(leader, "--recover", code=1), "--old-servers-stopped")
    # A majority of these five needs none of the other two old voters.
    leader.configure([*servers, site.coordinator(4), site.coordinator(5)])
    said(offline(leader, "--recover", code=1), "--old-servers-stopped")
    leader.configure([leader])
    said(offline(leader, "--recover", "--old-servers-stopped", "--fence-wait", "0"), "not known to be committed")
    equal(names(leader.start().wait_ready()), ["committed", "in-the-tail"])


def write_and_stop(site, settings=None):
    [server] = site.start_ensemble(1, settings)
    with session(server) as client:
        for name in ("first", "second", "third"):
            client.create(f"/n/{name}", b"x" * 600_000, makepath=True)
    server.stop()
    return server


def damage_needs_consent(site):
    server = write_and_stop(site)
    path = next(path for path in segments(server.data) if b"/n/second" in read_file(path))
    flip_byte(path, read_file(path).index(b"/n/second"))
    before = contents(server.data)
    said(offline(server, "--recover", code=1), "is damaged or missing", "--accept-data-loss")
    equal(contents(server.data), before)
    offline(server, "--recover", "--accept-data-loss", "--fence-wait", "0")
    equal(names(server.start().wait_ready()), ["first"])


def a_missing_segment_needs_consent(site):
    server = write_and_stop(site)
    paths = segments(server.data)
    for path in paths[next(i for i, path in enumerate(paths) if b"/n/third" in read_file(path)):]:
        os.remove(path)
    said(offline(server, "--recover", code=1), "is incomplete", "--accept-data-loss")
    offline(server, "--recover", "--accept-data-loss", "--fence-wait", "0")
    equal(names(server.start().wait_ready()), ["first", "second"])


def a_whole_log_replaces_a_damaged_snapshot(site):
    server = write_and_stop(site, {"snapCount": 2})
    flip_byte(os.path.join(server.data, "synod", "snapshot", "CURRENT"), 12)
    said(offline(server, "--recover", "--fence-wait", "0"), "rebuilt from the log")
    equal(names(server.start().wait_ready()), ["first", "second", "third"])
    # The log of a recovered ensemble begins after its first snapshot.
    server.stop()
    flip_byte(os.path.join(server.data, "synod", "snapshot", "CURRENT"), 12)
    said(offline(server, "--recover", "--accept-data-loss", code=1), "use --restore")


def diverge(site):
    """Server 1 alone has /n/late. The others have /n/after instead, because server 2 was put back to an old copy."""
    one, two, three = servers = site.start_ensemble()
    site.synod("create", "/n")
    two.stop(signal.SIGTERM)
    home, copy = os.path.join(two.data, "synod"), os.path.join(two.directory, "copy")
    shutil.copytree(home, copy)
    two.start().wait_ready()
    three.stop(signal.SIGTERM)
    with session(one) as client:
        client.create("/n/late")
    site.synod("create", "/later", servers=[one])  # its record says that the entry before it is committed
    one.stop(signal.SIGTERM)
    two.stop(signal.SIGTERM)
    shutil.rmtree(home)
    os.rename(copy, home)
    two.start()
    with session(three.start().wait_ready()) as client:
        client.create("/n/after")
    for _ in ("it finds out", "it remembers"):
        one.stop()
        one.start()
        eventually(lambda: one.status().get("role") == "diverged", "server 1 is fenced", DEADLINE_SECONDS)
        check(not one.serves(), "server 1 serves")
    for server in servers:
        def health(asked=server):
            return site.synod("health", servers=[asked], code=None).stdout
        eventually(lambda: "Server 1 has committed writes" in health(), f"{server.name} names server 1", DEADLINE_SECONDS)
        said(" ".join(health().split()), "Health: critical", "--rejoin FILE", "--recover FILE")
    equal(names(two), ["after"])
    return servers


def check_chosen(site, servers, kept, loss):
    for server in servers:
        equal(names(server.wait_ready()), [kept])
    eventually(lambda: site.synod("health", code=None).returncode == 0, "the ensemble is healthy", DEADLINE_SECONDS)
    said(site.synod("loss", "list").stdout, loss)


def a_diverged_server_rejoins(site):  # D15, D16
    one, *_ = servers = diverge(site)
    one.stop()
    said(offline(one, "--rejoin"), "synod.superseded-1")
    one.start()
    check_chosen(site, servers, "after", "rejoin")


def the_history_of_a_diverged_server_is_recovered(site):  # D15, D16
    one, *others = servers = diverge(site)
    for server in servers:
        server.stop()
    offline(one, "--recover", "--fence-wait", "0")
    for server in others:
        offline(server, "--rejoin")
    for server in servers:
        server.start()
    check_chosen(site, servers, "late", "recover")


if __name__ == "__main__":
    sys.exit(main("recover", [two_of_three_disks_lost, the_uncommitted_tail_is_kept, damage_needs_consent, a_missing_segment_needs_consent,
                              a_whole_log_replaces_a_damaged_snapshot, a_diverged_server_rejoins,
                              the_history_of_a_diverged_server_is_recovered]))
