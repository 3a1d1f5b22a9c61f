"""Tests of cli_test.py for what users of kcat, rpk and Kafka's tools expect."""
import os
import pty
import select
import subprocess
import tempfile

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
         tab_completes_a_path_with_spaces]
