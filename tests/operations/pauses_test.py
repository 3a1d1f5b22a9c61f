"""A live broker on a starved host is not taken for dead, and a dead one is still noticed at once (S8)."""
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.proxy import Proxy
from tests.harness.transactional import Producer

PAUSES = int(os.environ.get("SYNOD_PAUSES", "24"))
PAUSE_SECONDS, PERIOD_SECONDS = 3, 5


def pause(first, second, lag):
    """One period. With a lag, `second` notices the silence of `first`, and is still paused when `first` goes on."""
    for how, seconds in ((signal.SIGSTOP, PAUSE_SECONDS), (signal.SIGCONT, PERIOD_SECONDS - PAUSE_SECONDS)):
        first.process.send_signal(how)
        time.sleep(lag)
        second.process.send_signal(how)
        time.sleep(seconds - lag)


def expired_after(server, grace_ms):
    eventually(lambda: f"(grace period {grace_ms} ms" in server.log(), f"a session expires after {grace_ms} ms", DEADLINE_SECONDS)


def a_paused_broker_keeps_its_session_and_commits_transactions(site):
    [server] = site.start_ensemble(1)
    [broker] = site.start_brokers([1])
    site.synod("topic", "create", "orders", "--partitions", 1)
    commits, finished = [], threading.Event()

    def transact(producer):
        while not finished.wait(0.2):
            producer.begin("orders", ["a"]).commit()
            commits.append(True)

    with Producer(broker.address, "paused") as producer, ThreadPoolExecutor(1) as pool:
        work, periods = pool.submit(transact, producer), 0
        try:
            # A loaded machine may need more periods for as many commits.
            while (periods < PAUSES or len(commits) < PAUSES) and periods < 5 * PAUSES and not work.done():
                pause(*((server, broker, 0.6), (server, broker, 0), (broker, server, 0.6))[periods % 3])
                periods += 1
            committed = len(commits)
        finally:
            finished.set()
        work.result()
    print(f"{committed} transactions in {periods} periods")
    check(committed >= PAUSES, f"only {committed} transactions were committed in {periods} periods")
    equal(broker.log().count("registered as broker"), 1, "registrations")
    check("expiring session" not in server.log(), "a session expired")
    broker.stop()
    expired_after(server, 200)


def a_broker_that_keeps_coming_back_gets_a_longer_grace(site):
    [server] = site.start_ensemble(1)
    proxy = Proxy(site.base_port + 1500, server.port)
    broker = site.broker(1).configure([proxy]).start().wait_ready()
    for lives, grace_ms in enumerate((200, 1000), 1):
        proxy.cut()
        expired_after(server, grace_ms)
        proxy.redirect(server.port)
        broker.wait_until(lambda lives=lives: broker.log().count("registered as broker") > lives, "registers again")
    proxy.close()


if __name__ == "__main__":
    sys.exit(main("pauses", [a_paused_broker_keeps_its_session_and_commits_transactions,
                             a_broker_that_keeps_coming_back_gets_a_longer_grace]))
