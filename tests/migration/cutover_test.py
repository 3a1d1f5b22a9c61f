"""`synod migrate --finish` from real ZooKeeper servers: clients keep what they hold, and Synod opens only after the proof (Z6)."""
import contextlib
import json
import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import uuid

from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually, main
from tests.harness.java import JAVA, probe
from tests.harness.proxy import Proxy
from tests.harness.servers import four_letters
from tests.harness.zookeepers import DEBIAN, LATEST, SUPER_SETTINGS, ZooKeeperEnsemble
from tests.migration.cutover import Hook, freeze
from tests.migration.trees import assert_same, connect, connected, fill, picture

SYNOD_SETTINGS = {**SUPER_SETTINGS, "maxSessionTimeout": 60000, "awaitMigration": "true"}
# Frozen followers must outlast the slowest run of a test.
ZOOKEEPER_SETTINGS = {"syncLimit": 60, "tickTime": os.environ.get("ZOOKEEPER_TICK_MS", "1000")}
UNDONE = ["thaw-followers", "restore-clients"]


class Move:
    """A ZooKeeper ensemble behind proxies, its future Synod ensemble, and the hook that moves the proxies."""

    def __init__(self, site, stack, version, size, settings=None, **options):
        self.site, self.stack, settings = site, stack, {**ZOOKEEPER_SETTINGS, **(settings or {})}
        self.zk = stack.enter_context(ZooKeeperEnsemble(os.path.join(site.path, "zk"), version, settings=settings, **options))
        self.zk.start()
        self.synod = site.start_ensemble(size, SYNOD_SETTINGS)
        self.proxies = [stack.enter_context(contextlib.closing(Proxy(25100 + i, each.port))) for i, each in enumerate(self.zk.servers)]
        self.hosts = ",".join(proxy.address for proxy in self.proxies)
        self.hook = stack.enter_context(Hook(site.path, self.zk, cut=lambda: self.route(self.synod),
                                             restore=lambda: self.route(self.zk.servers)))
        self.tool, self.timeout = None, "40s"

    def route(self, servers):
        for number, proxy in enumerate(self.proxies):
            proxy.redirect(servers[number % len(servers)].port)

    def start(self, *words, **streams):
        command = [os.path.join(BIN, "synod"), "--servers", self.site.connect_string(), "--auth", f"digest:{TOKEN}",
                   "--timeout", self.timeout]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, **streams}
        self.tool = subprocess.Popen([*command, "migrate", *map(str, words)], text=True, **streams)
        self.stack.callback(self.tool.kill)
        return self.tool

    def mirror(self, source=None):
        mirror = self.start("--from-zookeeper", source or self.zk.connect_string(), stdout=subprocess.DEVNULL)
        eventually(lambda: self.status()["zxid"] is not None, "the first copy is complete", DEADLINE_SECONDS)
        return mirror

    def finish(self, *words, code, says="", **steps):
        """Runs the cut-over with some of the hook's steps replaced. Returns the steps that were run."""
        usual = dict(self.hook.steps)
        self.hook.steps.update({name.replace("_", "-"): step for name, step in steps.items()})
        self.hook.calls.clear()
        output = self.start("--finish", "--hook", self.hook.program, *words).communicate(timeout=3 * DEADLINE_SECONDS)[0]
        self.hook.steps = usual
        check(self.tool.returncode == code and says in output, f"exit code {self.tool.returncode}, not {code} with {says!r}:\n{output}")
        equal(self.status()["phase"] == "finished", code == 0, "Synod is open")
        return self.hook.names()

    def status(self):
        return json.loads(self.site.synod("migrate", "--status", "--json", admin=True).stdout)

    def client(self, **options):
        return self.stack.enter_context(connected(self.hosts, timeout=40, **options))


class Writer:
    """Creates znodes one after the other, and remembers those that were acknowledged."""

    def __init__(self, client, root):
        self.client, self.root, self.acknowledged, self.longest_gap = client, root, [], 0
        self.active, self._busy = threading.Event(), threading.Lock()
        client.create(root)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        last = time.monotonic()
        while self.active.wait():
            with self._busy, contextlib.suppress(KazooException, KazooTimeoutError):
                if self.active.is_set():
                    token = uuid.uuid4().bytes
                    path = self.client.create_async(f"{self.root}/", token, sequence=True).get(DEADLINE_SECONDS)
                    self.acknowledged.append((path, token))
                    self.longest_gap, last = max(self.longest_gap, time.monotonic() - last), time.monotonic()
            time.sleep(0.01)

    def write(self, count=10):
        """Goes on writing afterwards."""
        goal = len(self.acknowledged) + count
        self.active.set()
        eventually(lambda: len(self.acknowledged) >= goal, f"{count} more writes", DEADLINE_SECONDS)

    def pause(self):
        self.active.clear()
        with self._busy:
            pass

    def check_nothing_lost(self):
        self.pause()
        found = picture(self.client, self.root)
        equal([path for path, token in self.acknowledged if path not in found or found[path][0] != token], [], "lost writes")
        zxids = [found[path][2].czxid for path, _ in self.acknowledged]
        equal(zxids, sorted(set(zxids)), "zxids rise")


class JavaClients:
    def __init__(self, move):
        self.process = subprocess.Popen([*JAVA, *probe("CutoverClients"), move.hosts],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        move.stack.callback(self.process.kill)

    def ask(self, command="state"):
        print(command, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())


def nothing(_):
    pass


def fail(_):
    raise RuntimeError("as the test wants")


def then(*actions):
    return lambda servers: [action(servers) for action in actions]


def propose(leader, client):
    """Returns once the leader has proposed a write of the client, which frozen followers leave open."""
    def proposals():
        return re.search(r"zk_proposal_count\s+(\d+)", four_letters(leader.port, "mntr"))[1]
    before = proposals()
    client.create_async("/open", sequence=True)
    eventually(lambda: proposals() != before, "the leader proposes the write", DEADLINE_SECONDS)


class Terminal:
    """Runs the cut-over without a hook."""

    def __init__(self, move):
        self.move, (self.keyboard, terminal) = move, pty.openpty()
        move.stack.callback(os.close, self.keyboard)
        move.stack.callback(os.close, terminal)
        self.tool = move.start("--finish", "--from-zookeeper", move.zk.servers[0].config, stdin=terminal)

    def asked(self, text, servers, action=nothing):
        lines = ""
        while not lines.endswith("abandon the cut-over.\n"):
            line = self.tool.stdout.readline()
            check(line, f"the tool has ended:\n{lines}")
            lines += line
        named = [server for server in self.move.zk.servers if server.quorum_address in lines.splitlines()[-2]]
        check(text in lines and set(named) == set(servers), f"expected {text!r}:\n{lines}")
        action(servers)
        os.write(self.keyboard, b"\n")

    def says(self, text):
        line = self.tool.stdout.readline()
        check(text in line, f"expected {text!r}: {line}")

    def exits(self, code):
        output = self.tool.communicate(timeout=DEADLINE_SECONDS)[0]
        equal(self.tool.returncode, code, output)
        return output


def clients_keep_their_sessions_and_every_acknowledged_write(site):
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, LATEST, 3, ids=(1, 2, 200))
        holder, waiter = move.client(), move.client()
        fill(holder)
        holder.create("/watched")
        java = JavaClients(move)
        mirror = move.mirror()
        lock, waiting = holder.Lock("/lock", "holder"), waiter.Lock("/lock", "waiter")
        lock.acquire()
        threading.Thread(target=waiting.acquire, daemon=True).start()
        eventually(lambda: lock.contenders() == ["holder", "waiter"], "the second client waits for the lock")
        eventually(lambda: java.ask()["events"] == ["first leads"], "the latch is held")
        held, sessions = java.ask(), [holder.client_id, waiter.client_id]
        before = {root: picture(holder, root) for root in ("/kinds", "/lock", "/latch")}
        writers = [Writer(move.client(), f"/writes-{number}") for number in range(2)]
        for writer in writers:
            writer.write()
            writer.longest_gap = 0

        leader = move.zk.leader().id
        equal(move.finish(code=0), ["prepare", "cut-clients", "freeze-followers", "stop-servers", "admit-clients"])
        equal(sorted(move.hook.calls[2][1]), sorted({1, 2, 200} - {leader}), "the frozen servers")
        equal(move.hook.calls[3][1][0], leader, "the first server to stop")
        equal(mirror.wait(DEADLINE_SECONDS), 1, "the exit code of the mirror that was taken over")
        for writer in writers:
            writer.write()
            writer.check_nothing_lost()
        print(f"longest write gap: {max(writer.longest_gap for writer in writers):.2f} s")

        eventually(lambda: holder.connected and waiter.connected and java.ask()["connected"], "all have reconnected", DEADLINE_SECONDS)
        for root, earlier in before.items():
            assert_same(earlier, picture(holder, root))
        equal([holder.client_id, waiter.client_id], sessions, "kazoo's sessions")
        equal(java.ask(), held, "the Java clients' sessions, latch and events")
        check(held["first"] and not held["second"] and not waiting.is_acquired, "the latch and the lock have one holder each")

        holder.set("/watched", b"new")
        holder.create("/watched/child")
        eventually(lambda: java.ask()["events"][1:] == ["NodeDataChanged /watched", "NodeChildrenChanged /watched"], "the watches fire")
        java.ask("release")
        eventually(lambda: java.ask()["second"], "the latch passes on")
        holder.stop()
        eventually(lambda: waiting.is_acquired, "the lock passes on when its holder's session ends")


def refuses_without_a_proof_and_finishes_from_files(site):
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, DEBIAN, 1, separate_log=True)
        zk, steps = move.zk, dict(move.hook.steps)
        stop = steps["stop-servers"]
        client = move.client()
        client.create("/mine", ephemeral=True)
        session, writer = client.client_id, Writer(client, "/writes")
        move.mirror().terminate()
        site.synod("migrate", "--finish", admin=True, code=2)
        writer.write()

        def refused(says, *words, code=1, **replaced):
            ran = move.finish(*words, code=code, says=says, **replaced)
            equal(move.status()["phase"], "mirroring")
            writer.write(3)
            return ran

        equal(refused("exited with 1", prepare=fail), ["prepare"])
        equal(refused("is running, although", "--assume-stopped", zk.followers()[0].id), [])
        frozen, missed = zk.followers()
        equal(refused(f"could still commit: server {missed.id} ", freeze_followers=lambda _: freeze([frozen]))[3:], UNDONE)
        equal(refused("still running or only frozen", stop_servers=nothing)[4:], UNDONE)
        interrupt = then(freeze, lambda _: move.tool.send_signal(signal.SIGINT))
        equal(refused("interrupted", code=128 + signal.SIGINT, freeze_followers=interrupt)[3:], UNDONE)
        never = threading.Event()
        equal(refused("--hook-timeout 2s", "--hook-timeout", "2s", cut_clients=lambda _: never.wait())[-1], "restore-clients")

        # Synod has every commit, but the freeze hits it too. A short session makes the tool give up early.
        leader = zk.leader()
        writer.pause()
        with connected(leader.address, timeout=4):
            equal(refused("so ZooKeeper was not stopped", freeze_followers=then(freeze, lambda _: move.synod[0].stop()),
                          thaw_followers=then(steps["thaw-followers"], lambda _: move.synod[0].start().wait_ready()))[3:], UNDONE)

        # A client that the cut has missed: its write stays a proposal, or is committed by followers that thaw too early.
        with connected(leader.address, timeout=40) as missed:
            freeze_and_write = then(freeze, lambda _: propose(leader, missed))
            # The writer is noticed before the freeze, unless the machine makes it pause.
            equal(refused("a client still writes", cut_clients=nothing, freeze_followers=freeze_and_write)[-1], "restore-clients")
            equal(refused("has proposed zxid", freeze_followers=freeze_and_write)[3:], UNDONE)
            late = then(steps["thaw-followers"], lambda _: missed.create("/late"))
            refused("after its followers seemed frozen", stop_servers=late)

        # A session of 4 s outlives a longer cut, and the leader is killed where the followers should be frozen.
        brief = connect(move.hosts, timeout=4)
        stack.callback(brief.stop)
        brief.create("/brief", ephemeral=True)

        def outlast_the_session(_):
            for proxy in move.proxies:
                proxy.cut()
            time.sleep(6)
            kept.append("/brief" in four_letters(leader.port, "dump"))
        kept = []
        move.finish(code=1, says="proves nothing", cut_clients=outlast_the_session, freeze_followers=lambda _: leader.stop())
        equal(kept, [True], "the session was kept alive")
        brief.stop()
        writer.write()
        refused(f"add --assume-stopped {leader.id}", code=3)

        # The tool dies after the stop. The last writes are only in the files, and not in those of the first leader.
        def die(servers):
            move.tool.kill()
            move.tool.wait()
            steps["thaw-followers"](servers)
            with connected(zk.leader().address) as direct:
                direct.create("/only-in-files")
                last.append(picture(direct, "/writes"))
            stop(servers)
        last, others = [], [server for server in zk.servers if server is not leader]

        def files(*servers):
            return ["--from-files", *(server.data for server in servers),
                    *(word for server in servers for word in ("--zookeeper-log-dir", server.log_data))]
        move.finish(*files(*others), code=1, says="still running")
        move.finish("--assume-stopped", leader.id, code=-signal.SIGKILL, stop_servers=die)
        eventually(lambda: not any(server.running() for server in zk.servers), "ZooKeeper has stopped", DEADLINE_SECONDS)
        equal(move.status()["phase"], "finishing")
        move.finish(*files(others[0]), code=1, says="at least 2")
        copy = shutil.copytree(others[0].data, os.path.join(site.path, "copy"))
        move.finish(*files(others[0]), copy, "--zookeeper-log-dir", others[0].log_data, code=1, says="two of the directories")
        equal(move.finish(*files(leader, others[0]), code=0), ["admit-clients"])
        writer.write()
        writer.check_nothing_lost()
        now = picture(client, "/writes")
        assert_same({path: znode for path, znode in last[0].items() if path != "/writes"},
                    {path: now[path] for path in last[0] if path != "/writes"})
        check(client.exists("/only-in-files"), "the write that the mirror missed has arrived")
        equal((client.client_id, client.exists("/mine").ephemeralOwner), (session, session[0]))


def guides_an_operator_at_a_terminal(site):
    with contextlib.ExitStack() as stack:
        move = Move(site, stack, DEBIAN, 1)
        client = move.client()
        client.create("/mine", ephemeral=True)
        leader, followers = move.zk.leader(), move.zk.followers()
        missed = connect(leader.address, timeout=40)
        stack.callback(missed.stop)
        terminal, steps, everyone = Terminal(move), move.hook.steps, [leader, *followers]

        # Like a container that the leader deletes at this moment. Its next PING tells the tool.
        def propose_after_the_proof(_):
            propose(leader, missed)
            time.sleep(int(ZOOKEEPER_SETTINGS["tickTime"]) / 1000)

        def lose_synod_for_a_while(_):
            move.synod[0].stop()
            terminal.says("do not stop it")
            move.synod[0].start()
            terminal.says("Synod commits again")

        terminal.asked("Have the commands", everyone)
        terminal.asked("Step 1 of 3", everyone, steps["cut-clients"])
        terminal.asked("Step 2 of 3", followers)
        terminal.asked("That is not done yet; not frozen", followers, freeze)
        terminal.asked("Step 3 of 3", everyone, then(lose_synod_for_a_while, propose_after_the_proof, steps["stop-servers"]))
        terminal.exits(0)
        eventually(lambda: client.connected, "the client has reconnected", DEADLINE_SECONDS)
        equal(client.exists("/mine").ephemeralOwner, client.client_id[0])


if __name__ == "__main__":
    sys.exit(main("cutover", [clients_keep_their_sessions_and_every_acknowledged_write, refuses_without_a_proof_and_finishes_from_files,
                              guides_an_operator_at_a_terminal]))
