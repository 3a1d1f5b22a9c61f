"""D9: a follower with a large tree frees it to receive a snapshot, serves nothing meanwhile, and reloads it if the transfer breaks."""
import contextlib
import json
import math
import os
import sys

import pytest

from tests.harness.coordinator_clients import ZooKeeper, ask, fetch
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest

MEGABYTE = bytes(1_000_000)
LARGE_ZNODES = 68  # a tree is freed from 64 MiB on
SETTINGS = {"readonlymode.enabled": "true", "logRetainMb": 1, "reconfigEnabled": "false"}


def start_with_proxies(site, stack):
    """Two servers, and a third whose peer connections all pass through the proxies. Returns those by their target ports."""
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    proxies = {server.peer_port: stack.enter_context(Proxy(0, server.peer_port)) for server in servers}

    def line(reader, server):
        direct = reader is server or servers[2] not in (reader, server)
        return server.line() if direct else server.line().replace(f":{server.peer_port}:", f":{proxies[server.peer_port].port}:")

    for reader in servers:
        reader.configure([line(reader, server) for server in servers], SETTINGS).start()
    return [server.wait_ready() for server in servers], proxies


def connect(proxies, bytes_per_second):
    for port, proxy in proxies.items():
        proxy.up.rate = proxy.down.rate = bytes_per_second
        proxy.redirect(port)


def cut(proxies):
    for proxy in proxies.values():
        proxy.cut()


def write(server, paths):
    server.wait_until(server.serves, "has a quorum")
    with ZooKeeper(server.port) as client:
        for path in paths:
            assert client.create(path, MEGABYTE) == "Ok"


def take_snapshot(site, server):
    """It is refused while the server writes one by itself."""
    server.wait_until(lambda: site.synod("ensemble", "snapshot", servers=[server], admin=True, code=None).returncode == 0, "takes one")


def check_serves_nothing(site, server):
    status, body = fetch(server.admin_port, "/ready")
    assert (status, "no tree in memory" in json.loads(body)["reason"]) == (503, True)
    assert ask(server.port, "isro") == "null"
    for word in ("srvr", "mntr"):
        assert "not currently serving" in ask(server.port, word)
    with pytest.raises(ConnectionError):
        ZooKeeper(server.port, read_only=True)
    backup = os.path.join(site.path, "backup")
    for words in (("ensemble", "digest"), ("ensemble", "snapshot"), ("backup", backup)):
        done = site.synod("--timeout", "2s", *words, servers=[server], admin=True, code=None)
        assert done.returncode != 0 and "catching up from a snapshot" in done.stdout + done.stderr, done
    assert not os.path.exists(backup)


def check_is_slow_and_not_down(site, leader):
    def calls_it_slow():
        said = site.synod("health", servers=[leader], code=1).stdout
        assert "down or unreachable" not in said and "healthy" not in said, said
        return "Server 3 is connected, but too slow to answer" in said and "logRetainMb" in said

    leader.wait_until(calls_it_slow, "sends a query that waits behind the snapshot")


def test_a_large_tree_is_freed_for_a_snapshot_and_reloaded_if_that_does_not_arrive(site):
    with contextlib.ExitStack() as stack:
        (first, second, laggard), proxies = start_with_proxies(site, stack)
        write(first, (f"/old-{number}" for number in range(LARGE_ZNODES)))
        with ZooKeeper(laggard.port) as client:
            assert client.get(f"/old-{LARGE_ZNODES - 1}") == "Ok"
        cut(proxies)
        for server in (first, second):
            server.wait_until(lambda server=server: server.status().get("leader_id") in (1, 2), "has a leader that it can reach")
        write(first, (f"/new-{number}" for number in range(6)))
        for server in (first, second):
            take_snapshot(site, server)

        connect(proxies, 500_000)
        laggard.wait_until(lambda: "freeing the tree" in laggard.log(), "frees its tree")
        check_serves_nothing(site, laggard)
        assert "no tree in memory" in site.synod("health", servers=[laggard], code=None).stdout
        check_is_slow_and_not_down(site, next(server for server in (first, second) if server.status()["role"] == "leader"))

        cut(proxies)
        laggard.wait_until(lambda: ask(laggard.port, "isro") == "ro", "serves its old tree again")
        with ZooKeeper(laggard.port, read_only=True) as client:
            assert (client.get("/old-0"), client.get("/new-0")) == ("Ok", "NoNode")

        connect(proxies, math.inf)
        laggard.wait_ready()
        with ZooKeeper(laggard.port) as client:
            assert (client.get("/old-0"), client.get("/new-5")) == ("Ok", "Ok")
        assert laggard.log().count("installed the snapshot") == 1
        site.synod("ensemble", "digest", admin=True)


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
