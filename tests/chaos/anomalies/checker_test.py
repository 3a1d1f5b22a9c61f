"""The checker accepts what Kafka allows, and names each anomaly."""
import sys

from tests.chaos.anomalies.checker import Transaction, find_anomalies
from tests.harness.report import Report, equal

A, B, C = (0, 0, "a"), (0, 2, "b"), (1, 0, "c")


def wrote(*records, outcome="committed", client="writer", polls=()):
    return Transaction(client, outcome, list(records), list(polls))


def read(*records):
    return Transaction("reader", polls=list(records))


CASES = {
    None: ([wrote(A, (1, 1, "d")), wrote(C, B, client="other", outcome="unknown"), wrote((0, 5, "e"), (0, None, "f"), outcome="aborted"),
            wrote((1, 7, "g"), outcome="unknown"), read(A), read(C, B, (1, 1, "d"))], [A, B, C, (1, 1, "d")]),
    "inconsistent offsets": ([wrote(A), wrote((0, 0, "x"), client="other", outcome="aborted")], [A]),
    "duplicates": ([wrote(A)], [A, (0, 1, "a")]),
    "values that nobody sent": ([], [A]),
    "lost writes": ([wrote(A), wrote(B)], [B]),
    "reads that vanished": ([wrote(A, outcome="unknown"), read(A)], []),
    "aborted reads (G1a)": ([wrote(A, outcome="aborted")], [A]),
    "cycles of reads (G1c)": ([wrote(A, polls=[C]), wrote(C, client="other", polls=[A]),
                               wrote(polls=[A]), wrote(client="other", polls=[C])], [A, C]),
    "torn transactions": ([wrote(A, C, outcome="unknown")], [A]),
    "nonmonotonic sends": ([wrote(B), wrote(A)], [A, B]),
    "nonmonotonic polls": ([wrote(A, B), read(A, B), read(B)], [A, B]),
    "skipping polls": ([wrote(A, B), read(B)], [A, B]),
    "stalled consumers": ([wrote(A, B, C), read(A, B)], [A, B, C]),
}


def finds(kind, history, log):
    equal(list(find_anomalies(history, log)), [kind] if kind else [])


if __name__ == "__main__":
    report = Report()
    for name, case in CASES.items():
        report.run(name or "no anomaly", finds, name, *case)
    sys.exit(report.end())
