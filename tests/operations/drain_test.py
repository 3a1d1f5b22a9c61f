"""`synod broker drain`, `maintenance` and `disks`, and `synod topic rebalance`, against real brokers, while kafka-python produces."""
import collections
import contextlib
import functools
import glob
import itertools
import json
import os
import signal
import subprocess
import sys
import threading

from kafka import KafkaProducer
from kafka.errors import KafkaError
from kazoo.client import KazooClient

from tests import BIN
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run

RATE = "leader.replication.throttled.rate"
LEADERS = "leader.replication.throttled.replicas"
FOLLOWERS = "follower.replication.throttled.replicas"
# At one byte per second, a replica of more than one fetch never catches up.
CRAWL = ("--throttle", 1)


class Cluster:
    """Brokers with the topic `orders`, and a producer that writes to it until verify()."""

    def __init__(self, site, brokers, partitions):
        self.site, self.partitions, self.acknowledged, self.stopping = site, partitions, {}, threading.Event()
        site.start_ensemble(1)
        for number, rack in brokers.items():
            self.add_broker(number, rack)
        self.zk = KazooClient(site.connect_string())
        self.zk.start(DEADLINE_SECONDS)
        site.synod("topic", "create", "orders", "-p", partitions, "-r", 2)
        self.producer = KafkaProducer(bootstrap_servers=[broker.address for broker in site.brokers.values()], acks="all", retries=100,
                                      max_in_flight_requests_per_connection=1, api_version=(2, 1, 0), retry_backoff_ms=50)
        for partition in range(partitions):
            for _ in range(4):
                self.producer.send("orders", b"x" * 400_000, partition=partition).get(DEADLINE_SECONDS)
        self.thread = threading.Thread(target=self.produce, daemon=True)
        self.thread.start()

    def add_broker(self, number, rack=None):
        self.site.start_brokers([number], {"broker.rack": rack, "zookeeper.session.timeout.ms": 6000})

    def produce(self):
        number = 0
        while not self.stopping.wait(0.02):
            number += 1
            with contextlib.suppress(KafkaError, AssertionError):  # the latter: the producer was closed
                sent = self.producer.send("orders", str(number).encode(), partition=number % self.partitions).get(DEADLINE_SECONDS)
                self.acknowledged[sent.partition, sent.offset] = str(number)

    def close(self):
        self.stopping.set()
        self.producer.close(0)
        self.thread.join()
        self.zk.stop()

    def verify(self):
        before = len(self.acknowledged)
        eventually(lambda: len(self.acknowledged) > before + self.partitions, "the producer is still served", DEADLINE_SECONDS)
        self.close()
        brokers = ",".join(broker.address for broker in self.site.brokers.values() if broker.running())
        lines = subprocess.run(["kcat", "-b", brokers, "-C", "-t", "orders", "-e", "-q", "-f", "%p %o %s\n"], capture_output=True,
                               text=True, timeout=DEADLINE_SECONDS, check=True).stdout.splitlines()
        stored = {(int(partition), int(offset)): value for partition, offset, value in map(str.split, lines)}
        equal([place for place, value in self.acknowledged.items() if stored.get(place) != value], [], "lost records")
        equal(sum(len(value) == 400_000 for value in stored.values()), 4 * self.partitions, "records from before the moves")

    def znode(self, path):
        return json.loads(self.zk.get(path)[0])

    def topic(self, name="orders"):
        return self.znode(f"/brokers/topics/{name}")

    def throttles(self):
        """All throttle settings, by entity and key."""
        return {(name, key): value for kind in ("topics", "brokers") if self.zk.exists(f"/config/{kind}")
                for name in self.zk.get_children(f"/config/{kind}")
                for key, value in self.znode(f"/config/{kind}/{name}")["config"].items() if "throttled" in key}

    def set_config(self, entity, config):
        self.zk.ensure_path(f"/config/{entity}")
        self.zk.set(f"/config/{entity}", json.dumps({"version": 1, "config": config}).encode())

    @contextlib.contextmanager
    def moving(self, *words):
        """Runs the command in the background, and yields once it has started a move."""
        command = [os.path.join(BIN, "synod"), "--servers", self.site.connect_string(), *map(str, words)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            try:
                eventually(lambda: self.topic()["adding_replicas"], "a move starts", DEADLINE_SECONDS)
                yield process
            finally:
                process.kill()

    def events(self, *words):
        return [json.loads(line) for line in self.site.synod("--json", *words).stdout.splitlines()]


def with_cluster(brokers, partitions):
    """`brokers` maps ids to racks. A failed test must not leave its producer writing to the next one's ports."""
    def decorate(test):
        @functools.wraps(test)
        def run(site):
            with contextlib.closing(Cluster(site, brokers, partitions)) as cluster:
                test(site, cluster)
                cluster.verify()
        return run
    return decorate


@with_cluster(dict.fromkeys([1, 2, 3]), 6)
def drain_is_throttled_and_resumes_after_an_interrupt(site, cluster):
    cluster.set_config("topics/orders", {LEADERS: "5:9"})
    cluster.set_config("brokers/1", {RATE: "900000000"})
    own, before = cluster.throttles(), cluster.topic()

    check("no broker 7" in site.synod("broker", "drain", 7, code=1).stderr, "an unknown broker is refused")
    check("replication factor 2" in site.synod("broker", "drain", 1, 2, code=1).stderr, "too few brokers are refused")
    check("not a rate" in site.synod("broker", "drain", 1, "--throttle", "fast", code=2).stderr, "a bad rate is refused")
    *planned, total = cluster.events("broker", "drain", 1, "--dry-run")
    equal([move["partition"] for move in planned], [int(p) for p, replicas in sorted(before["partitions"].items()) if 1 in replicas])
    check(all(1_600_000 < move["bytes"] < 2_000_000 for move in planned), f"sizes of {planned}")
    equal((total["partitions"], cluster.topic(), cluster.throttles()), (4, before, own), "after the dry run")

    with cluster.moving("broker", "drain", 1, *CRAWL, "--max-moves", 2) as drain:
        second = site.synod("--session-timeout", "1s", "topic", "rebalance", code=1)
        check("`synod broker drain 1` is still running" in second.stderr, second.stderr)
        drain.send_signal(signal.SIGINT)
        equal(drain.wait(DEADLINE_SECONDS), 130, "exit code")
    adding, during = cluster.topic()["adding_replicas"], cluster.throttles()
    equal(len(adding), 2, "partitions that are still moving")
    equal(set(during["orders", FOLLOWERS].split(",")), {f"{partition}:{new}" for partition, (new,) in adding.items()})
    equal(during["1", RATE], "1")

    with cluster.moving("broker", "drain", 1, *CRAWL, "--max-moves", 2) as drain:
        check("Partitions to reassign: 4" in drain.stdout.readline(), "the second run takes over")
        site.synod("topic", "create", "late", "-p", 3, "-r", 2)
        check(any(1 in replicas for replicas in cluster.topic("late")["partitions"].values()), "the new topic uses broker 1")
        # The operator takes the running moves off the throttle, and those that start later as well.
        def lift_throttle():
            for name, key in cluster.throttles():
                if key == FOLLOWERS:
                    cluster.set_config(f"topics/{name}", {LEADERS: "5:9"} if name == "orders" else {})
            return drain.poll() is not None
        eventually(lift_throttle, "the drain ends", DEADLINE_SECONDS)
        output = drain.stdout.read()
        equal(drain.returncode, 0, drain.stderr.read())

    check(not any(1 in replicas for replicas in cluster.topic("late")["partitions"].values()), "the new topic is drained too")
    check("can be stopped" in output and "the controller role" in output, output)
    for partition, replicas in cluster.topic()["partitions"].items():
        check(len(replicas) == 2 and set(before["partitions"][partition]) - set(replicas) <= {1} and 1 not in replicas,
              f"replicas {replicas}")
    equal(cluster.throttles(), own, "only the operator's throttles remain")
    equal([name for name in cluster.zk.get_children("/synod") if "reassignment" in name], [])
    site.broker(1).stop(signal.SIGTERM)


@with_cluster(dict.fromkeys([1, 2]), 6)
def rebalance_stalls_is_cancelled_and_fills_a_new_broker(site, cluster):
    cluster.add_broker(3)
    before = cluster.topic()["partitions"]
    stalled = site.synod("topic", "rebalance", *CRAWL, "--stall-timeout", "2s", code=1).stderr
    check("broker 3 is" in stalled and "is not catching up" in stalled, stalled)
    moving = sorted(map(int, cluster.topic()["adding_replicas"]))
    site.synod("topic", "rebalance", "--cancel")
    equal([partition for partition, _ in cluster.topic()["unassigned_epochs"]], moving, "the partitions that need a new leader epoch")
    equal({p: set(replicas) for p, replicas in cluster.topic()["partitions"].items()}, {p: set(replicas) for p, replicas in before.items()})
    equal(cluster.throttles(), {})

    done = cluster.events("topic", "rebalance", "orders")[-1]
    check(done["event"] == "done" and 4 * 1_600_000 < done["bytes_done"] < 5 * 1_600_000, f"four replicas were copied: {done}")
    equal(collections.Counter(itertools.chain(*cluster.topic()["partitions"].values())), {1: 4, 2: 4, 3: 4}, "replicas")
    leaders = [cluster.znode(f"/brokers/topics/orders/partitions/{partition}/state")["leader"] for partition in range(6)]
    equal(collections.Counter(leaders), {1: 2, 2: 2, 3: 2}, "leaders")
    equal((cluster.events("topic", "rebalance")[0]["partitions"], cluster.throttles()), (0, {}))


@with_cluster({1: "a", 2: "b"}, 2)
def dead_broker_is_drained_within_its_rack(site, cluster):
    cluster.add_broker(3, "a")
    cluster.add_broker(4, "b")
    cluster.add_broker(5, "b")
    # The move's destination dies too, and so does the command.
    with cluster.moving("--session-timeout", "4s", "broker", "drain", 2, *CRAWL):
        equal(sorted(cluster.topic()["adding_replicas"].values()), [[4], [5]], "destinations")
    site.broker(4).stop()
    site.broker(2).stop()
    eventually(lambda: sorted(cluster.zk.get_children("/brokers/ids")) == ["1", "3", "5"], "the sessions expire", DEADLINE_SECONDS)
    check("is down" in site.synod("topic", "rebalance", code=1).stderr, "a rebalance refuses")
    stalled = site.synod("broker", "drain", 2, "--stall-timeout", "1s", code=1).stderr
    check("broker 4 is down; start it, or drain it too" in stalled, stalled)

    drained = [(event["broker"], event["running"]) for event in cluster.events("broker", "drain", 2, 4) if event["event"] == "drained"]
    equal(drained, [(2, False), (4, False)])
    equal([sorted(replicas) for replicas in cluster.topic()["partitions"].values()], [[1, 5], [1, 5]])
    equal(cluster.throttles(), {})

    site.synod("topic", "create", "single", "-p", 3, "-r", 1)
    site.broker(3).stop(signal.SIGTERM)
    stalled = site.synod("broker", "drain", 3, "--stall-timeout", "1s", code=1).stderr
    check("no leader to copy from; start one of its in-sync brokers (3)" in stalled, stalled)


@with_cluster({1: None, 2: None}, 1)
def drain_waits_for_the_only_copy_but_not_for_a_stopped_replica_that_stays(site, cluster):
    site.synod("topic", "create", "single", "-p", 1, "-r", 1)
    site.synod("produce", "single", "record")
    single = cluster.topic("single")
    holder = single["partitions"]["0"][0]
    other = 3 - holder
    cluster.add_broker(3)
    site.broker(other).stop(signal.SIGTERM)
    # What an older release leaves when it cancels a move whose original replica is down.
    cluster.zk.set("/brokers/topics/single", json.dumps({**single, "partitions": {"0": [other]}}).encode())
    cluster.set_config("topics/orders", {"min.insync.replicas": "2"})
    stalled = site.synod("broker", "drain", holder, "--stall-timeout", "5s", code=1).stderr
    check("orders/0: the move waits until min.insync.replicas" in stalled and f"those that are not ({other})" in stalled, stalled)
    cluster.set_config("topics/orders", {})
    stalled = site.synod("broker", "drain", holder, "--stall-timeout", "5s", code=1).stderr
    check(f"single/0: broker {holder} is no longer assigned, but may have the only copy" in stalled, stalled)
    equal(sorted(cluster.topic()["partitions"]["0"]), [other, 3], "the replicas of orders")

    site.broker(other).start().wait_ready()
    check("can be stopped" in site.synod("broker", "drain", holder).stdout, "the broker is released")
    eventually(lambda: not glob.glob(f"{site.broker(holder).data}/[os]*-0"), "its replicas are erased",
               DEADLINE_SECONDS)
    check(glob.glob(f"{site.broker(other).data}/single-0"), "the assigned broker has the replica")


def drain_does_not_release_a_broker_whose_records_a_backup_lacks(site):
    server = site.start_ensemble(1)[0]
    site.start_brokers([1])
    site.synod("topic", "create", "orders", "-p", 1, "-r", 1)
    site.start_brokers([2])
    backup = os.path.join(site.path, "ensemble.backup")
    site.synod("backup", backup, admin=True)
    site.synod("topic", "create", "newer", "-p", 2, "-r", 1)
    for partition in "01":
        subprocess.run(["kcat", "-b", site.broker(2).address, "-P", "-t", "newer", "-p", partition], input=b"record\n",
                       timeout=DEADLINE_SECONDS, check=True)
    for broker in site.brokers.values():
        broker.stop()
    server.lose_disk()
    run("synod-coordinator", "--restore", backup, "--fence-wait", 0, server.config)
    server.start().wait_ready()

    site.broker(2).start().wait_ready()
    eventually(lambda: "orders" in site.synod("topic", "recover").stdout, "the recovery waits for broker 1", DEADLINE_SECONDS)
    refused = site.synod("broker", "drain", 2, code=1).stderr
    check("orders is being recovered" in refused, refused)

    eventually(lambda: "newer" in site.synod("topic", "quarantine").stdout, "the newer topic is in quarantine", DEADLINE_SECONDS)
    site.broker(1).start().wait_ready()
    eventually(lambda: "in quarantine" in site.synod("broker", "drain", 2, code=1).stderr, "the drain refuses", DEADLINE_SECONDS)
    site.synod("topic", "purge", "newer", "-f")
    eventually(lambda: "can be stopped" in site.synod("broker", "drain", 2, code=None).stdout, "broker 2 is released", DEADLINE_SECONDS)


@with_cluster(dict.fromkeys([1, 2]), 2)
def maintenance_moves_leadership_and_says_whether_a_stop_is_safe(site, cluster):
    def maintenance(*words, code=0):
        return json.loads(site.synod("--json", "broker", "maintenance", *words, code=code).stdout)

    def reasons(*words):
        return {risk["reason"] for risk in maintenance(*words, code=1)["at_risk"]}

    check("no broker 7" in site.synod("broker", "maintenance", 7, code=1).stderr, "an unknown broker is refused")
    equal((maintenance(1, "--check")["leads"], cluster.zk.exists("/synod/maintenance/1")), (1, None), "after --check")
    equal(maintenance(1)["leads"], 0)
    equal(reasons(2, "--check"), {"broker 1 is in maintenance"})
    equal(cluster.events("topic", "rebalance")[-1]["event"], "done", "a rebalance does not wait for broker 1 to lead")

    first = site.broker(1)
    first.stop(signal.SIGTERM)
    first.lose_disk()
    site.start_brokers([1], {"min.insync.replicas": 2})
    eventually(lambda: first.page("/caught-up"), "the wiped broker catches up", DEADLINE_SECONDS)
    equal((first.status()["maintenance"], maintenance(1, "--end")["leads"]), (True, 1))
    equal(reasons(2, "--check"), {"the replication factor is 2"}, "broker 1's file asks for both replicas")


def a_directory_is_emptied_and_bytes_are_rebalanced(site):
    def disks(number):
        return [json.loads(line) for line in site.synod("--json", "broker", "disks", number).stdout.splitlines()]

    site.start_ensemble(1)
    old, new = (os.path.join(site.path, name) for name in ("old", "new"))
    broker, = site.start_brokers([1], {"log.dirs": f"{old},{new}"})
    eventually(lambda: "log.dirs" in site.synod("get", "/synod/features", code=None).stdout, "the feature is enabled", DEADLINE_SECONDS)
    sizes = {"large": 300_000, "a": 100_000, "b": 100_000, "c": 100_000}
    for name, size in sizes.items():
        site.synod("topic", "create", name)
        site.synod("produce", name, stdin="x" * size)
    check("no log directory" in site.synod("broker", "disks", 1, "--empty", site.path, code=1).stderr, "an unknown path is refused")
    for source, target in ((new, old), (old, new)):
        site.synod("broker", "disks", 1, "--empty", source, "--throttle", "10M")
        equal({disk["path"]: disk["replicas"] for disk in disks(1)}, {source: 0, target: 4})
    check(str(10 << 20) in site.synod("get", "/config/brokers/1").stdout, "the throttle is set")
    site.synod("broker", "disks", 1, "--throttle", 0)
    check(str(10 << 20) not in site.synod("get", "/config/brokers/1", code=None).stdout, "the throttle is removed")

    site.start_brokers([2])
    site.synod("topic", "rebalance", "--by", "bytes")
    equal([(disk["replicas"], disk["size_bytes"] // 100_000) for disk in disks(2)], [(1, 3)])
    equal({name: len(site.synod("consume", name, "--until-end").stdout.strip()) for name in sizes}, sizes)

    check("offline" in site.synod("broker", "maintenance", 1, code=1).stdout, "the only replicas are at risk")
    site.synod("broker", "drain", 1)
    broker.stop(signal.SIGTERM)
    eventually(lambda: "is down" in site.synod("broker", "drain", 1).stdout, "the broker has left", DEADLINE_SECONDS)
    site.synod("get", "/synod/maintenance/1", code=1)


def a_plan_warns_of_a_target_with_an_offline_directory(site):
    site.start_ensemble(1)
    site.start_brokers([1])
    site.synod("topic", "create", "t", "--partitions", 2)
    kept, lost = (os.path.join(site.path, name) for name in ("kept", "lost"))
    target, = site.start_brokers([2], {"log.dirs": f"{kept},{lost}"})
    check("offline" not in site.synod("topic", "rebalance", "--dry-run").stderr, "a healthy target gets no warning")
    target.stop(signal.SIGTERM)
    os.rename(lost, f"{lost}.unmounted")
    target.start().wait_ready()
    for command in (("topic", "rebalance"), ("broker", "drain", 1)):
        check("broker 2 has an offline log directory" in site.synod(*command, "--dry-run").stderr, f"{command} warns")


def long_waits_show_progress_and_end_when_their_topic_is_deleted(site):
    site.start_ensemble(1)
    directories = [os.path.join(site.path, name) for name in ("a", "b")]
    site.start_brokers([1], {"log.dirs": ",".join(directories), "synod.scrub.max.bytes.per.second": 1024})
    eventually(lambda: "log.dirs" in site.synod("get", "/synod/features", code=None).stdout, "the feature is enabled", DEADLINE_SECONDS)
    site.synod("topic", "create", "t", "-p", 1)
    site.synod("produce", "t", stdin=("x" * 400_000 + "\n") * 30)
    used, = (path for path in directories if os.path.isdir(f"{path}/t-0"))
    site.start_brokers([2])
    with contextlib.ExitStack() as stack:
        def start(*words):
            arguments = [os.path.join(BIN, "synod"), "--servers", site.connect_string(), *map(str, words)]
            command = stack.enter_context(subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            stack.callback(command.kill)
            return command

        verify, empty = start("topic", "verify", "t"), start("broker", "disks", 1, "--empty", used, *CRAWL)
        alter = start("topic", "alter", "t", "--replication-factor", 2, *CRAWL)
        paused = start("topic", "verify", "t")
        for command, words in (verify, "MB are still to be"), (paused, "MB are still to be"), (empty, f"replicas left in {used}: 1"):
            check(words in (line := command.stderr.readline()), line)
        check("Partitions to reassign: 1" in (line := alter.stdout.readline()), line)
        empty.send_signal(signal.SIGINT)
        equal(empty.wait(DEADLINE_SECONDS), 130)
        paused.send_signal(signal.SIGSTOP)
        site.synod("topic", "delete", "t")
        for command, words in (verify, "topic t does not exist"), (alter, "topic t was deleted"):
            equal(command.wait(DEADLINE_SECONDS), 1)
            check(words in (text := command.stderr.read()), text)
        site.synod("topic", "create", "t", "-p", 1)
        paused.send_signal(signal.SIGCONT)
        equal(paused.wait(DEADLINE_SECONDS), 1)
        check("deleted and created again" in (text := paused.stderr.read()), text)

        site.synod("produce", "t", stdin=("x" * 400_000 + "\n") * 30)
        alter = start("topic", "alter", "t", "--replication-factor", 2, *CRAWL)
        check("Partitions to reassign: 1" in (line := alter.stdout.readline()), line)
        alter.send_signal(signal.SIGSTOP)
        site.synod("topic", "delete", "t")
        site.synod("topic", "create", "t", "-p", 1, "--replication-factor", 1)
        alter.send_signal(signal.SIGCONT)
        equal(alter.wait(DEADLINE_SECONDS), 1)
        check("topic t was deleted" in (text := alter.stderr.read()), text)
        equal(len(json.loads(site.synod("get", "/brokers/topics/t").stdout)["partitions"]["0"]), 1, "the new topic's replicas")


if __name__ == "__main__":
    sys.exit(main("drain", [drain_is_throttled_and_resumes_after_an_interrupt, rebalance_stalls_is_cancelled_and_fills_a_new_broker,
                            dead_broker_is_drained_within_its_rack, drain_waits_for_the_only_copy_but_not_for_a_stopped_replica_that_stays,
                            drain_does_not_release_a_broker_whose_records_a_backup_lacks,
                            maintenance_moves_leadership_and_says_whether_a_stop_is_safe,
                            a_directory_is_emptied_and_bytes_are_rebalanced, a_plan_warns_of_a_target_with_an_offline_directory,
                            long_waits_show_progress_and_end_when_their_topic_is_deleted]))
