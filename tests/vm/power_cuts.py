"""Cuts the power of a machine with one coordinator and one broker, so that no other copy can hide a loss."""
import random
import re
import subprocess
import time

from tests.harness.report import check, raises
from tests.vm.machine import Machine, free_port, in_background
from tests.vm.services import SLOW_MACHINE
from tests.vm.workload import TOPICS, LostRecords, Workload

# The journal is copied to the console, where it can be read up to the moment of a cut.
SET_UP = """
echo ForwardToConsole=yes | sudo tee -a /etc/systemd/journald.conf
sudo systemctl restart systemd-journald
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
{create_topics}
sudo systemctl enable --now synod-topic-backup synod-ensemble-backup
sync
"""
# The last backup copies only what is new, so nearly all that is restored was stored between two cuts.
REBUILD = """
sudo systemctl stop synod-topic-backup
sudo -u synod {synod} topic backup /mnt/b/topics
sudo systemctl stop synod-ensemble-backup synod-broker synod-coordinator
sudo find /var/lib/synod/coordinator /var/lib/synod/broker /mnt/b/synod -mindepth 1 -delete
sudo -u synod synod-coordinator --restore /mnt/b/ensemble --fence-wait 1s /etc/synod/zoo.cfg
sudo systemctl start synod-coordinator synod-broker
for topic in {topics}; do {synod} topic delete --force $topic; done
sudo -u synod {synod} topic restore /mnt/b/topics --groups --execute
"""
MOVES = "while :; do for path in /var/lib/synod/broker /mnt/b/synod; do {} broker disks 1 --empty $path; done; done"


class Trial:
    def __init__(self, machine, rng):
        self.machine, self.rng, self.workload = machine, rng, Workload(machine)
        self.synod = f"synod --servers {self.workload.zookeeper} --timeout 120s"
        self.restore_point, self.moves = None, 0
        self.recovery_seconds, self.interrupted_recoveries = 0, 0

    def set_up(self, package, file_system, sync):
        create_topics = "\n".join(f"{self.synod} topic create {topic}" for topic in TOPICS)
        subprocess.run(["dpkg-deb", "--extract", package, self.machine.path / "package"], check=True)  # its `synod` is faster out here
        self.machine.boot()
        self.machine.copy(package, "/tmp/synod.deb")
        self.machine.run(SET_UP.format(file_system=file_system, zookeeper=self.machine.ports[0], kafka=self.machine.ports[1], sync=sync,
                                       slow=SLOW_MACHINE, create_topics=create_topics))

    def cut_within(self, seconds):
        time.sleep(self.rng.uniform(0, seconds))
        self.machine.cut_power()
        self.check_exits()

    def check_exits(self):
        console = self.machine.console()
        if failure := re.search("synod.*code=(killed|dumped).*|synod-(coordinator|broker).*code=exited.*", console):
            raise AssertionError(f"a failure that systemd's restart would hide:\n{console[:failure.end()][-2000:]}")

    def cut_under_load(self):
        self.machine.wait_for_console("Stored the restore point")
        moves = ["sh", "-c", MOVES.format(f"{self.machine.path}/package/usr/bin/{self.synod}")]
        with in_background(moves, self.machine.path / "moves"), self.workload.running():
            self.cut_within(8)
        self.restore_point = re.findall(r"Stored the restore point (.*?): ", self.machine.console())[-1]

    def begin_recovery(self):
        self.machine.power_on()
        self.machine.wait_for_console("Starting synod-coordinator")

    def start_again(self):
        self.begin_recovery()
        if self.recovery_seconds and self.rng.random() < 0.2:
            self.cut_within(self.recovery_seconds)
            self.interrupted_recoveries += 1
            self.begin_recovery()
        started = time.monotonic()
        self.machine.wait_for_login()
        self.machine.run("curl --fail --silent --retry 300 --retry-delay 1 --retry-all-errors 127.0.0.1:8090/caught-up")
        self.recovery_seconds = time.monotonic() - started
        self.check_no_corruption()

    def check_no_corruption(self):
        """A cut tears only what was not synced, and that must not be taken for corruption (B47)."""
        self.machine.run(f"{self.synod} broker verify 1")
        lines = self.machine.run("sudo cat /var/log/synod/broker.log").splitlines()
        # An index is never synced, because it can be rebuilt.
        reports = [line for line in lines if "corrupt" in line and not line.endswith("rebuilding it")]
        check(not reports, "the broker reports corruption:\n" + "\n".join(reports))

    def check_restore_point(self):
        listing = self.machine.run(f"sudo synod topic backup /mnt/b/topics --list --to-time '{self.restore_point}'")
        listed = self.restore_point.replace(" UTC", "Z").replace(" ", "T")
        check(listed in listing, f"the restore point {self.restore_point} was announced, and is lost:\n{listing}")

    def check_moves(self):
        before, self.moves = self.moves, int(self.machine.run("sudo grep -c ': moved to' /var/log/synod/broker.log"))
        check(self.moves > before, "no more replicas have moved")

    def check_backups(self):
        self.machine.run("systemctl is-active synod-topic-backup; systemctl is-active synod-ensemble-backup")
        self.machine.run("sudo synod topic backup /mnt/b/topics --verify; sudo synod backup --verify /mnt/b/ensemble")

    def rebuild_from_backups(self):
        self.machine.run(REBUILD.format(synod=self.synod, topics=" ".join(topic.split()[0] for topic in TOPICS)))


def run(image, options, file_system, cuts, sync="true"):
    with Machine(image, disks=2, ports=(free_port(), free_port())) as machine:
        trial = Trial(machine, random.Random(f"{options.seed} {file_system}"))
        trial.set_up(options.package, file_system, sync)
        for cut in range(1, cuts + 1):
            trial.cut_under_load()
            trial.start_again()
            trial.workload.check(recent=cuts if cut == cuts else 2)
            trial.check_restore_point()
            if (cuts - cut) % 10 == 0 and (cut >= 10 or cut == cuts):
                trial.check_moves()
                trial.check_backups()
            print(f"{file_system}: {cut} of {cuts} cuts, acknowledged {trial.workload.counts()}", flush=True)
        check(trial.workload.compacted, "no compaction has finished; use more --cuts")
        print(f"{file_system}: replicas moved: {trial.moves}; further cuts during a recovery: {trial.interrupted_recoveries}", flush=True)
        trial.rebuild_from_backups()
        trial.workload.check(recent=cuts, restored=True)
        trial.check_exits()


def nothing_is_lost_on_ext4(image, options):
    run(image, options, "ext4", (options.cuts + 1) // 2)


def nothing_is_lost_on_xfs(image, options):
    run(image, options, "xfs", (options.cuts + 1) // 2)


def records_are_lost_without_syncs(image, options):
    print(raises(LostRecords, run, image, options, "ext4", 3, "false"), flush=True)
