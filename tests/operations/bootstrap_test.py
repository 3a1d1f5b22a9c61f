"""Founding an ensemble with --bootstrap, the guards against a second one, and old copies of a data directory (M7, M8, K8)."""
import json
import os
import re
import shutil
import signal
import sys

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run


def offline(command, server, code=0):
    return run("synod-coordinator", command, server.config, code=code)


def wait_for_log(server, text):
    eventually(lambda: text in server.log(), f"{server.name} logs {text!r}", DEADLINE_SECONDS)


def voters(server):
    return {member["server_id"]: member["storage"] for member in server.status().get("members", []) if member["role"] == "voter"}


def configured(site, size=3):
    servers = [site.coordinator(number) for number in range(1, size + 1)]
    return [server.configure(servers, {"dataLogDir": os.path.join(server.directory, "wal")}) for server in servers]


def check_waits(site, server):
    wait_for_log(server, "has 1 of the 2 voters")
    eventually(lambda: server.status().get("role") == "leader", f"{server.name} leads", DEADLINE_SECONDS)
    check(server.page("/ready") is None and not server.serves(), f"{server.name} serves alone")
    check(site.synod("--timeout", "1s", "create", "/lock", servers=[server], code=None).returncode != 0, "a create succeeded")
    check("synod_waiting_to_serve 1" in server.page("/metrics"), "the metric is not 1")


def bootstrapped_ensemble_serves_once_a_majority_has_joined(site):  # M7
    one, two, three = configured(site)
    lineage = re.search("^ensembleId=(.{16})$", offline("--bootstrap", one).stdout, re.MULTILINE)[1]
    check("is not empty" in offline("--bootstrap", one, code=1).stderr, "a second bootstrap is not refused")
    run("synod-coordinator", "--verify", one.data, os.path.join(one.directory, "wal"))
    check_waits(site, one.start())
    check("another process" in offline("--rejoin", one, code=1).stderr, "--rejoin ran beside a server")
    check("already belongs to ensemble" in offline("--bootstrap", two, code=1).stderr, "a running peer was not noticed")
    check("has 1 of the 2 voters" in site.synod("ensemble", "status", code=None).stdout, "the status does not say why")
    two.start().wait_ready()
    site.synod("create", "/lock")
    one.stop()
    one.start().wait_ready()
    three.start().wait_ready()
    site.synod("get", "/lock", servers=[three])
    check(f"ensembleId={lineage}" in site.synod("ensemble", "status").stdout, "the status lacks the lineage")
    equal({json.loads(line)["lineage_id"] for line in site.synod("--json", "ensemble", "status").stdout.splitlines()}, {lineage})


def bootstrap_on_every_host_gives_no_serving_leader(site):  # M7, M8
    servers = configured(site)
    for server in servers:
        offline("--bootstrap", server)
    for server in servers:
        server.start()
    for server in servers:
        check_waits(site, server)
        check("--rejoin" in server.log(), "the log does not say what to do")
    check("3 different ensembles" in site.synod("ensemble", "status", code=1).stderr, "the status does not name the ensembles")
    for server in servers[1:]:
        server.stop()
        offline("--rejoin", server)
        for directory in (server.data, os.path.join(server.directory, "wal")):
            check(os.path.isdir(os.path.join(directory, "synod.superseded-1")), f"{directory} lost its old data")
        check("nothing was changed" in offline("--rejoin", server).stdout, "a second --rejoin changed something")
    for server in servers[1:]:
        server.start()
    for server in servers:
        server.wait_ready()
    site.synod("ensemble", "status")


def first_server_of_a_grown_ensemble_loses_its_disk(site):  # M8
    one, two, three = servers = [site.coordinator(number) for number in (1, 2, 3)]
    one.configure([one]).start().wait_ready()
    check("listening for an existing ensemble" in one.log(), "it formed without listening")
    site.synod("create", "/kept")
    lineage = one.status()["lineage_id"]
    for server in (two, three):
        server.configure(servers, {"ensembleId": lineage}).start()
    site.synod("ensemble", "add", *[word for server in (two, three) for word in (server.id, server.line().split("=")[1])], admin=True)

    def replace_disk(while_others_are):
        before = voters(one)[1]
        one.lose_disk()
        while_others_are()
        eventually(lambda: voters(one).get(1, before) != before, "server 1 votes again", DEADLINE_SECONDS)
        site.synod("get", "/kept", servers=[one.wait_ready()])

    def unreachable():
        for server in (two, three):
            server.stop()
        one.configure([one], {"ensembleId": lineage, "formWithoutPeers": "true"}).start()
        wait_for_log(one, "formWithoutPeers is deprecated")
        eventually(lambda: one.status().get("uptime_ms", 0) > 3000, "it has outlasted the time to listen", DEADLINE_SECONDS)
        equal(one.status()["role"], "starting")
        for server in (two, three):
            server.start()

    replace_disk(one.start)
    replace_disk(unreachable)
    one.stop()
    check("belongs to lineage" in run("synod-coordinator", one.configure([one], {"ensembleId": "f" * 16}).config, code=1).stderr,
          "another lineage")
    check("16 hexadecimal digits" in run("synod-coordinator", one.configure([one], {"ensembleId": lineage[1:]}).config, code=1).stderr,
          "a cut id")
    one.lose_disk()
    check("ensembleId is" in offline("--bootstrap", one.configure([one], {"ensembleId": lineage}), code=1).stderr, "bootstrap with an id")


def voter_on_an_old_copy_of_its_directory_starts_over(site):  # K8
    servers = site.start_ensemble(settings={"electionTimeoutMin": 2000, "electionTimeoutMax": 3000})
    leader = site.coordinator(servers[0].status()["leader_id"])
    victim, other = (server for server in servers if server is not leader)
    home, copy = os.path.join(victim.data, "synod"), os.path.join(victim.directory, "copy")
    storage = voters(leader)[victim.id]
    victim.stop(signal.SIGTERM)
    shutil.copytree(home, copy)
    site.synod("create", "/while-down")
    victim.start().wait_ready()  # its own directory, which is merely behind
    other.process.send_signal(signal.SIGSTOP)  # so that the write needs the victim's acknowledgement
    site.synod("create", "/acknowledged", servers=[victim])
    other.process.send_signal(signal.SIGCONT)
    site.synod("get", "/acknowledged", servers=[other])
    victim.stop(signal.SIGTERM)
    shutil.rmtree(home)
    os.rename(copy, home)
    check(victim.start().process.wait(DEADLINE_SECONDS) != 0, "it exited with 0")
    equal(victim.log().count("stopping after a fatal error: DATA_LOSS: this server runs on an old copy"), 1)
    victim.start()
    eventually(lambda: voters(leader).get(victim.id, storage) != storage, "it votes with a new storage id", DEADLINE_SECONDS)
    site.synod("get", "/acknowledged", servers=[victim.wait_ready()])
    check(os.path.isdir(home + ".wiped-1"), "the copy was not kept")


def empty_ensemble_after_a_loss_is_not_healthy(site):  # D16
    one, = site.start_ensemble(1)
    one.stop()
    for copy in "ab":
        os.remove(os.path.join(one.data, "synod", f"hard_state.{copy}"))
    for _ in ("it forms", "it remembers"):
        one.configure([one], {"formWithoutPeers": "true"}).start().wait_ready()
        check("formed an empty ensemble" in site.synod("health", code=1).stdout, "health does not name the loss")
        one.stop()
    one.configure([one]).start().wait_ready()
    site.synod("health")
    check("formWithoutPeers" in site.synod("loss", "list").stdout, "the loss is not listed")


def observer_that_reaches_only_the_leader_joins(site):  # D10
    *servers, observer = (site.coordinator(number) for number in (1, 2, 3, 4))

    def at_unused_port(server, role="participant"):
        return server.line(role).replace(f":{server.peer_port}:", f":{server.peer_port + 100}:")

    for server in servers:
        server.configure([*servers, at_unused_port(observer, "observer")], {"electionTimeoutMin": 2000, "electionTimeoutMax": 3000}).start()
    site.synod("create", "/seen", servers=[server.wait_ready() for server in servers])
    leader = servers[0].status()["leader_id"]
    observer.configure([*(server if server.id == leader else at_unused_port(server) for server in servers), observer.line("observer")])
    site.synod("get", "/seen", servers=[observer.start().wait_ready()])


if __name__ == "__main__":
    sys.exit(main("bootstrap", [bootstrapped_ensemble_serves_once_a_majority_has_joined, bootstrap_on_every_host_gives_no_serving_leader,
                                first_server_of_a_grown_ensemble_loses_its_disk, voter_on_an_old_copy_of_its_directory_starts_over,
                                empty_ensemble_after_a_loss_is_not_healthy, observer_that_reaches_only_the_leader_joins]))
