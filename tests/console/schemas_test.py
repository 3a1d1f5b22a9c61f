"""Records with a schema in `synod consume`, in the console's API and in Chromium."""
import contextlib
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import types
from pathlib import Path

from tests import CLIENTS, ROOT
from tests.console.topics_test import create, produce
from tests.harness.browser import Browser, Keys, checked
from tests.harness.console_api import WRITE, Api, check, equal, eventually, main, run
from tests.harness.pki import Authority
from tests.harness.schema_registry import LOGIN, Registry

WRITTEN = {
    "avro": ['{"id":4611686018427387905,"amount":"-12345678901234567890.05","state":"PAID","address":{"city":"Zürich"},'
             '"rates":{"vat":0.08125},"tags":["a\\nb"]}',
             '{"id":2,"amount":"0.50","state":"OPEN","address":null,"rates":{},"tags":[]}'],
    "protobuf": ['{"order_id":"o-1","items":[{"sku":"pear","count":4711}],"placed":"1970-01-02T00:00:00Z"}',
                 '{"order_id":"o-2","items":[]}'],
    "json": ['{"page":"/cart","n":1}', '{"page":"/home","n":1}'],
    "headers": ['{"city":"Oslo"}'],
    "bytes": ['"CGFiY2Q="'],
    "times": ['{"größe":"12.50","day":19782,"at":1700000000005}'],
}
# None of the first two occurs in the stored bytes.
SEARCHES = {"avro": '"state":"PAID"', "protobuf": "4711", "json": '"page":"/cart"'}


def properties(state, name, *lines):
    path = Path(state.site.path, name)
    path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    return path


def setup(site):
    state = types.SimpleNamespace(site=site, registry=site.cleanup.enter_context(Registry()))
    state.config = properties(state, "registry", f"schema.registry.url={state.registry.url}/", f"basic.auth.user.info={LOGIN}")
    (state.server,) = site.start_ensemble(1, {**WRITE, "admin.console.schemaRegistry": state.config})
    state.api, state.brokers = Api(state.server), site.start_brokers([1])
    for topic in *WRITTEN, "built-in":
        create(state, topic)
    subprocess.run([sys.executable, "-BS", ROOT / "tests/console/serializers.py", state.brokers[0].address, state.registry.url, LOGIN],
                   env={**os.environ, "PYTHONPATH": str(CLIENTS / "serializers")}, check=True)
    state.browser = site.cleanup.enter_context(Browser())
    return state


def consume(state, topic, *options, registry=None, code=0):
    return run("synod", "--brokers", state.brokers[0].address, "consume", topic, "--until-end", "--schema-registry",
               registry or state.config, *options, code=code)


def objects(state, topic, **options):
    return [json.loads(line) for line in consume(state, topic, "--json", **options).stdout.splitlines()]


def write(state, topic, *values):
    create(state, topic)
    produce(state, topic, [{"value": value} for value in values])


def zigzag(number):
    number, out = number << 1, b""
    while number > 127:
        number, out = number >> 7, out + bytes([number & 127 | 128])
    return out + bytes([number])


def consume_prints_and_searches_json(state):
    for topic, lines in WRITTEN.items():
        equal(consume(state, topic).stdout.splitlines(), lines)
        equal([record["value"] for record in objects(state, topic)], list(map(json.loads, lines)))
    for topic, text in SEARCHES.items():
        equal(consume(state, topic, "--value", text).stdout.splitlines(), WRITTEN[topic][:1])
    equal(consume(state, "avro", "--key", '"customer-7"', "--exact", "--format", "%o %k").stdout, '0 "customer-7"')
    before = len(state.registry.requests)
    consume(state, "avro")
    equal(len(state.registry.requests) - before, 3, "requests for the key's schema, the value's and its reference")


def every_built_in_type_reads_as_in_googles_library(state):
    (record,) = objects(state, "built-in")
    equal(record.get("value_error"), None)
    equal(record["value"], json.loads(record["key"]))
    check({"google_type_PostalAddress", "google_protobuf_Struct", "confluent_type_Variant"} <= set(record["value"]), str(record))


def the_console_shows_and_finds_times_as_text(state):
    (record,) = state.api.get("/topic/records", name="times", value="2024-02-29")["records"]
    equal(record["decoded_value"]["json"]["text"], '{"größe":"12.50","day":"2024-02-29","at":"2023-11-14T22:13:20.005Z"}')


def an_encrypted_payload_is_named_as_a_reason(state):
    rules = {"encodingRules": [{"name": "encrypt", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT_PAYLOAD"}]}
    write(state, "encrypted", state.registry.prefix("encrypted", '"int"', ruleSet=rules) + b"ciphertext")
    (record,) = objects(state, "encrypted")
    check("encoding rules may have encrypted it" in record["value_error"], str(record))


@checked
def chromium_shows_and_finds_json(state):
    browser = state.browser
    for topic, text in SEARCHES.items():
        browser.open(state.server, "/ui/topic", name=topic, tab="records")
        browser.see(WRITTEN[topic][1])
        browser.fill("Search in values", text, Keys.ENTER)
        browser.see("Finished: 1 found")
        browser.click("button", WRITTEN[topic][0][:15])
        browser.wait(lambda topic=topic: [json.loads(shown) for shown in browser.texts("group", "Value") if shown.startswith("{")]
                     == [json.loads(WRITTEN[topic][0])], "the whole JSON")
    write(state, "large", state.registry.prefix("large", '"string"') + zigzag(50_003) + b"x" * 50_000 + b"end")
    browser.open(state.server, "/ui/topic", name="large", tab="records", value='end"')
    browser.click("button", "with schema ID")
    browser.see("Show the stored bytes")
    write(state, "unknown", b"\0\0\0\x30\x39\x0apay-1\x02", b"\0\0\0\x30\x39\x0apay-2\x9e\x9c\x01")
    browser.open(state.server, "/ui/topic", name="unknown", tab="records", value="pay")
    browser.see("2 records with a schema ID could not be decoded")
    equal([row[4] for row in browser.rows("Records")], ["12 B with schema ID 12345 pay-1", "14 B with schema ID 12345 pay-2"])


@checked
def the_console_shows_subjects_and_their_versions(state):
    browser, subject = state.browser, "<b>a/b?"
    first, latest = (state.registry.register(subject, schema) for schema in (
        {"schema": '"int"'}, {"schema": "message M {\n  // <img src=x>\n}", "schemaType": "PROTOBUF"}))
    browser.open(state.server, "/ui/topics")
    browser.click("link", "Schemas")
    browser.click("link", subject)
    browser.see("message M { // <img src=x> }", within=("group", "Text"))
    browser.see(f"Schema ID {latest['id']} Format PROTOBUF", within=("region", "Schema"))
    browser.choose("Version", "1")
    browser.see(f"Schema ID {first['id']} Format AVRO", within=("region", "Schema"))
    equal(state.api.get("/schema", subject=subject, version=1)["schema"]["text"], '"int"')
    state.api.fails(404, "NotFound", "GET", "/schema", subject=subject, version=3)
    state.registry.register("malformed", {"schema": '"int"', "schemaType": [7]})
    check("does not answer like" in state.api.fails(503, "Unavailable", "GET", "/schema", subject="malformed")["error"], "the reason")


def schemas_as_registries_return_them_are_read(state):
    prefix = state.registry.prefix
    prefix("common/id.proto", 'syntax = "proto2"; package c; message Id { required int64 n = 1; }', schemaType="PROTOBUF")
    proto = prefix("text", """syntax = "proto3"; import "common/id.proto"; import "google/type/money.proto"; import "confluent/meta.proto";
        message M { c.Id id = 1 [(confluent.field_meta).doc = "x"]; google.type.Money price = 2; map<string, int32> m = 3;
                    optional bool unset = 4; }""",
                   schemaType="PROTOBUF", references=[{"name": "common/id.proto", "subject": "common/id.proto", "version": 1}])
    prefix("event", {"type": "record", "name": "a.Event", "fields": [{"name": "next", "type": ["null", "Event"]}]})
    union = prefix("events", ["a.Event", "float", {"type": "fixed", "name": "b.D", "size": 2, "logicalType": "decimal", "scale": 3},
                              "bytes", "string"], references=[{"name": "a.Event", "subject": "event", "version": 1}])
    cases = {
        proto + b"\0\x0a\x02\x08\x07\x12\x02\x10\x05": '{"id":{"n":"7"},"price":{"currency_code":"","units":"5","nanos":0},"m":{}}',
        union + b"\0\x02\0": '{"next":{"next":null}}',
        union + b"\x02\0\0\xc0\x7f": '"NaN"',
        union + b"\x04\xff\0": '"-0.256"',
        union + b"\x06\x04\xff\0": '"/wA="',
        union + b"\x08\x0a\0\x1b\xe2\x80\xae": '"\\u0000\\u001b\u202e"',
        prefix("spaced", "{}", schemaType="JSON") + b'{ "a b": "\\" ",\n "n": 1' + b"0" * 30 + b" }":
            '{"a b":"\\" ","n":1' + "0" * 30 + "}",
        prefix("escaped", "{}", schemaType="JSON") + rb'["Zo\u00eb \ud83d\ude00\/\\u0041\u0022"]': r'["Zoë 😀/\\u0041\""]',
        b"no schema": "no schema",
    }
    write(state, "forms", *cases)
    equal(consume(state, "forms").stdout.splitlines(), list(cases.values()))
    check("\\u202e" in consume(state, "forms", "--json").stdout, "JSON lines are safe on a terminal")


def a_search_names_what_it_could_not_decode(state):
    create(state, "numbered")
    value = state.registry.prefix("long", '"long"')
    produce(state, "numbered", [{"key": (n << 24).to_bytes(8, "big"), "value": b"x"} for n in range(900, 960)]
            + [{"value": value + zigzag(4711)}, {"value": value}])
    found = consume(state, "numbered", "--value", "4711")
    equal((found.stdout, "1 record with a schema ID could be searched only as bytes" in found.stderr), ("4711\n", True))
    search = "avro", "--value", SEARCHES["avro"], "--group", "searcher"
    check("401" in consume(state, *search, registry=state.registry.url, code=3).stderr, "a missing login")
    equal(consume(state, *search).stdout.splitlines(), WRITTEN["avro"][:1])


def the_manuals_application_runs(state):
    program, = re.findall(r"```python\n(.*?)```", (ROOT / "docs/kafka_clients.md").read_text(encoding="utf-8"), re.S)
    equal(subprocess.check_output([sys.executable, "-BSc", program.replace("127.0.0.1:9092", state.brokers[0].address)],
                                  env={"PYTHONPATH": str(CLIENTS / "serializers")}, text=True), "b'12.50'\n")


def no_record_harms_the_server_or_the_next_record(state):
    prefix = state.registry.prefix
    nulls = prefix("nulls", {"type": "array", "items": "null"})
    chain = prefix("chain", {"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]})
    nested = prefix("nested", 'syntax = "proto3"; message N { N n = 1; }', schemaType="PROTOBUF")
    text, any_json = prefix("string", '"string"'), prefix("any", "{}", schemaType="JSON")
    bad = [nulls + zigzag(2**60), chain + b"\x02" * 200 + b"\0", chain + b"\x02" * 16_000, text + zigzag(2**40), text + b"\x02ab", text,
           text + b"\x01", nested + b"\x02\x08", nested + b"\0\x0a\x7f", nested + b"\0\x10\x01", any_json + b"[" * 5000 + b"]" * 5000,
           any_json + b"1\0", prefix("broken", "{"), prefix("broken-proto", "message {", schemaType="PROTOBUF") + b"\0",
           prefix("other", "x", schemaType="XML"), prefix("dangling", '"a.B"', references=[{"name": "a.B", "subject": "..", "version": 1}]),
           prefix("endless", {"type": "record", "name": "R", "fields": [{"name": "r", "type": "R"}]})]
    write(state, "bad", *(value for record in bad for value in (record, text + b"\x04ok")))
    records = objects(state, "bad")
    equal([record["value"] for record in records[1::2]], ["ok"] * len(bad))
    for value, record in zip(bad, records[::2], strict=True):
        check(record.get("value_error") and record["value"] in ({"hex": value.hex()}, value.decode(errors="replace")), str(record)[:300])
    found, undecoded, cursor = 0, 0, None
    while cursor is not None or found == undecoded == 0:
        page = state.api.get("/topic/records", name="bad", value='"ok"', after=cursor)
        found, undecoded, cursor = found + len(page["records"]), undecoded + page["undecoded"], page["newer"]
    equal((found, undecoded), (len(bad), len(bad)))


def the_decoder_is_confined_and_replaced(state):
    def decoded():
        return state.api.get("/topic/records", name="json")["records"][0]["decoded_value"]["json"]["text"]

    equal(decoded(), WRITTEN["json"][0])
    children = (pid for task in Path(f"/proc/{state.server.process.pid}/task").iterdir() for pid in (task / "children").read_text().split())
    (child,) = (pid for pid in children if Path(f"/proc/{pid}/comm").read_text(encoding="ascii") != "synod-teardown\n")
    status = Path(f"/proc/{child}/status").read_text(encoding="ascii")
    check("Seccomp:\t2" in status and "NoNewPrivs:\t1" in status, status)
    os.kill(int(child), signal.SIGKILL)

    def has_ended():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return "\nState:\tZ" in Path(f"/proc/{child}/status").read_text(encoding="ascii")
        return True
    eventually(has_ended, "the decoder has ended")
    equal(decoded(), WRITTEN["json"][0])


def a_failing_registry_leaves_the_bytes_and_the_id(state):
    def error_with(*lines):
        done = consume(state, "json", "--json", registry=properties(state, "other", *lines))
        records = [json.loads(line) for line in done.stdout.splitlines()]
        check(all(record["value"].startswith("\0") and record["value_schema_id"] for record in records) and len(records) == 2, done.stdout)
        (warning,) = map(json.loads, done.stderr.splitlines())
        check("s3cret" not in done.stdout + done.stderr, "the password is shown")
        return warning["message"]

    login = f"schema.registry.basic.auth.user.info={LOGIN}"
    check("401" in error_with(f"schema.registry.url={state.registry.url}"), "a missing login")
    with Registry() as redirecting:
        redirecting.redirect, before = state.registry.url, len(state.registry.requests)
        check("307" in error_with(f"schema.registry.url={redirecting.url}", login), "a redirect")
        equal((len(redirecting.requests), len(state.registry.requests)), (1, before), "requests to each")
    check(redirecting.url in error_with(f"schema.registry.url={redirecting.url}", login), "a registry that is down")
    both = properties(state, "both", f"schema.registry.url={redirecting.url},{state.registry.url}", login)
    equal(consume(state, "json", registry=both).stdout.splitlines(), WRITTEN["json"])
    refused = consume(state, "json", registry=f"http://{LOGIN}@127.0.0.1", code=2).stderr
    check("basic.auth.user.info" in refused and "s3cret" not in refused, refused)


def a_registry_may_need_tls_with_a_client_certificate(state):
    authority = Authority(Path(state.site.path, "pki"))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.cert)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # as in Authority.client_context
    context.load_cert_chain(authority.issue("registry").pem)
    context.verify_mode = ssl.CERT_REQUIRED
    with Registry(context) as registry:
        registry.entries = state.registry.entries
        lines = [f"schema.registry.url={registry.url}", f"basic.auth.user.info={LOGIN}"]
        check("certificate" in consume(state, "json", registry=properties(state, "tls", *lines)).stderr, "an unknown CA is trusted")
        for store, path in ("truststore", authority.cert), ("keystore", authority.issue("reader").pem):
            lines += [f"schema.registry.ssl.{store}.location={path}", f"schema.registry.ssl.{store}.type=PEM"]
        equal(consume(state, "json", registry=properties(state, "tls", *lines)).stdout.splitlines(), WRITTEN["json"])


if __name__ == "__main__":
    sys.exit(main("console-schemas", (setup, [
        consume_prints_and_searches_json, chromium_shows_and_finds_json, schemas_as_registries_return_them_are_read,
        no_record_harms_the_server_or_the_next_record, the_decoder_is_confined_and_replaced, a_failing_registry_leaves_the_bytes_and_the_id,
        a_registry_may_need_tls_with_a_client_certificate, a_search_names_what_it_could_not_decode, the_manuals_application_runs,
        every_built_in_type_reads_as_in_googles_library, the_console_shows_and_finds_times_as_text,
        an_encrypted_payload_is_named_as_a_reason, the_console_shows_subjects_and_their_versions])))
