"""Scenarios that write and read records, with and without transactions."""
from kafka.record.default_records import DefaultRecordBatchBuilder

from tests.harness.report import eventually
from tests.interop.kafka_conformance.session import TIME, UNKNOWN_ID, batch, covers

ABSENT = {"name": "absent", "topic_id": UNKNOWN_ID}


class MarkedLogAppendTime(DefaultRecordBatchBuilder):
    def _get_attributes(self, include_compression_type=True):
        return self.TIMESTAMP_TYPE_MASK


@covers("Produce")
def writing(s):
    topic = s.topic()
    s.produce("two records", topic, batch(2))
    s.produce("acks=1", topic, batch(), acks=1)
    s.produce("no timeout", topic, batch(), timeout_ms=0)
    s.produce("acks=2", topic, batch(), acks=2)
    s.produce("unknown topic", ABSENT, batch())
    s.produce("unknown partition", topic, batch(), 9)
    s.produce("bad checksum", topic, batch()[:-2] + b"?\0")
    s.produce("two batches", topic, batch() * 2)
    s.produce("marked LogAppendTime", topic, batch(builder=MarkedLogAppendTime), 1)
    producer = s.ask("InitProducerId", None)["producer_id"]
    for case, epoch, sequence in (("idempotent", 1, 0), ("duplicate", 1, 0), ("sequence gap", 1, 5), ("old epoch", 0, 1)):
        s.produce(case, topic, batch(1, (producer, epoch, sequence)))


@covers("Fetch")
def sessions(s):
    if s.version < 7:
        return
    topic = s.topic(3)
    named = {"topic": topic["name"], "topic_id": topic["topic_id"]}
    for index in (0, 1):
        s.produce(None, topic, batch(), index)

    def fetch(case, session_id, epoch, offsets=None, forgotten=None):
        wishes = [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 9999} for index, offset in (offsets or {}).items()]
        return s.ask("Fetch", f"session: {case}", session_id=session_id, session_epoch=epoch, max_bytes=1,
                     topics=[{**named, "partitions": wishes}] if wishes else [],
                     forgotten_topics_data=[{**named, "partitions": forgotten}] if forgotten else [])["session_id"]
    session = fetch("opened", 0, 0, {0: 0, 1: 0})
    for epoch in (1, 2, 3):
        fetch(f"turn {epoch}", session, epoch)
    fetch("wrong epoch", session, 9)
    fetch("idle", session, 4, {0: 1, 1: 1})
    fetch("added", session, 5, {2: 0})
    fetch("forgotten as well as listed", session, 6, {0: 0}, [0])
    fetch("emptied", session, 7, forgotten=[0, 1, 2])
    fetch("after it was emptied", session, 8)
    session = fetch("opened again", 0, 0, {2: 0})
    fetch("closed", session, -1, {2: 0})
    fetch("after it was closed", session, 1)


@covers("Fetch", "ListOffsets", "OffsetForLeaderEpoch", "DeleteRecords", "DescribeLogDirs", "AlterReplicaLogDirs")
def reading(s):
    topic = s.topic()
    for count in (2, 3):
        s.produce(None, topic, batch(count))

    def fetch(case, of=topic, more=None, **wish):
        s.ask("Fetch", case, **(more or {}),
              topics=[{"topic": of["name"], "topic_id": of["topic_id"], "partitions": [{"partition_max_bytes": 9999, **wish}]}])
    for case, offset in (("from the start", 0), ("inside a batch", 3), ("at the end", 5), ("beyond the end", 6)):
        fetch(case, fetch_offset=offset)
    fetch("one byte", partition_max_bytes=1)
    fetch("unknown topic", ABSENT)
    fetch("unknown partition", partition=9)
    fetch("future epoch", current_leader_epoch=99)
    fetch("diverged", fetch_offset=7, last_fetched_epoch=0)
    fetch("read_committed", more={"isolation_level": 1})
    fetch("unknown session", more={"session_id": 5, "session_epoch": 1})
    for timestamp in (*range(-7, 1), TIME + 2, TIME + 9):
        s.ask("ListOffsets", f"timestamp {timestamp}", timeout_ms=30000,
              topics=[{"name": s.name, "partitions": [{"partition_index": i, "timestamp": timestamp} for i in (0, 1)]}])
    s.ask("ListOffsets", "repeated", topics=[{"name": s.name, "partitions": [{}, {}]}])
    s.ask("ListOffsets", "unknown topic", topics=[{"name": "absent", "partitions": [{}]}])
    for epoch in (0, 9):
        s.ask("OffsetForLeaderEpoch", f"epoch {epoch}",
              topics=[{"topic": s.name, "partitions": [{"partition": i, "leader_epoch": epoch} for i in (0, 1, 9)]}])
    s.ask("AlterReplicaLogDirs", "unknown directory", dirs=[{"path": "/absent", "topics": [{"name": s.name, "partitions": [0]}]}])
    s.ask("DescribeLogDirs", "two topics", topics=[{"topic": name, "partitions": [0, 1]} for name in (s.name, "absent")])
    for offset in (2, 1, 9, -1):
        s.ask("DeleteRecords", f"offset {offset}", timeout_ms=30000,
              topics=[{"name": name, "partitions": [{"offset": offset}]} for name in (s.name, "absent")])
    fetch("before the start")


@covers("InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "DescribeProducers",
        "DescribeTransactions", "ListTransactions", "WriteTxnMarkers")
def transaction(s):
    topic = s.topic()
    s.ask("InitProducerId", "idempotent")
    s.ask("InitProducerId", "empty id", transactional_id="", transaction_timeout_ms=1000)
    s.ask("InitProducerId", "long timeout", transactional_id=s.name, transaction_timeout_ms=2**31 - 1)
    for case in ("first", "second"):
        given = s.ask("InitProducerId", case, transactional_id=s.name, transaction_timeout_ms=600000)
    producer = {"transactional_id": s.name, "producer_id": given["producer_id"], "producer_epoch": given["producer_epoch"]}
    askers = {"fenced": {**producer, "producer_epoch": 0}, "unknown id": {**producer, "transactional_id": "absent"}, "valid": producer}
    for case, asker in askers.items():
        added = {**asker, "topics": [{"name": s.name, "partitions": [0]}]}
        s.ask("AddPartitionsToTxn", case, 3, **added, transactions=[added])
        s.ask("AddOffsetsToTxn", case, **asker, group_id=s.name)
    s.produce(None, topic, batch(2, (given["producer_id"], given["producer_epoch"], 0), True), 0, 11, transactional_id=s.name)
    for case, asker in askers.items():
        s.ask("TxnOffsetCommit", case, 4, **asker, group_id=s.name,
              topics=[{**each, "partitions": [{"committed_offset": 1}]} for each in (topic, ABSENT)])
    s.ask("DescribeProducers", "open", topics=[{"name": name, "partition_indexes": [0, 1]} for name in (s.name, "absent")])
    s.ask("DescribeTransactions", "open", transactional_ids=[s.name, "absent"])
    s.ask("ListTransactions", "open", producer_id_filters=[given["producer_id"]], state_filters=["Ongoing", "Odd"])
    for case, asker in askers.items():
        s.ask("EndTxn", case, 4, **asker, committed=True)
    eventually(lambda: "CompleteCommit" in str(s.ask("DescribeTransactions", "committed", transactional_ids=[s.name])), "the commit", 60)
    s.ask("EndTxn", "repeated", 4, **producer, committed=True)
    s.ask("EndTxn", "abort after commit", 4, **producer, committed=False)
    s.ask("WriteTxnMarkers", "unknown topic", markers=[{"producer_id": 1, "topics": [{"name": "absent", "partition_indexes": [0]}]}])
