"""`synod export` and `synod import` between ensembles (K8)."""
import json
import sys

from kazoo.security import make_acl

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.operations.restoring import history_floor, said, session


def single(site, number):
    server = site.coordinator(number)
    return server.configure([server]).start().wait_ready()


def export_of_a_queue(site, server):
    """Items 3 and 4 are left of 0 to 6."""
    with session(server) as client:
        items = [client.create("/app/queue/item-", sequence=True, makepath=True) for _ in range(7)]
        for item in items[:3] + items[5:]:
            client.delete(item)
    return site.synod("export", "/app", servers=[server]).stdout


def next_item(server, queue="/app/queue"):
    with session(server) as client:
        return int(client.create(f"{queue}/item-", sequence=True)[-10:])


def counters_and_zxids_go_on(site):
    source, target = single(site, 1), single(site, 2)
    export = export_of_a_queue(site, source)
    head = json.loads(export.splitlines()[0])
    equal(head["ensemble_id"], source.status()["ensemble"])
    site.synod("create", "/elsewhere", servers=[source])
    equal(site.synod("export", "/app", servers=[source]).stdout, export, "an unchanged subtree")
    with session(target) as client:
        client.create("/owned", ephemeral=True)
        equal(site.synod("import", stdin=export, servers=[target]).stderr, "")
        floor = history_floor(site, target)
        check(client.exists("/app").czxid > floor > source.status()["zxid"], "imported znodes come after the jump")
        equal(client.exists("/owned").ephemeralOwner, client.client_id[0], "the session survives")
    with session(target) as client:
        check(client.client_id[0] > floor, "session ids jump too")
    equal(next_item(target), 7)
    target.stop()
    equal(history_floor(site, target.start().wait_ready()), floor, "after a restart")

    site.synod("import", "--into", "/copy", stdin=export, servers=[source])
    equal((history_floor(site, source), next_item(source, "/copy/queue")), (0, 7), "in the same ensemble")
    site.synod("import", "--into", "/quiet", "--no-zxid-jump", stdin=export, servers=[target])
    equal(history_floor(site, target), floor)
    ahead = site.synod("export", "/app", servers=[target]).stdout.replace(f'"history_floor":{floor}', f'"history_floor":{2**52}')
    said(site.synod("import", "--into", "/ahead", stdin=ahead, servers=[source]).stderr, "ahead of the leader's clock")

    # An import below a chroot that is resumed after its last znode still raises the counter.
    lines = export.splitlines(True)
    site.synod("create", "/root", servers=[target])
    chroot = ["--servers", f"{target.address}/root", "import"]
    run("synod", *chroot, stdin=export.replace('"next_sequence":7', '"next_sequence":2'))
    run("synod", *chroot, "--from-line", len(lines), stdin=export)
    equal(next_item(target, "/root/app/queue"), 7)


def an_import_without_a_jump_keeps_rollback_possible(site):
    source, target = single(site, 1), single(site, 2)
    export = export_of_a_queue(site, source)
    far = export.replace('"next_sequence":7', '"next_sequence":7000000')
    version = source.status()["state_machine_version"]
    for server, flags in ((source, []), (target, ["--no-zxid-jump"])):
        equal(site.synod("import", "--into", "/copy", *flags, stdin=export, servers=[server]).stderr, "")
        equal((next_item(server, "/copy/queue"), server.status()["state_machine_version"]), (7, version))
    said(site.synod("import", "--into", "/far", "--no-zxid-jump", stdin=far, servers=[target]).stderr, "not raised to 7000000")
    equal(target.status()["state_machine_version"], version)
    site.synod("import", "--into", "/far", stdin=far, servers=[source])
    equal((next_item(source, "/far/queue"), source.status()["state_machine_version"]), (7000000, 3))


def an_old_export_continues_after_the_highest_suffix(site):
    target = single(site, 1)
    nodes = [{"path": path, "data": None, "acl": ["world:anyone:cdrwa"], "mode": "persistent"}
             for path in ("/app", "/app/queue", "/app/queue/item-0000000003", "/app/queue/item-0005000004", "/app/queue/at-9999999999")]
    lines = [{"synod_export": 1, "root": "/app"}, *nodes, {"end": True, "nodes": len(nodes), "consistent": True}]
    site.synod("import", stdin="".join(json.dumps(line) + "\n" for line in lines))
    equal(next_item(target), 5000005)
    check(history_floor(site, target) > 0, "a file without an ensemble id may be another ensemble's")


def an_import_without_admin_warns(site):
    source, target = single(site, 1), single(site, 2)
    export = export_of_a_queue(site, source).replace("world:anyone:cdrwa", "world:anyone:cdrw")
    with session(target) as client:
        client.set_acls("/", [make_acl("world", "anyone", read=True, create=True)])
    said(site.synod("import", stdin=export, servers=[target]).stderr, "warning: zxids did not jump", "ADMIN permission on /")
    equal((history_floor(site, target), next_item(target)), (0, 7))
    done = site.synod("--json", "import", "--into", "/far", stdin=export.replace('"next_sequence":7', '"next_sequence":7000000'),
                      servers=[target])
    said(json.loads(done.stdout)["warnings"][1], "/far/queue was not raised to 7000000")


def a_survivor_exports_and_a_degraded_ensemble_imports(site):
    servers = site.start_ensemble(3)
    export = export_of_a_queue(site, servers[0])
    servers[2].stop()
    eventually(servers[0].serves, "two servers serve", DEADLINE_SECONDS)
    # The state-machine version cannot be raised while a server is down.
    foreign = export.replace(servers[0].status()["ensemble"], "00000000000000aa")
    said(site.synod("import", "--into", "/copy", stdin=foreign).stderr, "warning: zxids did not jump", "upgraded and running")
    equal(next_item(servers[0], "/copy/queue"), 7)

    servers[1].stop()
    eventually(lambda: servers[0].page("/ready") is None, "the quorum is lost", DEADLINE_SECONDS)
    done = site.synod("--strength", "local", "export", "/app")
    head, *nodes, end = done.stdout.splitlines()
    equal((json.loads(head)["strength"], nodes, json.loads(end)["consistent"]), ("local", export.splitlines()[1:-1], True))
    said(done.stderr, "without a quorum")
    said(site.synod("import", stdin=done.stdout, servers=[single(site, 4)]).stderr, "without a quorum")


if __name__ == "__main__":
    sys.exit(main("import", [counters_and_zxids_go_on, an_old_export_continues_after_the_highest_suffix, an_import_without_admin_warns,
                             an_import_without_a_jump_keeps_rollback_possible, a_survivor_exports_and_a_degraded_ensemble_imports]))
