"""`synod-coordinator --restore` with real backups and archives (K3, K5, K6, K7)."""
import datetime
import glob
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time

from kazoo.exceptions import BadVersionError

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main, run
from tests.harness.report import raises
from tests.operations.restoring import (
    check_kept,
    contents,
    flip_byte,
    history_floor,
    offline,
    read_file,
    resumed_timeout,
    said,
    session,
)


def take_backup(site):
    path = os.path.join(site.path, "backup")
    site.synod("backup", path, admin=True)
    return path


def restore(server, *words):
    server.stop()
    text = offline(server, "--restore", *words, "--fence-wait", "0")
    server.start().wait_ready()
    return text


def draw_numbers(client):
    """Uses every kind of number a few times; returns them by kind, in the order given."""
    numbers = {"session": [client.client_id[0]], "token": [], "queue": [], "leaf": [], "version": [], "aversion": [], "zxid": []}
    for _ in range(5):
        lock = client.Lock("/lock")
        with lock:
            numbers["token"].append(client.exists(f"/lock/{lock.node}").czxid)
        for parent in ("queue", "leaf"):
            numbers[parent].append(int(client.create(f"/{parent}/n-", sequence=True)[-10:]))
        stat = client.set("/value", b"later")
        numbers["version"].append(stat.version)
        numbers["zxid"].append(stat.mzxid)
        numbers["aversion"].append(client.set_acls("/value", client.get_acls("/value")[0]).aversion)
    return numbers


def no_number_is_given_twice(site):
    [server] = site.start_ensemble(1)
    lineage = server.status()["ensemble"]
    with session(server) as client:
        client.create("/queue/first", makepath=True)
        client.create("/leaf")
        client.create("/value", b"backed up")
        client.create("/owned", ephemeral=True)
        backup = take_backup(site)
        given = draw_numbers(client)
        lost_session, lost_zxid = client.client_id, client.last_zxid
        server.stop()

    def check_restored():
        equal(resumed_timeout(server, lost_session, lost_zxid), 0, "the timeout of a session of the lost history")
        said(site.synod("watch", "/value", "--from", lost_zxid, code=1).stderr, "events are lost")
        with session(server) as client:
            equal(sorted(client.get_children("/")), ["leaf", "queue", "value", "zookeeper"])
            data, stat = client.get("/value")
            equal((data, stat.mzxid), (b"backed up", history_floor(site, server)))
            equal(client.exists("/zookeeper/config").version, -1)
            for version in [0, *given["version"]]:
                raises(BadVersionError, client.set, "/value", b"stale", version)
            for kind, numbers in draw_numbers(client).items():
                check(min(numbers) > max(given[kind]), f"{kind}: {numbers} after {given[kind]}")
                given[kind] += numbers

    server_data = contents(os.path.join(server.data, "synod"))
    said(restore(server, backup), "What may be lost", "Upgrade all brokers", "holds a newer state", f"lineage {lineage}")
    [kept] = glob.glob(os.path.join(server.data, "synod.superseded-*"))
    check_kept(server_data, contents(kept))
    check(server.status()["ensemble"] != lineage, "the ensemble id is new")
    check_restored()
    restore(server, backup)
    check_restored()
    # A backup of a restored ensemble, on an empty disk.
    restore(server, backup)
    backup = take_backup(site)
    check_restored()
    server.lose_disk()
    said(restore(server, backup), f"lineage {lineage}")
    check_restored()


def three_servers_wait_out_the_old_sessions(site):
    servers = site.start_ensemble(3, {"maxSessionTimeout": 3000})
    site.synod("create", "/kept", "yes")
    backup = take_backup(site)
    servers[0].stop()
    said(offline(servers[0], "--restore", backup, code=1), "has a quorum")
    for server in servers:
        server.lose_disk()
    said(offline(servers[1], "--restore", backup), "serve clients 3s after")
    started = time.monotonic()
    for server in servers:
        server.start()
    eventually(servers[1].serves, "the restored server serves", DEADLINE_SECONDS)
    check(time.monotonic() - started >= 3, "no client is served before the old sessions have timed out")
    for server in servers:
        with session(server.wait_ready()) as client:
            equal(client.get("/kept")[0], b"yes")
            equal(client.get("/zookeeper/config")[0].decode().count("server."), 3)


def a_majority_in_an_election_is_not_replaced(site):
    servers = site.start_ensemble(3)
    site.synod("create", "/kept")
    eventually(lambda: len({server.status()["zxid"] for server in servers}) == 1, "all have the write", DEADLINE_SECONDS)
    backup = take_backup(site)
    # A paused server keeps its connections, so no election gives the others a newer log before all have stopped.
    for server in servers:
        server.process.send_signal(signal.SIGSTOP)
    for server in servers:
        server.stop()
    for server in servers[1:]:
        server.configure(servers, {"electionTimeoutMin": 50000, "electionTimeoutMax": 60000}).start()
    eventually(lambda: all(server.status() for server in servers[1:]), "two servers run", DEADLINE_SECONDS)
    said(offline(servers[0], "--restore", backup, code=1), "has a quorum")
    said(offline(servers[0], "--recover", "--old-servers-stopped", code=1), "has a quorum")


def an_export_omits_the_counters_of_restored_leaves(site):
    """K8: an import would raise each of them, at worst in 100,000 steps."""
    [server] = site.start_ensemble(1)
    with session(server) as client:
        client.delete(client.create("/app/drained/item-", sequence=True, makepath=True))
        client.create("/app/leaf")
    restore(server, take_backup(site), "--counter-gap", 1000)
    lines = run("synod", "--servers", f"{server.address}/app", "export", "/").stdout.splitlines()[1:-1]
    equal({node["path"]: node.get("next_sequence") for node in map(json.loads, lines)}, {"/": 1002, "/drained": 1001, "/leaf": None})


def a_refusal_changes_nothing(site):
    [server] = site.start_ensemble(1)
    site.synod("create", "/value", "x" * 1000)
    site.synod("set", "/value", "y" * 1000)
    backup = take_backup(site)
    said(offline(server, "--restore", backup, code=1), "a server is running")
    server.stop()
    before = contents(server.data)
    whole = read_file(backup)
    cut, flipped = backup + ".cut", backup + ".flipped"
    for path, data in ((cut, whole[:-1]), (flipped, whole)):
        with open(path, "wb") as file:
            file.write(data)
    flip_byte(flipped, whole.index(b"yyyy"))
    for path in (cut, flipped, backup + ".missing", server.config):
        said(offline(server, "--restore", path, code=1), path, "Nothing was changed")
    said(offline(server, "--restore", backup, "--to-zxid", 1, code=1), "archive directory")
    said(offline(server, "--restore", backup, "--counter-gap", 2**31 - 1, code=1), "the largest gap that fits", "--counter-gap")
    for option, value in (("--to-zxid", "-1"), ("--to-time", "2026-03-01 25:30"), ("--counter-gap", 2**31), ("--fence-wait", "2d"),
                          ("--min-zxid", 2**56)):
        said(offline(server, "--restore", backup, f"{option}={value}", code=2), option)
    said(offline(server, "--restore", backup, "--dry-run"), "would:", "Nothing was changed")
    said(offline(server, "--restore", backup, "--dry-run", "--counter-gap", 2**31 - 1000), "warning:", "overflows in 99")
    equal(contents(server.data), before)

    ahead = 2**52  # as if the clock had been decades ahead
    restore(server, backup, "--min-zxid", hex(ahead), "--counter-gap", 7)
    with session(server) as client:
        stat = client.exists("/value")
        equal((stat.mzxid, stat.version), (ahead, 8))
    server.stop()
    said(offline(server, "--restore", backup, code=1), "--min-zxid")


def a_clone_leaves_the_original_alone(site):
    [original] = site.start_ensemble(1)
    site.synod("create", "/kept", "yes")
    backup = take_backup(site)
    other = site.coordinator(2)
    other.configure([other])
    said(offline(other, "--restore", backup, "--old-servers-stopped", code=1), f"{original.peer_port} has a quorum")
    restore(other, backup, "--clone")
    for server in (original, other):
        equal(site.synod("get", "/kept", servers=[server]).stdout.strip(), "yes")
    other.stop()
    check(f"lineage {original.status()['ensemble']}" not in offline(other, "--recover", "--dry-run"), "the clone has its own lineage")
    original.stop()
    said(offline(other, "--restore", backup, "--dry-run", code=1), "--old-servers-stopped")


def rfc3339(ms):
    return (datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(milliseconds=ms)).isoformat()


def an_archive_restores_to_a_zxid_or_a_time(site):
    [server] = site.start_ensemble(1)
    archive = os.path.join(site.path, "archive")

    def archived():
        lines = site.synod("--json", "backup", "--verify", archive, code=None).stdout.splitlines()
        return json.loads(lines[-1]).get("last_zxid", 0) if lines else 0

    site.synod("create", "/n")
    with subprocess.Popen([os.path.join(BIN, "synod"), "--servers", server.address, "--auth", f"digest:{TOKEN}", "backup", "--follow",
                           archive], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as archiver:
        try:
            eventually(archived, "the archive has its first backup", DEADLINE_SECONDS)
            with session(server) as client:
                # The server finds them all queued, so they share log entries.
                server.process.send_signal(signal.SIGSTOP)
                pending = [client.create_async(f"/n/{i:03}", include_data=True) for i in range(200)]
                eventually(lambda: not client._queue, "the requests are sent")
                server.process.send_signal(signal.SIGCONT)
                stats = [result.get()[1] for result in pending]
                eventually(lambda: client.set("/n", b"").mtime > stats[-1].ctime, "the server's clock has moved on")
                client.delete("/n/000")
                eventually(lambda: archived() >= client.last_zxid, "the archive has caught up", DEADLINE_SECONDS)
        finally:
            archiver.terminate()
    server.stop()

    def entry_of(stat):
        return re.search(r"last log entry: .*", offline(server, "--restore", archive, "--to-zxid", stat.czxid, "--dry-run"))[0]

    def children_after(*target):
        restore(server, archive, *target)
        with session(server) as client:
            return sorted(map(int, client.get_children("/n")))

    inside = next(i for i in range(100, 199) if entry_of(stats[i]) == entry_of(stats[i + 1]))
    equal(children_after("--to-zxid", stats[inside].czxid), list(range(inside + 1)))
    equal(children_after("--to-time", rfc3339(stats[-1].ctime)), list(range(200)))
    equal(children_after(), list(range(1, 200)))

    server.stop()
    before = contents(server.data)
    said(offline(server, "--restore", archive, "--to-zxid", 10**6, code=1), "it ends at zxid")
    said(offline(server, "--restore", archive, "--to-time", "2200-01-01T00:00:00Z", code=1), "complete only up to")
    for target in (("--to-zxid", 1), ("--to-time", "2001-01-01 00:00:00.000 UTC"), ("--to-time", "-2w")):
        said(offline(server, "--restore", archive, *target, code=1), archive)
    damaged = shutil.copytree(archive, archive + "-damaged")
    [log] = glob.glob(os.path.join(damaged, "*.log"))
    flip_byte(log, read_file(log).index(b"/n/100"))
    said(offline(server, "--restore", damaged, code=1), log)
    equal(contents(server.data), before)


if __name__ == "__main__":
    sys.exit(main("restore", [no_number_is_given_twice, three_servers_wait_out_the_old_sessions, a_refusal_changes_nothing,
                              a_majority_in_an_election_is_not_replaced, an_export_omits_the_counters_of_restored_leaves,
                              a_clone_leaves_the_original_alone, an_archive_restores_to_a_zxid_or_a_time]))
