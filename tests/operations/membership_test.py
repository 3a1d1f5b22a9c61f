"""The commands of `synod ensemble` that change the membership (M1, M4, M5, A13)."""
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main
from tests.harness.membership import add, address, change, expect_states, leader, lines_of, mode, session, start_new, states, voters
from tests.harness.servers import four_letters


def says(done, *texts):
    for text in texts:
        check(text in done.stdout + done.stderr, f"{text!r} is not in: {done.stdout}{done.stderr}")


def twice(site, *words):
    """The second run must succeed and change nothing."""
    first, second = (json.loads(change(site, *words, "--json").stdout) for _ in range(2))
    equal((first["changed"], second["changed"], second["version"]), (True, False, first["version"]), f"{words}")
    return {server["id"]: server["state"] for server in first["servers"]}


def every_command_works_and_can_be_run_again(site):
    servers = site.start_ensemble()
    site.synod("create", "/kept", "data")
    four, = start_new(site, [4], servers)
    equal(twice(site, "add", "--observer", 4, address(four))[4], "observer")
    eventually(lambda: mode(four) == "observer", "srvr says observer", DEADLINE_SECONDS)
    equal(twice(site, "promote", 4)[4], "voter")
    eventually(lambda: mode(four) == "follower", "srvr says follower", DEADLINE_SECONDS)
    eventually(lambda: sorted(json.loads(four.page("/commands/voting_view"))["current_config"]) == list("1234"), "voting_view")
    eventually(lambda: four.line() in four_letters(servers[0].port, "conf"), "conf lists the new server")
    says(change(site, "add", four.line("observer")), "Server 4 is a voter", "Nothing changed")

    demoted = leader([*servers, four])
    equal(twice(site, "demote", demoted.id)[demoted.id], "observer")
    eventually(lambda: mode(demoted) == "observer", "srvr of the old leader says observer", DEADLINE_SECONDS)
    says(change(site, "promote", demoted.id), "4 voters tolerate no more failures than 3", "has no ensembleId")
    eventually(lambda: "has no ensembleId" in servers[0].log(), "M8: the server warns too", DEADLINE_SECONDS)

    five, = start_new(site, [5], servers)
    equal(twice(site, "replace", 4, 5, address(five)), voters(1, 2, 3, 5))
    equal(twice(site, "remove", 1), voters(2, 3, 5))
    expect_states(site, {**voters(2, 3, 5), 1: "removed", 4: "removed"})
    members = json.loads(site.synod("--json", "ensemble", "members").stdout)["members"]
    equal({(member["role"], member["leader"]) for member in members if member["state"] == "removed"}, {("none", False)})
    eventually(lambda: "3 of 5 servers ready" in site.synod("ensemble", "status", code=None).stdout, "status", DEADLINE_SECONDS)
    says(site.synod("ensemble", "status"), " removed ")
    eventually(lambda: not four.serves(), "M4: a removed server serves no client", DEADLINE_SECONDS)
    check(four.running(), "M4: it stays up")
    equal(site.synod("get", "/kept", servers=[five]).stdout.strip(), "data")


def mistakes_are_explained(site):
    one, two, _ = site.start_ensemble()
    for words, code, text in (
            (["add", 4], 2, "followed by an address"), (["add", 4, "127.0.0.1"], 2, "host:peerPort"), (["remove", "x"], 2, "server ID"),
            (["add", 4, "127.0.0.1:1:2", 4, "127.0.0.1:3:4"], 2, "named twice"), (["replace", 3], 2, "OLD_ID NEW_ID"),
            (["add", 2, "127.0.0.1:1:2"], 1, "set-address"), (["add", 4, address(two)], 1, "would both use"),
            (["promote", 9], 1, "the members are 1, 2, 3"), (["remove", 1, 2, 3], 1, "no voter"),
            (["replace", 2, 2, address(two)], 1, "empty data directory"), (["replace", 8, 9, "127.0.0.1:1:2"], 1, "8 is not a member")):
        says(change(site, *words, code=code), text)
    says(site.synod("ensemble", "remove", 3, code=1), "requires an administrator")
    says(site.synod("--auth", "digest:synod-admin:wrong", "ensemble", "remove", 3, code=1), "requires an administrator")
    equal(states(site), voters(1, 2, 3))

    # A13: a token counts on its own server only, which need be neither the first nor the leader.
    two.stop()
    with open(two.token_file, "w", encoding="utf-8") as file:
        file.write("synod-admin:only-for-server-two\n")
    two.start().wait_ready()
    says(site.synod("--auth-file", two.token_file, "ensemble", "demote", 3, servers=[one, two]), "Server 3 is an observer")


def a_server_that_cannot_grow_says_what_to_add(site):
    one, two = site.coordinator(1), site.coordinator(2)
    one.configure([], {"clientPort": one.port}).start().wait_ready()
    site.synod("create", "/kept", "data")
    says(change(site, "add", 2, address(two), code=1), "add its own line")
    one.stop()
    one.configure([one], {"reconfigEnabled": None}).start().wait_ready()
    says(change(site, "add", 2, address(two), code=1), "reconfigEnabled=true")
    one.stop()
    one.configure([one], {"standaloneEnabled": None}).start().wait_ready()
    add(site, start_new(site, [2], [one]))
    equal(site.synod("get", "/kept", servers=[two.wait_ready()]).stdout.strip(), "data")
    says(change(site, "remove", 2, servers=[one], code=1), "standaloneEnabled=false")


def an_interrupted_command_resumes_and_several_can_run_at_once(site):
    servers = site.start_ensemble()
    four = site.coordinator(4)
    with subprocess.Popen([os.path.join(BIN, "synod"), "--servers", site.connect_string(), "--auth", f"digest:{TOKEN}", "ensemble", "add",
                           four.line()], stderr=subprocess.PIPE, text=True) as command:
        waiting = command.stderr.readline()
        command.send_signal(signal.SIGINT)
        check("waiting for coordinator 4" in waiting and "run the command again" in command.stderr.read(), waiting)
    equal(command.returncode, 130)
    says(add(site, [four], "--no-wait"), "Server 4 is pending")
    says(change(site, "add", four.line(), "--wait", "300ms", code=1), "coordinator 4 is still pending")
    says(site.synod("ensemble", "status"), "pending or catching up: 1")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda server: add(site, [server]), start_new(site, [4, 5, 6], servers)))
    expect_states(site, voters(1, 2, 3, 4, 5, 6))


def the_advice_after_a_mistyped_replacement_restores_the_ensemble(site):
    servers = site.start_ensemble()
    failed = change(site, "replace", 3, 4, address(site.coordinator(4)), "--wait", "300ms", code=1)
    says(failed, "Coordinator 3 was removed")
    for command in re.findall("`synod ensemble ([^`]*)`", failed.stderr.split("To undo")[1]):
        change(site, *shlex.split(command))
    expect_states(site, voters(1, 2, 3))
    with session(servers) as client:
        equal(lines_of(client.get("/zookeeper/config")[0]), [server.line() for server in servers])


def a_second_server_with_the_id_of_a_voter_is_refused_by_name(site):
    """D10."""
    one, two, three = servers = site.start_ensemble()
    storages = sorted(member["storage_id"] for member in json.loads(change(site, "members", "--json").stdout)["members"])
    twin = site.coordinator(4)
    twin.id = 3
    twin.lose_disk()
    twin.configure([one, two, twin]).start()
    for server in (one, two, twin):
        server.wait_until(lambda server=server: "two servers have the id 3" in server.log(), "names the mistake")
        check(f"Refused: 127.0.0.1:{twin.peer_port} " in server.log(), server.log())
    one.stop()
    site.synod("create", "/later", servers=[two, three])
    equal(sorted(member["storage_id"] for member in json.loads(change(site, "members", "--json", servers=servers).stdout)["members"]),
          storages)


def a_client_of_a_removed_server_moves_and_learns_the_new_list(site):
    """M4, M5. Whether the old or the new server notifies it depends on timing; one of them must."""
    servers = site.start_ensemble()
    with session(servers, randomize_hosts=False) as client:
        seen, disconnected, before = [], threading.Event(), client.client_id
        client.add_listener(lambda _: disconnected.set())
        client.DataWatch("/zookeeper/config", lambda data, _: seen.append(data))
        change(site, "remove", 1)
        check(disconnected.wait(DEADLINE_SECONDS), "the removed server disconnects an idle client")
        wanted = [server.line() for server in servers[1:]]
        eventually(lambda: lines_of(seen[-1] or b"") == wanted, "the client has the new list", DEADLINE_SECONDS)
        eventually(lambda: client.client_id == before, "it keeps its session", DEADLINE_SECONDS)


def servers_of_two_ensembles_are_refused(site):
    """M8."""
    for server in (site.coordinator(1), site.coordinator(2)):
        server.configure([], {"clientPort": server.port}).start().wait_ready()
    says(site.synod("ensemble", "status", code=1), "2 different ensembles")
    says(change(site, "remove", 2, code=1), "2 different ensembles")


if __name__ == "__main__":
    sys.exit(main("membership", [
        every_command_works_and_can_be_run_again, mistakes_are_explained, a_server_that_cannot_grow_says_what_to_add,
        an_interrupted_command_resumes_and_several_can_run_at_once, a_client_of_a_removed_server_moves_and_learns_the_new_list,
        the_advice_after_a_mistyped_replacement_restores_the_ensemble, a_second_server_with_the_id_of_a_voter_is_refused_by_name,
        servers_of_two_ensembles_are_refused]))
