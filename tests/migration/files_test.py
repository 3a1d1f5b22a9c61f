#!/usr/bin/python3
"""`synod-coordinator --import-zookeeper` on the files of real ZooKeeper servers that were killed under write load."""
import re
import shutil
import sys
import time
from pathlib import Path

from importing import FUZZY, SETTINGS, Source, fingerprint, handshake, import_files, says
from trees import connected
from zookeepers import DEBIAN, LATEST, ZooKeeperEnsemble, check, equal, eventually, main, run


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
        behind.stop()
        source.load.wait_for(100)
        with handshake(zookeeper.leader().port, timeout_ms=4000) as short_session:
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
        time.sleep(5)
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


if __name__ == "__main__":
    sys.exit(main("migration-files", [an_ensemble_of_3_8_moves_with_its_sessions, a_standalone_3_9_moves_and_mistakes_are_refused]))
