"""Transactions in every state, with offsets. Broker 1 shut down and has them in its checkpoints; broker 2 crashed."""
import struct
from pathlib import Path

from tests.compatibility import stored_ensemble, stored_topics, stored_znodes
from tests.compatibility.grpc_client import node_data
from tests.compatibility.harness import TIMEOUT, check, equal, eventually, run, same
from tests.compatibility.kafka_client import GROUP_KEY, Kafka, batch
from tests.compatibility.kafka_members import Producer, state_of

SINCE = (0, 3)
SERVERS, BROKERS = 1, 2
SETTINGS = {"logRetainMb": 1}
# The data is opened an hour after it was written.
LONG_MS, SHORT_MS = 86_400_000, 1_800_000
BROKER_SETTINGS = {**stored_topics.BROKER_SETTINGS, "transaction.max.timeout.ms": LONG_MS}
TOPIC, GROUP = "ledger", "billing"
PARTITIONS = (0, 1)
# So many aborts make one block of the aborted index, which is a file beside the checkpoint.
BLOCK_TOPIC, BLOCK_ABORTS = "aborts", 4096
UNSTABLE_OFFSET_COMMIT, PRODUCER_FENCED = 88, 90


def _read(cluster, partition, isolation="read_committed", topic=TOPIC):
    """The values that librdkafka delivers."""
    return run("kcat", "-b", cluster.bootstrap(), "-C", "-q", "-e", "-t", topic, "-p", partition, "-Xfetch.wait.max.ms=10",
               f"-Xisolation.level={isolation}").split()


def _write_plain(kafka, text):
    for partition in PARTITIONS:
        kafka.produce(TOPIC, partition, batch([(1, None, text.encode(), [])]))


def _send(producer, text=None):
    for partition in PARTITIONS:
        producer.send(TOPIC, partition, text or producer.name)


def _wait_for(producer, state):
    eventually(lambda: producer.described()["transaction_state"] == state, f"transaction {producer.name} is in state {state}", TIMEOUT)


def _write_block(kafka):
    kafka.create_topic(BLOCK_TOPIC, [[1]], {"retention.ms": "-1"})
    producer = Producer.start(kafka, "block", LONG_MS)
    for text in ("first", *["aborted"] * BLOCK_ABORTS, "last"):
        producer.send(BLOCK_TOPIC, 0, text)
        producer.end(text != "aborted")


def _overwrite_ensemble_log(release, cluster):
    """The entries of those aborts would triple the archive. Zeros take their place; write() deletes the segments kept for reuse."""
    with stored_znodes.connect(release, cluster, 1) as connection:
        connection.do(create={"path": "/zeros"})
        for _ in range(8):
            # Small entries, so that they reach the end of each segment.
            for _ in range(32):
                connection.do(set_data={"path": "/zeros", "version": -1, **node_data(bytes(32_000))})
            connection.ensemble("Snapshot")
        connection.do(delete={"path": "/zeros", "version": -1})


def write(release, cluster):
    kafka = Kafka(cluster, bootstrap=2)
    _write_block(kafka)
    _overwrite_ensemble_log(release, cluster)
    kafka.create_topic(TOPIC, [[1], [2]], {"retention.ms": "-1"})
    producers = {name: Producer.start(kafka, name, SHORT_MS if name == "expired" else LONG_MS)
                 for name in ("committed", "aborted", "decided", "expired", "open")}
    committed, aborted, decided, expired, still_open = producers.values()
    for producer, partition, offset in ((committed, 0, 1), (aborted, 1, 2)):
        _send(producer)
        producer.send_offset(GROUP, TOPIC, partition, offset)
    aborted.end(False)
    committed.end(True, new_epoch=True)
    _wait_for(aborted, "CompleteAbort")
    _wait_for(committed, "CompleteCommit")
    _write_plain(kafka, "before")
    for producer in (decided, expired, still_open):
        _send(producer)
    still_open.send_offset(GROUP, TOPIC, 0, 3)
    _write_plain(kafka, "after")
    for partition in PARTITIONS:
        equal(_read(cluster, partition), ["committed", "before"], f"committed records of partition {partition}")
    described = {producer.name: producer.described() for producer in (committed, aborted, still_open)}
    cluster.kill_broker(1, "TERM")
    decided.end(True)
    _wait_for(decided, "PrepareCommit")
    cluster.kill_broker(2, "KILL")
    checkpoint = (Path(cluster.broker_data(1)) / f"{TOPIC}-0" / "checkpoint").read_bytes()
    equal(struct.unpack_from("<8sI", checkpoint), (b"SYNODPLG", 2), "magic and version of the checkpoint")
    equal(len(list(Path(cluster.broker_data(1)).glob(f"{BLOCK_TOPIC}-0/*.aborted"))), 1, "blocks of the aborted index")
    expected = stored_ensemble.freeze(release, cluster)
    for spare in (cluster.server_data(1) / "synod" / "log").glob("spare-*"):
        spare.unlink()
    check(any(path.startswith(f"/consumers/{GROUP}/pending/") for path in expected["znodes"]), "no offset is pending")
    return {"producers": {name: state_of(producer) for name, producer in producers.items()}, "described": described, **expected}


def _check_records(cluster, committed, isolation="read_committed"):
    for partition in PARTITIONS:
        equal(_read(cluster, partition, isolation), committed, f"records of partition {partition} with {isolation}")


def _check_ids(producers, expected):
    for name, want in expected["described"].items():
        # A completion is stored late. If the crash came first, the new coordinator repeats the markers.
        _wait_for(producers[name], want["transaction_state"])
        same(producers[name].described(), want, f"transaction {name}")


def _check_ended(producers):
    _wait_for(producers["decided"], "CompleteCommit")
    _wait_for(producers["expired"], "CompleteAbort")
    producers["expired"].end(True, errors={PRODUCER_FENCED})


def _check_pending(kafka):
    equal(kafka.offsets(GROUP), {f"{TOPIC}-0": [1, "committed"]}, "offsets")
    kafka.ask_coordinator(GROUP_KEY, GROUP, "OffsetFetch", 7, errors={UNSTABLE_OFFSET_COMMIT}, group_id=GROUP, require_stable=True,
                          topics=[{"name": TOPIC, "partition_indexes": [0]}])


def _check_commit(kafka, producer):
    _send(producer, "continued")
    producer.end(True)
    _wait_for(producer, "CompleteCommit")
    _check_records(kafka.cluster, ["committed", "before", "decided", "open", "after", "continued"])
    equal(kafka.offsets(GROUP), {f"{TOPIC}-0": [3, "open"]}, "offsets")


def compare(test, release, cluster, expected):
    if not (stored_ensemble.opens(test, release, cluster, expected) and test("the brokers start", cluster.start_brokers)):
        return
    kafka = Kafka(cluster)
    producers = {name: Producer(kafka, **state) for name, state in expected["producers"].items()}
    test("transactional ids have their producer and state", _check_ids, producers, expected)
    test("a stored decision is completed, and a timeout aborts and fences", _check_ended, producers)
    test("the logs have every record", _check_records, cluster, ["committed", "aborted", "before", "decided", "expired", "open", "after"],
         "read_uncommitted")
    test("read_committed hides aborted records, and stops at the open transaction", _check_records, cluster,
         ["committed", "before", "decided"])
    test("a block of the aborted index hides its records",
         lambda: equal(_read(cluster, 0, topic=BLOCK_TOPIC), ["first", "last"], "committed records"))
    test("the open transaction's offset is pending", _check_pending, kafka)
    test("its producer continues and commits it", _check_commit, kafka, producers["open"])
    for broker in cluster.broker_ids():
        test(f"broker {broker} repaired nothing", stored_topics.check_nothing_recovered, cluster, broker)
