#!/usr/bin/env python3
"""Writes the kept inputs of the fuzzers, corpus/TARGET/NAME: well-formed requests in the manner of the protocol sheet's section 26, and the
cases that its other sections tell apart; and Kafka's messages. The fuzzers start from these; what they find stays in build/fuzz/corpus. The
inputs in formats of our own are made by our encoders instead (corpus_test.cc)."""
import gzip
import os
import struct
import sys

TREE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
sys.dont_write_bytecode = True
from broker.protocol import generate


def number(value): return struct.pack(">i", value)
def long(value): return struct.pack(">q", value)
def flag(value): return bytes([1 if value else 0])
def text(value): return number(len(value.encode())) + value.encode()


NULL = number(-1)
OPEN = number(1) + number(31) + text("world") + text("anyone")
LIST = number(3) + number(31) + text("auth") + NULL + number(1) + text("digest") + text("bob:x") + number(31) + NULL + text("ip")


def strings(*values): return number(len(values)) + b"".join(text(v) for v in values)
def create(path, flags, data=text("x"), acl=OPEN): return text(path) + data + acl + number(flags)
def listed(*parts): return b"".join(number(op) + flag(False) + NULL + record for op, record in parts) + NULL + flag(True) + NULL
def frame(payload): return number(len(payload)) + payload
def request(xid, op, record=b""): return frame(number(xid) + number(op) + record)
def connect(session=0, password=b"\0" * 16, zxid=0, timeout=30000):
    return number(0) + long(zxid) + number(timeout) + long(session) + number(len(password)) + password
def wide_request(xid, op, record=b""): return frame(long(xid) + number(op) + record)
def clickhouse(version, *options): return number(version) + bytes(options) + connect()[4:] + flag(True)


path, watched = text("/a"), text("/a") + flag(True)
lists = long(7) + strings("/a", "/b") + strings() + strings("/")
creates = {"plain": create("/a", 0), "sequential": create("/q/n-", 3), "container": create("/c", 4), "ttl": create("/t", 5),
           "nulls": NULL + NULL + NULL + number(0), "acl": create("/a", 1, NULL, LIST), "flag": create("/a", 7)}
checked_stat = path + NULL + long(-1) * 4 + number(0) + NULL * 2 + long(-1) + NULL * 2 + long(-1)
RECORDS = {
    "create": (1, creates),
    "create2": (15, creates),
    "createContainer": (19, creates),
    "createTtl": (21, {name: record + long(100) for name, record in creates.items()}),
    "delete": (2, {"any": path + NULL, "version": path + number(3), "root": text("/") + NULL}),
    "exists": (3, {"watch": watched, "null": NULL + flag(False)}),
    "getData": (4, {"watch": watched, "null": NULL + flag(False)}),
    "setData": (5, {"value": path + text("value") + NULL, "null": path + NULL + number(0), "nulls": NULL + NULL + NULL}),
    "getAcl": (6, {"path": path, "null": NULL}),
    "setAcl": (7, {"open": path + OPEN + NULL, "list": path + LIST + number(0), "nulls": NULL + NULL + NULL}),
    "getChildren": (8, {"watch": watched, "null": NULL + flag(False)}),
    "getChildren2": (12, {"watch": watched, "null": NULL + flag(False)}),
    "sync": (9, {"path": path, "null": NULL}),
    "ping": (11, {"empty": b"", "more": b"more"}),
    "closeSession": (-11, {"empty": b"", "more": b"more"}),
    "whoAmI": (107, {"empty": b"", "more": b"more"}),
    "multi": (14, {
        "check_create": listed((13, path + number(5)), (1, create("/b", 0, text("")))),
        "every": listed((1, create("/a", 0)), (2, path + NULL), (5, path + text("v") + NULL), (13, path + NULL), (15, create("/b", 2)),
                        (19, create("/c", 4)), (21, create("/t", 5) + long(9))),
        "keeper": listed((502, create("/a", 0)), (501, text("/b") + NULL), (504, checked_stat),
                         (505, text("/b") + NULL), (503, path + NULL)),
        "none": listed(), "read": listed((4, watched)), "nested": listed((14, listed()))}),
    "multiRead": (22, {"both": listed((4, watched), (8, watched)), "none": listed(), "write": listed((2, path + NULL)),
                       "keeper": listed((506, text("/") + b"\1\0\1\1"), (3, watched), (12, watched), (500, watched + b"\2"))}),
    "reconfig": (16, {"join": text("server.4=h:1:2;3") + NULL + NULL + long(-1), "nulls": NULL * 3 + long(0)}),
    "checkWatches": (17, {str(kind): path + number(kind) for kind in range(1, 7)}),
    "removeWatches": (18, {str(kind): path + number(kind) for kind in range(1, 7)}),
    "addWatch": (106, {str(mode): path + number(mode) for mode in range(0, 3)}),
    "auth": (100, {"digest": number(0) + text("digest") + text("bob:secret"), "nulls": number(0) + NULL + NULL}),
    "sasl": (102, {"token": text("token"), "null": NULL}),
    "setWatches": (101, {"lists": lists, "nulls": long(7) + NULL * 3}),
    "setWatches2": (105, {"lists": lists + strings("/p") + strings("/r", "/"), "short": lists}),
    "getEphemerals": (103, {"path": path, "null": NULL, "empty": text("")}),
    "getAllChildrenNumber": (104, {"path": path, "root": text("/")}),
    "filteredList": (500, {str(kind): watched + bytes([kind]) for kind in range(4)}),
    "checkNotExists": (501, {"any": path + NULL, "version": path + number(3)}),
    "createIfNotExists": (502, creates),
    "removeRecursive": (503, {"limit": path + number(1000), "highest": path + NULL, "root": text("/") + number(0)}),
    "checkStat": (504, {"version": checked_stat, "zeros": path + number(0) + bytes(68)}),
    "tryRemove": (505, {"any": path + NULL, "version": path + number(3)}),
    "listWithStatsAndData": (506, {"both": text("/") + b"\1\0\1\1", "neither": watched + b"\2\0\0"}),
}
CONNECTS = {"new": connect() + flag(False), "old_client": connect(), "resume": connect(0x100, bytes(range(16)), 7) + flag(True),
            "short_password": connect(5, b"abc") + flag(False), "null_password": connect()[:-20] + NULL,
            "compression": clickhouse(10), "xid64": clickhouse(11, 0), "tracing": clickhouse(12, 1, 0)}


def conversations():
    """First byte: the size of the pieces; 0: at once."""
    hello = frame(connect() + flag(False))
    watch = request(1, 106, path + number(1)) + request(2, 3, watched)
    write = request(3, 1, create("/a", 0)) + request(4, 5, path + text("y") + NULL) + request(5, 4, watched) + request(6, 2, path + NULL)
    yield "watched", b"\0" + hello + watch + write + request(-2, 11) + request(7, -11)
    yield "byte_by_byte", b"\1" + hello + request(1, 14, RECORDS["multi"][1]["check_create"]) + request(2, 4, watched)
    yield "ephemerals", b"\7" + hello + request(1, 1, create("/e", 3)) + request(2, 103, NULL) + request(3, 12, text("/") + flag(True))
    yield "refused", b"\0" + frame(CONNECTS["resume"])
    yield "unknown", b"\0" + hello + request(1, 999) + request(2, 8, watched)
    yield "auth", b"\0" + hello + request(-4, 100, RECORDS["auth"][1]["digest"]) + request(1, 107) + request(2, 6, path)
    yield "rearmed", b"\0" + hello + request(-8, 105, RECORDS["setWatches2"][1]["lists"]) + request(1, 15, create("/a", 0))
    yield "failed_multi", b"\0" + hello + request(1, 14, RECORDS["multi"][1]["every"]) + request(2, 22, RECORDS["multiRead"][1]["both"])
    keeper = [(4, text("/keeper/feature_flags") + flag(False)), (4, text("/keeper/max_request_size") + flag(False)),
              (22, RECORDS["multiRead"][1]["keeper"]), (14, RECORDS["multi"][1]["keeper"]), (11, b""), (-11, b"")]
    yield "keeper", b"\0" + hello + b"".join(request(xid + 1, *each) for xid, each in enumerate(keeper))
    wide = b"".join(wide_request(xid << 32, *each) for xid, each in enumerate(keeper))
    yield "keeper_xid64", b"\3" + number(45) + CONNECTS["xid64"] + wide
    yield "keeper_tracing", b"\5" + number(45) + CONNECTS["tracing"] + wide_request(1, 11)
    yield "failed_auth", b"\0" + hello + request(-4, 100, RECORDS["auth"][1]["nulls"]) + request(1, 1, create("/a", 0))
    yield "word", b"\0srvr\n"
    yield "too_long", b"\0" + hello + number(0x7fffffff)
    yield "negative", b"\0" + hello + number(-1)
    yield "no_header", b"\0" + hello + frame(b"\0\0\0\1")
    for name, (op, records) in RECORDS.items():
        yield f"all_{name}", b"\0" + hello + b"".join(request(xid + 1, op, record) for xid, record in enumerate(records.values()))


def kafka(api, message, version):
    """The fields of a struct of broker/protocol/messages.txt in a version, with one element in each list and every tagged field."""
    flexible, body, tags = version >= api.flexible, b"", {}
    length = lambda size, form: bytes([size + 1]) if flexible else struct.pack(form, size)
    for field in message.fields:
        if not field.first <= version <= field.last:
            continue
        width = {"bool": 1, "i8": 1, "i16": 2, "i32": 4, "i64": 8, "f64": 8, "uuid": 16}.get(field.type)
        value = (kafka(api, field.struct, version) if field.struct else b"\1" * width if width
                 else length(1, ">h" if field.type == "str" else ">i") + b"x")
        value = length(1, ">i") + value if field.list else value
        if field.struct and not field.list and field.null_from is not None:
            value = b"\1" + value
        if field.tag is None:
            body += value
        else:
            tags[field.tag] = bytes([*([field.tag] if field.tag < 128 else [field.tag % 128 + 128, field.tag // 128]), len(value)]) + value
    return body + (bytes([len(tags)]) + b"".join(tags[tag] for tag in sorted(tags)) if flexible else b"")


def kafka_messages():
    for api in generate.parse(os.path.join(TREE, "broker/protocol/messages.txt")):
        for version in sorted({api.last, min(api.last, api.flexible - 1)} - {-1}):
            old = version < api.flexible
            head, name = struct.pack(">hh", api.key, version), f"{api.name}_{version}"
            yield "kafka_request", name, head + number(1) + b"\0\1x" + b"\0" * (not old) + kafka(api, api.messages["Request"], version)
            yield "kafka_response", name, head + number(1) + b"\0" * (not old and api.key != 18) + kafka(api, api.messages["Response"], version)


def zookeeper_peers():
    """The first byte is explained in zookeeper_peer.cc."""
    def packet(kind, zxid, data=None): return number(kind) + long(zxid) + (NULL if data is None else frame(data)) + NULL
    def txn(zxid, kind=-10, body=number(4000)): return long(zxid) + number(0) + long(zxid) + long(0) + number(kind) + body
    def proposal(zxid): return packet(2, zxid, txn(zxid)) + packet(4, zxid)
    one, two = 1 << 32, 2 << 32
    greeting, servers = packet(17, two, number(0x10000)), "server.1=0.0.0.0:2888:3888:participant;2181\nversion=0"
    tree = number(0) * 2 + text("") + NULL + long(-1) + bytes(60) + text("/") + text("BenWasHere")
    attached = packet(10, two, servers.encode()) + packet(12, -1) + packet(8, two + 1, txn(two + 1)) + packet(7, 0) + packet(5, two + 1)
    reconfig = packet(19, two + 2, long(1) + txn(two + 2, 16, text("/zookeeper/config") + text(servers) + NULL))
    yield "vote", b"\0" + frame(number(2) + long(1) + long(one) + long(1) + long(1))
    yield "snap", b"\1" + greeting + packet(15, one + 5) + tree + proposal(one + 6) + attached
    yield "diff", b"\2" + greeting + packet(13, 0) + proposal(one + 2) + attached + reconfig
    yield "trunc", b"\2" + greeting + packet(14, one)


def console_batches():
    """Besides those of record_batch.cc: a value that spans two pieces of the decompressor, and an assignment."""
    def varint(value): return bytes([value * 2 & 127 | 128, value >> 6 & 127 | 128, value >> 13])
    record = b"\0\0\0\1" + varint(70_000) + bytes(70_000) + b"\0"
    records = gzip.compress(varint(len(record)) + record, mtime=0)
    yield "long_value", long(0) + frame(struct.pack(">ibIhiqqqhii", 0, 2, 0, 1, 0, 0, 0, -1, -1, -1, 1) + records)
    yield "assignment", b"\0\0" + number(1) + b"\0\1t" + number(2) + number(1) + number(0) + NULL


def write(target, name, content):
    folder = os.path.join(os.path.dirname(os.path.abspath(__file__)), "corpus", target)
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, name), "wb") as file:
        file.write(content)


for target, (_, records) in RECORDS.items():
    for name, record in records.items():
        write(target, name, record)
for name, payload in CONNECTS.items():
    write("connect", name, payload)
for name, stream in conversations():
    write("connection", name, stream)
for target, name, message in kafka_messages():
    write(target, name, message)
for name, stream in zookeeper_peers():
    write("zookeeper_peer", name, stream)
for name, content in console_batches():
    write("console_batch", name, content)
