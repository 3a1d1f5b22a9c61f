"""`synod migrate` between real ZooKeeper ensembles and real Synod servers, with failures on both sides."""
import os
import re
import signal
import sys
from pathlib import Path

from tests.harness import pki
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.zookeepers import DEBIAN, LATEST, SUPER_SETTINGS, ZooKeeperEnsemble
from tests.migration import trees
from tests.migration.mirrors import NO_DIFF_FROM_LOGS, Mirror, attachments, create_many, migrate, open_and_compare, says

SYNOD = {**SUPER_SETTINGS, "maxSessionTimeout": 60000}


def mirror_through_failures(site, zookeeper, sources):
    """`sources` are three ways to name the ensemble."""
    servers = site.start_ensemble(3, SYNOD)
    load = trees.Load(zookeeper.connect_string(), pause=0.02)
    trees.fill(load.client)
    with Mirror(site, sources[0]) as mirror:
        mirror.wait_for(zookeeper)
        killed = zookeeper.leader()
        killed.stop()
        load.wait_for(30)
        killed.start()
        mirror.wait_for(zookeeper)
        check(len(attachments(mirror)) >= 2, mirror.messages())

        leader = eventually(lambda: next((s for s in servers if s.status().get("role") == "leader"), None), "Synod has a leader")
        leader.stop()
        load.wait_for(30)
        mirror.wait_for(zookeeper)
        leader.start().wait_ready()

        for server in servers:
            server.process.send_signal(signal.SIGSTOP)
        before = attachments(mirror)
        load.wait_for(200)
        mirror.wait_until(lambda report: (report["lag_transactions"] or 0) >= 190 and report["lag_ms"] > 0, "the lag is shown")
        equal(attachments(mirror), before, "attachments while Synod is stalled")
        for server in servers:
            server.process.send_signal(signal.SIGCONT)
        mirror.wait_for(zookeeper)
        load.stop()
        # Pipelined, these make the leader send wrong digests until its next write, which must not stop the mirror.
        client = load.client
        for call in [call for _ in range(20) for call in (client.set_async("/", b"root"), client.create_async("/s-", sequence=True))]:
            call.get()
        mirror.wait_for(zookeeper)
        client.create("/after-the-pipeline")
        mirror.wait_for(zookeeper)

    load.client.create("/while-it-was-down")
    with Mirror(site, sources[1]) as mirror:
        check(mirror.wait_for(zookeeper)["digest_verified"], "the digest is verified")
        equal(attachments(mirror), ["DIFF"], "after a short absence")

    load.client.delete("/load/0", recursive=True)
    create_many(load.client, "/many", 600)
    second = trees.Load(zookeeper.connect_string(), root="/second", seed=2, pause=0.02)
    with Mirror(site, sources[2]) as mirror:
        mirror.wait_for(zookeeper)
        equal(attachments(mirror), ["SNAP"], "after a long absence")
        second.wait_for(50)
        second.close()
        mirror.wait_for(zookeeper)
        with Mirror(site, sources[0]) as successor:
            mirror.exits(1, "has taken the mirror over")
            zxid = successor.wait_for(zookeeper)["zxid"]
            successor.exits(130, "run the command again", after=signal.SIGINT)
    says(migrate(site, "--status"), f"zxid {zxid:#x}")
    open_and_compare(site, zookeeper, load.client)
    load.close()


def mirrors_3_8_exactly(site):
    # Without `conf`, the servers of a connect string come from /zookeeper/config.
    settings = {**NO_DIFF_FROM_LOGS, "4lw.commands.whitelist": "srvr"}
    with ZooKeeperEnsemble(os.path.join(site.path, "zookeeper"), DEBIAN, ids=(1, 2, 200), settings=settings) as zookeeper:
        zookeeper.start()
        lines = ",".join(server.line() for server in zookeeper.servers)
        mirror_through_failures(site, zookeeper, [zookeeper.connect_string(), zookeeper.quorum_string(), lines])


def copy_configuration(server, directory):
    """As to another host, where the path of the dynamic configuration does not exist."""
    def rewritten():
        return re.search(r"^dynamicConfigFile=(.*)\n", Path(server.config).read_text(encoding="utf-8"), re.MULTILINE)
    line = eventually(rewritten, "ZooKeeper has moved its server lines", DEADLINE_SECONDS)
    dynamic, config = Path(line[1]), Path(directory, "zoo.cfg")
    Path(directory, dynamic.name).write_bytes(dynamic.read_bytes())
    config.write_text(line.string.replace(line[1], f"/no/such/directory/{dynamic.name}"), encoding="utf-8")
    return str(config)


def mirrors_3_9_exactly_over_quorum_tls(site):
    site.start_ensemble(1, SYNOD)
    authority = pki.Authority(os.path.join(site.path, "pki"))
    settings = {"reconfigEnabled": "true", "sslQuorum": "true", "ssl.quorum.keyStore.location": authority.issue("quorum").pkcs12(),
                "ssl.quorum.keyStore.password": pki.STORE_PASSWORD, "ssl.quorum.keyStore.type": "PKCS12",
                "ssl.quorum.trustStore.location": authority.cert, "ssl.quorum.trustStore.type": "PEM"}
    with ZooKeeperEnsemble(os.path.join(site.path, "zookeeper"), LATEST, ids=(1, 2), settings=settings) as zookeeper:
        load = trees.Load(zookeeper.start().connect_string(), pause=0.02)
        trees.fill(load.client)
        copied = copy_configuration(zookeeper.servers[0], site.path)
        with Mirror(site, zookeeper.servers[0].config) as mirror:
            mirror.wait_for(zookeeper)
            load.wait_for(100)
            load.stop()
            mirror.wait_for(zookeeper)
        load.client.create("/while-it-was-down")
        with Mirror(site, copied) as mirror:
            check(mirror.wait_for(zookeeper)["digest_verified"], "the digest is verified")
            equal(attachments(mirror), ["DIFF"], "after a short absence")
        open_and_compare(site, zookeeper, load.client)
        load.close()


if __name__ == "__main__":
    sys.exit(main("migration-live", [mirrors_3_8_exactly, mirrors_3_9_exactly_over_quorum_tls]))
