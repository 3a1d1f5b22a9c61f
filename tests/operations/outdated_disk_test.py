"""B26: a broker returns with an older copy of one log directory, or of all, and no acknowledged record is lost."""
import itertools
import json
import os
import shutil
import signal
import sys
from pathlib import Path

from tests.harness.drivers import Kcat
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main

BROKERS = (1, 2, 3)
PARTITIONS = (0, 1)
ROUNDS = list(itertools.product(itertools.permutations(BROKERS), (signal.SIGKILL, signal.SIGTERM), ("b", "ab")))
# Every seventh still has both ways of stopping, both kinds of copy, and broker 1 starting first, second and last.
ROUND_STEP = int(os.environ.get("SYNOD_OUTDATED_STEP", "1"))


def wait(condition, what):
    eventually(condition, what, DEADLINE_SECONDS)


class Cluster:
    """Broker 1 has the log directories a and b, with one partition of `orders` in each."""

    def __init__(self, site):
        self.site, self.acknowledged = site, []
        self.home = Path(site.broker(1).data)
        servers = site.start_ensemble(1)
        site.broker(1).configure(servers, {"log.dirs": f"{self.home}/a,{self.home}/b"}).start().wait_ready()
        site.start_brokers([2, 3])
        wait(lambda: "log.comparison" in site.synod("get", "/synod/features", code=None).stdout, "the feature is enabled")
        wait(lambda: all(len(site.broker(n).status().get("brokers", [])) == 3 for n in BROKERS), "the brokers know each other")
        site.synod("topic", "create", "orders", "-p", len(PARTITIONS), "-r", 3)
        wait(lambda: all(list(self.home.glob(f"{letter}/orders-*")) for letter in "ab"), "both directories have a replica")
        self.wait_in_sync(BROKERS)

    def states(self):
        return [json.loads(self.site.synod("get", f"/brokers/topics/orders/partitions/{index}/state").stdout) for index in PARTITIONS]

    def leaders(self):
        return {state["leader"] for state in self.states()}

    def waits(self):
        return {(wait["broker"], wait["reason"])
                for wait in map(json.loads, self.site.synod("--json", "topic", "recover").stdout.splitlines())}

    def wait_in_sync(self, brokers):
        wait(lambda: all(self.site.broker(n).page("/caught-up") for n in brokers) and
             all(state["leader"] in brokers and sorted(state["isr"]) == sorted(brokers) for state in self.states()),
             f"brokers {brokers} are in sync")

    def produce(self):
        values = [f"record-{len(self.acknowledged) + n}" for n in range(20)]
        self.site.synod("produce", "orders", "-K", ":", stdin="".join(f"{n}:{value}\n" for n, value in enumerate(values)))
        self.acknowledged += values

    def verify(self):
        def stored():
            running = ",".join(broker.address for broker in self.site.brokers.values() if broker.running())
            return sorted(value for values in Kcat(running).values("orders", len(PARTITIONS)) for value in values)
        # A new leader's high watermark rises when its followers have fetched.
        wait(lambda: len(stored()) >= len(self.acknowledged), "all acknowledged records are read")
        equal(stored(), sorted(self.acknowledged), "records")

    def stop_all(self, how):
        """Broker 1 is last, so a clean stop leaves it alone in sync."""
        if how == signal.SIGTERM:
            for number in (3, 2):
                self.site.broker(number).stop(how)
            wait(lambda: all(state["isr"] == [1] for state in self.states()), "only broker 1 is in sync")
        else:  # at once, so that none sees another go
            for broker in self.site.brokers.values():
                broker.process.send_signal(how)
        for broker in self.site.brokers.values():
            broker.stop(how)
        wait(lambda: not self.site.synod("ls", "/brokers/ids").stdout.split(), "no broker is registered")

    def outdate(self, letters, how):
        """Copies these directories after a clean stop, writes more, stops all brokers, and restores the copies."""
        self.produce()
        self.site.broker(1).stop(signal.SIGTERM)
        for letter in letters:
            shutil.copytree(self.home / letter, self.home / f"{letter}.old")
        self.start(1)
        self.wait_in_sync(BROKERS)
        self.produce()
        self.stop_all(how)
        for letter in letters:
            shutil.rmtree(self.home / letter)
            (self.home / f"{letter}.old").rename(self.home / letter)

    def start(self, number):
        self.site.broker(number).start().wait_ready()


def no_record_is_lost_in_any_order_of_starting(site):
    cluster = Cluster(site)
    for order, how, letters in ROUNDS[::ROUND_STEP]:
        print(f"    {how.name}, directories {letters} are outdated, brokers start in the order {order}", flush=True)
        cluster.outdate(letters, how)
        for number in order:
            cluster.start(number)
            if site.broker(1).running():
                wait(lambda: cluster.leaders() <= {n for n in BROKERS if site.broker(n).running()} or
                     any(reason == "is offline" for _, reason in cluster.waits()), "the controller has decided")
        cluster.wait_in_sync(BROKERS)
        cluster.verify()


def two_logs_suffice_and_the_operator_can_settle_for_one(site):
    cluster = Cluster(site)
    cluster.outdate("ab", signal.SIGKILL)
    cluster.start(1)
    wait(lambda: cluster.waits() == {(2, "is offline"), (3, "is offline")}, "the partitions wait")
    equal(cluster.leaders(), {-1}, "leaders")
    health = site.synod("health", code=None).stdout
    check("orders-0 waits for broker 2, which is offline" in health and "--without 2" in health, health)
    cluster.start(2)
    cluster.wait_in_sync((1, 2))
    cluster.verify()

    cluster.stop_all(signal.SIGKILL)
    cluster.start(1)
    wait(lambda: cluster.waits() == {(2, "is offline")}, "the partitions wait for the other member")
    site.synod("topic", "recover", "--without", 2)
    cluster.wait_in_sync((1,))
    wait(lambda: not site.synod("ls", "/synod/recovery").stdout.split(), "the decision is forgotten")

    # Now its log reaches the position at which it was left alone, so it needs nobody.
    site.broker(1).stop()
    epochs = [state["leader_epoch"] for state in cluster.states()]
    cluster.start(1)
    wait(lambda: all(state["leader"] == 1 and state["leader_epoch"] > epoch for state, epoch in zip(cluster.states(), epochs, strict=True)),
         "broker 1 leads again")
    cluster.start(3)
    cluster.wait_in_sync((1, 3))
    cluster.verify()


if __name__ == "__main__":
    sys.exit(main("outdated_disk", [no_record_is_lost_in_any_order_of_starting, two_logs_suffice_and_the_operator_can_settle_for_one]))
