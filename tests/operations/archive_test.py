"""K2: `synod backup --follow DIR` against real servers."""
import json
import re
import shutil
import signal
import sys
import time
from pathlib import Path

from tests.harness.hosts import check, equal, eventually, main, run
from tests.operations.backup_support import DEADLINE, Background, metric, pause, session, verify, write

MB = 1 << 20


def archived(site, directory, chains=1):
    """Writes a znode, waits until the archive has it, and returns the archive's chains."""
    zxid = write(site, 1)

    def reached():
        time.sleep(0.2)
        lines = run("synod", "--json", "backup", "--verify", directory, code=None).stdout.splitlines()
        return len(lines) >= chains and json.loads(lines[-1])["last_zxid"] >= zxid

    eventually(reached, f"chain {chains} of the archive reaches zxid {zxid}", DEADLINE)
    found = verify(directory)
    equal(len(found), chains, "chains")
    return found


def one_chain_survives_failures_of_servers_and_of_the_archiver(site):
    servers, directory = site.start_ensemble(), Path(site.path, "archive")
    with Background(site, "--follow", directory) as archiver:
        archived(site, directory)
        check("another archiver" in site.synod("backup", "--follow", directory, admin=True, code=1).stderr, "a second is refused")
        now = time.time()
        eventually(lambda: max(metric(server, "synod_archive_timestamp_seconds") for server in servers) > now,
                   "an idle archive is known to be current", DEADLINE)
        source = next(server for server in servers if metric(server, "synod_archivers") == 1)
        source.stop()
        archived(site, directory)
        check(re.search("archiving from (?!" + source.address + ")", archiver.output()), "it says where it moved")
        source.start().wait_ready()
        leader = eventually(lambda: next((s for s in servers if s.status()["role"] == "leader"), None), "a leader", DEADLINE)
        leader.stop()
        archived(site, directory)

    newest = max(directory.glob("*.log"))
    newest.write_bytes(newest.read_bytes()[:-3])
    check(verify(directory)[0]["torn_bytes"] > 0, "a torn tail is reported and is no error")
    write(site, 5)
    with Background(site, "--follow", directory, "--backup-every", "1s") as archiver:
        eventually(lambda: archived(site, directory)[0]["backups"] >= 3, "periodic backups", DEADLINE)
        last_zxid = archived(site, directory)[0]["last_zxid"]
        archiver.process.terminate()
        equal(archiver.wait(), 0)
    equal({path.stat().st_mode & 0o777 for path in directory.glob("0*")}, {0o600})

    # Pruning, as in docs/backup.md.
    keep = sorted(directory.glob("*.backup"))[1]
    for path in directory.glob("0*"):
        if path.name < keep.name:
            path.unlink()
    check(verify(directory)[0]["last_zxid"] >= last_zxid, "the pruned archive reaches as far")
    min(directory.glob("*.log")).write_bytes(b"SYNODLOG")
    check(str(min(directory.glob("*.log"))) in run("synod", "backup", "--verify", directory, code=1).stderr, "damage is named")


def an_uncommitted_entry_is_not_archived(site):
    servers, directory = site.start_ensemble(), Path(site.path, "archive")
    leader = next(server for server in servers if server.status()["role"] == "leader")
    followers = [server for server in servers if server is not leader]
    with Background(site, "--follow", directory, servers=leader.address) as archiver:
        archived(site, directory)
        with session(site, leader.address) as client:
            for server in followers:
                pause(server.process)
            client.create_async("/uncommitted", b"never acknowledged")
            eventually(lambda: "no quorum" in archiver.output(), "the archiver notices", DEADLINE)
            check(verify(directory)[0]["last_index"] <= metric(leader, "synod_commit_index"), "the archive ends at the commit index")
            check(b"never acknowledged" not in b"".join(path.read_bytes() for path in directory.glob("*.log")), "the entry is absent")
            for server in followers:
                server.process.send_signal(signal.SIGCONT)
        archived(site, directory)


def the_log_is_retained_up_to_the_cap_and_a_gap_starts_a_new_chain(site):
    server = site.start_ensemble(1, {"logRetainMb": 1, "snapSizeLimitInKb": 1024})[0]
    directory = Path(site.path, "archive")

    def overwrite(megabytes):
        with session(site) as client:
            client.ensure_path("/big")
            for _ in range(4 * megabytes):
                client.set("/big", bytes(MB // 4))
        eventually(lambda: site.synod("ensemble", "snapshot", code=None).returncode == 0, "the log is compacted", DEADLINE)

    with Background(site, "--follow", directory) as archiver:
        archived(site, directory)
        pause(archiver.process)
        overwrite(8)
        eventually(lambda: metric(server, "synod_archive_lag_entries") >= 32, "the lag shows", DEADLINE)
        archiver.process.send_signal(signal.SIGCONT)
        archived(site, directory)

        pause(archiver.process)
        overwrite(24)
        check(metric(server, "synod_log_bytes") < 16 * MB, "a stalled archiver does not fill the disk")
        archiver.process.send_signal(signal.SIGCONT)
        archived(site, directory, chains=2)
        check("has a gap" in archiver.output(), "the gap is reported")


def another_history_starts_a_new_chain(site):
    server, directory = site.start_ensemble(1)[0], Path(site.path, "archive")
    write(site, 1)
    server.stop()
    shutil.copytree(server.data, f"{server.data}.copy")
    server.start().wait_ready()
    write(site, 1)
    with Background(site, "--follow", directory, "--timeout", "2s") as archiver:
        def start_from_the_copy(writes):
            """The copy has the same ensemble id, and writes other entries with the same indexes and terms."""
            pause(archiver.process)
            server.lose_disk()
            shutil.copytree(f"{server.data}.copy", server.data, dirs_exist_ok=True)
            server.start().wait_ready()
            write(site, writes)
            archiver.process.send_signal(signal.SIGCONT)

        # First the archive ends with a backup, then with an entry.
        eventually(lambda: "Wrote and verified" in archiver.output(), "the first backup", DEADLINE)
        start_from_the_copy(10)
        eventually(lambda: archived(site, directory, chains=2)[1]["entries"] > 0, "entries follow the backup", DEADLINE)
        start_from_the_copy(40)
        eventually(lambda: archived(site, directory, chains=3)[2]["entries"] > 0, "entries follow the backup", DEADLINE)
        check("differs from the archive's" in archiver.output(), "the other history is reported")

        server.lose_disk()
        server.start().wait_ready()
        check(archiver.wait() == 1 and "ensemble id has changed" in archiver.output() and "--take-over" in archiver.output(),
              "P7: another lineage is refused")
    chains = verify(directory)
    equal(len(chains), 3, "chains")
    site.synod("backup", directory, "--take-over", admin=True)
    earlier = directory / f"lineage-{chains[0]['lineage_id']}"
    equal(verify(earlier), chains, "the earlier lineage")
    with Background(site, "--follow", directory):
        archived(site, directory)

    # A restore would refuse the first of these directories, and miss the newest chain of the second.
    shutil.copy(min(earlier.glob("*.backup")), directory)
    check("unrelated ensembles" in run("synod", "backup", "--verify", directory, code=1).stderr, "two lineages do not verify")
    max(earlier.glob("*.backup")).unlink()
    check("has no backup before it" in run("synod", "backup", "--verify", earlier, code=1).stderr, "a log alone does not verify")


if __name__ == "__main__":
    sys.exit(main("archive", [one_chain_survives_failures_of_servers_and_of_the_archiver, an_uncommitted_entry_is_not_archived,
                              the_log_is_retained_up_to_the_cap_and_a_gap_starts_a_new_chain, another_history_starts_a_new_chain]))
