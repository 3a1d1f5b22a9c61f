"""Backups in a real S3 server, and the runbook of docs/topic_backup.md that rebuilds a cluster from them."""
import json
import os
import re
import shlex
import shutil
import signal
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from tests import BUILD, ROOT
from tests.harness import drivers, runbook
from tests.harness.garage import SECRET, Garage
from tests.harness.hosts import check, equal, main
from tests.harness.kafka_load import Load, librdkafka
from tests.harness.kafka_sites import Cluster, wait
from tests.harness.machines import PACKAGING
from tests.harness.runbook import Fleet
from tests.harness.servers import Process

STORE = "s3://backups/prod --store-config /etc/synod/store.properties"
KEY = "--key-file /etc/synod/backup.key"
ENCRYPTED = f"{STORE} {KEY}"
SAMPLE = dict(re.findall(r"^(\w+)=(.*)", (PACKAGING / "config/backup.env").read_text(), re.M))
TOPIC_SERVICE = f"--json topic backup --follow {SAMPLE['TOPIC_BACKUP'].replace('60s', '500ms')} {KEY}"
ENSEMBLE_SERVICE = f"backup --follow {SAMPLE['ENSEMBLE_BACKUP']} {KEY}"
TOPICS = {"orders": 3, "table": 1, "payments": 2}
HOSTS = (1, 2, 3)


def service(words):
    """As the package's units run it, with the backup.env that the manual describes."""
    return f"exec sudo -u synod env SYNOD_PROFILE=host synod {words}"


class Site(Cluster):
    def __init__(self, site, hosts=HOSTS):
        self.fleet, self.garage, self.scratch, self._port = Fleet(site), Garage(f"{site.path}/garage"), site, 9092
        site.coordinators["garage"] = self.garage
        for number in HOSTS:
            (self.fleet[number].etc / "store.properties").write_text(self.garage.settings())
            with (self.fleet[number].etc / "server.properties").open("a") as file:
                file.write(f"default.replication.factor={len(hosts)}\nlog.cleaner.backoff.ms=200\nnum.partitions=2\n"
                           "zookeeper.session.timeout.ms=4000\ntransaction.abort.timed.out.transaction.cleanup.interval.ms=500\n")
        self.fleet.follow("Form an ensemble")
        self.fleet.follow("Add brokers", hosts={f"host{number}": [] for number in HOSTS if number not in hosts})
        wait(lambda: "topic.undelete" in self.synod("get", "/synod/features", code=None), "the features are enabled")

    def secure(self):
        """Adds the user alice, who may use the topic payments, and the backup's key. Returns the administrator's file for librdkafka."""
        self.fleet.secure()
        self._port, etc = 9093, self.fleet[1].etc
        self.fleet[1].run("openssl rand -hex 32 | install -o synod -m 600 /dev/stdin /etc/synod/backup.key")
        login, = re.findall(r"```properties\n(.*?)```", (ROOT / "docs/cli.md").read_text(encoding="utf-8"), re.S)
        (etc / "alice").write_text(login.replace("...", "s3cret"))
        (etc / "librdkafka").write_text(f"security.protocol=SSL\nssl.ca.location={etc}/tls/ca.pem\n" + "".join(
            f"ssl.{kind}.location={etc}/tls/users/admin/keystore.pem\n" for kind in ("certificate", "key")))
        return str(etc / "librdkafka")

    def bootstrap(self):
        return ",".join(f"host{number}:{self._port}" for number in HOSTS)

    def synod(self, *words, code=0):
        return self.fleet.admin("--timeout 30s " + shlex.join(map(str, words)), code)

    def background(self, name, words):
        process = self.scratch.coordinators[name] = Process(name, f"{self.scratch.path}/{name}")
        return process.launch([self.fleet[1].login, "-c", service(words)], env={"PATH": "/usr/sbin:/usr/bin:/bin"})

    def wait_for_point(self, follower):
        now_ms = time.time() * 1000
        follower.wait_until(lambda: any(int(ms) > now_ms for ms in re.findall(r'"oldest_entry_ms":(\d+)', follower.log())),
                            "is current", 120)

    def wait_for_archive(self):
        now = time.time()
        wait(lambda: max(self.fleet[n].metric("synod_archive_timestamp_seconds") or 0 for n in HOSTS) > now, "the bucket has the archive")

    def objects(self, prefix, fields="Key"):
        return re.findall(f"<(?:{fields})>(.*?)</", self.garage.curl(f"?list-type=2&prefix={prefix.replace('/', '%2F')}"))

    def ends(self, topic, level="read_uncommitted"):
        partitions = [f"-t{topic}:{i}:-1" for i in range(TOPICS[topic])]
        lines = drivers.Kcat(self.bootstrap()).run(["-Q", "-X", f"isolation.level={level}", *partitions])
        return [int(line.split()[-1]) for line in sorted(lines.splitlines())]

    def read(self):
        return {(topic, isolation): self.records(topic, isolation)
                for topic in TOPICS for isolation in ("read_uncommitted", "read_committed")}


def run_with_faults(site, load):
    """Returns what the group had read, its offsets, and the records that were acknowledged, before the last point."""
    follower = site.background("topics", TOPIC_SERVICE)
    for number in (2, 3):
        load.advance()
        site.fleet[number].kill("synod-broker")
        follower.stop()
        follower = site.background("topics", TOPIC_SERVICE)
        load.advance()
        site.fleet[number].run("sudo systemctl start synod-broker; sudo synod broker wait $ID")
    site.garage.process.send_signal(signal.SIGSTOP)
    load.advance()
    site.garage.process.send_signal(signal.SIGCONT)
    driver = librdkafka(site)
    read = [record["value"] for record in driver.ask("read_as_group", topic="orders", group="billing", count=30)]
    late = drivers.TransactionalProducer(driver, "late").begin().send("payments", "open in the point", 0)
    offsets = driver.ask("group_offsets", group="billing", topic="orders", partitions=3)
    acknowledged = load.orders + load.payments
    site.wait_for_point(follower)
    follower.stop()
    late.commit()
    load.advance()
    driver.end()
    return read, offsets, acknowledged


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


def rehearse(site, orders, access):
    """The runbook on spare machines, while production runs. Returns those machines."""
    spares = Fleet(site.scratch, spare=True)
    for number in HOSTS:
        subprocess.run(["cp", "-aT", site.fleet[number].etc, spares[number].etc], check=True)
        spares[number].run("sudo sed -i /^ensembleId=/d /etc/synod/zoo.cfg")
    runbook.BLOCKS["Rehearsal"] = [re.sub(r"(--restore \S+)", r"\1 --clone", block) for block in runbook.BLOCKS["Rebuild a cluster"]]
    for index in range(3):
        spares.follow("Rehearsal", index)
    equal(access_of(spares), access, "the rehearsal's users and ACLs")
    check(set(orders) <= set(spares.admin("consume orders --until-end").split()), "the rehearsal lacks a record")
    spares.admin("produce orders rehearsed")
    return spares


def access_of(fleet):
    """The users with their credentials, Kafka's ACLs, and an application's znodes with their ACLs."""
    znodes = [json.loads(line) for root in ("/config/users", "/app") for line in fleet.admin(f"export {root}").splitlines()]
    return (fleet.admin("user list"), fleet.admin("topic acl list"), fleet.admin("acl get /"),
            {znode["path"]: (znode["data"], znode["acl"]) for znode in znodes if "path" in znode})


def a_secured_cluster_is_rebuilt_from_an_encrypted_bucket_after_a_rehearsal(scratch):
    site = Site(scratch)
    with mock.patch.dict(os.environ, KCAT_CONFIG=site.secure()):
        lose_and_rebuild(site)


def lose_and_rebuild(site):
    site.create("orders", 3)
    site.create("table", 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
    site.fleet[1].run("sudo synod create /app Tr0ub4dor; sudo synod acl set /app x509:CN=app:cdrwa")
    site.produce("orders", first := [f"order-first-{i}" for i in range(9)])
    access = access_of(site.fleet)
    archiver = site.background("ensemble", f"{ENSEMBLE_SERVICE} --upload-every 500ms")
    site.fleet.admin(f"topic backup {ENCRYPTED}")
    site.wait_for_archive()
    site.fleet[1].run("openssl rand -hex 32 >>/etc/synod/backup.key")
    with ThreadPoolExecutor() as pool:
        rehearsal, load = pool.submit(rehearse, site, first, access), Load(site)
        try:
            read, offsets, acknowledged = run_with_faults(site, load)
        finally:
            load.stop()
    spares = rehearsal.result()
    # The ensemble's archive is ahead of the point: the group is beyond its ends, and a topic is missing from it.
    site.synod("group", "reset-offsets", "billing", "--topic", "orders", "--to-latest", "--execute")
    site.create("too-new")
    source = site.read()
    site.wait_for_archive()
    archiver.stop()

    stored = site.objects("prod/", "Key|ETag")
    for words in (TOPIC_SERVICE, ENSEMBLE_SERVICE):
        said = spares[1].run(service(words), code=1)
        check("--take-over" in said, f"P7: {said}")
    site.fleet[1].run("openssl rand -base64 32 >/etc/synod/wrong.key")
    for verb in ("topic backup", "backup"):
        for option, why in (("--key-file /etc/synod/wrong.key", "wrong key"), ("", "is encrypted")):
            said = site.fleet.admin(f"{verb} {STORE} {option} --follow --keep 2h", code=1)
            check(why in said, f"P9: {said}")
    equal(site.objects("prod/", "Key|ETag"), stored, "P7, P9: the bucket after the refused backups")
    equal(len(site.objects("prod/synod-encrypted/keys/")), 2, "keys that were used")
    site.garage.curl("/{" + ",".join(site.objects("prod/")) + "}", "-o", f"{site.scratch.path}/objects/#1", "--create-dirs")
    contents = b"".join(file.read_bytes() for file in Path(site.scratch.path, "objects").rglob("*") if file.is_file())
    check(contents.count(b"SYNODEO") > 10 and not re.search(rb"orders|order-|payments|Tr0ub4dor|alice", contents), "P9: plaintext")

    for number in HOSTS:
        spares[number].stop()
        site.fleet[number].kill("synod-broker")
    for number in HOSTS:
        site.fleet[number].lose_disk()
        shutil.rmtree(site.fleet[number].lib / "broker")
        site.fleet[number].run("install -d -o synod -g synod /var/lib/synod/broker /var/lib/synod/coordinator")
    said = "".join(site.fleet.follow("Rebuild a cluster", index) for index in range(3))
    check_rebuilt(site, said, source, read, offsets, acknowledged)
    equal(access_of(site.fleet), access, "users and ACLs")
    check("too-new" not in site.synod("topic", "list"), "a topic without records is left")

    site.background("ensemble", f"{ENSEMBLE_SERVICE} --upload-every 500ms")
    site.wait_for_point(site.background("topics", TOPIC_SERVICE))
    site.wait_for_archive()
    wait(lambda: [json.loads(line)["state"] for line in site.fleet.admin("--json backups list", code=None).splitlines()] == ["ok", "ok"],
         "both backups are recorded")
    site.fleet.admin("health")
    site.fleet.admin(f"topic backup {ENCRYPTED} --verify")
    check("Verified chain 2" in site.fleet.admin(f"backup --verify {ENCRYPTED}"), "the rebuilt ensemble's backup")


def check_rebuilt(site, said, source, read, offsets, acknowledged):
    aborted = {(topic, int(index), int(offset))
               for topic, index, offset in re.findall(r"(\w+)-(\d): the transaction .* from offset (\d+)", said)}
    check(any(source["payments", "read_committed"].get(place[1:], [0, 0])[1] == "open in the point" for place in aborted), said)
    ends = {}
    for topic in TOPICS:
        wait(lambda topic=topic: site.ends(topic, "read_committed") == site.ends(topic), "the open transactions are aborted")
        ends[topic] = [end - sum(place[:2] == (topic, index) for place in aborted) for index, end in enumerate(site.ends(topic))]
    restored = site.read()
    compare(source, restored, ends, aborted)
    orders, payments = ([record[1] for record in restored[topic, "read_committed"].values()] for topic in ("orders", "payments"))
    check(set(acknowledged) <= {*orders, *payments}, "a record from before the point is missing")
    driver = librdkafka(site)
    equal(driver.ask("group_offsets", group="billing", topic="orders", partitions=3), offsets, "the group's offsets")
    rest = [record["value"] for record in driver.ask("read_as_group", topic="orders", group="billing", count=len(orders) - len(read))]
    equal(sorted(read + rest), sorted(orders), "P3: the records that the group has read")
    drivers.TransactionalProducer(driver, "late").begin().send("payments", "after the rebuild", 0).commit()
    driver.end()
    alice = "synod --brokers host1:9094 --command-config /etc/synod/alice consume --until-end"
    wait(lambda: "after the rebuild" in site.fleet[1].run(f"{alice} payments"), "alice reads a new transaction")
    site.fleet[1].run(f"{alice} orders", code=1)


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
                 + " --trust-clock" + (" --keep 2h" if hours == 9 else ""))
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
    check("choose another store" in site.fleet.admin(f"backup {STORE}", code=1), "another ensemble's prefix")
    site.garage.stop()
    site.fleet.admin(f"--timeout 1s {backup}", code=3)


if __name__ == "__main__":
    runbook.BLOCKS.update(runbook.read_page("topic_backup.md"))
    runbook.set_up()
    sys.exit(main("rebuild", [a_secured_cluster_is_rebuilt_from_an_encrypted_bucket_after_a_rehearsal,
                              a_bucket_is_listed_in_pages_pruned_and_verified]))
