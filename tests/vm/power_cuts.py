"""Cuts the power of a machine with one coordinator and one broker, so that no other copy can hide a loss."""
import collections
import contextlib
import json
import os
import random
import signal
import subprocess
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from kazoo.client import KazooClient

from tests import module_command
from tests.harness.report import check, equal, eventually, raises
from tests.vm import load
from tests.vm.machine import SECONDS, Machine, free_port
from tests.vm.services import SLOW_MACHINE

SET_UP = """
for disk in vdb:/var/lib/synod vdc:/mnt/b; do
  sudo mkfs.{file_system} -q /dev/${{disk%:*}}
  sudo mkdir -p ${{disk#*:}}
  echo "/dev/${{disk%:*}} ${{disk#*:}} {file_system} x-systemd.before=synod-broker.service 0 2" | sudo tee -a /etc/fstab
done
sudo mount -a
sudo apt-get install /tmp/synod.deb
sudo install -d -o synod -g synod /mnt/b/synod /mnt/b/topics /mnt/b/ensemble
sudo sed -i 's/^clientPort=.*/clientPort={zookeeper}/; s/^clientPortAddress=.*/clientPortAddress=0.0.0.0/' /etc/synod/zoo.cfg
sudo sed -i 's/:2181/:{zookeeper}/; s|^log.dirs=.*|&,/mnt/b/synod|; s/127.0.0.1:9092/0.0.0.0:{kafka}/' /etc/synod/server.properties
sudo tee -a /etc/synod/server.properties <<EOF
advertised.listeners=PLAINTEXT://127.0.0.1:{kafka}
log.cleaner.backoff.ms=500
synod.log.sync={sync}
{slow}
EOF
sudo tee /etc/synod/backup.env <<EOF
SYNOD_SERVERS=127.0.0.1:{zookeeper}
TOPIC_BACKUP=/mnt/b/topics --every 2s
ENSEMBLE_BACKUP=/mnt/b/ensemble --auth-file /var/lib/synod/coordinator/synod-admin.token
EOF
sudo systemctl enable --now synod-coordinator synod-broker
{synod} topic create records -p {partitions} -c segment.bytes=1M
{synod} topic create transactions -p 2
{synod} topic create compacted -c cleanup.policy=compact -c segment.ms=500 -c min.cleanable.dirty.ratio=0.01
sudo systemctl enable --now synod-topic-backup synod-ensemble-backup
sync
"""
MOVES = "while :; do for path in /var/lib/synod/broker /mnt/b/synod; do {} broker disks 1 --empty $path; done; done"


class LostRecords(AssertionError):
    pass


class Trial:
    def __init__(self, machine, rng):
        self.machine, self.rng = machine, rng
        self.zookeeper, self.kafka = (f"127.0.0.1:{port}" for port in machine.ports)
        self.synod = f"synod --servers {self.zookeeper} --timeout 120s"
        self.config = {"bootstrap.servers": self.kafka, "log_level": 0}
        self.rounds, self.compacted = [], False

    def set_up(self, package, file_system, sync):
        subprocess.run(["dpkg-deb", "--extract", package, self.machine.path / "package"], check=True)  # its `synod` is faster out here
        self.machine.boot()
        self.machine.copy(package, "/tmp/synod.deb")
        self.machine.run(SET_UP.format(file_system=file_system, zookeeper=self.machine.ports[0], kafka=self.machine.ports[1], sync=sync,
                                       slow=SLOW_MACHINE, synod=self.synod, partitions=load.PARTITIONS))

    def cut_under_load(self):
        self.machine.wait_until("sudo journalctl --boot --identifier synod --grep 'Stored the restore point'", "the backup runs")
        acknowledgements, moves = self.machine.path / "acknowledgements", self.machine.path / "moves"

        def read():
            found = collections.defaultdict(list)
            for kind, *fields in map(json.loads, acknowledgements.read_text().split("\n")[:-1]):
                found[kind].append(fields)
            return found

        commands = {acknowledgements: [*module_command("tests.vm.load"), self.zookeeper, self.kafka, str(len(self.rounds))],
                    moves: ["sh", "-c", MOVES.format(f"{self.machine.path}/package/usr/bin/{self.synod}")]}
        with contextlib.ExitStack() as stack:
            for path, command in commands.items():
                out, err = (stack.enter_context(file.open("wb")) for file in (path, path.with_suffix(".err")))
                process = stack.enter_context(subprocess.Popen(command, stdout=out, stderr=err, start_new_session=True))
                stack.callback(os.killpg, process.pid, signal.SIGKILL)
            try:
                eventually(lambda: set(read()) == load.KINDS, "every kind of write is acknowledged", SECONDS)
            except AssertionError as error:
                raise AssertionError(f"{error}: only {set(read())}\n{acknowledgements.with_suffix('.err').read_text()}") from None
            time.sleep(self.rng.uniform(0, 6))
            self.machine.cut_power()
        self.rounds.append(read())

    def start_again(self):
        self.machine.boot()
        if self.rng.random() < 0.2:  # while the servers recover
            time.sleep(self.rng.uniform(0, 3))
            self.machine.cut_power()
            self.machine.boot()
        self.machine.run("curl --fail --silent --retry 300 --retry-delay 1 --retry-all-errors 127.0.0.1:8090/caught-up")

    def consumer(self):
        return contextlib.closing(Consumer({**self.config, "group.id": load.GROUP, "enable.auto.commit": False, "fetch.wait.max.ms": 10,
                                            "enable.partition.eof": True, "check.crcs": True, "auto.offset.reset": "earliest"}))

    def read(self, starts):
        """The committed values of each partition in `starts`, by offset."""
        values, ended = {partition: {} for partition in starts}, set()
        with self.consumer() as consumer:
            consumer.assign([TopicPartition(*partition, offset) for partition, offset in starts.items()])
            while len(ended) < len(starts):
                message = consumer.poll(SECONDS)
                check(message is not None, f"only {ended} were read to their end")
                if message.error() is None:
                    values[message.topic(), message.partition()][message.offset()] = message.value()
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add((message.topic(), message.partition()))
                else:
                    raise KafkaException(message.error())
        return values

    def committed_offsets(self):
        with self.consumer() as consumer:
            try:
                return consumer.committed([TopicPartition("records", 0)], SECONDS)
            except KafkaException as error:
                if error.args[0].code() != KafkaError.COORDINATOR_NOT_AVAILABLE:  # which the client should retry, but does not
                    raise
                return None

    def check(self, recent):
        """Records and znodes of the last `recent` rounds, and all else of every round."""
        def acknowledged(kind, rounds=self.rounds):
            return [fields for done in rounds for fields in done[kind]]

        Producer({**self.config, "transactional.id": load.TRANSACTIONAL_ID}).init_transactions(SECONDS)  # ends the open transaction
        records = acknowledged("record", self.rounds[-recent:])
        starts = {("records", partition): offset for _, partition, offset in sorted(records, reverse=True)}
        values = self.read(starts | dict.fromkeys([("compacted", 0), ("transactions", 0), ("transactions", 1)], OFFSET_BEGINNING))
        lost = [(partition, offset) for number, partition, offset in records
                if values["records", partition].get(offset) != load.value(number)]
        if lost:
            raise LostRecords(f"{len(lost)} of {len(records)} acknowledged records are lost or changed, first at {lost[0]}")

        table = values["compacted", 0]
        latest = {int(value) % load.KEYS: int(value) for value in table.values()}
        equal([number for number, *_ in acknowledged("compacted") if latest.get(number % load.KEYS, -1) < number], [], "lost updates")
        self.compacted |= len(table) <= max(table)

        first, second = ([int(value) for value in values["transactions", partition].values()] for partition in (0, 1))
        equal(set(first) ^ set(second), set(), "torn transactions")
        equal(first, sorted(set(first)), "the order of transactions")
        equal({number for number, in acknowledged("committed")} - set(first), set(), "lost transactions")
        equal({number for number, in acknowledged("aborted")} & set(first), set(), "aborted transactions that are read")

        committed, = eventually(self.committed_offsets, "the group has a coordinator", SECONDS)
        check(committed.offset >= acknowledged("offset")[-1][0], f"the group's offset went back to {committed.offset}")

        client = KazooClient(self.zookeeper, timeout=60)
        client.start(SECONDS)
        try:
            equal({str(number) for number, in acknowledged("znode")} - set(client.get_children("/load")), set(), "lost znodes")
            reads = {number: client.get_async(f"/load/{number}") for number, in acknowledged("znode", self.rounds[-recent:])}
            equal([number for number, read in reads.items() if int(read.get()[0]) != number], [], "changed znodes")
        finally:
            client.stop()
            client.close()

    def check_backups(self):
        self.machine.run("systemctl is-active synod-topic-backup; systemctl is-active synod-ensemble-backup")
        self.machine.run("sudo synod topic backup /mnt/b/topics --verify; sudo synod backup --verify /mnt/b/ensemble")


def run(image, options, file_system, cuts, sync="true"):
    with Machine(image, disks=2, ports=(free_port(), free_port())) as machine:
        trial = Trial(machine, random.Random(f"{options.seed} {file_system}"))
        trial.set_up(options.package, file_system, sync)
        for cut in range(1, cuts + 1):
            trial.cut_under_load()
            trial.start_again()
            trial.check(recent=cuts if cut == cuts else 2)
            if cut % 10 == 0 or cut == cuts:
                trial.check_backups()
            counts = {kind: sum(len(done[kind]) for done in trial.rounds) for kind in sorted(load.KINDS)}
            print(f"{file_system}: {cut} of {cuts} cuts, acknowledged {counts}", flush=True)
        check(trial.compacted, "no compaction has finished; use more --cuts")
        print(f"{file_system}: replicas moved:", machine.run("sudo grep -c ': moved to' /var/log/synod/broker.log"), end="", flush=True)


def nothing_is_lost_on_ext4(image, options):
    run(image, options, "ext4", (options.cuts + 1) // 2)


def nothing_is_lost_on_xfs(image, options):
    run(image, options, "xfs", (options.cuts + 1) // 2)


def records_are_lost_without_syncs(image, options):
    print(raises(LostRecords, run, image, options, "ext4", 3, "false"), flush=True)
