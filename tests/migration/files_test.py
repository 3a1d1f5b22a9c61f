"""`synod-coordinator --import-zookeeper` on the files of real ZooKeeper servers that were killed under write load."""
import os
import re
import shutil
import struct
import sys
import time
import zlib
from pathlib import Path
from unittest import mock

from tests.harness.hosts import check, equal, eventually, main, run
from tests.harness.wire import buffer
from tests.harness.zookeepers import DEBIAN, LATEST, ZooKeeperEnsemble
from tests.migration.importing import FUZZY, SETTINGS, Source, fingerprint, handshake, import_files, says
from tests.migration.trees import connect, connected


def an_ensemble_of_3_8_moves_with_its_sessions(site):
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    first = servers[0]
    for server in servers:
        server.configure(servers, {**SETTINGS, "audit.enable": "true"})
    settings = {**FUZZY, "snapshot.compression.method": "gz"}
    with ZooKeeperEnsemble(f"{site.path}/zookeeper", DEBIAN, (1, 2, 200), settings, separate_log=True) as zookeeper:
        source = Source(zookeeper.start())
        check(source.session[0] < 0, "server 200 gives negative session ids")
        behind = next(server for server in zookeeper.followers() if server.id != 200)
        source.leave_behind(behind)
        with handshake(zookeeper.leader().port, timeout_ms=8000) as short_session:
            source.kill()
        says(import_files(first, behind, options=["--dry-run"]), "only one server", "Nothing was changed")
        says(import_files(first, behind.data, code=1), "--zookeeper-log-dir")
        says(import_files(first, behind, behind, code=1), "given for two servers")
        others = [server for server in zookeeper.servers if server is not behind]
        report = import_files(first, others[0], behind, others[1])
        says(report, ".gz", "equal to ZooKeeper's", "the most recent", "ensembleId=")
        chosen = next(server for server in others if f"importing {server.data}," in report)
        says(Path(first.data, "audit.log").read_text(encoding="utf-8"), "importZooKeeper", "success")

        # No session may expire while the ensemble waits for its majority.
        first.start()
        eventually(lambda: "voters that it needs" in first.log(), "the first server waits for the others")
        time.sleep(9)
        check(not first.serves(), "one voter of three serves")
        says(import_files(servers[1], chosen, code=1), "already belongs to ensemble")
        servers[1].start()
        eventually(first.serves, "the ensemble serves")
        with handshake(first.port, short_session) as resumed:
            equal(resumed, short_session, "a session whose timeout is shorter than the wait")
        servers[2].start().wait_ready()
        eventually(servers[2].serves, "the last server serves")
        source.compare(chosen, servers[2])


def record_offsets(log):
    """Where the records of a transaction log begin, and where the last one ends."""
    content, offsets = log.read_bytes(), [16]
    while length := int.from_bytes(content[offsets[-1] + 8:offsets[-1] + 12], "big"):
        offsets.append(offsets[-1] + 13 + length)
    return offsets


def check_damage(site, target, data):
    """On the server's first snapshot and first log, whose end does not depend on when it was killed."""
    copy = Path(site.path, "copy")
    copy.mkdir()
    shutil.copy(f"{data}/version-2/snapshot.0.snappy", copy)
    log = Path(shutil.copy(f"{data}/version-2/log.1", copy))
    whole, (begin, end) = log.read_bytes(), record_offsets(log)[-2:]

    def last_zxid(report):
        return int(re.search(r"zxid 0x(\w+)", report)[1], 16)
    intact = last_zxid(import_files(target, copy, options=["--dry-run"]))
    log.write_bytes(whole[:end - 5])
    report = import_files(target, copy, options=["--dry-run"])
    says(report, "note: ", log.name)
    equal(last_zxid(report), intact - 1, "the zxid before a torn record")
    log.write_bytes(whole[:begin + 20] + bytes([whole[begin + 20] ^ 1]) + whole[begin + 21:])
    says(import_files(target, copy, code=1), log.name, f"offset {begin}", "Nothing was changed")


def check_directories(target, data):
    """Synod never writes among ZooKeeper's files, and never serves an empty tree in their place."""
    for settings in ({"dataDir": data}, {"dataDir": f"{data}/version-2/new"}, {"dataLogDir": f"{data}/"}):
        target.configure([], {**SETTINGS, "clientPort": target.port, **settings})
        says(import_files(target, data, code=1), "overlaps ZooKeeper's data")
    for beside in (f"{data}/new", Path(data).parent):
        target.configure([], {**SETTINGS, "clientPort": target.port, "dataDir": beside})
        import_files(target, f"{data}/version-2")
    target.configure([], {"dataDir": data, "clientPort": target.port})
    says(run("synod-coordinator", target.config, code=1).stderr, "--import-zookeeper")


def a_standalone_3_9_moves_and_mistakes_are_refused(site):
    target = site.coordinator(1)
    settings = {**FUZZY, "snapshot.compression.method": "snappy"}
    with ZooKeeperEnsemble(f"{site.path}/zookeeper", LATEST, (1,), settings) as zookeeper:
        source, server = Source(zookeeper.start()), zookeeper.servers[0]
        empty = fingerprint(target.data)
        for port, evidence in ((server.port, "a server answers"), (target.port, "open for writing")):
            target.configure([], {**SETTINGS, "clientPort": port})
            says(run("synod-coordinator", "--import-zookeeper", server.data, target.config, code=1).stderr, "still running", evidence)
        source.kill()
        check_damage(site, target, server.data)
        target.configure([], {**SETTINGS, "clientPort": target.port, "jute.maxbuffer": 65536})
        says(import_files(target, server, code=1), "error: znodes with more than 65536 bytes of data: 1 (/kinds/bin")
        check_directories(target, server.data)
        equal(fingerprint(target.data), empty, "the target after dry runs and refusals")

        target.configure([], {**SETTINGS, "clientPort": target.port, "znode.container.checkIntervalMs": 100})
        report = import_files(target, server)
        says(report, ".snappy", "equal to ZooKeeper's")
        check("warning" not in report, report)
        says(import_files(target, server, code=1), "is not empty", "--rejoin")
        source.compare(server, target.start().wait_ready())
    with connected(target.address) as client:
        equal(client.get("/zookeeper/quota/kinds/queue/zookeeper_stats")[0], b"count=6,bytes=0", "the quota's usage")
        client.delete("/kinds/container/child")
        eventually(lambda: client.exists("/kinds/container") is None, "the emptied container is deleted")
        check(client.exists("/kinds/unused-container") and client.exists("/kinds/ttl"), "an unused container and a TTL znode stay")


def one_more_write_corrects_zookeepers_wrong_digest(site):
    target = site.coordinator(1)
    target.configure([], {**SETTINGS, "clientPort": target.port})
    with ZooKeeperEnsemble(f"{site.path}/zookeeper", DEBIAN, (1,)) as zookeeper:
        server = zookeeper.start().servers[0]
        client = connect(server.address)
        # ZooKeeper's leader keeps the pending changes of the root under two names, and so predicts a wrong digest.
        multi = client.transaction()
        multi.create("/child")
        multi.set_data("/", b"root")
        multi.commit()
        zookeeper.stop()
        client.stop()
        says(import_files(target, server, code=1), "does not match ZooKeeper's digest", "make one write")
        with connected(zookeeper.start().connect_string()) as client:
            client.create("/one-more")
    says(import_files(target, server), "equal to ZooKeeper's")
    with connected(target.start().wait_ready().address) as client:
        equal((client.get("/")[0], sorted(client.get_children("/"))), (b"root", ["child", "one-more", "zookeeper"]))


def the_rehearsal_names_what_would_stop_an_application(site):
    target, jaas = site.coordinator(1), Path(site.path, "jaas.conf")
    jaas.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };', encoding="utf-8")
    ignored = {"requireClientAuthScheme": "sasl", "zookeeper.sessionRequireClientSASLAuth": "true", "jute.maxbuffer": 2000,
               "enforce.auth.enabled": "yes", "enforce.auth.schemes": "sasl"}
    with (ZooKeeperEnsemble(f"{site.path}/zookeeper", DEBIAN, (1,), ignored) as zookeeper,
          connected(zookeeper.start().connect_string()) as client):
        client.create("/team")
        client.create("/zookeeper/quota/team/zookeeper_limits", b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2", makepath=True)
        client.create("/zookeeper/quota/team/zookeeper_stats", b"count=0,bytes=0")
        for _ in range(3):
            client.create("/team/job-", sequence=True)
        client.set("/team", bytes(1500))
        client.exists("/" + "x" * 4000)
    source, own = zookeeper.servers[0], {**SETTINGS, "clientPort": target.port, "java.security.auth.login.config": jaas}
    target.configure([], {**own, **ignored})
    says(import_files(target, source, options=["--dry-run"]), "above their hard quota: 1 (/team with 4 of 2 znodes)",
         "without SASL: 2 (requireClientAuthScheme, zookeeper.sessionRequireClientSASLAuth)", "1 (jute.maxbuffer)",
         "1 (enforce.auth.enabled)", "configuration: clientPortAddress is not set")
    target.configure([], {**own, "requireClientAuthScheme": "sasl"})
    says(run("synod-coordinator", "--check-config", target.config).stdout, "ZooKeeper ignores this key")

    target.configure([], {**own, "enforceQuota": "false"})
    with mock.patch.dict(os.environ, SERVER_JVMFLAGS="-Dzookeeper.superUser=ann"):  # ZooKeeper obeys this spelling in a flag
        report = import_files(target, source)
    check("warning" not in report, report)
    with connected(target.start().wait_ready().address) as client:
        equal(client.create("/team/job-", bytes(4000), sequence=True), "/team/job-0000000003", "a write after following the advice")


def voter_directory(site, name, epoch, *creations):
    """The files of a young 3.4 voter: a log that creates children of the root, each given as (zxid, path, time)."""
    directory, log = Path(site.path, name), b"ZKLG" + struct.pack(">iq", 2, 0)
    for count, (zxid, path, time_ms) in enumerate(creations, 1):
        txn = struct.pack(">qiqqi", 1, 0, zxid, time_ms, 1) + buffer(path) + buffer(b"") + struct.pack(">i?i", -1, False, count)
        log += struct.pack(">q", zlib.adler32(txn)) + buffer(txn) + b"B"
    directory.mkdir()
    (directory / "log.100000001").write_bytes(log)
    (directory / "currentEpoch").write_text(str(epoch), encoding="utf-8")
    return directory


def the_directory_that_an_election_would_choose_is_imported(site):
    servers = [site.coordinator(number) for number in range(1, 6)]
    target = servers[0].configure(servers)
    first, second, third = (0x100000001, b"/a", 10), (0x100000002, b"/b", 20), (0x100000003, b"/c", 30)
    deposed = voter_directory(site, "deposed", 1, first, second, third)  # the old leader, alone with its last proposal
    lagging = voter_directory(site, "lagging", 1, first)
    elected = voter_directory(site, "elected", 2, first, second)
    written = voter_directory(site, "written", 2, first, second, (0x200000001, b"/c", 40))
    for sources, chosen, zxid in (((lagging, deposed), deposed, "0x100000003"), ((deposed, elected, lagging), elected, "0x200000000"),
                                  ((elected, written, deposed), written, "0x200000001")):
        for order in (sources, sources[::-1]):
            report = import_files(target, *order, options=["--dry-run"])
            says(report, f"would import {chosen}, the most recent; zxids continue after {zxid}")
            equal("only 2 of 5 voters were read" in report, len(sources) == 2, "the warning about a minority")

    for number, (epoch, creations, text) in enumerate(((1, [first, second, (0x100000003, b"/c", 31)], "different znodes at the same zxid"),
                                                       (1, [first, (0x100000002, b"/other", 20)], "different histories of /b"),
                                                       (2, [(0x100000001, b"/a", 11), (0x200000001, b"/d", 50)], "histories of /a"))):
        stranger = voter_directory(site, f"stranger-{number}", epoch, *creations)
        for order in ((deposed, stranger), (stranger, deposed)):
            says(import_files(target, *order, code=1), text, "different ensembles")


if __name__ == "__main__":
    sys.exit(main("migration-files", [an_ensemble_of_3_8_moves_with_its_sessions, a_standalone_3_9_moves_and_mistakes_are_refused,
                                      one_more_write_corrects_zookeepers_wrong_digest, the_rehearsal_names_what_would_stop_an_application,
                                      the_directory_that_an_election_would_choose_is_imported]))
