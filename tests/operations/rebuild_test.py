"""Backups in a real S3 server, and the runbook of docs/topic_backup.md that rebuilds a cluster from them."""
import json
import re
import shlex
import shutil
import signal
import struct
import sys
import time

from tests import BUILD
from tests.harness import drivers, runbook
from tests.harness.garage import SECRET, Garage
from tests.harness.hosts import check, equal, main
from tests.harness.kafka_load import Load, librdkafka
from tests.harness.kafka_sites import Cluster, wait
from tests.harness.runbook import Fleet
from tests.harness.servers import Process

STORE = "s3://backups/prod --store-config /etc/synod/store.properties"
TOPICS = {"orders": 3, "table": 1, "payments": 2}
HOSTS = (1, 2, 3)


class Site(Cluster):
    def __init__(self, site, hosts=HOSTS):
        self.fleet, self.garage, self._site = Fleet(site), Garage(f"{site.path}/garage"), site
        site.coordinators["garage"] = self.garage
        for number in HOSTS:
            (self.fleet[number].etc / "store.properties").write_text(self.garage.settings())
            with (self.fleet[number].etc / "server.properties").open("a") as file:
                file.write(f"default.replication.factor={len(hosts)}\nlog.cleaner.backoff.ms=200\nsuper.users=User:ANONYMOUS\n"
                           "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nzookeeper.session.timeout.ms=4000\n"
                           "transaction.abort.timed.out.transaction.cleanup.interval.ms=500\n")
        self.fleet.follow("Form an ensemble")
        self.fleet.follow("Add brokers", hosts={f"host{number}": [] for number in HOSTS if number not in hosts})
        wait(lambda: "topic.undelete" in self.synod("get", "/synod/features", code=None), "the features are enabled")

    def bootstrap(self):
        return ",".join(f"host{number}:9092" for number in HOSTS)

    def synod(self, *words, code=0):
        return self.fleet.admin("--timeout 30s " + shlex.join(map(str, words)), code)

    def background(self, name, words):
        process = self._site.coordinators[name] = Process(name, f"{self._site.path}/{name}")
        return process.launch([self.fleet[1].login, "-c", "exec synod --servers host1:2181,host2:2181,host3:2181 "
                               f"--auth-file /var/lib/synod/coordinator/synod-admin.token {words}"],
                              env={"PATH": "/usr/sbin:/usr/bin:/bin"})

    def wait_for_point(self, follower):
        now_ms = time.time() * 1000
        follower.wait_until(lambda: any(int(ms) > now_ms for ms in re.findall(r'"oldest_entry_ms":(\d+)', follower.log())),
                            "is current", 120)

    def objects(self, prefix):
        return re.findall("<Key>(.*?)</Key>", self.garage.curl(f"?list-type=2&prefix={prefix.replace('/', '%2F')}"))

    def ends(self, topic, level="read_uncommitted"):
        partitions = [f"-t{topic}:{i}:-1" for i in range(TOPICS[topic])]
        lines = drivers.Kcat(self.bootstrap()).run(["-Q", "-X", f"isolation.level={level}", *partitions])
        return [int(line.split()[-1]) for line in sorted(lines.splitlines())]

    def read(self):
        return {(topic, isolation): self.records(topic, isolation)
                for topic in TOPICS for isolation in ("read_uncommitted", "read_committed")}


def run_with_faults(site, load):
    """Returns what the group had read, and the orders that were acknowledged, before the last point."""
    follow = f"--json topic backup {STORE} --follow --every 500ms"
    follower = site.background("topics", follow)
    for number in (2, 3):
        load.advance()
        site.fleet[number].kill("synod-broker")
        follower.stop()
        follower = site.background("topics", follow)
        load.advance()
        site.fleet[number].run("sudo systemctl start synod-broker; caught_up")
    site.garage.process.send_signal(signal.SIGSTOP)
    load.advance()
    site.garage.process.send_signal(signal.SIGCONT)
    driver = librdkafka(site)
    read = [record["value"] for record in driver.ask("read_as_group", topic="orders", group="billing", count=30)]
    late = drivers.TransactionalProducer(driver, "late").begin().send("payments", "open in the point", 0)
    acknowledged = list(load.orders)
    site.wait_for_point(follower)
    follower.stop()
    late.commit()
    load.advance()
    driver.end()
    return read, acknowledged


def compare(source, restored, ends, aborted):
    for (topic, isolation), there in source.items():
        there = {place: record for place, record in there.items() if place[1] < ends[topic][place[0]]}
        here = restored[topic, isolation]
        if topic == "table":
            check(len(here) > 0 and all(here[place] == there[place] for place in here.keys() & there.keys()), "the table differs")
            check(max(here) >= max(there, default=(0, 0)), "the table lacks its last records")
            continue
        if isolation == "read_committed":
            # A producer has one transaction at a time, and each of these has one record in a partition.
            there = {place: record for place, record in there.items() if (topic, *place) not in aborted}
        equal(here, there, f"P2: {topic}, {isolation}")


def a_cluster_that_lost_every_disk_is_rebuilt_from_the_bucket(scratch):
    site = Site(scratch)
    site.create("orders", 3)
    site.create("table", 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
    site.create("payments", 2)
    site.fleet[1].run("echo Tr0ub4dor >password; admin user add alice --password-file password")
    site.synod("topic", "acl", "add", "--topic", "orders", "--allow-principal", "User:alice", "--operation", "Read")
    access = site.synod("user", "list"), site.synod("topic", "acl", "list")
    archiver, load = site.background("ensemble", f"backup --follow {STORE} --upload-every 500ms"), Load(site)
    try:
        read, acknowledged = run_with_faults(site, load)
    finally:
        load.stop()
    # The ensemble's archive is ahead of the point: the group is beyond its ends, and a topic is missing from it.
    site.synod("group", "reset-offsets", "billing", "--topic", "orders", "--to-latest", "--execute")
    site.create("too-new")
    source, now = site.read(), time.time()
    wait(lambda: max(site.fleet[n].metric("synod_archive_timestamp_seconds") or 0 for n in HOSTS) > now, "the bucket has the archive")
    archiver.stop()
    for number in HOSTS:
        site.fleet[number].kill("synod-broker")
    for number in HOSTS:
        site.fleet[number].lose_disk()
        shutil.rmtree(site.fleet[number].lib / "broker")
        site.fleet[number].run("install -d -o synod -g synod /var/lib/synod/broker /var/lib/synod/coordinator")

    said = "".join(site.fleet.follow("Rebuild a cluster", index) for index in range(3))
    aborted = {(topic, int(index), int(offset))
               for topic, index, offset in re.findall(r"(\w+)-(\d): the transaction .* from offset (\d+)", said)}
    check(any(source["payments", "read_committed"].get(place[1:], [0, 0])[1] == "open in the point" for place in aborted), said)
    ends = {}
    for topic in TOPICS:
        wait(lambda topic=topic: site.ends(topic, "read_committed") == site.ends(topic), "the open transactions are aborted")
        ends[topic] = [end - sum(place[:2] == (topic, index) for place in aborted) for index, end in enumerate(site.ends(topic))]
    restored = site.read()
    compare(source, restored, ends, aborted)
    orders = [record[1] for record in restored["orders", "read_committed"].values()]
    check(set(acknowledged) <= set(orders), "a record from before the point is missing")
    driver = librdkafka(site)
    rest = [record["value"] for record in driver.ask("read_as_group", topic="orders", group="billing", count=len(orders) - len(read))]
    equal(sorted(read + rest), sorted(orders), "P3: the records that the group has read")
    drivers.TransactionalProducer(driver, "late").begin().send("payments", "after the rebuild", 0).commit()
    driver.end()
    wait(lambda: "after the rebuild" in [record[1] for record in site.records("payments", "read_committed").values()], "a new transaction")
    equal((site.synod("user", "list"), site.synod("topic", "acl", "list")), access, "users and ACLs")
    check("too-new" not in site.synod("topic", "list"), "a topic without records is left")
    site.fleet.admin(f"topic backup {STORE}")


def a_bucket_is_listed_in_pages_pruned_and_verified(scratch):
    site = Site(scratch, hosts=(1,))
    host, backup = site.fleet[1], f"topic backup {STORE}"
    for location, secret, said in (("s3://absent", SECRET, "NoSuchBucket"), ("s3://backups", "f" * 64, "check the keys")):
        (host.etc / "other.properties").write_text(site.garage.settings(secret))
        output = site.fleet.admin(f"topic backup {location} --store-config /etc/synod/other.properties", code=1)
        check(said in output and secret not in output, output)
    site.garage.curl("/prod/points/0-[1-1010]", "-X", "PUT", "-d", "not ours")
    site.create("t")
    shutil.copy(BUILD / "lib/libwall_clock.so", host.state)
    for hours in (9, 6, 3, 0):
        site.produce("t", [hours])
        (host.state / "clock").write_bytes(struct.pack("q", -hours * 3600 * 10**9))
        host.run(f"SYNOD_WALL_CLOCK=/run/synod/clock LD_PRELOAD=/run/synod/libwall_clock.so synod --servers $SERVERS {backup}"
                 + (" --keep 2h" if hours == 9 else ""))
        if hours == 6:
            driver = librdkafka(site)
            driver.ask("delete_records", topic="t", partition=0, offset=2)
            driver.end()
    chunks = site.objects("prod/chunks/")
    equal((json.loads(site.fleet.admin(f"--json topic backup {STORE} --list"))["points"], len(chunks)), (2, 2), "P4: points and chunks")
    site.fleet.admin(f"topic restore {STORE} t --as earlier --to-time=-2h --execute")
    equal({place: record[1] for place, record in site.records("earlier").items()}, {(0, 2): "3"})
    site.garage.curl(f"/{chunks[0]}", "-X", "DELETE")
    check(f"s3://backups/{chunks[0]} is missing" in site.fleet.admin(f"topic backup {STORE} --verify", code=1), "P6")
    site.fleet.admin(f"backup {STORE}")
    check("Verified chain 1" in site.fleet.admin(f"backup --verify {STORE}"), "the ensemble's backup")
    site.garage.curl("/prod/ensemble/lineage", "-X", "PUT", "-d", "another")
    check("choose another prefix" in site.fleet.admin(f"backup {STORE}", code=1), "another ensemble's prefix")
    site.garage.stop()
    site.fleet.admin(f"--timeout 1s {backup}", code=3)


if __name__ == "__main__":
    runbook.BLOCKS.update(runbook.read_page("topic_backup.md"))
    runbook.set_up()
    sys.exit(main("rebuild", [a_cluster_that_lost_every_disk_is_rebuilt_from_the_bucket, a_bucket_is_listed_in_pages_pruned_and_verified]))
