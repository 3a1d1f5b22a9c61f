"""Real ZooKeeper servers start from `synod export --zookeeper-snapshot`, with every Stat field kept."""
import json
import os
import shutil
import stat
import sys

from kazoo.client import KazooState
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

from tests.harness.hosts import check, equal, eventually, main, run
from tests.harness.java import JAVA
from tests.harness.proxy import Proxy
from tests.harness.servers import four_letters
from tests.harness.zookeepers import DEBIAN, LATEST, SUPER_SETTINGS, ZooKeeperEnsemble
from tests.migration.trees import Load, assert_same, connect, connected, create_container, create_ttl, fill, picture

QUICK_CONTAINERS = (*JAVA, "-Xmx256m", "-Dznode.container.checkIntervalMs=100")
SETTINGS = {**SUPER_SETTINGS, "maxSessionTimeout": 60000}


def export(site, *words, name="exported", **options):
    directory = os.path.join(site.path, name)
    return directory, site.synod("export", "/", "--zookeeper-snapshot", directory, *words, admin=True, **options)


def install(directory, zookeeper):
    for server in zookeeper.servers:
        shutil.rmtree(os.path.join(server.data, "version-2"), ignore_errors=True)
        shutil.copytree(os.path.join(directory, "version-2"), os.path.join(server.data, "version-2"))


def digest_mismatches(server):
    return [line for line in four_letters(server.port, "mntr").splitlines() if line.startswith("zk_digest_mismatches_count")]


def an_ensemble_of_3_9_continues_synods_state(site):
    site.start_ensemble(3, SETTINGS)
    with connected(site.connect_string(), timeout=60) as client, ZooKeeperEnsemble(site.path + "/zk", LATEST, java=QUICK_CONTAINERS) as zk:
        fill(client)
        load = Load(site.connect_string())
        load.wait_for(300)
        load.close()
        before = picture(client)
        directory, done = export(site)
        check("0 of 1 sessions began on ZooKeeper" in done.stdout and "extendedTypesEnabled=true" in done.stdout, done.stdout)
        for name in os.listdir(directory + "/version-2"):
            equal(stat.S_IMODE(os.stat(f"{directory}/version-2/{name}").st_mode), 0o600, f"the mode of {name}")
        install(directory, zk)
        # These settings decide which blocks ZooKeeper expects at the end of a snapshot.
        zk.settings["digest.enabled"] = "false"
        zk.servers[0].start()
        zk.settings.update({"digest.enabled": "true", "serializeLastProcessedZxid.enabled": "false"})
        zk.servers[1].start()
        del zk.settings["serializeLastProcessedZxid.enabled"]
        zk.start()
        for server in zk.servers:
            with connected(server.wait_ready().address) as back:
                assert_same(before, picture(back))
        with connected(zk.connect_string()) as back:
            name, created = back.create("/kinds/queue/item-", sequence=True, include_data=True)
            equal(name, "/kinds/queue/item-0000000007")
            check(created.czxid > client.last_zxid, f"zxid {created.czxid} is not above Synod's {client.last_zxid}")
            back.delete("/kinds/container/child")
            eventually(lambda: not back.exists("/kinds/container"), "ZooKeeper deletes the emptied container")
            check(back.exists("/kinds/unused-container") and back.exists("/kinds/ttl"), "a container or TTL znode was deleted early")
        for server in zk.servers:
            equal(digest_mismatches(server), ["zk_digest_mismatches_count\t0"])


def a_standalone_3_8_starts_from_the_backup_of_a_restored_ensemble(site):
    server, = site.start_ensemble(1, {**SETTINGS, "znode.container.checkIntervalMs": 600000})
    backup = os.path.join(site.path, "synod.backup")
    with connected(server.address) as client:
        fill(client)
        create_container(client, "/emptied")
        client.delete(client.create("/emptied/child"))
        client.create("/locked", b"", acl=[make_digest_acl("bob", "pass", all=True)])
    site.synod("backup", backup, admin=True)
    server.stop()
    run("synod-coordinator", "--restore", backup, "--fence-wait", "0s", server.config)
    server.start().wait_ready()
    with connected(server.address, timeout=10) as client:
        client.create("/lock", ephemeral=True)
        create_ttl(client, "/brief", 5000)
        create_container(client, "/box")
        site.synod("backup", backup, admin=True)
    with connected(server.address) as client:
        before = picture(client, "/kinds")
        check(client.exists("/emptied"), "Synod has deleted the emptied container too early for this test")
    # The restore raised every cversion, but ZooKeeper keeps an empty container only with a cversion of 0.
    data, acl, unused = before["/kinds/unused-container"]
    before["/kinds/unused-container"] = (data, acl, unused._replace(cversion=0))
    server.stop()
    directory = os.path.join(site.path, "exported")
    report = json.loads(run("synod", "--json", "export", "/", "--zookeeper-snapshot", directory, "--from-backup", backup).stdout)
    equal((report["sessions"], report["resumable_sessions"]), (1, 0))
    with ZooKeeperEnsemble(site.path + "/zk", DEBIAN, [1], java=QUICK_CONTAINERS) as zk:
        install(directory, zk)
        with connected(zk.start().connect_string()) as back:
            assert_same(before, picture(back, "/kinds"))
            equal(back.get("/zookeeper/config")[0], b"", "Synod's server lines")
            eventually(lambda: not any(map(back.exists, ("/lock", "/brief", "/emptied"))), "session, TTL and emptied container end", 60)
            check(back.exists("/kinds/unused-container") and back.exists("/box"), "an unused container was deleted")
        with connected(zk.connect_string(), auth_data=[]) as anonymous:
            check(isinstance(wait(anonymous.get_async("/locked")), NoAuthError), "the ACL does not protect the znode")


def wait(call):
    call.wait(30)
    return call.exception


def a_session_goes_to_synod_and_comes_back(site):
    with ZooKeeperEnsemble(site.path + "/zk", DEBIAN, [1]) as zk:
        source, server = zk.start().servers[0], site.coordinator(1)
        proxy, states = Proxy(26000, source.port), []
        client = connect(proxy.address, timeout=60)
        client.add_listener(states.append)
        client.create("/lock", ephemeral=True)
        zk.stop()
        run("synod-coordinator", "--import-zookeeper", source.data, server.configure([server], SETTINGS).config)
        proxy.redirect(server.start().wait_ready().port)
        eventually(lambda: states[-1:] == [KazooState.CONNECTED], "the session resumes on Synod", 60)
        client.set("/lock", b"written on Synod")
        proxy.cut()
        directory, done = export(site)
        check("1 of 1 sessions began on ZooKeeper" in done.stdout, done.stdout)
        server.stop()
        install(directory, zk)
        proxy.redirect(zk.start().servers[0].port)
        data, lock = client.retry(client.get, "/lock")
        equal((data, lock.ephemeralOwner), (b"written on Synod", client.client_id[0]))
        check(KazooState.LOST not in states, f"the session was lost: {states}")
        client.stop()
        proxy.close()


def mistakes_are_refused(site):
    site.start_ensemble(1, SETTINGS)
    directory, _ = export(site)
    check("version-2 already holds" in export(site, code=1)[1].stderr, "ZooKeeper's files were overwritten")
    other = os.path.join(site.path, "other")
    check("whole tree" in site.synod("export", "/app", "--zookeeper-snapshot", other, admin=True, code=2).stderr, "a subtree")
    check(site.synod("export", "/", "--zookeeper-snapshot", other, code=None).returncode != 0, "it needs no administrator")
    check(export(site, "--from-backup", directory + "/version-2/currentEpoch", name="other", code=None)[1].returncode != 0, "no backup")
    check(not os.path.exists(other), "a refusal left files behind")


if __name__ == "__main__":
    sys.exit(main("way-back", [an_ensemble_of_3_9_continues_synods_state, a_standalone_3_8_starts_from_the_backup_of_a_restored_ensemble,
                               a_session_goes_to_synod_and_comes_back, mistakes_are_refused]))
