"""Three servers on loopback, of ZooKeeper or of Synod, for scripts/bench.sh. Both are started from the same kind of zoo.cfg and myid, on
the same file system, and are asked the same four-letter word. Only processes started here are ever signalled."""
import ctypes
import os
import shutil
import signal
import socket
import subprocess
import sys
import time

from machine import BenchError

TESTS = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))), "tests")
sys.path.append(os.path.dirname(TESTS))
from tests.harness import registries
from tests.harness.servers import Process, mode_of, write_config, write_myid

SERVERS = 3


def die_with_parent():
    # A run that is killed leaves no servers behind.
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def launch(directory, command, **options):
    """Starts a server that appends its output to the file `log` in `directory`."""
    return Process(command[0], directory).launch(command, preexec_fn=die_with_parent, **options).process


def maven_class_path(project, name, binaries, *properties):
    """Fetches what a Maven project below tests/ needs into the build tree of `binaries`, as the tests do."""
    try:
        return registries.java_class_path(os.path.join(TESTS, project), os.path.join(os.path.dirname(binaries), "tests", "interop", name), *properties)
    except (registries.EnsembleError, registries.Unavailable) as error:
        raise BenchError(f"cannot fetch {name}: {error}") from None


def ask(port, word, timeout=1.0, tls=None):
    """The answer to a four-letter word; empty if there is none."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout) as plain, tls.wrap_socket(plain, server_hostname="127.0.0.1") if tls else plain as s:
            s.settimeout(timeout)
            s.sendall(word.encode())
            text = b""
            while chunk := s.recv(65536):
                text += chunk
            return text.decode()
    except OSError:
        return ""


class Ensemble:
    name = ""
    client_port_key = "clientPort"
    tls = None  # the ssl.SSLContext of its clients

    def __init__(self, directory, base_port):
        self.directory = os.path.join(directory, self.name.lower())
        self.base = base_port
        self.processes = [None] * SERVERS
        self.extra_keys = []

    # What the subclasses say.
    def command(self, config):
        raise NotImplementedError

    def own_keys(self, i):
        return []

    @property
    def ports(self):
        return [self.base + 1 + i for i in range(SERVERS)]

    @property
    def pids(self):
        return [p.pid for p in self.processes]

    def server_directory(self, i):
        return os.path.join(self.directory, f"server-{i + 1}")

    def write_configs(self):
        for i in range(SERVERS):
            directory = self.server_directory(i)
            write_myid(f"{directory}/data", i + 1)
            keys = ["tickTime=2000", "initLimit=10", "syncLimit=5", f"dataDir={directory}/data", f"{self.client_port_key}={self.ports[i]}",
                    "maxClientCnxns=0", "4lw.commands.whitelist=*"]
            keys += self.own_keys(i) + self.extra_keys
            keys += [f"server.{k + 1}=127.0.0.1:{self.base + 11 + k}:{self.base + 21 + k}" for k in range(SERVERS)]
            write_config(f"{directory}/zoo.cfg", {}, keys)

    def start_fresh(self):
        """All servers, on empty directories."""
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)
        self.write_configs()
        for i in range(SERVERS):
            self.start(i)
        self.wait_serving()

    def start(self, i):
        directory = self.server_directory(i)
        self.processes[i] = launch(directory, self.command(f"{directory}/zoo.cfg"), cwd=directory)

    def roles(self):
        found = []
        for port in self.ports:
            modes = [line.split(": ")[1] for line in ask(port, "srvr", tls=self.tls).splitlines() if line.startswith("Mode: ")]
            found.append(modes[0] if modes else "")
        return found

    def wait_serving(self, patience=90):
        """Until every server leads or follows."""
        deadline = time.monotonic() + patience
        while True:
            roles = self.roles()
            if roles.count("leader") == 1 and roles.count("follower") == SERVERS - 1:
                return
            for i, process in enumerate(self.processes):
                if process is not None and process.poll() is not None:
                    raise BenchError(f"{self.name} server {i + 1} exited; see {self.server_directory(i)}/log")
            if time.monotonic() > deadline:
                raise BenchError(f"{self.name} is not ready after {patience} s ({roles}); see {self.directory}/server-*/log")
            time.sleep(0.1)

    def leader(self):
        return self.roles().index("leader")

    def resident_bytes(self, i):
        with open(f"/proc/{self.processes[i].pid}/status") as f:
            return next(int(line.split()[1]) * 1024 for line in f if line.startswith("VmRSS"))

    def written_bytes(self, i):
        with open(f"/proc/{self.processes[i].pid}/io") as f:
            return next(int(line.split()[1]) for line in f if line.startswith("write_bytes"))

    def wipe(self, i):
        """Empties the data directory of a stopped server, except for myid."""
        data = os.path.join(self.server_directory(i), "data")
        shutil.rmtree(data)
        write_myid(data, i + 1)

    def kill(self, i):
        self.processes[i].kill()
        self.processes[i].wait()

    def resume(self, i):
        os.kill(self.processes[i].pid, signal.SIGCONT)

    def stop(self):
        for process in self.processes:
            if process is not None and process.poll() is None:
                process.send_signal(signal.SIGTERM)
                process.send_signal(signal.SIGCONT)
        for i, process in enumerate(self.processes):
            if process is not None:
                try:
                    process.wait(10)
                except subprocess.TimeoutExpired:
                    process.kill()
                    process.wait()
            self.processes[i] = None


class ZooKeeper(Ensemble):
    """Debian's package or `class_path`, on a heap of 1 GB (ZooKeeper's own default is 1,000 MB); forceSync and snapCount at their defaults; it logs
    nothing, which is in its favour."""
    name = "ZooKeeper"
    heap = "1g"
    class_path = ""

    def command(self, config):
        # The manifest of Debian's jar lacks the parts of Netty that TLS needs.
        jars = ":".join(f"/usr/share/java/{name}.jar" for name in ("zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common"))
        return ["java", f"-Xmx{self.heap}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", self.class_path or jars,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", config]

    def own_keys(self, i):
        return ["admin.enableServer=false"]

    def version(self):
        line = next(line for line in ask(self.ports[0], "srvr", tls=self.tls).splitlines() if line.startswith("Zookeeper version"))
        java = subprocess.run(["java", "-version"], capture_output=True, text=True, check=True).stderr.splitlines()[0]
        return f"{line.split(': ')[1].split('-')[0]}, -Xmx{self.heap}, {java}"


class Synod(Ensemble):
    name = "Synod"
    binaries = ""

    def command(self, config):
        return [os.path.join(self.binaries, "synod-coordinator"), config]

    @property
    def admin_ports(self):
        return [self.base + 41 + i for i in range(SERVERS)]

    def own_keys(self, i):
        return [f"grpcPort={self.base + 31 + i}", f"admin.serverPort={self.admin_ports[i]}"]

    def version(self):
        line = subprocess.run([self.command("")[0], "--version"], capture_output=True, text=True, check=False).stdout.strip()
        commit = subprocess.run(["git", "describe", "--always", "--dirty"], capture_output=True, text=True, check=False).stdout.strip()
        return f"{line} ({commit})"
