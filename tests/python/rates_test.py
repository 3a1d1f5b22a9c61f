"""L16, L17: real clients under a tenant's rate keep their connections, and limits are stored in the ensemble."""
import asyncio
import subprocess
import sys
import time
from pathlib import Path

from kazoo.client import KazooClient

from tests.harness.hosts import DEADLINE_SECONDS, eventually, run
from tests.harness.pytest_suite import run_pytest
from tests.python import support  # noqa: F401

import synod  # isort: skip

SESSION_SECONDS = 4
MEGABYTE = b"x" * 1_000_000


def test_delayed_clients_stay_connected_and_get_their_replies_when_the_limit_is_deleted(site):
    servers = site.start_ensemble(3)
    kazoo, changes = KazooClient(servers[0].address, timeout=SESSION_SECONDS, auth_data=[("digest", "app:secret")]), []
    kazoo.start(DEADLINE_SECONDS)

    async def flood():
        async with synod.AsyncClient(servers[1].address, timeout=SESSION_SECONDS, request_timeout=120, auth_data=[("digest", "app:secret")],
                                     on_state=changes.append) as native:
            await native.create("/a")
            await asyncio.to_thread(site.synod, "limit", "set", "digest:app", "--write-bytes", 10, admin=True)
            await native.sync()
            kazoo.sync("/a")
            kazoo.add_listener(changes.append)
            changes.clear()
            # More than a server reads from a delayed client. The first write to each server passes, and costs a day.
            writes = [asyncio.ensure_future(native.set("/a", MEGABYTE)) for _ in range(20)]
            pending = [kazoo.set_async("/a", MEGABYTE) for _ in range(3)] + [kazoo.set_async("/a", b"small") for _ in range(2000)]
            await writes[0]
            await asyncio.to_thread(pending[0].get, timeout=DEADLINE_SECONDS)
            await asyncio.sleep(1.5 * SESSION_SECONDS)
            assert not writes[1].done() and not pending[1].ready()
            await asyncio.to_thread(site.synod, "set", "/a", "another tenant")
            await asyncio.to_thread(site.synod, "limit", "delete", "digest:app", admin=True)
            await asyncio.gather(*writes)
            await asyncio.to_thread(lambda: [write.get(timeout=DEADLINE_SECONDS) for write in pending])
            assert changes == []
            assert (await native.get("/a", consistency=synod.Consistency.LINEARIZABLE))[1].version == len(writes) + len(pending) + 1

    try:
        asyncio.run(flood())
    finally:
        kazoo.stop()
        kazoo.close()


def test_a_vanished_host_loses_its_ephemerals_although_its_requests_are_delayed(site):
    server = site.start_ensemble(1, {"maxSessionTimeout": SESSION_SECONDS * 1000, "sessionlessCnxnTimeout": 2000})[0]
    site.synod("limit", "set", "digest:app", "--requests", 1, admin=True)
    program = f"""
import ctypes, os, signal, socket, struct
from kazoo.client import KazooClient
client = KazooClient({server.address!r}, timeout={SESSION_SECONDS}, auth_data=[("digest", "app:secret")])
client.start({DEADLINE_SECONDS})
client.create("/lock", ephemeral=True)
[client.set_async("/lock", b"") for _ in range(900)][1].get()
# SO_ATTACH_FILTER with the program "return 0": the kernel drops every packet, and acknowledges none.
drop = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
client._connection._socket.setsockopt(socket.SOL_SOCKET, 26, struct.pack("HP", 1, ctypes.addressof(drop)))
print("locked", flush=True)
os.kill(os.getpid(), signal.SIGSTOP)
"""
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True) as holder:
        try:
            assert holder.stdout.readline() == "locked\n"
            eventually(lambda: "lock" not in site.synod("ls", "/").stdout, "the session expires", DEADLINE_SECONDS)
        finally:
            holder.kill()


def test_only_an_administrator_sets_a_limit_and_it_holds_after_a_restore(site):
    server = site.start_ensemble(1)[0]
    site.synod("limit", "set", "default", "--requests", 20, code=1)
    site.synod("limit", "set", "default", "--requests", 20, admin=True)
    backup = Path(site.path, "backup")
    site.synod("backup", backup, admin=True)
    site.synod("limit", "delete", "default", admin=True)
    server.stop()
    run("synod-coordinator", "--restore", backup, "--fence-wait", 0, server.config)
    server.start().wait_ready()
    kazoo = KazooClient(server.address)
    kazoo.start(DEADLINE_SECONDS)
    try:
        began = time.monotonic()
        for read in [kazoo.exists_async("/") for _ in range(24)]:
            read.get(timeout=DEADLINE_SECONDS)
        assert time.monotonic() - began >= 1
    finally:
        kazoo.stop()
        kazoo.close()


def test_a_broker_starts_under_a_default_that_admits_next_to_nothing(site):
    site.start_ensemble(1)
    site.synod("limit", "set", "default", "--requests", 1, "--write-bytes", 1, "--watches", 0, "--connections", 0, admin=True)
    site.start_brokers([1])
    listing = site.synod("limit", "list", admin=True).stdout
    assert "default" in listing and "delayed" not in listing and "refused" not in listing


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
