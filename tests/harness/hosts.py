"""Coordinators and brokers as an operator runs them: each with its own directory, configuration file and log, on loopback."""
import json
import os
import shutil
import subprocess
import sys

from tests import BIN
from tests.harness.coordinator_clients import grants_session
from tests.harness.ensemble import Scratch
from tests.harness.report import Report, check, equal, eventually
from tests.harness.servers import DEADLINE_SECONDS, Process, page, write_config, write_myid

__all__ = ["DEADLINE_SECONDS", "TOKEN", "Broker", "Coordinator", "Site", "check", "equal", "eventually", "main", "run"]

# One token for all servers of a site.
TOKEN = "synod-admin:token-of-the-tests"


def run(program, *words, code=0, stdin=None, seconds=2 * DEADLINE_SECONDS):
    """Runs one of our programs to its end. It must exit with `code`, unless that is None."""
    done = subprocess.run([os.path.join(BIN, program), *map(str, words)], input=stdin or "", capture_output=True, text=True,
                          timeout=seconds, check=False)
    check(code in (None, done.returncode), f"{program} {words} exited with {done.returncode}, not {code}:\n{done.stdout}{done.stderr}")
    return done


class Host(Process):
    """One server process. Subclasses set program, config and admin_port."""

    def __init__(self, site, name, number):
        super().__init__(name, os.path.join(site.path, name))
        self.site, self.id = site, number
        self.data = os.path.join(self.directory, "data")
        os.makedirs(self.data)

    def start(self, binaries=BIN):
        return self.launch([os.path.join(binaries, self.program), self.config])

    def lose_disk(self):
        self.stop()
        shutil.rmtree(self.data)
        os.makedirs(self.data)

    def page(self, path):
        return page("127.0.0.1", self.admin_port, path)

    def status(self):
        return json.loads(self.page("/status") or "{}")

    def wait_ready(self):
        self.wait_until(lambda: self.page("/ready") is not None, "is ready")
        return self


class Coordinator(Host):
    program = "synod-coordinator"

    def __init__(self, site, number):
        super().__init__(site, f"server-{number}", number)
        self.config = os.path.join(self.directory, "zoo.cfg")
        self.token_file = os.path.join(self.data, "synod-admin.token")
        self.port, self.admin_port, self.peer_port = (site.base_port + offset + number for offset in (0, 200, 400))
        self.address = f"127.0.0.1:{self.port}"
        self._provision()

    def line(self, role="participant"):
        return f"server.{self.id}=127.0.0.1:{self.peer_port}:{self.peer_port + 200}:{role};{self.address}"

    def configure(self, members, settings=None):
        """Writes zoo.cfg. `members` are coordinators or server lines; a setting of None is left out."""
        defaults = {"dataDir": self.data, "admin.serverPort": self.admin_port, "tickTime": 500, "4lw.commands.whitelist": "*",
                    "preAllocSize": 1024, "diskReserveMb": 1, "reconfigEnabled": "true", "standaloneEnabled": "false"}
        lines = [member if isinstance(member, str) else member.line() for member in members]
        write_config(self.config, {**defaults, **(settings or {})}, lines)
        return self

    def lose_disk(self):
        super().lose_disk()
        self._provision()

    def serves(self):
        return grants_session(self.port)

    def _provision(self):
        write_myid(self.data, self.id)
        with open(os.open(self.token_file, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
            file.write(f"{TOKEN}\n")


class Broker(Host):
    program = "synod-broker"

    def __init__(self, site, number):
        super().__init__(site, f"broker-{number}", number)
        self.config = os.path.join(self.directory, "server.properties")
        self.port, self.admin_port = site.base_port + 800 + number, site.base_port + 1000 + number
        self.address = f"127.0.0.1:{self.port}"

    def configure(self, coordinators, settings=None):
        defaults = {"broker.id": self.id, "zookeeper.connect": ",".join(server.address for server in coordinators),
                    "listeners": f"PLAINTEXT://{self.address}", "log.dirs": self.data, "synod.admin.port": self.admin_port}
        write_config(self.config, {**defaults, **(settings or {})})
        return self


class Site:
    """The hosts of one test. They are created on first use, and killed when the test ends."""

    def __init__(self, path, base_port=21000):
        self.path, self.base_port, self.coordinators, self.brokers = path, base_port, {}, {}
        os.makedirs(path)

    def coordinator(self, number):
        if number not in self.coordinators:
            self.coordinators[number] = Coordinator(self, number)
        return self.coordinators[number]

    def broker(self, number):
        if number not in self.brokers:
            self.brokers[number] = Broker(self, number)
        return self.brokers[number]

    def start_ensemble(self, size=3, settings=None):
        servers = [self.coordinator(number) for number in range(1, size + 1)]
        for server in servers:
            server.configure(servers, settings).start()
        return [server.wait_ready() for server in servers]

    def start_brokers(self, numbers, settings=None):
        brokers = [self.broker(number).configure(self.coordinators.values(), settings).start() for number in numbers]
        return [broker.wait_ready() for broker in brokers]

    def connect_string(self):
        return ",".join(server.address for server in self.coordinators.values() if server.running())

    def synod(self, *words, servers=None, admin=False, **options):
        """Runs the command line against all running coordinators, or the given ones."""
        addresses = ",".join(server.address for server in servers) if servers else self.connect_string()
        return run("synod", "--servers", addresses, *(["--auth", f"digest:{TOKEN}"] if admin else []), *words, **options)

    def hosts(self):
        return [*self.brokers.values(), *self.coordinators.values()]


def start_tls_ensemble(site, key_store, trust_store, size=1, settings=None):
    """Each server's client port is its secureClientPort."""
    servers = [site.coordinator(number) for number in range(1, size + 1)]
    for server in servers:
        server.configure(servers, {"secureClientPort": server.port, "ssl.keyStore.location": key_store,
                                   "ssl.trustStore.location": trust_store, **(settings or {})}).start()
    return [server.wait_ready() for server in servers]


def print_logs(site):
    for host in site.hosts():
        print("\n".join(f"    {host.name}: {line}" for line in host.log().splitlines()[-12:]))


def main(name, tests, only=None):
    """Runs each `test(site)` on a new site, or those whose name contains `only` (default: the first argument); returns the exit code."""
    scratch, report = Scratch(name), Report("".join(sys.argv[1:2]) if only is None else only)
    for test in tests:
        site = Site(os.path.join(scratch.path, test.__name__))
        try:
            if not report.run(test.__name__, test, site):
                print_logs(site)
        finally:
            for host in site.hosts():
                host.stop()
    scratch.end(report.failed > 0)
    return report.end()
