"""Finds the anomalies that Jepsen's Kafka test looks for, in a history of transactions that send and poll with read_committed."""
import collections
import dataclasses
import graphlib
import itertools


@dataclasses.dataclass
class Transaction:
    """A record is (partition, offset, value), and no value is sent twice. The offset of a send that was not acknowledged is None."""
    client: str
    outcome: str = "aborted"  # or "committed", or "unknown" if the commit has failed
    sends: list = dataclasses.field(default_factory=list)
    polls: list = dataclasses.field(default_factory=list)


def _with_several(pairs):
    groups = collections.defaultdict(set)
    for key, value in pairs:
        groups[key].add(value)
    return [(key, values) for key, values in groups.items() if len(values) > 1]


def _offsets(records_of_clients):
    offsets = collections.defaultdict(list)
    for client, (partition, offset, _) in records_of_clients:
        offsets[client, partition].append(offset)
    return offsets


def _backwards(offsets):
    return [(key, before, after) for key, seen in offsets.items() for before, after in itertools.pairwise(seen) if after <= before]


def _read_cycle(history, writer):
    graph = {index: {writer[value] for *_, value in transaction.polls if value in writer} for index, transaction in enumerate(history)}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as cycle:
        return [history[index] for index in cycle.args[1]]
    return []


def find_anomalies(history, log):
    """Examples of each kind that occurs. `history` has each client's transactions in their order, and its polls continue each other from
    the beginning of the topic to its end. `log` is what a consumer reads after all transactions have ended.
    Kafka allows cycles of writes (G0)."""
    writer = {value: index for index, transaction in enumerate(history) for *_, value in transaction.sends}
    sends = [(transaction.client, record) for transaction in history for record in transaction.sends if record[1] is not None]
    polls = [(transaction.client, record) for transaction in history for record in transaction.polls]
    read = {*log, *(record for _, record in polls)}
    placed, visible = read | {record for _, record in sends}, {value for *_, value in log}
    logged, polled = _offsets((None, record) for record in log), _offsets(polls)
    found = {
        "inconsistent offsets": _with_several(((partition, offset), value) for partition, offset, value in placed),
        "duplicates": _with_several((value, (partition, offset)) for partition, offset, value in placed),
        "values that nobody sent": [record for record in read if record[2] not in writer],
        "lost writes": [record for transaction in history if transaction.outcome == "committed"
                        for record in transaction.sends if record[2] not in visible],
        "reads that vanished": [record for record in read if record[2] not in visible],
        "aborted reads (G1a)": [record for record in read if record[2] in writer and history[writer[record[2]]].outcome == "aborted"],
        "cycles of reads (G1c)": _read_cycle(history, writer),
        "torn transactions": [transaction for transaction in history if len({value in visible for *_, value in transaction.sends}) > 1],
        "nonmonotonic sends": _backwards(_offsets(sends)),
        "nonmonotonic polls": _backwards(polled),
        "skipping polls": [(key, offset) for key, seen in polled.items()
                           for offset in set(logged[None, key[1]]) - set(seen) if offset < seen[-1]],
        "stalled consumers": [(client, partition) for client in {client for client, _ in polls} for (_, partition), kept in logged.items()
                              if max(polled.get((client, partition), [-1])) < max(kept, default=-1)],
    }
    return {kind: examples[:5] for kind, examples in found.items() if examples}
