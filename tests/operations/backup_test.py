"""K1: `synod backup FILE` and `synod backup --verify FILE` against real servers."""
import contextlib
import glob
import json
import os
import resource
import signal
import sys
import termios
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.hosts import check, equal, eventually, main, run
from tests.harness.proxy import Proxy
from tests.operations.backup_support import DEADLINE, Background, metric, session, verify, write


class StallingProxy(Proxy):
    """Forwards connections to a server, but holds back each one's replies after the first megabyte until `resume` is set."""

    def __init__(self, server):
        super().__init__(0, server.port)
        self.stalled, self.resume = threading.Semaphore(0), threading.Event()
        self.refused = threading.Event()  # the server has answered that it has no free slot

    def wait_stalled(self):
        check(self.stalled.acquire(timeout=DEADLINE), "a backup reaches its second megabyte")

    def hold(self, direction, data, offset):
        if b"already running" in data:
            self.refused.set()
        if direction is self.down and offset + len(data) > 1 << 20 and not self.resume.is_set():
            self.stalled.release()
            self.resume.wait()
        return 0


def take(site, path, *words, **options):
    return json.loads(site.synod("--json", "backup", path, *words, admin=True, **options).stdout)


def a_backup_under_load_has_every_acknowledged_write(site):
    servers = site.start_ensemble(settings={"snapCount": 20})
    path, acknowledged, done = Path(site.path, "a.backup"), [], threading.Event()

    def load():
        with session(site) as client:
            while not done.wait(0.005):
                acknowledged.append(client.create("/n", b"x" * 5000, sequence=True, include_data=True)[1].czxid)

    writer = threading.Thread(target=load)
    writer.start()
    try:
        eventually(lambda: len(acknowledged) > 150, "the load runs", DEADLINE)
        for _ in range(3):
            count, before_ms = len(acknowledged), time.time() * 1000
            taken = take(site, path)
            check(taken["zxid"] >= acknowledged[count - 1] and taken["znodes"] > count, f"{taken} has {count} writes")
            check(before_ms - 1 <= taken["time_ms"] <= time.time() * 1000, f"{taken} has the time of its cut")
    finally:
        done.set()
        writer.join()
    source = next(server for server in servers if server.address == taken["server"])
    equal(taken["ensemble_id"], json.loads(site.synod("--json", "ensemble", "status", servers=[source]).stdout)["ensemble_id"])
    equal((taken["strength"], taken["lineage_id"], path.stat().st_mode & 0o777), ("linearizable", taken["ensemble_id"], 0o600))
    equal({**verify(path)[0], "server": source.address}, taken)
    equal(sum(metric(server, "synod_backups_completed") for server in servers), 3)
    equal(round(metric(source, "synod_backup_last_success_timestamp_seconds") * 1000), taken["time_ms"])

    good, bad = path.read_bytes(), Path(site.path, "bad.backup")
    middle = len(good) // 2
    for content, reason in ((good[:-1], "truncated"), (b"", "truncated"), (good + b"x", "damaged"), (b"{}\n", "not a Synod backup"),
                            (good[:middle] + bytes([good[middle] ^ 1]) + good[middle + 1:], "damaged")):
        bad.write_bytes(content)
        error = run("synod", "backup", "--verify", bad, code=1).stderr
        check(str(bad) in error and reason in error, error)


def only_an_administrator_with_a_quorum_replaces_a_backup(site):
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    Path(servers[0].token_file).write_text("synod-admin:of-server-1-alone\n", encoding="utf-8")
    site.start_ensemble()
    zxid, path = write(site, 3), Path(site.path, "a.backup")
    check("administrator" in site.synod("backup", path, code=1).stderr, "the refusal says who may take a backup")
    check("administrator" in site.synod("backup", "--follow", Path(site.path, "archive"), code=1).stderr, "and who may archive")
    equal(glob.glob(f"{path}*"), [])
    token = ("--auth-file", servers[0].token_file)
    equal(json.loads(site.synod("--json", "backup", path, *token).stdout)["server"], servers[0].address)
    for unusable in (site.path, Path(site.path, "missing", "a.backup")):
        check(str(unusable) in site.synod("backup", unusable, *token, code=1).stderr, "the refusal names the path")

    good = path.read_bytes()
    for server in servers[1:]:
        server.stop()
    error = site.synod("--timeout", "3s", "backup", path, *token, code=3).stderr
    check("no quorum" in error and "--strength local" in error, error)
    equal((path.read_bytes(), glob.glob(f"{path}*")), (good, [str(path)]))
    check("without a quorum" in site.synod("backup", path, "--strength", "local", *token).stdout, "a local backup says so")
    marked = verify(path)[0]
    check(marked["strength"] == "local" and marked["zxid"] >= zxid, str(marked))


def a_backup_moves_on_when_its_server_is_killed(site):
    servers = site.start_ensemble()
    zxid, path = write(site, 8, 500_000), Path(site.path, "a.backup")
    follower = next(server for server in servers if server.status()["role"] == "follower")
    leader = next(server for server in servers if server.status()["role"] == "leader")
    proxy = StallingProxy(follower)
    # The follower is preferred although it is listed last.
    with Background(site, path, "--json", "--timeout", "30s", servers=f"{leader.address},{proxy.address}") as backup:
        proxy.wait_stalled()
        check(not path.exists(), "an incomplete backup does not have the final name")
        follower.stop()
        proxy.resume.set()
        equal(backup.wait(), 0)
        equal(json.loads(backup.output())["server"], leader.address)
    check(verify(path)[0]["zxid"] >= zxid, "the second attempt is complete")
    equal(glob.glob(f"{path}*"), [str(path)])


def stalled_clients_are_limited_and_hold_nothing_for_long(site):
    server = site.start_ensemble(1)[0]
    write(site, 8, 500_000)
    proxy, path = StallingProxy(server), Path(site.path, "a.backup")
    with Background(site, f"{path}.1", "--timeout", "60s", servers=proxy.address) as first:
        proxy.wait_stalled()
        with Background(site, f"{path}.2", "--timeout", "60s", servers=proxy.address) as second:
            proxy.wait_stalled()
            check("already running 2 backups" in site.synod("backup", path, admin=True, code=1).stderr, "a third is refused")
            second.process.send_signal(signal.SIGINT)
            equal(second.wait(), 130)
            equal(glob.glob(f"{path}.2*"), [])
        eventually(lambda: metric(server, "synod_backups_running") == 1, "an interrupted client releases its snapshot", DEADLINE)
        with Background(site, f"{path}.3", "--timeout", "3s", servers=proxy.address):
            proxy.wait_stalled()
        eventually(lambda: metric(server, "synod_backups_failed") == 2, "the lease of a killed client runs out", DEADLINE)
        equal(take(site, path)["server"], server.address)
        check(first.process.poll() is None and metric(server, "synod_backups_running") == 1, "the first is still stalled")
        server.stop(signal.SIGTERM)
        equal(server.process.returncode, 0)
        check("a backup failed: the server is shutting down" in server.log(), "the shutdown did not wait for the lease")


def reading_the_state_waits_for_a_free_slot(site):
    server = site.start_ensemble(1)[0]
    write(site, 8, 500_000)
    proxy, path = StallingProxy(server), Path(site.path, "a.backup")
    export = ("export", "/", "--zookeeper-snapshot", Path(site.path, "snapshot"))
    with (Background(site, f"{path}.1", "--timeout", "60s", servers=proxy.address),
          Background(site, f"{path}.2", "--timeout", "60s", servers=proxy.address), ThreadPoolExecutor() as pool):
        proxy.wait_stalled()
        proxy.wait_stalled()
        for words in (("--timeout", "3s", *export), ("--timeout", "3600s", "backup", path)):
            check("already running 2 backups" in site.synod(*words, admin=True, code=1).stderr, f"{words} gives up")
        waiting = pool.submit(site.synod, "--timeout", "60s", *export, servers=[proxy], admin=True)
        check(proxy.refused.wait(DEADLINE), "the first attempt is refused")
        proxy.resume.set()
        equal(waiting.result().returncode, 0)


def the_progress_bar_fits_the_terminal(site):
    server = site.start_ensemble(1)[0]
    write(site, 8, 500_000)
    proxy, shown = StallingProxy(server), b""
    screen, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, 80))
    with Background(site, Path(site.path, "long-name-" * 8), "--timeout", "60s", servers=proxy.address, stderr=terminal) as backup:
        os.close(terminal)
        proxy.wait_stalled()
        time.sleep(0.2)  # the bar appears after 0.1 s
        proxy.resume.set()
        with contextlib.suppress(OSError), open(screen, "rb", buffering=0) as output:
            while data := output.read(4096):
                shown += data
        equal(backup.wait(), 0)
    lines = shown.decode().split("\r\033[K")
    check(any("%" in line for line in lines) and max(map(len, lines)) < 80 and not lines[-1], f"drawn, not wrapped, wiped: {lines}")


def a_failed_write_keeps_the_old_backup_and_the_archive(site):
    def limit_file_size():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))

    site.start_ensemble(1)
    path, directory = Path(site.path, "a.backup"), Path(site.path, "archive")
    take(site, path)
    good = path.read_bytes()
    with Background(site, "--follow", directory, preexec_fn=limit_file_size) as archiver:
        eventually(lambda: "Wrote and verified" in archiver.output(), "the first backup", DEADLINE)
        zxid = write(site, 4, 500_000)
        check(archiver.wait() == 1 and f"write {directory}" in archiver.output(), "the archiver names the file and exits")
    with Background(site, path, preexec_fn=limit_file_size) as backup:
        check(backup.wait() == 1 and f"write {path}" in backup.output(), "the backup names the file and fails")
    equal((path.read_bytes(), glob.glob(f"{path}*")), (good, [str(path)]))
    with Background(site, "--follow", directory) as archiver:
        eventually(lambda: "archiving from" in archiver.output(), "the archiver has removed the torn entry", DEADLINE)
        eventually(lambda: verify(directory)[0]["last_zxid"] >= zxid, "the same chain continues", DEADLINE)


if __name__ == "__main__":
    sys.exit(main("backup", [a_backup_under_load_has_every_acknowledged_write,
                             only_an_administrator_with_a_quorum_replaces_a_backup,
                             a_backup_moves_on_when_its_server_is_killed,
                             stalled_clients_are_limited_and_hold_nothing_for_long,
                             reading_the_state_waits_for_a_free_slot,
                             the_progress_bar_fits_the_terminal,
                             a_failed_write_keeps_the_old_backup_and_the_archive]))
