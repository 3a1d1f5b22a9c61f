"""What a rolling upgrade must do to transactions: keep those of a release that has them, and otherwise enable them last (B20)."""
import subprocess
from pathlib import Path

from tests.compatibility.harness import TIMEOUT, attempt, check, equal, eventually
from tests.compatibility.kafka_client import InitProducerIdRequest, Kafka
from tests.compatibility.kafka_members import Member, Producer

TOPIC = "transactions"
# UNSUPPORTED_VERSION, and from release 0.1 TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
REFUSALS = (35, 53)


def refusals(cluster):
    request = InitProducerIdRequest("upgrade", 60000)
    return [Kafka(cluster).send(broker, request).error_code in REFUSALS for broker in cluster.broker_ids()]


def kcat(cluster, *options, stdin=""):
    done = subprocess.run(["kcat", "-b", cluster.bootstrap(), "-t", TOPIC, *options], input=stdin, capture_output=True, text=True,
                          timeout=TIMEOUT, check=False)
    equal(done.returncode, 0, f"exit code of kcat ({done.stderr})")
    return done.stdout


def check_transactions_refused(cluster):
    eventually(lambda: all(refusals(cluster)), "every broker refuses a transactional id", TIMEOUT)


def check_transactions_enabled(cluster):
    eventually(lambda: not any(refusals(cluster)), "no broker refuses a transactional id", TIMEOUT)


def check_transactions_work(cluster):
    check_transactions_enabled(cluster)
    Kafka(cluster).create_topic(TOPIC, [list(cluster.broker_ids())], {})
    Kafka(cluster).wait_in_sync(TOPIC)
    kcat(cluster, "-P", "-Xtransactional.id=upgrade", stdin="one\ntwo\n")
    equal(kcat(cluster, "-C", "-c2", "-Xisolation.level=read_committed"), "one\ntwo\n")
    equal(Kafka(cluster).high_watermark(TOPIC, 0), 3, "the end of two records and a marker")


class OpenWork:
    """A transaction and a KIP-848 member that begin under the old release, and go on after each step of the upgrade."""

    def __init__(self, cluster):
        check_transactions_enabled(cluster)
        self.kafka, self.steps = Kafka(cluster), []
        # Each broker leads one partition.
        self.kafka.create_topic(TOPIC, [[1, 2, 3], [2, 3, 1], [3, 1, 2]], {})
        self.kafka.wait_in_sync(TOPIC)
        self.open, self.aborting = (Producer.start(self.kafka, name, 3_600_000) for name in ("open", "aborting"))
        self.member = Member(self.kafka, "upgrade-consumers", "member")
        self.member.join(subscribed_topic_names=[TOPIC])
        eventually(lambda: self.member.heartbeat() and self.member.owned, "the member has its partitions", TIMEOUT)
        self.go_on("start")

    def go_on(self, step):
        self.kafka.wait_in_sync(TOPIC)
        self.steps.append(step)
        for partition in range(3):
            self.aborting.send(TOPIC, partition, "aborted")
            self.open.send(TOPIC, partition, step)
        self.aborting.end(False)
        before = self.member.epoch, self.member.owned
        self.member.heartbeat()
        equal((self.member.epoch, self.member.owned), before, "epoch and partitions of the member")

    def check_commit(self):
        def committed(partition):
            return kcat(self.kafka.cluster, "-C", "-e", f"-p{partition}", "-Xisolation.level=read_committed").split()
        equal([committed(partition) for partition in range(3)], [[]] * 3, "records before the commit")
        self.open.end(True)
        eventually(lambda: self.open.described()["transaction_state"] == "CompleteCommit", "the commit is complete", TIMEOUT)
        equal([committed(partition) for partition in range(3)], [self.steps] * 3, "records after the commit")


def check_old_broker_refuses_directory(cluster, broker, old, stop="TERM"):
    data = Path(cluster.broker_data(broker))

    def files():
        return {path: path.read_bytes() for path in data.glob(f"{TOPIC}-0/*")}
    cluster.kill_broker(broker, stop)
    before = files()
    done = attempt(old / "synod-broker", data.parent / "server.properties")
    check(done.returncode > 0 and "meta.properties" in done.stdout, f"the old broker exited with {done.returncode}: {done.stdout}")
    print(f"     {done.stdout.splitlines()[-1]}")
    check(before and files() == before, "the old broker changed the partition's files")
    cluster.start_broker(broker)
    cluster.wait_broker(broker)
    Kafka(cluster).wait_in_sync(TOPIC)
