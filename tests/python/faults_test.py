"""Python and C++ clients together, while a minority of the servers is killed, paused or cut off, and while a client is paused."""
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests import BIN, BUILD
from tests.harness.hosts import DEADLINE_SECONDS, eventually
from tests.harness.proxy import Proxy
from tests.harness.pytest_suite import run_pytest
from tests.python.support import SOURCES

import synod  # isort: skip

# Longer than any fault, so that no session expires and every write has a known outcome.
SESSION_SECONDS = 30
FAULT_SECONDS = 1.5


class Faults:
    """Three servers, each pair of which talks through a proxy."""

    def __init__(self, site):  # noqa: F811
        self.servers = [site.coordinator(number) for number in (1, 2, 3)]
        self.links = {(a, b): Proxy(site.base_port + 1500 + 10 * a.id + b.id, b.peer_port)
                      for a, b in itertools.permutations(self.servers, 2)}
        for server in self.servers:
            self.start(server.configure(self.servers, {"maxSessionTimeout": 1000 * SESSION_SECONDS}))
        self.wait_until_whole()

    def start(self, server):
        routes = ",".join(f"{b.peer_port}:{proxy.port}" for (a, b), proxy in self.links.items() if a is server)
        server.launch([os.path.join(BIN, server.program), server.config],
                      env={**os.environ, "LD_PRELOAD": str(BUILD / "lib/libpeer_routes.so"), "SYNOD_PEER_ROUTES": routes})

    def wait_until_whole(self):
        for server in self.servers:
            server.wait_ready()

    def kill(self, server):
        server.stop()
        time.sleep(FAULT_SECONDS / 3)
        self.start(server)

    def pause(self, server):
        server.process.send_signal(signal.SIGSTOP)
        time.sleep(FAULT_SECONDS)
        server.process.send_signal(signal.SIGCONT)

    def partition(self, server):
        links = {pair: proxy for pair, proxy in self.links.items() if server in pair}
        for proxy in links.values():
            proxy.cut()
        time.sleep(FAULT_SECONDS)
        for (_, target), proxy in links.items():
            proxy.redirect(target.peer_port)

    def close(self):
        for proxy in self.links.values():
            proxy.close()


def test_increments_watches_and_locks_hold_through_faults(site):  # noqa: F811
    faults, done, holders = Faults(site), threading.Event(), os.path.join(site.path, "holders")
    hosts = site.connect_string()
    options = ["--servers", hosts, "--timeout", f"{DEADLINE_SECONDS}s", "--session-timeout", f"{SESSION_SECONDS}s"]

    def cli(*words):
        return subprocess.run([os.path.join(BIN, "synod"), *options, *words], capture_output=True, text=True, check=True).stdout

    def repeat(step, pause):
        count = 0
        while not done.wait(pause):
            step()
            count += 1
        return count

    def hold(client):
        with client.lock("/lock") as lock, open(holders, "a", buffering=1, encoding="utf-8") as file:
            file.write(f"enter {lock.token}\n")
            time.sleep(0.02)
            file.write(f"leave {lock.token}\n")

    def hold_in_cpp():
        cli("lock", "/lock", "--", "sh", "-c",
            'echo enter $SYNOD_FENCING_TOKEN >>"$0"; sleep 0.02; echo leave $SYNOD_FENCING_TOKEN >>"$0"', holders)

    def collect(watch):
        return [event.cursor for event in itertools.takewhile(lambda event: event.type is not synod.EventType.DELETED, watch)]

    clients = [synod.Client(hosts, timeout=SESSION_SECONDS, request_timeout=DEADLINE_SECONDS) for _ in range(3)]
    with ThreadPoolExecutor(20) as pool, clients[0] as first, clients[1], clients[2]:
        first.create("/counter")
        start, versions = first.sync(), []
        watchers = [pool.submit(collect, client.watch("/counter")) for client in clients]
        # Each set increments the znode's version, so a write that was applied twice or not at all shows there.
        writers = [pool.submit(repeat, lambda client=client: versions.append(client.set("/counter", b"").version), 0.005)
                   for client in clients for _ in range(2)]
        writers.append(pool.submit(repeat, lambda: cli("set", "/counter", ""), 0.1))
        lockers = [pool.submit(repeat, lambda client=client: hold(client), 0.02) for client in clients]
        lockers.append(pool.submit(repeat, hold_in_cpp, 0.1))
        try:
            plan = list(itertools.product((faults.kill, faults.pause, faults.partition), faults.servers))
            for fault, server in random.Random(1).sample(plan, len(plan)):
                fault(server)
                faults.wait_until_whole()
        finally:
            done.set()
        increments, grants = ([work.result() for work in works] for works in (writers, lockers))
        assert min(increments + grants) > 0
        assert first.get("/counter", consistency=synod.Consistency.LINEARIZABLE)[1].version == sum(increments)
        assert len(set(versions)) == len(versions)
        first.delete("/counter")
        _, *lines = cli("--json", "watch", "/counter", "--from", str(start), "--count", str(sum(increments))).splitlines()
        for watcher in watchers:
            assert [cursor.zxid for cursor in watcher.result(DEADLINE_SECONDS)] == [int(json.loads(line)["zxid"]) for line in lines]
    faults.close()
    with open(holders, encoding="utf-8") as file:
        log = [line.split() for line in file]
    tokens = sorted({int(token) for _, token in log})
    assert log == [[step, str(token)] for token in tokens for step in ("enter", "leave")] and len(tokens) == sum(grants)


def test_a_watch_leaves_a_silent_server(site):  # noqa: F811
    servers = site.start_ensemble()
    with synod.Client(site.connect_string()) as client, client.watch("/a", with_data=True) as watch:
        client.create("/a")
        assert watch.get(DEADLINE_SECONDS) is not None
        # One of the pauses hits the watch's server, which never closes the stream.
        for server in servers:
            server.process.send_signal(signal.SIGSTOP)
            client.set("/a", server.name.encode())
            assert watch.get(DEADLINE_SECONDS).data == server.name.encode()
            server.process.send_signal(signal.SIGCONT)
            server.wait_ready()


def test_without_a_quorum_errors_say_whether_the_write_may_have_happened(site):  # noqa: F811
    server, = site.start_ensemble(1)
    with synod.Client(server.address, timeout=6, request_timeout=0.5) as client:
        lock = client.lock("/lock")
        lock.acquire()
        server.process.send_signal(signal.SIGSTOP)
        with pytest.raises(synod.errors.OperationTimeoutError, match="may have been applied") as sent:
            client.create("/sent")
        assert sent.value.may_have_happened and lock.lost.wait(DEADLINE_SECONDS) and not lock.held
        with pytest.raises(synod.errors.OperationTimeoutError) as unsent:
            client.create("/unsent")
        assert not unsent.value.may_have_happened
        server.process.send_signal(signal.SIGCONT)
        eventually(lambda: client.state in (synod.State.CONNECTED, synod.State.EXPIRED), "the client is back", DEADLINE_SECONDS)
        with synod.Client(server.address) as other, other.lock("/lock", timeout=DEADLINE_SECONDS):
            assert other.exists("/unsent") is None and not lock.held


HOLDER = """
import os, signal, sys, synod
with synod.Client(sys.argv[1], timeout=3) as client:
    try:
        with client.lock("/lock") as lock:
            print(lock.token, flush=True)
            os.kill(os.getpid(), signal.SIGSTOP)
            print("held" if lock.held else "not held", "told" if lock.lost.wait(60) else "not told", flush=True)
    except synod.errors.LockLostError:
        with client.lock("/lock") as lock:
            print(lock.token)
"""


def test_a_holder_that_was_paused_past_its_session_knows_at_once(site):  # noqa: F811
    site.start_ensemble()
    with subprocess.Popen([sys.executable, "-B", "-c", HOLDER, site.connect_string()], env={**os.environ, "PYTHONPATH": str(SOURCES)},
                          stdout=subprocess.PIPE, text=True) as holder:
        try:
            first = int(holder.stdout.readline())
            second = int(site.synod("lock", "/lock", "--", "sh", "-c", "echo $SYNOD_FENCING_TOKEN").stdout)
        finally:
            holder.send_signal(signal.SIGCONT)
        assert holder.stdout.readline() == "not held told\n"
        assert first < second < int(holder.stdout.readline())
    assert holder.returncode == 0


def test_locks_and_elections_work_on_new_paths_at_the_memory_limit(site):  # noqa: F811
    [server] = site.start_ensemble(1, {"memoryLimitMb": 16})
    with synod.Client(server.address) as client:
        client.create("/big")
        for size in (100_000, 1000, 0):
            with pytest.raises(synod.errors.OutOfSpaceError):
                for _ in range(5000):
                    client.create("/big/", bytes(size), sequence=True)
        for contender in (client.lock("/lock"), client.lock("/locks/of/orders"), client.election("/leaders/orders", b"me")):
            with contender:
                assert contender.held
        with pytest.raises(synod.errors.OutOfSpaceError):
            client.create("/more", bytes(1000))


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
