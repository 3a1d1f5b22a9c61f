"""Watches, multiRead and sync with empty and malformed paths, which ZooKeeper looks up without validating them."""
from tests.harness import wire
from tests.interop.conformance.client import children_op, get_op
from tests.interop.conformance.scenario import scenario


def malformed(run):
    return (run.name, run.root + "/", run.root + "//x", run.root + "/.", run.root + "/x\1y", run.root + "/x\0y")


@scenario
def watches_on_malformed_paths(run):
    alice = run.start()
    for path in malformed(run):
        alice.exists(path, watch=True)
        for kind in (1, 2, 3):
            alice.check_watches(path, kind)
        alice.remove_watches(path, 2)
        alice.remove_watches(path, 2)
        alice.get(path, watch=True)
        alice.children(path, watch=True)
        alice.remove_watches(path, 3)
        for mode in (0, 1):
            alice.add_watch(path, mode)
            alice.check_watches(path, 3)
            alice.remove_watches(path, 3)
        alice.add_watch(path, 1)
        alice.sync(path)
        alice.ephemerals(path)
        alice.multi_read(get_op(path), children_op(path))
    alice.sync(b"/x\xffy")
    alice.set_watches(0, "zero", data=[b"/x\xffy"])
    alice.create(run.root + "/x")
    alice.ping()


@scenario
def watches_on_the_empty_path(run):
    """A read of the empty path shows the root, but its watch never fires."""
    alice = run.start()

    def skip(reader):
        return reader.take(reader.left()), ("a record",)
    for name, op in (("exists", wire.EXISTS), ("getData", wire.GET_DATA), ("getChildren", wire.GET_CHILDREN)):
        alice.raw(op, wire.string("") + b"\1", f"{name} empty watch", skip)
        alice.create(f"{run.root}-{name}")
        alice.delete(f"{run.root}-{name}")
        alice.check_watches("", 3)
        alice.remove_watches("", 3)
    for mode in (0, 1):
        alice.add_watch("", mode)
        alice.create(f"{run.root}-{mode}")
        alice.delete(f"{run.root}-{mode}")
        alice.remove_watches("", 3)
    alice.set_watches(alice.last_zxid, "now", data=[""], exist=[""])
    alice.set_watches2(alice.last_zxid, "now", exist=["x"], persistent=["y"], recursive=["/z/"])
    for path in ("", "x", "y", "/z/"):
        alice.remove_watches(path, 3)
