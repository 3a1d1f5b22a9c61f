"""More than real servers can take: load, retries, sessions, watchers, data, disk. Nobody who is alive loses a session, no server outgrows
its bounds or ends, and all is well within ten seconds after it is over, by itself.

    scripts/python.sh -m tests.overload.overload_test LOAD [--base-port P] [--data DIR] [--only NAME] [--part processor|space]

LOAD is the program overload_load. What was measured is printed with each test. SYNOD_FLOOD_SECONDS is the length of the flood
(default 60).
"""
import contextlib
import json
import math
import os
import subprocess
import sys
import threading
import time

from tests import ROOT
from tests.harness.ensemble import Ensemble, Scratch, arguments
from tests.harness.servers import four_letters
from tests.harness.report import Report, Unavailable, check, equal, eventually
from tests.overload.stalls import MachineStalls
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

NORMAL_SECONDS = 10
CROWD_SECONDS = 6  # after which a session that nobody hears of expires
MEGABYTES_MAX = 400  # of a server, whatever is asked of it
MEGABYTE = 1 << 20
FLOOD_SECONDS = int(os.environ.get("SYNOD_FLOOD_SECONDS", "60"))


class Load:
    """overload_load as a process: lines of JSON out, commands in."""

    def __init__(self, program, ensemble, timeout_ms, *words):
        ports = ",".join(str(ensemble.port(i)) for i in ensemble.ids())
        command = [program, "--ports", ports, "--session-timeout", str(timeout_ms), *map(str, words)]
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def line(self):
        text = self.process.stdout.readline()
        if not text:
            raise AssertionError(f"the load ended: {self.process.stderr.read().strip()}")
        return json.loads(text)

    def say(self, command):
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()

    def end(self):
        self.process.stdin.close()
        self.process.wait(150)
        equal(self.process.returncode, 0, f"exit code of the load ({self.process.stderr.read().strip()})")

    def kill(self):
        self.process.kill()
        self.process.wait()


class Servers(Ensemble):
    """An ensemble whose processes are looked at."""

    def pids(self):
        found = {}
        for server in self.ids():
            with open(os.path.join(self.data, f"server-{server}", "pid"), encoding="utf-8") as file:
                found[server] = int(file.read().split()[0])
        return found

    def resident_megabytes(self):
        """Of the largest server that runs."""
        most = 0
        for pid in self.pids().values():
            with contextlib.suppress(FileNotFoundError), open(f"/proc/{pid}/statm", encoding="utf-8") as file:
                most = max(most, int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") // MEGABYTE)
        return most

    def figure(self, server, name):
        told = four_letters(self.port(server), "mntr", 10)
        for line in (told or "").splitlines():
            if line.startswith(f"zk_{name}\t"):
                return int(float(line.split("\t")[1]))
        raise AssertionError(f"server {server} does not tell {name}: {told}")


class Watcher:
    """The most memory that any server had while it looked."""

    def __init__(self, servers):
        self.servers, self.most, self.end = servers, 0, threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self):
        while not self.end.wait(0.2):
            self.most = max(self.most, self.servers.resident_megabytes())

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.end.set()
        self.thread.join()


def tell(text):
    print(f"     {text}", flush=True)


class World:
    def __init__(self, load, scratch, base_port):
        self.load, self.scratch, self.base_port, self.number = load, scratch, base_port, 0

    @contextlib.contextmanager
    def servers(self, count=3, prepare=None, **settings):
        """A fresh ensemble, from which no server may go but by our hand."""
        self.number += 1
        data = os.path.join(self.scratch, f"ensemble-{self.number}")
        servers = Servers("synod", data, self.base_port + 10 * self.number, count, {"maxClientCnxns": "0", **settings})
        if prepare:
            prepare(servers)
        try:
            servers.up()
            yield servers
        finally:
            servers.down()

    @contextlib.contextmanager
    def start(self, servers, timeout_ms, *words):
        load = Load(self.load, servers, timeout_ms, *words)
        try:
            yield load
        finally:
            if load.process.poll() is None:
                load.kill()


def client(servers):
    k = KazooClient(servers.hosts(), timeout=10)
    k.start(timeout=30)
    return k


def check_normal(servers):
    """Everybody is served at once again, and nothing waits any more."""
    k = client(servers)
    k.create("/normal", b"", ephemeral=True)
    for number in range(100):
        k.set("/normal", str(number).encode())
    k.stop()
    k.close()
    for server in servers.ids():
        eventually(lambda server=server: servers.figure(server, "outstanding_requests") == 0, f"nothing waits at server {server}", NORMAL_SECONDS)


def nobody_expired(servers, crowd):
    """Each session of the crowd has an ephemeral znode."""
    k = client(servers)
    equal(k.exists("/crowd").numChildren, crowd, "sessions of the crowd that live")
    k.stop()
    k.close()


def make_parent(servers):
    k = client(servers)
    k.create("/crowd", b"0")
    k.stop()
    k.close()


@contextlib.contextmanager
def living(world, servers, sessions):
    """A crowd beside what happens, which has lost nobody in the end."""
    make_parent(servers)
    with world.start(servers, CROWD_SECONDS * 1000, "crowd", "--sessions", sessions, "--parent", "/crowd") as crowd:
        crowd.line()
        yield crowd
        nobody_expired(servers, sessions)
        crowd.end()


def check_memory(memory):
    check(0 < memory.most < MEGABYTES_MAX, f"a server had {memory.most} MB")


def three_times_the_load(world):
    with world.servers() as servers, Watcher(servers) as memory:
        with living(world, servers, 3000), world.start(servers, 6000, "flood", "--times", 3, "--seconds", FLOOD_SECONDS) as flood:
            capacity = flood.line()["capacity"]
            result = flood.line()
            flood.end()
        answered = result["answered"]
        tell(f"could take {capacity:.0f} writes/s, was offered {result['offered']:.0f}, answered {sum(answered) / len(answered):.0f}; "
             f"{sum(result['repeated']):.0f} made again; normal after {result['recovery_seconds']:.1f} s; {memory.most} MB at most")
        check(result["recovery_seconds"] < NORMAL_SECONDS, f"normal only after {result['recovery_seconds']} s")
        # It once was a thirtieth: all waited for all, took the servers for dead, and asked again.
        check(sum(answered) / len(answered) > capacity / 4, f"answered in each second: {answered}")
        check_memory(memory)
        check_normal(servers)


def retries_end_with_what_caused_them(world):
    """Clients that leave a server after 300 ms of silence and ask everything again, while the leader hangs for three seconds."""
    with world.servers() as servers:
        make_parent(servers)
        with world.start(servers, 6000, "flood", "--times", 0.6, "--seconds", 25, "--patience", 0.3) as flood:
            flood.line()
            with MachineStalls(world.scratch) as stalls:
                begun = time.monotonic()
                time.sleep(5)
                leader = servers.leader()
                servers.kill(leader, "STOP")
                time.sleep(3)
                servers.kill(leader, "CONT")
                resumed = math.ceil(time.monotonic() - begun)
                result = flood.line()
            flood.end()
        tell(f"{result['offered']:.0f} writes/s; in each second answered {[round(n) for n in result['answered']]}, "
             f"made again {[round(n) for n in result['repeated']]}; the machine stalled in the seconds {stalls.seconds()}")
        check(sum(result["repeated"]) > 0, "nobody lost patience: this tested nothing")
        # A storm must not return. Only a stall of the machine may cause new retries, for three seconds.
        excused = {second + later for second in stalls.seconds() for later in range(4)}
        late = sum(count for second, count in list(enumerate(result["repeated"]))[-5:] if second not in excused)
        check(late < result["offered"] / 20, f"{late:.0f} writes were made again in the last five seconds, and the machine had not stalled")
        periods = [slice(end - 5, end) for end in range(resumed + 5, len(result["repeated"]) + 1)]
        check(any(sum(result["repeated"][period]) < result["offered"] / 20 and sum(result["answered"][period]) > 4 * result["offered"]
                  for period in periods), f"after second {resumed}, the load was never served for five seconds without retries")
        check_normal(servers)


def fifty_thousand_sessions_come_back_after_a_killed_leader(world):
    """All connections end at the moment in which the leader dies, and all clients knock within a second. Five servers, as a process may have
    20,000 files on some machines."""
    processes, each = 4, 12500
    with world.servers(5) as servers, Watcher(servers) as memory, contextlib.ExitStack() as stack:
        make_parent(servers)
        crowds = [stack.enter_context(world.start(servers, 18000, "crowd", "--sessions", each, "--parent", "/crowd")) for _ in range(processes)]
        opened = max(crowd.line()["seconds"] for crowd in crowds)
        leader = servers.leader()
        servers.kill(leader)
        for crowd in crowds:
            crowd.say("scatter")
        back = max(crowd.line()["seconds"] for crowd in crowds)
        tell(f"{processes * each} sessions opened in {opened:.1f} s, were back {back:.1f} s after the leader was killed; {memory.most} MB at most")
        # Opening the sessions is about the same work, so it shows how slow this machine is.
        check(back < 2 * max(NORMAL_SECONDS, opened), f"all sessions were back only after {back} s")
        check_memory(memory)
        nobody_expired(servers, processes * each)
        servers.start(leader)
        servers.wait(leader)
        check_normal(servers)
        for crowd in crowds:
            crowd.end()


def ten_thousand_watchers_of_one_node(world):
    with world.servers() as servers, Watcher(servers) as memory:
        with living(world, servers, 10000) as crowd:
            writer = client(servers)
            seconds = []
            for number in range(20):
                crowd.say("watch")
                crowd.line()
                crowd.say("events")
                writer.set("/crowd", str(number).encode())
                seconds.append(crowd.line()["seconds"])
            writer.stop()
            writer.close()
            tell(f"10000 events within {sorted(seconds)[10] * 1000:.0f} ms (median of 20); {memory.most} MB at most")
        check_memory(memory)
        check_normal(servers)


def fill(k, until=100000):
    """Creates znodes of 100 kB until that is refused; how many there are then, and the refusal."""
    k.ensure_path("/fill")
    for number in range(until):
        try:
            k.create(f"/fill/{number}", os.urandom(100000))
        except KazooException as refusal:
            return number, type(refusal).__name__
    raise AssertionError(f"{until} znodes of 100 kB were taken")


def full_servers_let_go(servers, k, made, more_room):
    """What must go on while writes that grow are refused, and that they are taken again."""
    time.sleep(CROWD_SECONDS + 1)  # or sessions that are forgotten now would not expire before the end
    equal(len(k.get("/fill/0")[0]), 100000, "bytes that are read")
    other = client(servers)  # a session begins
    other.stop()             # and ends
    other.close()
    for number in range(made // 2):
        k.delete(f"/fill/{number}")
    more_room()

    def taken():
        try:
            k.create("/fill/again", os.urandom(100000))
            return True
        except KazooException:
            return False
    eventually(taken, "writes are taken again", NORMAL_SECONDS)


def memory_limit_refuses_and_lifts_by_itself(world):
    with world.servers(memoryLimitMb="64") as servers, Watcher(servers) as memory:
        with living(world, servers, 1000):
            k = client(servers)
            made, refusal = fill(k)
            check(300 < made < 700, f"64 MB were full after {made} znodes of 100 kB")
            full_servers_let_go(servers, k, made, lambda: None)
            k.stop()
            k.close()
        tell(f"after {made} znodes of 100 kB: {refusal}; {memory.most} MB at most")
        check_memory(memory)
        check_normal(servers)


@contextlib.contextmanager
def small_disks(world, **settings):
    """Servers with a disk each, and what fills one."""
    if os.environ["SYNOD_OWN_MOUNTS"] == "no":
        raise Unavailable("this machine allows no mount namespace, so no disk can be filled")

    def directory(server):
        return os.path.join(servers.data, f"server-{server}", "data")

    def mount(made):
        nonlocal servers
        servers = made
        for server in servers.ids():
            os.makedirs(directory(server))
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", directory(server)], check=True)

    def occupy(server):
        with open(os.path.join(directory(server), "ballast"), "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(MEGABYTE))

    def leave(server):
        os.remove(os.path.join(directory(server), "ballast"))

    servers = None
    try:
        with world.servers(prepare=mount, **settings):
            yield servers, occupy, leave
    finally:
        for server in servers.ids() if servers else ():
            subprocess.run(["umount", "--lazy", directory(server)], check=False)


def full_disks_refuse_and_lift_by_themselves(world):
    """Somebody else leaves nothing free on the disks, one after the other, the leader's first."""
    with small_disks(world, diskReserveMb="32", preAllocSize="16384") as (servers, occupy, leave), living(world, servers, 1000):
        k, pids, made = client(servers), servers.pids(), 0

        def create():
            nonlocal made
            k.create(f"/fill/{made}", os.urandom(100000))
            made += 1

        def refused():
            try:
                create()
                return False
            except KazooException:
                return True

        k.create("/fill", b"")
        first = servers.leader()
        occupy(first)
        for _ in range(50):  # five seconds, in which the server notices
            create()
            time.sleep(0.1)
        second, third = (server for server in servers.ids() if server != first)
        occupy(second)
        eventually(refused, "writes that grow are refused without a majority that has room", NORMAL_SECONDS)
        occupy(third)
        full_servers_let_go(servers, k, made, lambda: [leave(server) for server in servers.ids()])
        equal(servers.pids(), pids, "the servers' processes")
        k.stop()
        k.close()
        check_normal(servers)


# The first part needs the whole machine.
TESTS = {"processor": [three_times_the_load, retries_end_with_what_caused_them, fifty_thousand_sessions_come_back_after_a_killed_leader,
                       ten_thousand_watchers_of_one_node],
         "space": [memory_limit_refuses_and_lifts_by_itself, full_disks_refuse_and_lift_by_themselves]}


def main():
    parser = arguments(__doc__, 26100)
    parser.add_argument("load", help="the program overload_load")
    parser.add_argument("--part", choices=TESTS, help="run only the tests that exhaust this")
    given = parser.parse_args()
    mounts = os.environ.get("SYNOD_OWN_MOUNTS")
    if mounts is None:
        wrapper = os.path.join(ROOT, "tests", "support", "own_mounts.sh")
        os.execv(wrapper, [wrapper, *sys.orig_argv])
    scratch, report = Scratch("overload", given.data), Report(given.only)
    world = World(os.path.abspath(given.load), scratch.path, given.base_port)
    for test in TESTS[given.part] if given.part else sum(TESTS.values(), []):
        report.run(test.__name__, test, world)
    scratch.end(report.failed > 0)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
