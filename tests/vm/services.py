"""The package under systemd: on one machine as docs/install.md and docs/disks.md say, and on three as the runbooks say."""
import contextlib
import json
import socket

from tests.harness import runbook
from tests.harness.report import check, equal
from tests.vm.image import HOSTS
from tests.vm.machine import Machine, free_port

UNITS = "synod-coordinator synod-broker"
LOCAL = "synod --servers 127.0.0.1:2181 --timeout 120s"
NUMBERS = [str(number) for number in range(1, 101)]
# With these defaults, an emulated processor would look like a failing disk or a dead broker.
SLOW_MACHINE = """synod.log.dir.stall.ms=20000
synod.log.dir.slow.ms=20000
zookeeper.session.timeout.ms=30000
synod.disconnect.grace.ms=15000
"""


def start(machine, package):
    machine.boot()
    machine.install(package)
    equal(machine.run(f"systemctl is-active {UNITS}", code=None).split(), ["inactive"] * 2)
    machine.run("sudo tee -a /etc/synod/server.properties", typed=SLOW_MACHINE)
    machine.run(f"sudo systemctl enable --now {UNITS}")
    machine.run(f"{LOCAL} create /kept data")
    fill(machine, "first")


def fill(machine, topic, synod=LOCAL):
    machine.run(f"{synod} topic create {topic} -p 4; seq 100 | sed 's/.*/&:&/' | {synod} produce {topic} -K :")


def check_data(machine, *topics, synod=LOCAL):
    machine.wait_until(f"{synod} health", "the cluster is healthy")
    equal(machine.run(f"{synod} get /kept"), "data\n")
    for topic in topics:
        equal(sorted(machine.run(f"{synod} consume {topic} --until-end").split(), key=int), NUMBERS, topic)


def wait_for_disk(machine, state):
    machine.wait_until(f"{LOCAL} broker disks | grep '/mnt/b/synod .*{state}'", f"the second disk is {state}")


def broker_pid(machine):
    return machine.run("systemctl show --value --property MainPID synod-broker")


def a_disk_is_added_repaired_and_replaced(image, options):
    with Machine(image, disks=1) as machine:
        start(machine, options.package)
        machine.run(runbook.read_page("disks.md")["Add"][0])
        machine.run("sudo systemctl restart synod-broker")
        machine.run(f"{LOCAL} broker disks 1 --empty /var/lib/synod/broker")
        check("first" in machine.run("sudo ls /mnt/b/synod"), "the replicas have not moved")

        machine.reboot()
        check_data(machine, "first")
        events = machine.run("sudo journalctl --boot -1 --output cat")
        check(events.index("Stopped synod-broker") < events.index("Unmounting mnt-b.mount"), "the disk was unmounted under the broker")
        check("Failed with result" not in events, f"a service did not stop cleanly:\n{events[-3000:]}")

        pid = broker_pid(machine)
        machine.run("sudo umount -l /mnt/b")
        wait_for_disk(machine, "offline")
        machine.wait_until("sudo fsck -f -p /dev/vdb", "the broker has released the disk for a repair")
        machine.run("sudo mount /mnt/b")
        check_data(machine, "first")

        # The device disappears, and returns for a repair.
        machine.run("echo 1 | sudo tee /sys/block/vdb/device/../remove")
        wait_for_disk(machine, "offline")
        fill(machine, "second")
        machine.run("! mountpoint -q /mnt/b || sudo umount -l /mnt/b; echo 1 | sudo tee /sys/bus/pci/rescan; sudo udevadm settle")
        machine.run("sudo fsck -p /mnt/b || test $? = 1; mountpoint -q /mnt/b || sudo mount /mnt/b")
        check_data(machine, "first", "second")
        equal(broker_pid(machine), pid, "the broker's process")

        machine.reboot(without=1)
        wait_for_disk(machine, "offline")
        equal(sorted(machine.run(f"{LOCAL} consume second --until-end").split(), key=int), NUMBERS)
        machine.reboot()
        check_data(machine, "first", "second")

        machine.run(f"{LOCAL} broker disks 1 --empty /mnt/b/synod")
        machine.run(r"sudo sed -n 's|^synod.member.\(.*\)=/mnt/b/synod$|synod.log.dirs.removed=\1|p' /mnt/b/synod/meta.properties"
                    " | sudo tee -a /etc/synod/server.properties; sudo umount -l /mnt/b")
        machine.wait_until("sudo wipefs --all /dev/vdb", "the broker has released the old disk")
        machine.run(runbook.read_page("disks.md")["Replace"][0])
        machine.run("sudo systemctl restart synod-broker")
        machine.run(f"{LOCAL} broker disks 1 --empty /var/lib/synod/broker")
        check("first" in machine.run("mountpoint /mnt/b; sudo ls /mnt/b/synod"), "the replicas have not moved to the new disk")
        check_data(machine, "first", "second")


def logs_credentials_and_removal_work_as_described(image, options):
    with Machine(image) as machine:
        start(machine, options.package)
        machine.run("sudo logrotate --force /etc/logrotate.d/synod")
        machine.wait_until("sudo ls /var/log/synod/{broker,coordinator}.log{,.1}", "both servers have reopened their logs")
        machine.run("sudo systemctl kill --signal KILL synod-broker")
        machine.wait_until("sudo grep -q 'broker 1' /var/log/synod/broker.log", "systemd restarts the broker, which writes a new log")
        check_data(machine, "first")

        machine.run(runbook.read_page("security.md")["Requiring authentication"][0])
        machine.run("""sudo sed -i '/^logFile=/d' /etc/synod/zoo.cfg
                       printf 'enforce.auth.enabled=true\\nenforce.auth.schemes=digest\\n' | sudo tee -a /etc/synod/zoo.cfg
                       echo synod.zookeeper.auth.file=/etc/synod/ensemble.auth | sudo tee -a /etc/synod/server.properties""")
        machine.run(f"sudo systemctl restart {UNITS}")
        check_data(machine, "first", synod=f"sudo {LOCAL} --auth-file /etc/synod/ensemble.auth")
        check(" info" in machine.run("sudo journalctl --output cat --unit synod-coordinator").lower(), "the journal has no log line")

        machine.run("echo dataLogDir=/usr/log | sudo tee -a /etc/synod/zoo.cfg")
        machine.run("sudo systemctl restart synod-coordinator", code=1)
        machine.wait_until("sudo journalctl --unit synod-coordinator | grep /usr/log", "the journal says why the start has failed")

        machine.run("sudo apt-get purge --yes synod")
        equal(machine.run("pgrep --uid synod", code=1), "")
        check("first" in machine.run("sudo ls /var/lib/synod/broker"), "the purge has deleted records")
        machine.install(options.package)
        machine.run(f"sudo systemctl start {UNITS}")
        check_data(machine, "first")


def the_previous_release_is_upgraded(image, options):
    with Machine(image) as machine:
        start(machine, options.old_package)
        pid, old = broker_pid(machine), machine.run("synod --version")
        machine.copy(options.package, "synod_new.deb")
        machine.run("sudo apt-get install ./synod_new.deb", typed="N\nN\n")  # keep the changed configuration files
        equal(broker_pid(machine), pid, "the broker's process")
        check(machine.run("synod --version") != old, "both packages have the same programs")
        equal(machine.run("sudo synod --json profile list"), "", "the profiles after the upgrade")
        machine.run(f"sudo systemctl restart {UNITS}")
        fill(machine, "second")
        machine.reboot()
        check_data(machine, "first", "second")


class Fleet(runbook.Fleet, contextlib.ExitStack):
    """Three machines that have the package in the home directory."""

    def __init__(self, image, package):
        contextlib.ExitStack.__init__(self)
        lan = free_port(socket.SOCK_DGRAM)
        self.machines = {f"host{number}": self.enter_context(Machine(image, number, lan=lan)) for number in HOSTS}
        for machine in self.machines.values():
            machine.power_on()
        for machine in self.machines.values():
            machine.wait_for_login()
            machine.copy(package, package.name)


def the_runbooks_work_as_written(image, options):
    admin = "sudo synod --timeout 120s"
    with Fleet(image, options.package) as fleet:
        for machine in fleet.machines.values():
            machine.run("sudo apt-get install ./synod_*.deb")
            machine.run("sudo tee -a /etc/synod/server.properties", typed=SLOW_MACHINE)
        fleet.follow("Form an ensemble")
        fleet.follow("Add brokers")
        fleet.admin("create /kept data")
        fill(fleet[1], "orders", admin)
        fleet.secure()
        for index in range(2):
            fleet.follow("Rolling restart", index)
        for index in (0, 2):  # the hosts have their profiles
            fleet.follow("Rolling upgrade", index)
        fleet.follow("Back up")
        fleet.admin("set /kept changed")
        fleet.follow("Restore")
        fleet.admin("ensemble wait 1")
        check_data(fleet[1], "orders", synod=admin)
        for machine in fleet.machines.values():
            machine.run("sync")
        for step in Machine.cut_power, Machine.power_on, Machine.wait_for_login:
            for machine in fleet.machines.values():
                step(machine)
        check_data(fleet[1], "orders", synod=admin)
        equal(len(json.loads(fleet.admin("--json topic describe orders"))["partitions"][0]["in_sync"]), 3)
