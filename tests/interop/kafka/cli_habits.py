"""Tests of cli_test.py for what users of kcat, rpk and Kafka's tools expect."""
import json
import os
import pty
import select
import subprocess
import tempfile
import time

from tests import BIN
from tests.harness.report import check, equal


def produce_compresses_and_adds_headers(cluster, tool):
    tool.ok("topic", "--create", "--topic", "packed", "--partitions", "1", "--config", "max.message.bytes=2000")
    codecs, large = ["gzip", "snappy", "lz4", "zstd"], "x" * 5000
    tool.refused("too large", "produce", "packed", large)
    for codec in codecs:
        tool.ok("produce", "packed", large, "-z", codec, "-H", f"codec={codec}")
    words = ["-b", cluster.bootstrap(), "-C", "-t", "packed", "-o", "beginning", "-e", "-q", "-f", r"%o\t%h %S %s\n"]
    expected = "".join(f"{offset}\tcodec={codec} 5000 {large}\n" for offset, codec in enumerate(codecs))
    equal(subprocess.run(["kcat", *words], text=True, capture_output=True, timeout=60, check=True).stdout, expected, "what kcat reads")
    equal(tool.ok(*words), expected, "what synod reads with kcat's options")


def produce_says_when_it_created_a_topic(_, tool):
    code, _, err = tool.run("produce", "ordres", "a", "b")
    equal((code, err.count("created the topic ordres")), (0, 1), f"a new topic ({err})")
    equal(tool.run("produce", "ordres", "c")[2], "", "an existing topic")
    equal([tool.json("produce", "odrers", "a")[0].get("topic_created") for _ in range(2)], [True, None], "in JSON")
    tool.refused("created the topic oredrs", "produce", "oredrs", "a", "-p", "99")
    for topic in ("ordres", "odrers", "oredrs"):
        tool.ok("topic", "delete", topic)


def consume_starts_at_a_printed_timestamp(_, tool):
    tool.ok("topic", "create", "timed", "-p", "1")
    for value in ("early", "late"):
        tool.ok("produce", "timed", value)
    stamp = tool.json("consume", "timed", "-e")[1]["timestamp_ms"]
    code, out, err = tool.run("consume", "timed", "-e", "--from", str(stamp))
    equal((code, out), (0, ""), "as an offset")
    equal(tool.ok("consume", "timed", "-e", *err.split("use ")[1].split()), "late\n", f"following {err!r}")
    equal(tool.ok("consume", "timed", "-e", "--from=-1h"), "early\nlate\n", "the last hour")


def consume_waits_for_a_time_to_stop_at(_, tool):
    tool.ok("topic", "create", "window", "-p", "2")
    tool.ok("produce", "window", "in", "-p", "0")
    until = int(time.time() * 1000) + 1500
    tool.ok("produce", "window", "--from-json", "-p", "0", given=json.dumps({"value": "out", "timestamp_ms": until}))
    equal(tool.ok("consume", "window", "--until", f"@{until}"), "in\n", "the records before the time")
    check(time.time() * 1000 >= until, "the empty partition is read until the time has come")
    tool.ok("group", "reset-offsets", "late", "--topic", "window", "--to-earliest", "--execute")
    tool.ok("topic", "delete-records", "window:0", "--before", "1", "--execute")
    code, out, err = tool.run("consume", "window", "--group", "late", "-p", "0", "-e")
    equal((code, out, "outside the log of partition 0" in err), (0, "out\n", True), f"a commit below the start: {err}")

    reader = tool.start("consume", "window", "--until", f"@{until + 600_000}")
    equal(reader.stdout.readline(), "out\n", "the reader has started")
    tool.ok("topic", "alter", "window", "--partitions", "3")
    for partition in "01":
        tool.ok("produce", "window", "--from-json", "-p", partition, given=json.dumps({"timestamp_ms": until + 600_000, "value": ""}))
    err = reader.communicate(timeout=60)[1]
    equal((reader.returncode, "got more partitions" in err), (1, True), f"a partition that was not read: {err}")


def produce_copies_what_consume_prints(cluster, tool):
    for topic, *settings in (("original",), ("copy", "-c", "max.message.bytes=2000"),
                             ("stamped", "-c", "message.timestamp.type=LogAppendTime")):
        tool.ok("topic", "create", topic, "-p", "2", *settings)
    subprocess.run(["kcat", "-b", cluster.bootstrap(), "-P", "-t", "original", "-p", "1", "-K:", "-Z", "-H", "a=1", "-H", "a=", "-H", "a"],
                   input=b"\xff:\xfe\x00\nk:\n:v\n", timeout=60, check=True)
    tool.ok("produce", "original", "--from-json", "-p", "1", given='{"key":"","value":"","timestamp_ms":null}')
    lines = tool.ok("--json", "consume", "original", "-e")
    tool.ok("produce", "copy", "--from-json", "--keep-partition", given=lines)
    original, copy = (subprocess.run(["kcat", "-b", cluster.bootstrap(), "-C", "-t", topic, "-e", "-q", "-f", r"%p %o %T %K %k %S %s %h\n"],
                                     capture_output=True, timeout=60, check=True).stdout.splitlines() for topic in ("original", "copy"))
    equal((copy, copy[3:]), (original, [b"1 3 -1 0  0  "]), "what kcat reads")
    check("replaced the timestamps" in tool.run("produce", "stamped", "--from-json", given=lines)[2], "LogAppendTime is reported")
    for record in ({"value": "x" * 5000, "partition": 0}, {"value": "", "partition": 2}):
        code, _, err = tool.run("produce", "copy", "--from-json", "--keep-partition", given=lines + json.dumps(record))
        check(code == 1 and "line 5" in err, f"the line that the brokers refuse: {code} {err}")


def tab_completes_a_path_with_spaces(_, tool):
    tool.ok("create", "-p", "/docs/annual report/it's final", "found it")
    terminal, device = pty.openpty()

    def type_and_wait(keys, text):
        os.write(terminal, keys)
        shown = b""
        while text not in shown:
            check(select.select([terminal], [], [], 60)[0], f"{text!r} is not in {shown!r}")
            shown += os.read(terminal, 1)

    with tempfile.TemporaryDirectory() as home:
        shell = subprocess.Popen([os.path.join(BIN, "synod")], env={**tool.environment, "HOME": home, "TERM": "dumb"}, stdin=device,
                                 stdout=device, stderr=device)
        try:
            type_and_wait(b"", b"synod> ")
            for keys in (b"get /docs/an\t\t\r", b"get '/docs/annual r\tit\t\r"):
                type_and_wait(keys, b"found it")
                type_and_wait(b"", b"synod> ")
        finally:
            shell.kill()
            shell.wait()
            os.close(terminal)
            os.close(device)


TESTS = [produce_compresses_and_adds_headers, produce_says_when_it_created_a_topic, consume_starts_at_a_printed_timestamp,
         consume_waits_for_a_time_to_stop_at, produce_copies_what_consume_prints, tab_completes_a_path_with_spaces]
