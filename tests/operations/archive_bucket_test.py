"""`synod backup` with a bucket that refuses, fails or is emptied, with other histories (P7), and with wrong clocks (P8)."""
import json
import os
import sys
import time
from pathlib import Path

import pytest

from tests.harness.hosts import eventually, run
from tests.harness.pytest_suite import run_pytest
from tests.harness.s3_mock import S3Mock
from tests.harness.wall_clock import clock_off_by
from tests.operations.backup_support import DEADLINE, Background, metric, verify, write

HOUR = 3600
YEAR = 365 * 24 * HOUR
FOLLOW = ("--follow", "--upload-every", "200ms", "--timeout", "1s")


@pytest.fixture(name="server")
def one_coordinator(site):
    return site.start_ensemble(1)[0]


@pytest.fixture(name="bucket")
def empty_bucket(site, monkeypatch):
    os.mkdir(f"{site.path}/tmp")
    monkeypatch.setenv("TMPDIR", f"{site.path}/tmp")
    with S3Mock() as bucket:
        yield bucket


@pytest.fixture(name="store")
def store_arguments(site, bucket):
    return bucket.store(site.path)


def refusing(refused_method, status, code):
    return lambda method, key, headers: (status, code, "refused by the test") if method == refused_method else None


def ensemble_id(site, server):
    return json.loads(site.synod("--json", "ensemble", "status", servers=[server]).stdout)["ensemble_id"]


def part_times(bucket):
    return [int(key.split("-")[-2]) / 1000 for key in list(bucket.objects) if key.endswith(("-more", "-end"))]


def archived(site, *target):
    """Writes a znode, waits until the newest chain has it, and returns the chains."""
    zxid = write(site, 1)

    def reached():
        time.sleep(0.2)
        done = run("synod", "--json", "backup", "--verify", *target, code=None)
        chains = [json.loads(line) for line in done.stdout.splitlines()]
        return done.returncode == 0 and chains[-1]["last_zxid"] >= zxid and chains

    return eventually(reached, f"the archive reaches zxid {zxid}", DEADLINE)


def test_a_backup_counts_only_when_the_bucket_has_it(site, server, bucket, store):
    def counted():
        return [metric(server, name)
                for name in ("synod_backups_completed", "synod_backups_failed", "synod_backup_last_success_timestamp_seconds")]

    bucket.refuse = refusing("PUT", 403, "AccessDenied")
    for failures, words in enumerate(((), FOLLOW), 1):
        done = site.synod("backup", *store, *words, admin=True, code=1)
        assert (done.stdout, counted()) == ("", [0, failures, 0])
    assert "AccessDenied" in site.synod("--json", "backups", "list", admin=True, code=None).stdout

    bucket.refuse = refusing("PUT", 503, "SlowDown")
    with Background(site, *store, *FOLLOW, "--backup-every", "1s") as archiver:
        eventually(lambda: metric(server, "synod_backups_failed") == 3, "the upload has failed", DEADLINE)
        puts = bucket.requests["PUT"]
        eventually(lambda: bucket.requests["PUT"] > puts + 5, "it goes on trying", DEADLINE)
        assert "Wrote" not in archiver.output() and counted() == [0, 3, 0] and metric(server, "synod_archive_timestamp_seconds") == 0
        spooled, = Path(site.path).glob("tmp/*/*.backup")
        with open(spooled.with_name("sparse.log"), "wb") as file:
            file.truncate(1 << 30)
        eventually(lambda: "the log is not read until" in archiver.output(), "the temporary directory stops growing", DEADLINE)
        bucket.refuse = None
        archived(site, *store)
        eventually(lambda: "Wrote" in archiver.output() and counted()[2] > 0, "the backup counts", DEADLINE)
    assert len(os.listdir(f"{site.path}/tmp")) == 1
    site.synod("backup", *store, admin=True)
    assert not os.listdir(f"{site.path}/tmp"), "the next run deletes what a killed one has left"


def test_an_archiver_outlasts_an_emptied_bucket_and_a_recovery(site, server, bucket, store):
    assert "has no backup" in run("synod", "backup", "--verify", *store, code=1).stderr
    with Background(site, *store, *FOLLOW) as archiver:
        archived(site, *store)
        bucket.objects.clear()
        assert len(archived(site, *store)) == 1 and "was deleted" in archiver.output()
        server.stop()
        run("synod-coordinator", "--recover", "--fence-wait", "0s", server.config)
        server.start().wait_ready()
        old, new = archived(site, *store)
        assert old["ensemble_id"] != new["ensemble_id"] and archiver.process.poll() is None


def test_an_archiver_outlasts_a_full_bucket_and_a_later_refusal_and_damage_leaves_a_way_on(site, server, bucket, store):
    with Background(site, *store, *FOLLOW) as archiver:
        for status, code in ((507, "StorageFull"), (403, "AccessDenied"), (403, "QuotaExceeded")):
            bucket.refuse = refusing("PUT", status, code)
            eventually(lambda code=code: code in archiver.output(), f"{code} is reported", DEADLINE)
            bucket.refuse = None
            assert len(archived(site, *store)) == 1 and archiver.process.poll() is None
    server.lose_disk()
    logs = sorted(key for key in list(bucket.objects) if ".log/" in key)

    def restore(directory, *words, code=0):
        return run("synod-coordinator", "--restore", f"{site.path}/{directory}", "--dry-run", *words, server.config, code=code)

    last = bucket.objects[logs[-1]]
    for size in 0, -1:
        bucket.objects[logs[-1]] = last[:size]
        assert "is truncated" in run("synod", "backup", *store, "--verify", code=1).stderr
    run("synod", "backup", *store, "--download", f"{site.path}/truncated", code=1)
    assert "download-errors" in (restored := restore("truncated")).stdout + restored.stderr
    bucket.objects[logs[-1]] = last[:-1] + bytes([last[-1] ^ 1])
    advice = run("synod", "backup", *store, "--download", f"{site.path}/flipped", code=1).stderr.split()[-2:]
    assert advice[0] == "--to-zxid" and " ".join(advice) in restore("flipped", code=1).stderr
    assert f"state: zxid {advice[1]} " in restore("flipped", *advice).stdout

    bucket.objects[logs[-2]] = bucket.objects[logs[-2]][:-1]
    for words in ((*store, "--download"), ("--verify",)):
        assert "download-errors" in run("synod", "backup", *words, f"{site.path}/cut", code=1).stderr.splitlines()[-1]
    assert "the download was incomplete" in restore("cut").stdout


def test_p7_another_history_is_refused_until_it_takes_over(site, server, bucket, store):
    other, download = site.coordinator(2), Path(site.path, "download")
    other.configure([other]).start().wait_ready()
    with Background(site, *store, *FOLLOW, servers=server.address) as archiver:
        eventually(lambda: "Wrote" in archiver.output(), "the first backup", DEADLINE)
        for words in ((), FOLLOW):
            assert "--take-over" in site.synod("backup", *store, *words, servers=[other], admin=True, code=1).stderr
        assert len({key.split("/")[2] for key in list(bucket.objects) if "/ensemble/" in key} - {"lineage", "history"}) == 1
        assert store[0] in site.synod("backups", "list", servers=[server], admin=True).stdout
        assert store[0] not in site.synod("backups", "list", servers=[other], admin=True).stdout
        site.synod("backup", *store, "--take-over", servers=[other], admin=True)
        assert archiver.wait() == 1 and "--take-over" in archiver.output()
    said = run("synod", "backup", *store, "--download", download).stderr
    earlier = download / f"lineage-{ensemble_id(site, server)}"
    assert str(earlier) in said
    for host, directory in ((other, download), (server, earlier)):
        assert [chain["ensemble_id"] for chain in verify(directory)] == [ensemble_id(site, host)]
        host.lose_disk()
        run("synod-coordinator", "--restore", directory, "--dry-run", "--old-servers-stopped", host.config)


def test_p8_a_wrong_host_clock_neither_misdates_nor_deletes(site, server, bucket, store):
    clock = Path(site.path, "clock")
    for hours in (9, 6, 3):
        with clock_off_by(-hours * HOUR, clock):
            site.synod("backup", *store, "--trust-clock", admin=True)
    for error in (YEAR, -YEAR):
        with clock_off_by(error, clock):
            said = site.synod("backup", *store, "--keep", "1d", admin=True).stderr
        assert said.count("the clock of this host") == 1
    assert [round((time.time() - moment) / HOUR) for moment in sorted(part_times(bucket))] == [9, 6, 3, 0, 0]

    before = dict(bucket.objects)
    assert run("synod", "backup", *store, "--prune", "--keep", "4h", "--dry-run").stdout.startswith("Would delete 1 object of")
    bucket.refuse = refusing("DELETE", 403, "AccessDenied")
    assert "cannot delete old backups" in run("synod", "backup", *store, "--prune", "--keep", "4h", code=1).stderr
    assert bucket.objects == before
    with Background(site, *store, *FOLLOW, "--keep", "4h") as archiver:
        archived(site, *store)
        assert "cannot delete old backups" in archiver.output()
    bucket.refuse = None
    pruned = json.loads(run("synod", "--json", "backup", *store, "--prune", "--keep", "4h").stdout)
    assert (pruned["objects"], round((time.time() - pruned["last_time_ms"] / 1000) / HOUR)) == (1, 9)
    assert "Deleted 1 object of" in site.synod("backup", *store, "--keep", "2h", admin=True).stdout


def test_p8_a_wrong_coordinator_clock_does_not_misdate_the_archive_for_ever(site, bucket, store):
    clock, directory = Path(site.path, "clock"), Path(site.path, "archive")
    with clock_off_by(YEAR, clock):
        site.start_ensemble(1)
    site.synod("backup", *store, admin=True)
    assert abs(json.loads(run("synod", "--json", "backup", "--verify", *store).stdout)["first_time_ms"] / 1000 - time.time()) < HOUR
    with Background(site, "--follow", directory):
        assert archived(site, directory)[-1]["complete_until_ms"] / 1000 > time.time() + HOUR
    clock_off_by(0, clock)
    with Background(site, "--follow", directory) as archiver:
        eventually(lambda: "Wrote" in archiver.output(), "a new chain", DEADLINE)
        assert abs(archived(site, directory)[-1]["complete_until_ms"] / 1000 - time.time()) < HOUR


@pytest.mark.parametrize("words, said", [
    (("file", "--key-file", "keys"), "--key-file needs s3://"), (("file", "--take-over"), "an archive directory"),
    (("s3://b", "--prune"), "needs --keep"), (("s3://b", "--dry-run"), "--prune"), (("s3://b", "--follow", "--take-over"), "excludes")])
def test_options_that_do_not_apply_are_refused(words, said):
    assert said in run("synod", "--servers", "127.0.0.1:21001", "backup", *words, code=2).stderr


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
