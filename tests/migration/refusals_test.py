"""`synod migrate --check`, and what the mirror refuses: bad input, znodes that Synod cannot hold, and another ensemble."""
import json
import os
import re
import shutil
import sys
import time

from kazoo.security import make_acl

from tests.harness.hosts import check, equal, main
from tests.harness.zookeepers import SUPER_SETTINGS, ZooKeeperEnsemble
from tests.migration import trees
from tests.migration.mirrors import NO_DIFF_FROM_LOGS, Mirror, attachments, create_many, migrate, mirror_status, open_and_compare, says
from tests.migration.scripted_leader import DIGEST, ScriptedLeader


def checks_first(site, zookeeper, client):
    source = zookeeper.connect_string()
    for words, code, text in (([], 2, "needs --from-zookeeper"),
                              (["--from-zookeeper", "/no/such/zoo.cfg"], 2, "cannot open the file"),
                              (["--from-zookeeper", "127.0.0.1:70000"], 2, "70000"),
                              (["--from-zookeeper", site.connect_string()], 2, "is a Synod coordinator"),
                              (["--from-zookeeper", source, "--observer-id", 2], 2, "could be a server's id"),
                              (["--from-zookeeper", source, "--observer-id", 300], 2, "has a server.300")):
        says(migrate(site, *words, code=code), text)
    says(site.synod("migrate", "--status", code=1), "admin")

    client.create("/large", bytes(20000), acl=[make_acl("world", "anyone", all=True), make_acl("sasl", "ann", all=True)])
    client.create("/zookeeper/quota/large/zookeeper_limits", b"count=-1,bytes=-1=;byteHardLimit=9;countHardLimit=-1", makepath=True)
    site.synod("create", "/mine")
    with trees.connected(source, timeout=5):
        zxid = zookeeper.leader().srvr()["Zxid"]
        report = json.loads(migrate(site, "--check", "--json", "--from-zookeeper", source, code=1).stdout)
        equal(zookeeper.leader().srvr()["Zxid"], zxid, "ZooKeeper's zxid after --check")
    check("not empty" in report["target_error"] and not report["keys_checked"], report)
    for problem, blocking in (("bytes of data", True), ("sasl", False), ("timeout above", False), ("^local sessions", False),
                              ("above their hard quota", False), ("in Synod's server lines", False), ("lower maxClientCnxns", False)):
        check(any(re.search(problem, f["problem"]) and f["blocking"] == blocking for f in report["findings"]), f"{problem}: {report}")
    says(migrate(site, "--from-zookeeper", source, code=1), "not empty")
    site.synod("delete", "/mine")
    says(migrate(site, "--from-zookeeper", source, code=1), "bytes of data: 1 (/large)")
    equal(mirror_status(site)["phase"], "none", "the phase after a refused start")
    client.delete("/large")
    client.delete("/zookeeper/quota/large", recursive=True)
    says(migrate(site, "--check", "--from-zookeeper", zookeeper.quorum_string()), "could not be asked for local sessions")
    with_file = migrate(site, "--check", "--from-zookeeper", zookeeper.servers[0].config)
    for text in ("zoo.cfg enables local sessions", "without SASL: 1 (requireClientAuthScheme)", "set maxClientCnxns=0"):
        says(with_file, text)
    check("secureClientPort" not in with_file.stdout, "ZooKeeper has no TLS clients")
    with open(zookeeper.servers[0].config, encoding="utf-8") as file:
        lines = file.read()
    with_tls = os.path.join(site.path, "zoo-with-tls.cfg")
    for extra in ("secureClientPort=2281", "server.7=127.0.0.1:25120:25121:observer;25122;2281"):
        with open(with_tls, "w", encoding="utf-8") as file:
            file.write(f"{lines}\n{extra}\n")
        says(migrate(site, "--check", "--from-zookeeper", with_tls), "without a secureClientPort, which ZooKeeper has (2281): 1")


def continues_an_interrupted_update(site, zookeeper, client):
    with Mirror(site, zookeeper.connect_string()) as mirror:
        mirror.wait_for(zookeeper)
        multi = client.transaction()
        for number in range(1200):
            multi.create(f"/{number}")
        multi.create("/too-large", bytes(20000))
        multi.commit()
        mirror.exits(1, "/too-large")
    equal(mirror_status(site)["zxid"], None, "the position between two batches")
    multi = client.transaction()
    for path in ["/too-large", *(f"/{number}" for number in range(1, 1200))]:
        multi.delete(path)
    multi.commit()
    with Mirror(site, zookeeper.connect_string()) as mirror:
        mirror.wait_for(zookeeper)
        equal(attachments(mirror), ["SNAP"], "after an incomplete update")


def refuses_what_it_cannot_mirror(site):
    site.start_ensemble(1, {**SUPER_SETTINGS, "jute.maxbuffer": 10000, "maxSessionTimeout": 20000})
    settings = {**NO_DIFF_FROM_LOGS, "extendedTypesEnabled": None}  # which allows no id above 254
    local = {"localSessionsEnabled": "true", "localSessionsUpgradingEnabled": "true", "requireClientAuthScheme": "sasl",
             "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
    path = os.path.join(site.path, "zookeeper")
    with (ZooKeeperEnsemble(path, ids=(1, 300), settings={**settings, **local}) as zookeeper,
          trees.connected(zookeeper.start().connect_string()) as client):
        client.create("/first", ephemeral=True)
        checks_first(site, zookeeper, client)
        continues_an_interrupted_update(site, zookeeper, client)
    source, mirrored = zookeeper.connect_string(), mirror_status(site)
    says(migrate(site, "--from-zookeeper", source, code=3), "ZooKeeper is unavailable")

    shutil.rmtree(path)
    with ZooKeeperEnsemble(path, ids=(1, 300), settings=settings) as other, trees.connected(other.start().connect_string()) as client:
        check("local sessions" not in migrate(site, "--check", "--from-zookeeper", source).stdout, "`mntr` shows that there are none")
        says(migrate(site, "--from-zookeeper", source, code=1), "--replace")
        create_many(client, "/other", 30)
        says(migrate(site, "--from-zookeeper", source, code=1), "another ensemble may be at these addresses")
        create_many(client, "/more", 600)
        says(migrate(site, "--from-zookeeper", source, code=1), "does not seem to lead the ensemble that was mirrored")
        equal([mirror_status(site)[key] for key in ("zxid", "digest")], [mirrored["zxid"], mirrored["digest"]], "Synod's position")
        with Mirror(site, source, "--replace") as mirror:
            mirror.wait_for(other)
        open_and_compare(site, other, client)


def waits_for_a_slow_snapshot_but_not_for_a_missing_leader(site):
    site.start_ensemble(1)
    timeout, missing = 8, "server.1=127.0.0.1:25110:25111"
    with (ScriptedLeader(25100) as leader, Mirror(site, leader.source, timeout=timeout) as mirror,
          Mirror(site, missing, timeout=timeout) as lost, Mirror(site, missing, "--check", timeout=timeout) as lost_check):
        mirror.wait_until(lambda report: "found no leader" in (report["last_error"] or ""), "the first attempt has failed")
        leader.listen()
        has = leader.greet()
        time.sleep(timeout + 0.5)  # the duration of the snapshot
        for each in (lost, lost_check):
            each.exits(3, "cannot attach to ZooKeeper's leader")
        leader.synchronize(has)
        mirror.wait_for_zxid(leader.zxid)


def stops_at_wrong_digests_and_huge_znodes(site):
    server, = site.start_ensemble(1)
    with ScriptedLeader(25100) as leader:
        leader.listen()
        with Mirror(site, leader.source) as mirror:
            leader.synchronize(leader.greet())
            leader.open_session(0, DIGEST)
            check(mirror.wait_for_zxid(leader.zxid)["digest_verified"], "the digest is verified")
            leader.open_session(0, DIGEST + 1)
            check(not mirror.wait_for_zxid(leader.zxid)["digest_verified"], "one wrong digest is only shown")
        # An idle source sends no further digest, so continuing would let a cut-over accept the difference.
        with Mirror(site, leader.source) as mirror:
            equal(leader.greet(), -1, "the zxid to continue from after a wrong digest")
            leader.synchronize(-1)
            first = leader.zxid + 1
            for number in range(10):
                leader.open_session(number * 4000, DIGEST + 1)
            mirror.exits(1, f"digest has differed from the mirror's since zxid {first:#x}")
        with Mirror(site, leader.source, "--replace") as mirror:
            leader.synchronize(leader.greet())
            mirror.wait_for_zxid(leader.zxid)
            leader.create(b"/huge", bytes(17 << 20))  # above gRPC's limit too
            mirror.exits(1, f"/huge has {17 << 20} bytes")
    counts = re.findall(r"^synod_backup(?:s_completed|s_failed|_last_success)\S* (\S+)$", server.page("/metrics"), re.MULTILINE)
    equal(counts, ["0"] * 3, "the backup metrics after three reads of Synod's state")
    check("a backup" not in server.log(), server.log())


if __name__ == "__main__":
    sys.exit(main("migration-refusals", [refuses_what_it_cannot_mirror, waits_for_a_slow_snapshot_but_not_for_a_missing_leader,
                                         stops_at_wrong_digests_and_huge_znodes]))
