"""Real ZooKeeper ensembles on loopback: the source or the target of a migration, or the reference for Synod's replies."""
import os
import signal

from tests import CLIENTS, ROOT
from tests.harness.java import JAVA
from tests.harness.registries import java_class_path
from tests.harness.report import eventually
from tests.harness.servers import DEADLINE_SECONDS, Process, four_letters, mode_of, write_config, write_myid

DEBIAN, LATEST = "3.8", "3.9.5"
# The super user's digest credentials, and the keys that enable it and TTL znodes in ZooKeeper and in Synod.
SUPER = "super:test"
SUPER_SETTINGS = {"DigestAuthenticationProvider.superDigest": "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", "extendedTypesEnabled": "true"}


def class_path(version):
    """Debian's ZooKeeper for DEBIAN, otherwise that release from Maven Central."""
    if version == DEBIAN:
        return "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
    return java_class_path(ROOT / "tests/migration/zookeeper", CLIENTS / f"zookeeper-{version}", f"-Dzookeeper.version={version}")


def server_command(config, version=DEBIAN, java=JAVA):
    return [*java, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dzookeeper.jmx.log4j.disable=true", "-cp", class_path(version),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(config)]


class ZooKeeperServer(Process):
    def __init__(self, ensemble, number, position):
        super().__init__(f"ZooKeeper {number}", os.path.join(ensemble.path, f"server-{number}"))
        self.ensemble, self.id = ensemble, number
        self.config, self.data = os.path.join(self.directory, "zoo.cfg"), os.path.join(self.directory, "data")
        self.log_data = os.path.join(self.directory, "txnlog") if ensemble.separate_log else self.data
        self.port, self.quorum_port, self.election_port = (ensemble.base_port + offset + position for offset in (0, 20, 40))
        self.address, self.quorum_address = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.quorum_port}"
        write_myid(self.data, number)

    def line(self):
        return f"server.{self.id}={self.quorum_address}:{self.election_port}"

    def start(self):
        """Writes zoo.cfg from the ensemble's settings. ZooKeeper turns keys that it does not know into system properties."""
        ensemble = self.ensemble
        settings = {"dataDir": self.data, "dataLogDir": self.log_data, "clientPort": self.port, "clientPortAddress": "127.0.0.1",
                    **ensemble.settings}
        write_config(self.config, settings, [server.line() for server in ensemble.servers if len(ensemble.servers) > 1])
        return self.launch(server_command(self.config, ensemble.version, ensemble.java))

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def srvr(self):
        """The answer to `srvr` by the names of its lines; empty if the server does not serve."""
        answer = four_letters(self.port, "srvr") or ""
        return dict(line.split(": ", 1) for line in answer.splitlines() if ": " in line)

    def wait_ready(self):
        self.wait_until(lambda: mode_of(self.port), "serves", 2 * DEADLINE_SECONDS)
        return self


class ZooKeeperEnsemble:
    """One id makes a standalone server. Use it in a `with`, which kills the servers but does not start them."""

    def __init__(self, path, version=DEBIAN, ids=(1, 2, 3), settings=None, base_port=25000, separate_log=False, java=(*JAVA, "-Xmx256m")):
        self.path, self.version, self.base_port, self.separate_log, self.java = path, version, base_port, separate_log, java
        self.settings = {"tickTime": 1000, "initLimit": 30, "syncLimit": 15, "maxSessionTimeout": 60000, "maxClientCnxns": 0,
                         "preAllocSize": 1024, "admin.enableServer": "false", "4lw.commands.whitelist": "*", **SUPER_SETTINGS,
                         **(settings or {})}
        self.servers = [ZooKeeperServer(self, number, position) for position, number in enumerate(ids, 1)]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        for server in [server.start() for server in self.servers if not server.running()]:
            server.wait_ready()
        return self

    def stop(self):
        for server in self.servers:
            server.stop()

    def leader(self):
        def find():
            return next((s for s in self.servers if s.running() and mode_of(s.port) in ("leader", "standalone")), None)
        return eventually(find, "ZooKeeper has a leader", 2 * DEADLINE_SECONDS)

    def followers(self):
        leader = self.leader()
        return [server for server in self.servers if server is not leader and server.running()]

    def connect_string(self):
        return ",".join(server.address for server in self.servers)

    def quorum_string(self):
        return ",".join(server.quorum_address for server in self.servers)
