"""Configuration files before and after an online membership change (D11, M6)."""
import json
import os
import signal
import socket
import sys
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.membership import add, address, change, expect_states, lines_of, mode, session, start_new, voters


def restart(servers, how=signal.SIGKILL):
    for server in servers:
        server.stop(how)
    for server in servers:
        server.start()
    for server in servers:
        server.wait_ready()


def expect_lines(servers):
    with session(servers) as client:
        client.sync("/")
        # A new ensemble is ready just before it publishes its lines.
        config = eventually(lambda: client.get("/zookeeper/config")[0], "the lines are published", DEADLINE_SECONDS)
        equal(lines_of(config), [server.line() for server in servers])


def stale_files_do_not_undo_a_change(site):
    one, = site.start_ensemble(1)
    servers = [one, *start_new(site, [2, 3], [one])]
    add(site, servers[1:])
    # The change is only in the log, and the file of server 1 would not even make it listen for peers.
    one.configure([one], {"reconfigEnabled": None, "standaloneEnabled": None})
    restart(servers)
    eventually(lambda: "differ from the membership" in one.log(), "a warning", DEADLINE_SECONDS)
    site.synod("ensemble", "transfer", 1)
    site.synod("create", "/after")
    expect_lines(servers)
    # Now it is in the snapshot, and the files list a server too many.
    site.synod("ensemble", "snapshot")
    for server in servers:
        server.configure([*servers, site.coordinator(4)])
    restart(servers)
    expect_lines(servers)
    expect_states(site, voters(1, 2, 3))


def a_server_that_missed_the_first_change_starts_with_the_new_lines(site):
    one, two, three = servers = site.start_ensemble()
    lineage = json.loads(site.synod("--json", "ensemble", "status", servers=[one]).stdout)["ensemble_id"]
    three.stop()
    four, = start_new(site, [4], servers)
    change(site, "remove", 3, servers=[one, two])
    add(site, [four])
    three.configure([one, two, three, four])
    check("ensembleId" in run("synod-coordinator", three.config, code=1).stderr, "D11 holds, and the error says what to set")
    three.configure([one, two, three, four], {"ensembleId": lineage}).start()
    expect_states(site, {**voters(1, 2, 4), 3: "removed"})
    add(site, [three])
    three.wait_ready()


def edited_files_alone_change_nothing(site):
    servers = site.start_ensemble()
    lineage = json.loads(site.synod("--json", "ensemble", "status", servers=servers[:1]).stdout)["ensemble_id"]
    expect_lines(servers)
    for server in servers:
        server.configure([*servers[:2], servers[2].line("observer"), site.coordinator(4)], {"ensembleId": lineage})
    restart(servers)
    check("it keeps those members" in servers[0].log(), "a warning")
    expect_lines(servers)
    expect_states(site, voters(1, 2, 3))


def all_addresses_change_at_once(site):
    servers = site.start_ensemble()
    change(site, "demote", 3)
    change(site, "promote", 3)
    site.synod("create", "/kept", "data")
    for server in servers:
        server.stop()
        server.peer_port += 50
    for server in servers:
        server.configure(servers)
    restart(servers)
    change(site, "set-address", *(word for server in servers for word in (server.id, address(server))))
    expect_lines(servers)
    add(site, start_new(site, [4], servers))
    equal(site.synod("get", "/kept", servers=[site.coordinator(4).wait_ready()]).stdout.strip(), "data")


def the_dynamic_file_follows_the_membership(site):
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    one, two, three = servers
    files = {server: Path(server.directory, "dynamic") for server in servers}
    for server in servers:
        # The own line has no client host, so it listens on loopback. That must survive the rewriting.
        text = "".join(f"{member.line()}\n" for member in servers)
        files[server].write_text(text.replace(f";{server.address}", f";{server.port}"), encoding="utf-8")
        files[server].chmod(0o640)
        server.configure([], {"dynamicConfigFile": files[server]}).start()
    for server in servers:
        server.wait_ready()
    main_file = Path(one.config).read_bytes()

    def expect(server, text, present=True):
        eventually(lambda: (text in files[server].read_text(encoding="utf-8")) == present, f"{text} in {files[server]}", DEADLINE_SECONDS)

    # Pravega's operator promotes by removing and adding, and its readiness probe reads the role from this file.
    change(site, "demote", 3)
    expect(three, f":observer;{three.port}\n")
    change(site, "remove", 3)
    expect(one, "server.3=", present=False)
    three.stop()
    three.start()
    expect_states(site, {**voters(1, 2), 3: "removed"})
    add(site, [three])
    expect(three, f":participant;{three.port}\n")
    expect(one, three.line())

    two.peer_port += 50
    change(site, "set-address", 2, f"127.0.0.1:{two.peer_port}")
    for server in servers:
        expect(server, f"server.2=127.0.0.1:{two.peer_port}:")
    restart(servers)
    socket.create_connection(("127.0.0.1", two.peer_port)).close()
    expect(two, f";{two.port}\n")
    equal((Path(one.config).read_bytes(), files[one].stat().st_mode & 0o777), (main_file, 0o640))
    equal(sorted(os.listdir(one.directory)), ["data", "dynamic", "log", "zoo.cfg"])

    files[one].unlink()
    change(site, "demote", 2)
    eventually(lambda: "cannot rewrite the dynamicConfigFile" in one.log(), "a warning", DEADLINE_SECONDS)
    one.wait_ready()


def a_single_server_needs_its_peer_port_only_to_grow(site):
    one = site.coordinator(1)
    with socket.create_server(("127.0.0.1", one.peer_port)):
        for settings, wanted in (({"standaloneEnabled": None}, "standalone"), ({}, "leader"), ({"reconfigEnabled": "maybe"}, "leader")):
            equal(mode(one.configure([one], settings).start().wait_ready()), wanted)
            one.stop()
        check(f"{one.peer_port}: Address already in use; reconfigEnabled is ignored" in one.log(), "a warning names the port")
        one.configure([one], {"ensembleId": "1" * 16})
        check("peer port" in run("synod-coordinator", one.config, code=1).stderr, "M8: it must be able to hear its ensemble")
    equal(mode(one.configure([one], {"standaloneEnabled": None}).start().wait_ready()), "standalone")
    add(site, start_new(site, [2], [one]))
    eventually(lambda: mode(one) in ("leader", "follower"), "it is no longer standalone", DEADLINE_SECONDS)


if __name__ == "__main__":
    sys.exit(main("membership-files", [
        stale_files_do_not_undo_a_change, a_server_that_missed_the_first_change_starts_with_the_new_lines,
        edited_files_alone_change_nothing, all_addresses_change_at_once, the_dynamic_file_follows_the_membership,
        a_single_server_needs_its_peer_port_only_to_grow]))
