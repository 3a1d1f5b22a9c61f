"""What the tests of online membership changes share."""
import contextlib
import json
import logging

from kazoo.client import KazooClient

from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, equal, eventually
from tests.harness.servers import mode_of

logging.getLogger("kazoo").setLevel(logging.CRITICAL)


def change(site, *words, **options):
    """Runs `synod ensemble WORDS` as an administrator."""
    return site.synod("ensemble", *words, admin=True, **options)


def address(server):
    """Its ADDRESS for the command line, without a role."""
    return server.line().split("=", 1)[1].replace(":participant", "")


def start_new(site, numbers, members, settings=None):
    """Starts empty servers whose files list the members and themselves."""
    new = [site.coordinator(number) for number in numbers]
    return [server.configure([*members, *new], settings).start() for server in new]


def add(site, servers, *options):
    return change(site, "add", *(word for server in servers for word in (server.id, address(server))), *options)


def states(site, servers=None):
    members = json.loads(site.synod("--json", "ensemble", "members", servers=servers).stdout)["members"]
    return {member["id"]: member["state"] for member in members}


def expect_states(site, wanted):
    with contextlib.suppress(AssertionError):
        eventually(lambda: states(site) == wanted, "", DEADLINE_SECONDS)
    equal(states(site), wanted, "states")


def voters(*numbers):
    return dict.fromkeys(numbers, "voter")


def mode(server):
    return mode_of(server.port, DEADLINE_SECONDS)


def leader(servers):
    return eventually(lambda: [server for server in servers if mode(server) == "leader"], "a leader", DEADLINE_SECONDS)[0]


def lines_of(config):
    """The server lines in the text of /zookeeper/config."""
    return [line for line in config.decode().splitlines() if line.startswith("server.")]


@contextlib.contextmanager
def session(servers, admin=False, **options):
    client = KazooClient(",".join(server.address for server in servers), auth_data=[("digest", TOKEN)] if admin else None,
                         **{"timeout": 10, **options})
    client.start(DEADLINE_SECONDS)
    try:
        yield client
    finally:
        client.stop()
        client.close()
