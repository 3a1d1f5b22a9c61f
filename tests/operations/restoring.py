"""What the tests of restores, recoveries and imports share."""
import contextlib
import hashlib
import json
import os

from kazoo.client import KazooClient

from tests.harness.coordinator_clients import ZooKeeper
from tests.harness.hosts import DEADLINE_SECONDS, equal, run


@contextlib.contextmanager
def session(*servers):
    client = KazooClient(",".join(server.address for server in servers))
    client.start(DEADLINE_SECONDS)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def offline(server, *words, code=0):
    """Runs --restore or --recover on a host, and returns all that it printed."""
    done = run("synod-coordinator", *words, server.config, code=code)
    return done.stdout + done.stderr


def said(text, *parts):
    for part in parts:
        if part not in text:
            raise AssertionError(f"{part!r} is not in:\n{text}")


def contents(*directories):
    """A checksum of every file below the directories, and None for every directory."""
    found = {}
    for directory in directories:
        for parent, _, names in os.walk(directory):
            found[parent] = None
            for path in (os.path.join(parent, name) for name in names):
                with open(path, "rb") as file:
                    found[path] = hashlib.sha256(file.read()).hexdigest()
    return found


def check_kept(before, after):
    """Every file is still there, under whatever name. The hard state changes: it records that it is superseded."""
    equal([path for path, checksum in before.items() if checksum not in after.values() and "hard_state" not in path], [], "lost files")


def read_file(path):
    with open(path, "rb") as file:
        return file.read()


def flip_byte(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0xFF]))


def history_floor(site, server):
    return json.loads(site.synod("--json", "ensemble", "status", servers=[server]).stdout.splitlines()[0])["history_floor"]


def resumed_timeout(server, client_id, last_zxid):
    """The timeout that a reconnecting ZooKeeper client is granted: 0 if its session has expired, None if it gets no answer."""
    request = {"session": client_id[0], "password": client_id[1], "zxid": last_zxid, "timeout": 10000}
    with contextlib.suppress(ConnectionResetError), ZooKeeper(server.port, **request) as client:
        return client.timeout
    return None
