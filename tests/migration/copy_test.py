"""`synod import --from-zookeeper`, `synod export --to-zookeeper` and `--mirror` (K8, docs/migration.md)."""
import contextlib
import json
import os
import struct
import sys
import tempfile
import zlib

from kazoo.security import make_acl

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.wire import buffer
from tests.harness.zookeepers import LATEST, SUPER, SUPER_SETTINGS, ZooKeeperEnsemble
from tests.migration.trees import assert_same, connected, fill, picture
from tests.support.supervise import ensure_supervised

AS_SUPER = ["--auth", f"digest:{SUPER}"]
# Each test has a subtree of its own in it.
zookeeper = None


@contextlib.contextmanager
def both(site):
    """Clients of ZooKeeper and of a new Synod server."""
    server = site.start_ensemble(1, SUPER_SETTINGS)[0]
    with connected(zookeeper.connect_string()) as old, connected(server.address) as new:
        yield old, new


def copy(site, chroot, *flags, source=None, code=0):
    hosts = (source or zookeeper.connect_string()) + chroot
    return site.synod("import", "--from-zookeeper", hosts, "--zookeeper-auth", f"digest:{SUPER}", *AS_SUPER, *flags, code=code)


def copy_back(site, root, *flags, chroot="", code=0):
    hosts = zookeeper.connect_string() + chroot
    return site.synod("export", root, "--to-zookeeper", hosts, "--zookeeper-auth", f"digest:{SUPER}", *AS_SUPER, *flags, code=code)


def next_number(stat):
    return (stat.cversion + stat.numChildren) % 2**32 // 2


def copied(client, root):
    """What a copy keeps of the persistent znodes."""
    return {path: (data, acl, stat.version, stat.aversion, stat.ctime, stat.mtime, next_number(stat))
            for path, (data, acl, stat) in picture(client, root).items() if not stat.ephemeralOwner}


def create_all(client, *paths):
    for path in paths:
        client.create(path, makepath=True)


def said(text, *parts):
    for part in parts:
        check(part in text, f"{part!r} is not in {text!r}")


def versions_times_counters_and_quotas_are_kept(site):
    with both(site) as (old, new):
        fill(old)
        old.create("/kinds/queue/owned-", ephemeral=True, sequence=True)
        old.create("/kinds/zookeeper", b"an application's")
        done = copy(site, "/kinds")
        said(done.stdout, "2 ephemeral nodes left out; 1 quotas set", "all equal\n")
        check("warning" not in done.stderr, done.stderr)
        assert_same(copied(old, "/kinds"), copied(new, "/kinds"))
        check(new.exists("/kinds").czxid > old.last_zxid, "zxids go on above ZooKeeper's")
        equal(new.create("/kinds/queue/item-", sequence=True), old.create("/kinds/queue/item-", sequence=True))
        quota = json.loads(site.synod("--json", "quota", "get", "/kinds/queue").stdout)["count"]
        equal((quota["soft"], quota["used"]), (1000, 6))

        # Below a chroot of the target, whose quotas are outside it.
        new.create("/jail")
        run("synod", "--servers", f"{site.connect_string()}/jail", "import", "--into", "/q",
            "--from-zookeeper", f"{zookeeper.connect_string()}/kinds/queue")
        equal(sorted(copied(new, "/jail/q").values()), sorted(copied(old, "/kinds/queue").values()))
        said(new.get("/zookeeper/quota/jail/q/zookeeper_limits")[0].decode(), "count=1000")
        said(copy(site, "/kinds", "--into", "/").stderr, "/kinds/zookeeper was not copied")


def a_second_run_brings_the_copy_up_to_date(site):
    with both(site) as (old, new):
        create_all(old, "/again/id", "/again/reborn/a", "/again/reborn/b", "/again/same", "/again/moved", "/again/gone/below")
        old.set("/again/reborn", b"first life")
        copy(site, "/again")
        for _ in range(3):
            old.set("/again/id", b"")  # as Kafka draws a broker id
        for path in ("/again/reborn", "/again/gone"):
            old.delete(path, recursive=True)
        old.create("/again/reborn", b"second life")
        new.set("/again/moved", b"written in Synod")
        untouched = new.exists("/again/same")

        said(copy(site, "/again", "--on-existing", "keep", code=1).stderr, "1 znodes were kept with other versions", "/again/id")
        equal((new.exists("/again/id").version, new.get("/again/moved")[0]), (0, b"written in Synod"))
        done = copy(site, "/again", "--on-existing", "set")
        said(done.stdout + done.stderr, "4 nodes here that ZooKeeper does not have", "had been written in Synod", "/again/moved")
        source, target = copied(old, "/again"), copied(new, "/again")
        equal(target.pop("/again/reborn"), (*source.pop("/again/reborn")[:-1], 2), "its old children keep the counter up")
        assert_same(source, {path: target[path] for path in source})
        equal(new.exists("/again/same"), untouched)

        old.delete("/again/reborn")
        old.create("/again/reborn", b"third life")
        report = json.loads(copy(site, "/again", "--mirror", "--json").stdout)
        equal((report["deleted"], report["deleted_subtrees"]), (4, ["/again/gone", "/again/reborn/a", "/again/reborn/b"]))
        assert_same(copied(old, "/again"), copied(new, "/again"))


def counters_of_keeper_continue_from_an_upper_bound(site):
    """A Keeper that was converted from ZooKeeper has counters as high as their cversions. This source only has Keeper's znodes."""
    with both(site) as (old, new):
        old.create("/converted/blocks", makepath=True)
        for _ in range(10):
            old.delete(old.create("/converted/blocks/n", sequence=True))
        create_all(old, "/keeper/api_version", "/keeper/feature_flags")
        try:
            for _ in range(2):
                said(copy(site, "/converted", "--mirror").stderr, "a safe upper bound")
        finally:
            old.delete("/keeper", recursive=True)
        equal(new.create("/converted/blocks/n", sequence=True), "/converted/blocks/n0000000020")

        # Synod answers reads of /keeper, but its counters follow ZooKeeper's rule.
        done = copy(site, "/converted", "--into", "/twice", source=site.connect_string())
        check("upper bound" not in done.stderr, done.stderr)
        equal(next_number(new.exists("/twice/blocks")), 21)


def keep_completes_an_interrupted_copy(site):
    with both(site) as (old, new):
        old.create("/resumed/a", makepath=True)
        old.set("/resumed/a", b"data")
        # As the first walk leaves it.
        version = site.coordinator(1).status()["state_machine_version"]
        done = copy(site, "/resumed", "--no-zxid-jump")
        said(done.stdout + done.stderr, "all equal in data and ACL", "versions and times are not kept")
        equal((site.coordinator(1).status()["state_machine_version"], new.exists("/resumed/a").version), (version, 0))
        copy(site, "/resumed", "--on-existing", "keep")
        assert_same(copied(old, "/resumed"), copied(new, "/resumed"))


def large_counters_and_zxids_go_on(site):
    """ZooKeeper 3.9 starts from files in epoch 1,000,000, far above the clock floor, with nearly the highest counters."""
    zxid, counter = 1_000_000 << 32, 2**31 - 2
    with ZooKeeperEnsemble(os.path.join(site.path, "late"), LATEST, ids=(1,), base_port=25100) as late:
        nodes = [(b"", 1), (b"/q", counter), (b"/zookeeper", 0), (b"/zookeeper/quota", 0)]
        body = b"ZKSN" + struct.pack(">iqii", 2, -1, 0, 0)
        body += b"".join(buffer(path) + buffer(b"") + struct.pack(">qqqqqiiiqq", -1, 1, 1, 5, 6, 2**31 - 1, created, 7, 0, 1)
                         for path, created in nodes) + buffer(b"/")
        os.makedirs(os.path.join(late.servers[0].data, "version-2"))
        with open(os.path.join(late.servers[0].data, "version-2", f"snapshot.{zxid:x}"), "wb") as file:
            file.write(body + struct.pack(">q", zlib.adler32(body)) + buffer(b"/"))
        late.start()
        with both(site) as (_, new):
            # Such numbers hinder a restore, so ADMIN, which everybody has here, is not enough.
            done = site.synod("import", "--from-zookeeper", late.connect_string(), "--mirror", code=1)
            said(done.stderr, "past the clock floor needs the super user", "above 2,000,000,000 needs the super user")
            stat = new.exists("/q")
            equal((stat.version, next_number(stat), stat.czxid < zxid), (0, 0, True))
            new.delete("/q")

            copy(site, "", source=late.connect_string())
            stat = new.exists("/q")
            equal((stat.ctime, stat.mtime, stat.version, stat.aversion), (5, 6, 2**31 - 1, 7))
            check(stat.czxid > zxid, f"{stat.czxid:#x} is above {zxid:#x}")
            equal(new.create("/q/n", sequence=True), f"/q/n{counter}")


def without_admin_an_import_warns_and_a_mirror_fails(site):
    with both(site) as (old, new):
        old.create("/limited", acl=[make_acl("world", "anyone", read=True, write=True, create=True, delete=True)])
        old.delete(old.create("/limited/n", sequence=True))
        done = site.synod("import", "--from-zookeeper", zookeeper.connect_string() + "/limited")
        said(done.stderr, "1 znodes did not get ZooKeeper's versions and times", "ADMIN permission")
        equal(next_number(new.exists("/limited")), 1)
        said(site.synod("import", "--mirror", "--from-zookeeper", zookeeper.connect_string() + "/limited", code=1).stderr, "lacks versions")
        copy(site, "/limited", "--mirror", "--no-zxid-jump")
        copy(site, "/limited", "--mirror")
        assert_same(copied(old, "/limited"), copied(new, "/limited"))


def an_import_warns_while_a_server_is_down(site):
    with connected(zookeeper.connect_string()) as old:
        old.delete(old.create("/degraded/n", sequence=True, makepath=True))
    servers = site.start_ensemble(3, SUPER_SETTINGS)
    servers[2].stop()
    eventually(servers[0].serves, "two servers serve", DEADLINE_SECONDS)
    with connected(servers[0].address) as new:
        done = copy(site, "/degraded")
        said(done.stdout + done.stderr, "all equal in data and ACL", "zxids did not jump", "state-machine version 5")
        equal(next_number(new.exists("/degraded")), 1)
        said(copy(site, "/degraded", "--mirror", code=1).stderr, "lacks versions")


def mirror_deletes_only_what_it_may(site):
    with both(site) as (old, new):
        create_all(old, "/m/stays", "/m/mark", "/m/held", "/m/turned", "/never-used")
        copy(site, "/m")
        create_all(new, "/m2", *(f"/m/many/n{number}" for number in range(300)))
        for path in ("/m/live", "/m/held/live"):
            new.create(path, ephemeral=True)
        for path in ("/m/mark", "/m/held", "/m/turned"):
            old.delete(path)
        old.create("/m/turned", ephemeral=True)

        before = picture(new, "/m")
        said(copy(site, "/never-used", "--into", "/m", "--mirror", code=1).stderr, "the source is empty")
        said(copy(site, "/misspelled", "--into", "/m", "--mirror", code=1).stderr, "the chroot does not exist")
        said(copy(site, "/m", "--into", "/zookeeper/quota", "--mirror", code=2).stderr, "cannot be used on /zookeeper")
        old.set_acls("/m/stays", [make_acl("ip", "10.0.0.0/8", all=True)])
        said(site.synod("import", "--mirror", "--from-zookeeper", zookeeper.connect_string() + "/m", code=1).stderr, "NoAuth")
        assert_same(before, picture(new, "/m"))

        said(copy(site, "/m", "--mirror", code=1).stderr, "deleted nothing", "/m/held/live")
        equal(sorted(picture(new, "/m")), sorted(before), "a running application that the source does not know keeps its znodes")
        new.delete("/m/held/live")
        said(copy(site, "/m", "--mirror").stdout, "Deleted /m/held\nDeleted /m/many\nDeleted /m/mark\nDeleted /m/turned\n304 znodes")
        equal(sorted(picture(new, "/m")), ["/m", "/m/live", "/m/stays"])
        old.delete("/m/stays")
        copy(site, "/m", "--mirror")
        equal((new.get_children("/m"), sorted(new.get_children("/"))), (["live"], ["m", "m2", "zookeeper"]), "an emptied source")


def mirror_needs_a_whole_export_file(site):
    with both(site) as (_, new):
        empty = site.synod("export", "/").stdout
        create_all(new, "/a/b", "/c")
        export = site.synod("export", "/").stdout
        lines = export.splitlines(True)
        create_all(new, "/a/stale/below")
        site.synod("quota", "set", "/a", "--count", 9)
        local = site.synod("--strength", "local", "export", "/c").stdout
        for broken in ("", empty, "".join(lines[:-1]), "".join(lines[:2] + lines[4:]), export[:-9], local):
            site.synod("import", "--mirror", stdin=broken, code=1)
        site.synod("import", "--mirror", "--on-existing", "fail", stdin=export, code=1)
        check(new.exists("/a/stale/below") and new.exists("/a/b"), "nothing was deleted")
        said(site.synod("import", "--mirror", "--from-line", len(lines), stdin=export).stdout, "Deleted /a/stale\n2 znodes")
        equal(sorted(picture(new, "/a")), ["/a", "/a/b"])
        create_all(new, "/a/protected/child", "/a/open")
        new.set_acls("/a/protected", [make_acl("world", "anyone", read=True)])
        said(site.synod("import", "--mirror", stdin=export, code=1).stderr, "/a/protected/child: not deleted", "/a/protected: not deleted")
        equal(sorted(new.get_children("/a")), ["b", "protected"])
        check(new.exists("/zookeeper/quota/a/zookeeper_limits"), "/zookeeper stays")


def the_export_mirrors_and_raises_counters(site):
    with both(site) as (old, new):
        create_all(old, "/back/gone/below", "/back/held", "/back2", "/jail/zookeeper/mine", "/jail/stale")
        old.create("/back/held/live", ephemeral=True)
        create_all(new, "/back/queue", "/back2")
        for _ in range(3):
            new.delete(new.create("/back/queue/n", sequence=True))
        far = site.synod("export", "/back/queue").stdout.replace('"next_sequence":3', '"next_sequence":5000000')
        site.synod("import", "--into", "/back/far", stdin=far)
        said(copy_back(site, "/back", "--on-existing", "keep").stderr, "/back/far was not raised to 5000000")
        check(old.exists("/back/gone/below"), "only --mirror deletes")
        equal(old.create("/back/queue/n", sequence=True), "/back/queue/n0000000003")

        said(copy_back(site, "/back", "--mirror", "--strength", "local", code=2).stderr, "--strength local")
        old.create("/back2/child")
        said(copy_back(site, "/back2", "--mirror", code=1).stderr, "the source is empty")
        said(copy_back(site, "/back", "--mirror", code=1).stderr, "deleted nothing", "/back/held/live")
        check(old.exists("/back/gone/below"), "nothing was deleted")
        new.create("/back/held")
        said(copy_back(site, "/back", "--mirror").stdout, "Deleted /back/gone\nDeleted /back/queue/n0000000003\n3 znodes")
        equal(sorted(picture(old, "/back")), ["/back", "/back/far", "/back/held", "/back/held/live", "/back/queue"])
        copy_back(site, "/", "--mirror", chroot="/jail")
        equal((sorted(old.get_children("/jail")), old.get_children("/back2")), (["back", "back2", "zookeeper"], ["child"]))


if __name__ == "__main__":
    ensure_supervised()  # before ZooKeeper starts, or it would outlive the test
    with tempfile.TemporaryDirectory() as directory, ZooKeeperEnsemble(directory, ids=(1,)) as zookeeper:
        zookeeper.start()
        sys.exit(main("copy", [
            versions_times_counters_and_quotas_are_kept, a_second_run_brings_the_copy_up_to_date, keep_completes_an_interrupted_copy,
            counters_of_keeper_continue_from_an_upper_bound,
            large_counters_and_zxids_go_on, without_admin_an_import_warns_and_a_mirror_fails, an_import_warns_while_a_server_is_down,
            mirror_deletes_only_what_it_may, mirror_needs_a_whole_export_file, the_export_mirrors_and_raises_counters]))
