"""Paging through, searching and downloading records, and changing topics and groups, through the console's API."""
import base64
import contextlib
import json
import os
import random
import sys
import time
import types

from kafka import KafkaAdminClient, TopicPartition
from kafka.admin import NewTopic
from kafka.structs import OffsetAndMetadata

from tests.console.topics_test import SECONDS, client_options, commit, consumer, create, produce, synod, until
from tests.harness.console_api import TOKEN, WRITE, Api, check, equal, eventually, main
from tests.harness.transactional import Producer

COUNT = 3000


def setup(site):
    """Server 1 allows changes, and server 2 does not."""
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    for server in servers:
        server.configure(servers, {**WRITE, "audit.enable": "true",
                                   "admin.console.kafkaChanges": "true" if server.id == 1 else None}).start()
    for server in servers:
        server.wait_ready()
    state = types.SimpleNamespace(site=site, servers=servers, api=Api(servers[0]), admin=Api(servers[0], TOKEN),
                                  brokers=site.start_brokers([1, 2]))
    create(state, "events", 5, 2, "retention.ms=-1")
    # Times are out of order, partitions are uneven, and the last is empty.
    choose = random.Random(1)
    produce(state, "events", [{"key": b"key-%d" % n, "value": b"%d %s" % (n, choose.randbytes(100).hex().encode()),
                               "partition": choose.choice((0, 0, 0, 1, 1, 2, 3)), "timestamp_ms": 1000 + n + choose.randrange(50),
                               "headers": [("color", b"dark red" if n % 500 == 7 else b"blue")] if n % 2 else []} for n in range(COUNT)],
            compression_type="gzip")
    return state


def walk(state, topic, direction, page=None, **query):
    """The pages from the first, or from `page`, until the cursor ends."""
    parameter = {"newer": "after", "older": "before"}[direction]
    pages = [page or state.api.get("/topic/records", name=topic, **query)]
    query.update(offset=None, time_ms=None)
    while pages[-1][direction] is not None:
        check(len(pages) < COUNT, "the cursor advances")
        pages.append(state.api.get("/topic/records", name=topic, **query, **{parameter: pages[-1][direction]}))
    return pages


def numbers(pages):
    return sorted(int(record["value"]["text"].split()[0]) for page in pages for record in page["records"])


def pages_hold_every_record_once_in_both_directions(state):
    for direction, start in (("older", {}), ("newer", {"offset": 0})):
        pages = walk(state, "events", direction, limit=170, **start)
        equal(numbers(pages), list(range(COUNT)), direction)
        equal({len(page["records"]) for page in pages[:-1]}, {170}, "the sizes of full pages")
    middle = state.api.get("/topic/records", name="events", time_ms=2500, limit=300)
    equal(middle["offsets_before"] + 300 + middle["offsets_after"], COUNT)
    equal(numbers(walk(state, "events", "older", middle, limit=300)[1:] + walk(state, "events", "newer", middle, limit=300)),
          list(range(COUNT)))
    one = walk(state, "events", "older", partition=2, limit=100)
    equal([record["offset"] for page in reversed(one) for record in page["records"]], list(range(len(numbers(one)))))
    for query in ({"after": "-1"}, {"before": "z" * 20}, {"after": "1,2"}, {"after": "1", "offset": 1}, {"before": "1", "key": "k"}):
        state.api.fails(400, "BadArguments", "GET", "/topic/records", name="events", **query)


def a_search_finds_what_synod_consume_finds(state):
    for filters, want in (({"key": "key-123"}, [123, *range(1230, 1240)]), ({"key": "key-123", "exact": True}, [123]),
                          ({"value": "2999 "}, [2999]), ({"header": "color=red"}, list(range(7, COUNT, 500))),
                          ({"header": "color", "key": "key-299"}, [299, 2991, 2993, 2995, 2997, 2999]), ({"header": "colo"}, [])):
        for limits in ({"limit": 4}, {"scan_bytes": 1}):
            pages = walk(state, "events", "newer", **filters, **limits)
            equal(numbers(pages), want, f"{filters} {limits}")
            check(all(page["complete"] for page in pages), "a search that continues is complete")
        options = [f"--{name}" if value is True else f"--{name}={value}" for name, value in filters.items()]
        lines = synod(state, "consume", "events", "--until-end", *options).stdout.splitlines()
        equal(sorted(int(line.split()[0]) for line in lines), want, options)


def a_search_in_json_ignores_escapes(state):
    create(state, "cities")
    values = [json.dumps(["Köln"], ensure_ascii=False), json.dumps(["x" * 200_000, "Köln"]), json.dumps(["Bonn"])]
    produce(state, "cities", [{"key": b"%d" % n, "value": value.encode()} for n, value in enumerate(values)], compression_type="gzip")
    for text in ("Köln", "K\\u00F6ln"):
        equal([record["offset"] for record in state.api.get("/topic/records", name="cities", value=text)["records"]], [0, 1], text)
        equal(synod(state, "consume", "cities", "--until-end", "--value", text, "--format", "%k").stdout, "01", text)


def a_search_stops_at_its_limit_and_large_records_are_read_whole(state):
    create(state, "large")
    values = [random.Random(n).randbytes(300_000) + b"needle-%d" % n for n in range(20)]
    headers = [(f"h{n}", b"%d" % n * 2000) for n in range(120)] + [("__value_schema_id", b"\0\0\0\0\7")]
    produce(state, "large", [{"key": b"k" * 20_000, "value": value} for value in values] + [{"value": b"", "headers": headers}],
            compression_type="gzip")
    pages = walk(state, "large", "newer", offset=0, value="needle-17", scan_bytes=1 << 20)
    check(len(pages) > 2 and all(page["scanned_bytes"] <= 2 << 20 for page in pages), [page["scanned_bytes"] for page in pages])
    equal([(record["offset"], record["value"]["truncated"]) for page in pages for record in page["records"]], [(17, True)])
    for query in ({"offset": 0, "header": "h119"}, {"offset": 20}):
        (record,) = state.api.get("/topic/records", name="large", **query)["records"]
        equal((record["offset"], len(record["headers"]), record["header_count"]), (20, 100, 121))
        equal(record["decoded_value"]["schema_id"], "7", "the schema that the last header names")
    at = {"name": "large", "partition": 0}
    check(state.api.get("/topic/record", **at, offset=17) == values[17], "the whole value")
    check(state.api.get("/topic/record", **at, offset=3, part="key") == b"k" * 20_000, "the whole key")
    check(state.api.get("/topic/record", **at, offset=20, part="header", header=119) == headers[119][1], "the whole header")
    equal(state.api.get("/topic/record", **at, offset=20), b"")
    for query in ({"offset": 21}, {"offset": 999}, {"offset": 20, "part": "key"}, {"offset": 0, "part": "header"}):
        state.api.fails(404, "NotFound", "GET", "/topic/record", **at, **query)


def changes_need_the_key_and_an_administrator(state):
    for path in ("/topic", "/topic/settings", "/topic/records", "/group/offsets"):
        state.api.fails(401, "Unauthenticated", "POST", path, "{}", name="denied")
        Api(state.servers[0], "bob:secret").fails(403, "NoAuth", "POST", path, "{}", name="denied")
        check("kafkaChanges" in Api(state.servers[1], TOKEN).fails(403, "Disabled", "POST", path, "{}", name="denied")["error"], path)
        for body in ("{", "[" * 100_000, "[1]", '{"a": 1}', json.dumps({str(n): "" for n in range(1000)})):
            state.admin.fails(400, "BadArguments", "POST", path, body, name="denied")
    state.api.fails(404, "NotFound", "GET", "/topic", name="denied")


def a_topic_is_created_changed_and_written_to(state):
    def own_settings(body):
        return {setting["name"]: setting["value"] for setting in body["settings"] if setting["is_own"]}

    state.admin.call("POST", "/topic", '{"retention.ms": "5000000"}', name="made", partitions=7, replication_factor=2)
    state.admin.fails(409, "Conflict", "POST", "/topic", name="made")
    for query in ({"name": "bad name"}, {"name": "wide", "replication_factor": 3}):
        state.admin.fails(400, "BadArguments", "POST", "/topic", **query)
    until(state, "/topic", lambda body: own_settings(body) == {"retention.ms": "5000000"} and len(body["partitions"]) == 7
          and all(partition["end_offset"] == 0 for partition in body["partitions"]), name="made")
    state.admin.call("POST", "/topic/settings", '{"retention.ms": null, "segment.bytes": "2000000"}', name="made")
    state.admin.fails(400, "BadArguments", "POST", "/topic/settings", '{"retention.ms": "-7"}', name="made")
    until(state, "/topic", lambda body: own_settings(body) == {"segment.bytes": "2000000"}, name="made")

    keys = [b"\xff\x80key-of-some-length"[:size] for size in range(1, 14)]
    written = [state.admin.call("POST", "/topic/records", json.dumps({
        "key": {"base64": base64.b64encode(key).decode()}, "value": {"text": "sécret"}, "headers": [{"name": "a"}]}), name="made")
        for key in keys]
    produce(state, "made", [{"key": key, "value": b"client"} for key in keys])
    records = state.api.get("/topic/records", name="made", offset=0, value="client")["records"]
    equal([record["partition"] for record in sorted(records, key=lambda record: record["key"]["size"])],
          [position["partition"] for position in written], "a key's partition, by a client and by the console")
    equal(synod(state, "consume", "made", "-e", "--header", "a").stdout, "sécret\n" * len(keys))
    tombstone = state.admin.call("POST", "/topic/records", '{"value": null}', name="made", partition=6)
    equal([(record["key"], record["value"]) for record in state.api.get("/topic/records", name="made", **tombstone)["records"]],
          [(None, None)])
    state.admin.fails(404, "NotFound", "POST", "/topic/records", '{"value": null}', name="made", partition=7)

    def audited():
        with open(os.path.join(state.servers[0].data, "audit.log"), encoding="utf-8") as file:
            return [line for line in file if "Topic:made" in line and line.endswith("\n")]
    eventually(lambda: len(audited()) == 2 * (4 + len(keys) + 2), "two audit lines for each change", SECONDS)
    equal([(line["operation"], line["result"]) for line in map(json.loads, audited()[:4])],
          [("CreateTopics", result) for result in ("invoked", "success", "invoked", "failure")])
    check(all(TOKEN.split(":")[0] in line and "cret" not in line for line in audited()), "the lines name the visitor, and hold no record")


def offsets_are_reset_only_without_members(state):
    def reset(offset, partition=0):
        return json.dumps([{"topic": "work", "partition": partition, "offset": offset}])

    create(state, "work", 2, 1, "retention.ms=-1")
    produce(state, "work", [{"value": b"%d" % n, "partition": 0, "timestamp_ms": 1000 + n} for n in range(10)])
    with consumer(state, "workers") as client:
        commit(client, "work", {0: 8})
        commit(client, "events", {0: 0})
    equal([(group["name"], group["lag"]) for group in until(state, "/topic/consumers", lambda body: body["groups"], name="work")["groups"]],
          [("workers", 2)], "the lag in this topic alone")
    equal(state.api.get("/topic/offsets", name="work", time_ms=1003)["offsets"],
          [{"partition": 0, "offset": 3}, {"partition": 1, "offset": None}])
    state.admin.call("POST", "/group/offsets", reset(3), name="workers")
    state.admin.fails(404, "NotFound", "POST", "/group/offsets", reset(0, partition=2), name="workers")
    state.admin.fails(404, "NotFound", "POST", "/group/offsets", reset(0), name="nobody")
    with consumer(state, "workers") as client:
        client.subscribe(["work"])
        (records,) = eventually(lambda: client.poll(200), "the consumer reads", SECONDS).values()
        equal(records[0].offset, 3, "where the group resumes")
        error = state.admin.fails(409, "Conflict", "POST", "/group/offsets", reset(0), name="workers")["error"]
        check("active members" in error, error)


def a_group_counts_the_topics_that_are_not_listed(state):
    names = [f"many-{number}" for number in range(101)]
    with contextlib.closing(KafkaAdminClient(**client_options(state))) as admin:
        admin.create_topics([NewTopic(name, 1, 1) for name in names], timeout_ms=1000 * SECONDS)
    with consumer(state, "wide") as client:
        client.commit({TopicPartition(name, 0): OffsetAndMetadata(0, "") for name in names})
    until(state, "/groups", lambda body: (100, 101) in [(len(row["topics"]), row["topic_count"]) for row in body["groups"]])


def disks_transactions_and_traffic_are_shown(state):
    for broker in state.api.get("/brokers")["brokers"]:
        (disk,) = broker["log_dirs"]
        equal((disk["state"], disk["size_bytes"]), ("online", broker["size_bytes"]))
        check(0 < disk["free_bytes"] <= disk["total_bytes"], disk)
    create(state, "busy")
    with Producer(",".join(client_options(state)["bootstrap_servers"]), "cashier") as producer:
        producer.begin("busy", ["x" * 100] * 50)
        (transaction,) = state.api.get("/transactions")["transactions"]
        equal([transaction[name] for name in ("id", "state", "topics", "partitions")], ["cashier", "Ongoing", ["busy"], 1])
        until(state, "/traffic", lambda body: all(any(s[rate] > 0 for s in body["samples"]) for rate in ("records", "bytes")), name="busy")
        producer.commit()
    until(state, "/transactions", lambda body: body == {"transactions": [], "complete": True})


def traffic_is_known_to_a_console_that_was_not_watching(state):
    """Only the second console is asked for the topic's chart, after all records were written."""
    def written(body):
        return round(sum(5 * sample["records"] for sample in body["samples"]))

    def listed(body):
        return next((topic for topic in body["topics"] if topic["name"] == "counted"), {})

    create(state, "counted", 4, 2, "retention.ms=2d", "retention.bytes=1G")
    produce(state, "counted", [{"value": b"x" * 100, "partition": n % 4} for n in range(200)])
    second = types.SimpleNamespace(api=Api(state.servers[1]))
    until(second, "/traffic", lambda body: written(body) == 200 and body["missing_brokers"] == [], name="counted")
    check(written(second.api.get("/traffic")) >= COUNT + 200, "the total lacks records")
    until(state, "/topics", lambda body: listed(body).get("bytes_per_second") and listed(body)["records"] == 200)
    equal(listed(state.api.get("/topics"))["retention"], {"ms": 172_800_000, "bytes": 1 << 30, "compact": False})


def settings_take_the_units_of_synod(state):
    for name, typed, plain in (("retention.ms", "7 days", "604800000"), ("retention.ms", "1.5d", "129600000"), ("retention.ms", "-1", "-1"),
                               ("retention.bytes", "1.5 GiB", "1610612736"), ("cleanup.policy", "compact", "compact")):
        equal(state.api.get("/setting/value", name=name, value=typed), {"value": plain})
    state.api.fails(400, "BadArguments", "GET", "/setting/value", name="retention.ms", value="7 dais")
    state.admin.fails(400, "BadArguments", "POST", "/topic/settings", json.dumps({"retention.ms": "7 dais"}), name="events")


def times_are_read_as_synod_reads_them(state):
    for typed in "2026-12-19 08:30", "2026-12-19T09:30:00+01:00", "@1797669000", "1797669000000":
        equal(state.api.get("/time", text=typed), {"time_ms": 1_797_669_000_000}, typed)
    for typed in "2h ago", "-2h":
        before, answer = time.time(), state.api.get("/time", text=typed)
        check(int(before) <= answer["time_ms"] / 1000 + 7200 <= time.time(), f"{typed} is {answer}")
    for typed in "04-01-27", "-10":
        state.api.fails(400, "BadArguments", "GET", "/time", text=typed)


if __name__ == "__main__":
    sys.exit(main("console-records", (setup, [
        pages_hold_every_record_once_in_both_directions, a_search_finds_what_synod_consume_finds, a_search_in_json_ignores_escapes,
        a_search_stops_at_its_limit_and_large_records_are_read_whole, changes_need_the_key_and_an_administrator,
        a_topic_is_created_changed_and_written_to, offsets_are_reset_only_without_members, disks_transactions_and_traffic_are_shown,
        traffic_is_known_to_a_console_that_was_not_watching, settings_take_the_units_of_synod,
        a_group_counts_the_topics_that_are_not_listed, times_are_read_as_synod_reads_them])))
