"""One host name for all servers, in the Python client, the command line and the broker. Only /etc/hosts has the names."""
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.harness.hosts import DEADLINE_SECONDS, run
from tests.harness.pki import Authority
from tests.harness.pytest_suite import run_pytest
from tests.python import support  # noqa: F401 (it puts the client on the path)

import synod  # isort: skip

PORT = 22900
NAME = f"ensemble.test:{PORT}"


@pytest.fixture
def hosts(tmp_path):
    """A function that sets the addresses of ensemble.test. The only name server never answers."""
    if os.environ["SYNOD_OWN_MOUNTS"] == "no":
        pytest.skip("this machine does not allow a private /etc/hosts")

    def write(*ips):
        with open(tmp_path / "hosts", "r+", encoding="utf-8") as file:  # in place and at once: others are reading it
            file.write("".join(f"{ip} ensemble.test other.test\n" for ip in ips).ljust(400, "\n"))

    files = {"hosts": "\n" * 400 + f"127.0.0.1 localhost {socket.gethostname()}\n", "resolv.conf": "nameserver 127.0.0.1\n"}
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
        subprocess.run(["mount", "--bind", tmp_path / name, Path("/etc", name)], check=True)
    with socket.socket(type=socket.SOCK_DGRAM) as name_server:
        name_server.bind(("127.0.0.1", 53))
        yield write
    for name in files:
        subprocess.run(["umount", Path("/etc", name)], check=True)


def start(site, size, settings=None):  # noqa: F811
    """Server N is at 127.0.0.N, and all have the same port."""
    for number in range(1, size + 1):
        server = site.coordinator(number)
        server.port, server.address = PORT, f"127.0.0.{number}:{PORT}"
    return site.start_ensemble(size, settings)


def test_a_name_leads_past_a_server_that_hangs(site, hosts):  # noqa: F811
    hosts("127.0.0.1", "127.0.0.2", "127.0.0.3")
    servers = start(site, 3, {"maxSessionTimeout": 60_000})
    listed = run("synod", "--servers", NAME, "--json", "ensemble", "status").stdout.splitlines()
    assert [(row["server"], row["id"]) for row in map(json.loads, listed)] == [
        (f"ensemble.test@127.0.0.{number}:{PORT}", number) for number in (1, 2, 3)]
    broker = site.broker(1).configure([], {"zookeeper.connect": NAME}).start().wait_ready()
    with synod.Client(NAME, timeout=60, request_timeout=DEADLINE_SECONDS) as client, client.watch("/n", recursive=True) as watch:
        # Whichever server a client has chosen, that one hangs in its turn.
        for server in servers:
            server.process.send_signal(signal.SIGSTOP)
            path = client.create(f"/n/{server.id}", makepath=True)
            while watch.get(DEADLINE_SECONDS).path != path:
                pass
            run("synod", "--servers", NAME, "--timeout", "60s", "get", path)
            run("synod", "--servers", NAME, "--brokers", broker.address, "--timeout", "60s", "topic", "create", f"t{server.id}")
            server.process.send_signal(signal.SIGCONT)
            server.wait_ready()


def test_a_name_is_looked_up_again_when_its_server_has_gone(site, hosts):  # noqa: F811
    hosts("127.0.0.1")
    [server] = start(site, 1, {"maxSessionTimeout": 60_000})
    broker = site.broker(1).configure([], {"zookeeper.connect": NAME}).start().wait_ready()
    with synod.Client(NAME, timeout=60, request_timeout=DEADLINE_SECONDS) as client, client.watch("/moved") as watch:
        server.stop()
        server.address = f"127.0.0.2:{PORT}"
        hosts("127.0.0.2")
        server.configure([server], {"maxSessionTimeout": 60_000}).start().wait_ready()
        assert client.create("/moved") == watch.get(DEADLINE_SECONDS).path
    run("synod", "--servers", NAME, "--brokers", broker.address, "--timeout", "60s", "topic", "create", "t")


@pytest.mark.parametrize("secure", [False, True])
def test_addresses_that_refuse_are_skipped_and_tls_verifies_the_name(site, hosts, secure):  # noqa: F811
    hosts("::1", "127.0.0.1")
    authority = Authority(site.path)
    alice = authority.issue("alice", hosts=())
    settings = {"secureClientPort": PORT, "ssl.keyStore.location": authority.issue("server", hosts=("ensemble.test", "127.0.0.1")).pem,
                "ssl.trustStore.location": authority.cert}
    start(site, 1, settings if secure else None)
    options = ["--cacert", authority.cert, "--cert", alice.cert, "--key", alice.key] if secure else []
    tls = synod.Tls(authority.cert, alice.pem) if secure else None
    # This command makes a single attempt, and takes the two families for one server.
    assert json.loads(run("synod", "--servers", NAME, *options, "--json", "ensemble", "status").stdout)["server"] == NAME
    run("synod", "--servers", NAME, *options, "create", "/a", "x")
    with synod.Client(NAME, timeout=DEADLINE_SECONDS, tls=tls) as client:
        assert client.exists("/a")
    if secure:
        assert "does not match the host name" in run("synod", "--servers", f"other.test:{PORT}", *options, "get", "/a", code=3).stderr
        with pytest.raises(synod.errors.ConnectionLoss):
            synod.Client(f"other.test:{PORT}", timeout=2, tls=tls).start()


if __name__ == "__main__":
    if "SYNOD_OWN_MOUNTS" not in os.environ:
        mounts, network = (str(ROOT / "tests/support" / name) for name in ("own_mounts.sh", "own_network.sh"))
        os.execv(mounts, [mounts, network, sys.executable, "-B", "-m", "tests.python.names_test", *sys.argv[1:]])
    sys.exit(run_pytest(__file__))
