"""Brokers under load whose real file system hangs, fails or is not mounted, and a move with Kafka's tools (B23, B24, B25, B29)."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from tests.harness import drivers
from tests.harness.disk_cluster import TOPICS, DiskCluster, wait
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.loop_disk import LoopDisk
from tests.harness.machines import enter_namespace

# The lag limit is beyond every deadline here, so only a broker's report of its disk can take it out of sync.
SETTINGS = {"synod.log.dir.slow.ms": 1500, "synod.log.dir.stall.ms": 1500, "replica.lag.time.max.ms": 600000}
NEVER_SLOW = {"synod.log.dir.slow.ms": 60000, "synod.log.dir.stall.ms": 60000}
ON_THE_DISK = ["a1", "a2", "a3"]
KAFKA_STORAGE_ERROR = 56
RECORDS_PER_SECOND = int(os.environ.get("SYNOD_DISK_RECORDS", "100"))  # of each of six producers


def wait_for_offline_replicas(cluster, topics):
    want = {topic: [1] if topic in topics else [] for topic in TOPICS}
    wait(lambda: {topic: cluster.partition(topic)["offline_replicas"] for topic in TOPICS} == want, f"the offline replicas are {want}")


def check_that_only_the_disk_is_lost(cluster):
    broker = cluster.site.broker(1)
    cluster.wait_until_out_of_sync(1, ON_THE_DISK)
    cluster.wait_for_writes()
    wait(lambda: [state == "online" for state in cluster.states(1)] == [False, True], "only the second directory is online")
    wait(lambda: all(1 in cluster.partition(topic)["isr_nodes"] for topic in ("b1", "b2", "b3")), "the second directory is in sync")
    wait(lambda: broker.page("/ready") and not broker.page("/caught-up"), "the broker is ready, but has not caught up")


def a_hung_disk_costs_only_its_replicas_until_it_answers(site):
    cluster = DiskCluster(site, RECORDS_PER_SECOND)
    with cluster.loop_disk() as disk, cluster.running(SETTINGS, coordinators=1), disk.frozen():
        check_that_only_the_disk_is_lost(cluster)


def a_failed_or_unmounted_disk_is_offline_until_it_is_mounted_again(site):
    cluster = DiskCluster(site, RECORDS_PER_SECOND)
    with cluster.loop_disk() as disk, cluster.running(SETTINGS, coordinators=1):
        with disk.failed():
            check_that_only_the_disk_is_lost(cluster)
            wait_for_offline_replicas(cluster, ON_THE_DISK)
            equal(cluster.ask(1, "DescribeLogDirs")["results"][0]["error_code"], KAFKA_STORAGE_ERROR)
        cluster.wait_until_healthy()
        wait_for_offline_replicas(cluster, [])

        site.broker(1).stop(signal.SIGTERM)
        disk.unmount()
        site.broker(1).start().wait_ready()
        check_that_only_the_disk_is_lost(cluster)
        wait_for_offline_replicas(cluster, ON_THE_DISK)
        equal(list(disk.path.iterdir()), [], "files below the mount point")
        disk.mount()
        wait(lambda: all(cluster.is_in(1, topic, "a") for topic in ON_THE_DISK), "the replicas are back where they were")


def a_sole_replica_keeps_its_records_when_the_page_cache_is_lost(site):
    def produce():
        lines = [str(len(sent) + number) for number in range(200)]
        subprocess.run(["kcat", "-P", "-b", broker.address, "-t", "keyed", "-K:", "-Xacks=all"], text=True, check=True,
                       input="".join(f"{line}:{line}\n" for line in lines), timeout=DEADLINE_SECONDS)
        sent.extend(lines)

    def stored():
        wait(lambda: broker.status().get("partitions", {}).get("led") == 20, "the broker leads all partitions")
        return sorted(site.synod("consume", "keyed", "--from", "beginning", "--until-end").stdout.split(), key=int)

    site.start_ensemble(1)
    sent, disk = [], LoopDisk(Path(site.path, "disk"))
    with contextlib.ExitStack() as stack:
        stack.callback(disk.unmount)
        broker, = site.start_brokers([1], {"log.dirs": disk.path, **NEVER_SLOW})
        stack.callback(broker.stop)
        wait(lambda: "log.dirs" in site.synod("get", "/synod/features", code=None).stdout, "the broker outlives its disk")
        site.synod("topic", "create", "keyed", "-p", 20)
        for fault in ("disk", "power", "control"):
            produce()  # a new segment syncs itself
            produce()
            with disk.failed():
                if fault != "disk":
                    broker.stop(signal.SIGKILL)
            if fault == "control":
                shutil.rmtree(disk.path / "wal")
            if fault != "disk":
                broker.start().wait_ready()
            equal(stored() == sent, fault != "control", f"whether all records survive the round {fault}")


def kafkas_tools_move_a_replica_to_another_directory(site):
    def tool(name, *words):
        done = subprocess.run([*drivers.tools(drivers.JAVA_VERSIONS[-1]), f"org.apache.kafka.tools.{name}"],
                              input="\t".join(["--bootstrap-server", cluster.bootstrap, *words]), capture_output=True, text=True,
                              timeout=2 * DEADLINE_SECONDS, check=False)
        equal(done.returncode, 0, f"exit code of {name} ({done.stdout}{done.stderr})")
        return done.stdout

    cluster, plan = DiskCluster(site, RECORDS_PER_SECOND), Path(site.path, "plan.json")
    target = str(cluster.directory(1, "b"))
    move = {"topic": "a1", "partition": 0, "replicas": TOPICS["a1"], "log_dirs": [target, "any", "any"]}
    plan.write_text(json.dumps({"version": 1, "partitions": [move]}))
    reassign = ("reassign.ReassignPartitionsCommand", "--reassignment-json-file", str(plan))
    with cluster.running(NEVER_SLOW, coordinators=1):
        tool(*reassign, "--execute", "--replica-alter-log-dirs-throttle", "1000000", "--timeout", str(1000 * DEADLINE_SECONDS))
        wait(lambda: cluster.is_in(1, "a1", "b"), "the replica has moved")
        verified = tool(*reassign, "--verify")
        check("a1-0-1 completed successfully" in verified, verified)
        lines = tool("LogDirsCommand", "--describe", "--broker-list", "1", "--topic-list", "a1").splitlines()
        broker, = json.loads(next(line for line in lines if line.startswith("{")))["brokers"]
        equal([directory["logDir"] for directory in broker["logDirs"] if directory["partitions"]], [target])


def a_drain_fills_no_directory(site):
    site.start_ensemble(1)
    site.start_brokers([1])
    site.synod("topic", "create", "uneven", "-p", 7)
    for partition, records in ((0, 30), (2, 30), (4, 30), (6, 50)):
        site.synod("produce", "uneven", "-p", partition, stdin=("x" * 99_999 + "\n") * records)
    with contextlib.ExitStack() as stack:
        paths = [Path(site.path, name) for name in ("a", "b")]
        for path in paths:
            path.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", path], check=True)
            stack.callback(subprocess.run, ["umount", "--lazy", path], check=True)
        target, = site.start_brokers([2], {"log.dirs": ",".join(map(str, paths))})
        stack.callback(target.stop)

        def stalled():
            return site.synod("broker", "drain", 1, "--stall-timeout", "1s", code=1).stderr
        eventually(lambda: "no progress for 1s. uneven/6: no log directory of broker 2 has room" in stalled(), "only one is left",
                   DEADLINE_SECONDS)
        equal(sorted(replica.name for path in paths for replica in path.glob("uneven-*")), [f"uneven-{number}" for number in range(6)])
        for partition in range(6):
            site.synod("produce", "uneven", "-p", partition, "accepted")


if __name__ == "__main__":
    enter_namespace()
    sys.exit(main("disks", [
        a_hung_disk_costs_only_its_replicas_until_it_answers,
        a_failed_or_unmounted_disk_is_offline_until_it_is_mounted_again,
        a_sole_replica_keeps_its_records_when_the_page_cache_is_lost,
        kafkas_tools_move_a_replica_to_another_directory,
        a_drain_fills_no_directory,
    ]))
