"""Multis that fill a frame, multiReads with megabytes of results, and deep paths."""
from tests.harness import wire
from tests.interop.conformance.client import check_op, create_op, delete_op, get_op
from tests.interop.conformance.scenario import scenario


def send_many(client, op, operations, text):
    """The transcript shows the size of the reply only."""
    def size(reader):
        return None, (f"{len(reader.take(reader.left()))} bytes",)
    client.raw(op, wire.multi_body([(one.kind, one.body) for one in operations]), text, size)


@scenario
def large_multi(run):
    alice = run.start(at="follower")
    paths = [f"{run.root}/{number}" for number in range(6000)]
    send_many(alice, wire.MULTI, [create_op(path) for path in paths], "multi of 6000 creates")
    alice.count(run.root)
    send_many(alice, wire.MULTI, [delete_op(path) for path in paths + paths[:1]], "multi of 6000 deletes and one that fails")
    alice.count(run.root)
    send_many(alice, wire.MULTI, [delete_op(path) for path in paths], "multi of 6000 deletes")
    alice.count(run.root)
    send_many(alice, wire.MULTI, [check_op("/")] * 58000, "multi of 58000 checks")


@scenario
def large_multi_read(run):
    alice = run.start(data=b"x" * 1000)
    send_many(alice, wire.MULTI_READ, [get_op(run.root)] * 5000, "multiRead of 5000 reads")


@scenario
def deep_path(run):
    alice = run.start()
    path = run.root + "/d" * 1024
    alice.raw(wire.CREATE, wire.create_body(path), "create at level 1025 without a parent")
