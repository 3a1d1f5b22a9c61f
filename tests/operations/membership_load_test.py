"""Grows an ensemble from 1 to 3 to 5 servers and shrinks it to 3 without its leader, under compare-and-set load (M1, M2, M4).

It checks that no write is lost and no session expires. It is also the benchmark of the write gap, which it prints and never judges.
"""
import contextlib
import itertools
import signal
import sys
import threading
import time

from kazoo.exceptions import ConnectionLoss

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.membership import add, change, expect_states, leader, session, start_new, voters

WRITES_PER_STEP = 100
# Between two writes of one client, so that the clients leave the processor to the servers.
PACE_SECONDS = 0.002
# kazoo's default waits 100 ms and more before it connects again.
RECONNECT = {"max_tries": -1, "delay": 0.005, "backoff": 1, "max_jitter": 0}


class Writer(threading.Thread):
    """Counts up its own znode by compare-and-set, so any lost or doubled write shows as a wrong version."""

    def __init__(self, client, path):
        super().__init__(daemon=True)
        self.client, self.path, self.session = client, path, client.client_id
        self.count, self.acknowledged_at, self.failure, self.stopping = 0, [], None, threading.Event()
        client.create(path, b"0")
        client.create(path + "/alive", ephemeral=True)

    def run(self):
        try:
            while not self.stopping.wait(PACE_SECONDS):
                try:
                    self.client.set(self.path, str(self.count + 1).encode(), version=self.count)
                    self.count += 1
                    self.acknowledged_at.append(time.monotonic())
                except ConnectionLoss:
                    version = self._read_after_connection_loss()
                    check(version in (self.count, self.count + 1), f"{self.path} has version {version} after {self.count} writes")
                    self.count = version
        except Exception as error:  # reported by the main thread
            self.failure = error

    def _read_after_connection_loss(self):
        while True:
            with contextlib.suppress(ConnectionLoss):
                self.client.sync(self.path)
                return self.client.exists(self.path).version

    def await_writes(self):
        goal = self.count + WRITES_PER_STEP
        eventually(lambda: self.failure or self.count >= goal, f"writes to {self.path}", DEADLINE_SECONDS)
        if self.failure:
            raise self.failure

    def stop(self):
        self.stopping.set()
        self.join(DEADLINE_SECONDS)


def longest_gap_ms(times, begin, end):
    return 1000 * max(after - before for before, after in itertools.pairwise(sorted(times)) if after >= begin and before <= end)


def one_to_three_to_five_to_three(site):
    everyone = [site.coordinator(number) for number in range(1, 6)]
    writers, steps = [], []
    with contextlib.ExitStack() as cleanup:
        def start_writer(first):
            servers = [first, *(server for server in everyone if server is not first)]
            client = cleanup.enter_context(session(servers, randomize_hosts=False, connection_retry=RECONNECT))
            writers.append(Writer(client, f"/counter-{len(writers)}"))
            writers[-1].start()
            cleanup.callback(writers[-1].stop)
            writers[-1].await_writes()

        @contextlib.contextmanager
        def step(name):
            begin = time.monotonic()
            yield
            for writer in writers:
                writer.await_writes()
            steps.append((name, begin, time.monotonic(), list(writers)))

        start_writer(site.start_ensemble(1)[0])
        with step("1 to 3"):
            add(site, start_new(site, [2, 3], everyone[:1]))
        start_writer(everyone[1].wait_ready())
        with step("3 to 5"):
            add(site, start_new(site, [4, 5], everyone[:3]))
        start_writer(everyone[4].wait_ready())
        old_leader = leader(everyone)
        removed = [old_leader, next(server for server in everyone if server is not old_leader)]
        with step("5 to 3"):
            change(site, "remove", *(server.id for server in removed))
        with step("stopping the removed servers"):
            for server in removed:
                server.stop(signal.SIGTERM)

        for writer in writers:
            writer.stop()
            equal((writer.failure, writer.client.client_id), (None, writer.session), f"failure and session of {writer.path}")
        remaining = [server for server in everyone if server not in removed]
        expect_states(site, voters(*(server.id for server in remaining)))
        for server in remaining:
            with session([server]) as reader:
                reader.sync("/")
                for writer in writers:
                    data, stat = reader.get(writer.path)
                    equal((int(data), stat.version), (writer.count, writer.count), f"{writer.path} on {server.name}")
                    equal(reader.exists(writer.path + "/alive").ephemeralOwner, writer.session[0])

    print(f"     {sum(writer.count for writer in writers)} writes; longest write gap:")
    for name, begin, end, active in steps:
        ensemble = longest_gap_ms([at for writer in active for at in writer.acknowledged_at], begin, end)
        client = max(longest_gap_ms(writer.acknowledged_at, begin, end) for writer in active)
        print(f"     {name}: {ensemble:.0f} ms for the ensemble, {client:.0f} ms for a single client")


if __name__ == "__main__":
    sys.exit(main("membership-load", [one_to_three_to_five_to_three]))
