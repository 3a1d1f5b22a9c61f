"""An operator's daily tasks on three brokers, with `synod` and in the console, and the results that must not pass for success."""
import contextlib
import json
import sys
import time
import types
from pathlib import Path

from tests.console.topics_test import SECONDS, create, until
from tests.harness.browser import Browser, Keys, checked
from tests.harness.console_api import TOKEN, WRITE, Api, alone, check, equal, eventually, main
from tests.harness.kafka_wire import Connection, errors
from tests.harness.servers import page
from tests.harness.transactional import Producer

BROKERS = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS",
           "auto.leader.rebalance.enable": "false", "synod.disconnect.grace.ms": 1000}


def setup(site):
    (server,) = site.start_ensemble(1, {**WRITE, "admin.console.kafkaChanges": "true", "audit.enable": "true"})
    state = types.SimpleNamespace(site=site, server=server, api=Api(server), admin=Api(server, TOKEN), synod=site.synod,
                                  brokers=site.start_brokers([1, 2, 3], BROKERS))
    eventually(lambda: "transactions" in site.synod("get", "/synod/features", code=None).stdout, "transactions are enabled", SECONDS)
    return state


def with_browser(site):
    state = setup(site)
    browser = state.browser = site.cleanup.enter_context(Browser())
    browser.open(state.server, "/ui/topics")
    browser.click("button", "Sign in")
    browser.fill("User", TOKEN.split(":")[0])
    browser.fill("Password", TOKEN.split(":")[1], Keys.ENTER)
    browser.see("Administrator")
    return state


def has(text, part):
    check(part in text, f"{part!r} is not in {text!r}")


def partitions(state, topic):
    return json.loads(state.synod("--json", "topic", "describe", topic).stdout)["partitions"]


def records(state, topic):
    return state.synod("consume", topic, "--until-end").stdout.split()


def one_replica_is_named_and_raised(state):
    has(state.synod("topic", "create", "single", "-p", 3).stderr, "single --replication-factor 3")
    equal(state.synod("topic", "create", "triple", "-r", 3).stderr, "")
    has(state.synod("produce", "typo", "x").stderr, "typo has only one replica")
    has(state.synod("health").stdout, "Topics single, typo have only one replica.")
    values = [f"{number}{'x' * 1000}" for number in range(300)]
    state.synod("produce", "single", "-K", ":", stdin="".join(f"{value[:3]}:{value}\n" for value in values))
    has(state.synod("topic", "alter", "single", "-r", 4, code=1).stderr, "only 3 are running")
    state.synod("topic", "alter", "single", "-r", 2, "--config", "retention.ms=1", "--dry-run", code=2)
    has(state.synod("topic", "alter", "single", "-r", 3, "--dry-run").stdout, "Partitions to reassign: 3")
    equal([len(p["replicas"]) for p in partitions(state, "single")], [1] * 3)
    for factor in 3, 2:
        has(state.synod("topic", "alter", "single", "-r", factor, "--throttle", "10M").stdout, f"has replication factor {factor}.")
        eventually(lambda factor=factor: [(len(p["replicas"]), len(p["in_sync"])) for p in partitions(state, "single")]
                   == [(factor, factor)] * 3, "the brokers know the new replicas", SECONDS)
        equal(sorted(records(state, "single")), sorted(values))
    check("throttled" not in state.synod("topic", "describe", "single").stdout + state.synod("broker", "config", 1).stdout, "a throttle")
    has(state.synod("health").stdout, "Topic typo has only one replica.")


def records_are_deleted_only_on_request(state):
    create(state, "old", 1, 3)
    state.synod("produce", "old", *"abcde")
    has(state.synod("topic", "delete-records", "old", "--before", 2).stderr, "dry run")
    has(state.synod("topic", "delete-records", "old", "--before", 1797669000, "--execute", code=1).stderr, "past the end")
    has(state.synod("topic", "delete-records", "old:1", "--before", 1, "--execute", code=1).stderr, "no partition 1")
    for slip, cause in ("-2", "add a unit"), ("2999-12-01", "in the future"):
        has(state.synod("topic", "delete-records", "old", f"--before={slip}", "--execute", code=2).stderr, cause)
    has(state.synod("group", "reset-offsets", "nope", "--topic", "old", "--to-earliest").stderr, "is a new group")
    state.synod("topic", "delete-records", "old", "--before", "-1h", "--execute")
    equal(records(state, "old"), list("abcde"))
    done = json.loads(state.synod("--json", "topic", "delete-records", "old:0", "--before", 2, "--execute").stdout)
    equal((done["new_first_offset"], records(state, "old")), (2, list("cde")))
    create(state, "table", 1, 3, "cleanup.policy=compact")
    has(state.synod("topic", "delete-records", "table", "--before", "end", "--execute", code=1).stderr, "cleanup.policy")


def settings_have_units_and_names_are_checked(state):
    state.synod("topic", "create", "units", "-r", 3, "-c", "retention.ms=1d12h", "-c", "retention.bytes=2T")
    equal(json.loads(state.synod("--json", "topic", "describe", "units").stdout)["settings"],
          {"retention.bytes": str(2 << 40), "retention.ms": "129600000"})
    has(state.synod("topic", "describe", "units").stdout, "129600000 (1d12h)")
    has(state.synod("topic", "alter", "units", "-c", "retention.ms=2592000").stderr, "is 43m12s")
    has(state.synod("topic", "alter", "units", "-c", "retention.ms=7").stderr, "for days, write 7d")
    has(state.synod("user", "quota", "alcie", "--produce", 5).stderr, "5 B/s\nsynod: alcie is not a SCRAM user")
    for wrong in "retention.ms=1M", "retention.ms=500us", "retention.bytes=1Gbit", "retention.bytes=7d":
        has(state.synod("topic", "alter", "units", "-c", wrong, code=2).stderr, wrong)
    has(state.synod("topic", "alter", "units", "--remove-config", "retention.sm", code=1).stderr, "no such config")
    state.synod("topic", "alter", "units", "--remove-config", "segment.ms")

    def source(broker):
        lines = map(json.loads, state.synod("--json", "broker", "config", broker, "--all").stdout.splitlines())
        return next((line["value"], line["source"]) for line in lines if line["name"] == "log.roll.ms")

    state.synod("broker", "config", "-c", "log.roll.ms=2d")
    state.synod("broker", "config", 2, "-c", "log.roll.ms=1h")
    eventually(lambda: (source(3), source(2)) == (("172800000", "all brokers"), ("3600000", "this broker")), "both apply", SECONDS)
    state.synod("broker", "config", 2, "--remove-config", "log.roll.ms")
    equal(source(2), ("172800000", "all brokers"))
    for words in (2, "--remove-config", "log.rol.ms"), (2, "-c", "log.rol.ms=1"), (9,), (1, "-c", "broker.id=5"), (1, "--log-level", "x"):
        state.synod("broker", "config", *words, code=1)
    has(state.synod("broker", "config", 1, "-c", "num.io.threads=9").stderr, "no effect")
    has(state.synod("broker", "config", 1).stdout, "9 (no effect)")
    has(state.synod("topic", "alter", "units", "-c", "flush.ms=5").stderr, "flush.ms has no effect")
    eventually(lambda: "5 (no effect)" in state.synod("topic", "describe", "units").stdout, "the value is marked", SECONDS)
    state.synod("broker", "config", 3, "--log-level", "warn")
    has(state.brokers[2].page("/log/level"), "warn")


def produce_says_why_and_takes_a_file(state):
    create(state, "files", 1, 3, "max.message.bytes=2K")
    state.synod("produce", "files", "-", stdin="two\nlines")
    equal(state.synod("consume", "files", "-e", "-f", "[%s]").stdout, "[two\nlines]")
    state.synod("produce", "files", "a", "-", code=2)
    has(state.synod("produce", "files", stdin="a\r\nb\r\n").stderr, "CRLF")
    has(state.synod("produce", "files", "x" * 3000, code=1).stderr, "max.message.bytes is 2048")
    create(state, "keyed", 1, 3, "cleanup.policy=compact")
    has(state.synod("produce", "keyed", "x", code=1).stderr, "needs a key")
    create(state, "frozen", 1, 3, "synod.read.only=true")
    has(state.synod("--timeout", 1, "produce", "frozen", "x", code=None).stderr, "read-only")


def a_password_is_not_taken_for_a_hash(state):
    state.synod("create", "/app")
    for words in ("acl", "set", "/app"), ("create", "/other", "--acl"):
        said = state.synod(*words, "world:anyone:r,digest:bob:s3cret:cdrwa", code=2).stderr
        check("digest-password" in said and "s3cret" not in said, said)
    entry = json.dumps([{"scheme": "digest", "id": "bob:s3cret", "permissions": "cdrwa"}])
    has(state.api.fails(400, "BadArguments", "PUT", "/znode/acl", entry, path="/app")["error"], "not a password")
    state.synod("acl", "set", "/app", "digest-password:bob:s3cret:cdrwa")
    state.synod("--auth", "digest:bob:s3cret", "get", "/app")


def an_aborted_tail_is_no_lag(state):
    create(state, "tail", 1, 3)
    with Producer(state.brokers[0].address, "tail-1") as producer:
        producer.begin("tail", "abc").commit()
        producer.begin("tail", "X" * 20).abort()
    eventually(lambda: state.api.get("/topic/records", name="tail")["offsets_hidden"] == 0, "the abort is complete", SECONDS)
    equal(state.synod("consume", "tail", "--group", "billing", "--until-end").stdout.split(), list("abc"))
    check('"lag":0' in (said := state.synod("--json", "group", "describe", "billing").stdout) and '"lag":2' not in said, said)


def change(browser, title, action, shown, **fields):
    browser.click("button", title)
    for label, text in fields.items():
        browser.fill(label.replace("_", " "), text)
    browser.click("button", "Review")
    browser.see(shown, within=("dialog", "Confirm the change"))
    check("u{a}" not in browser.text(), "a line feed is shown as an escape")
    check("`" not in browser.text(), "a command is shown in backticks")
    browser.click("button", action, within=("dialog", "Confirm the change"))
    browser.see_no("Confirm the change")


def audited(state, *operations):
    def found():
        lines = map(json.loads, Path(state.server.data, "audit.log").read_text(encoding="utf-8").split("\n")[:-1])
        return {line["operation"] for line in lines if line["result"] == "success"} >= set(operations)
    eventually(found, f"{operations} are audited", SECONDS)


@checked
def the_console_changes_topics_groups_and_brokers(state):
    browser = state.browser
    browser.open(state.server, "/ui/topics")
    change(browser, "Create topic", "Create", "only one replica", Name="made", Settings="retention.ms=7d\nsegment.bytes=1M")
    browser.see("synod topic alter made --replication-factor 3")
    state.synod("produce", "made", *"abc")
    state.synod("consume", "made", "--group", "readers", "--until-end")
    browser.wait(lambda: browser.rows("Partitions")[0][5] == "3", "the end offset")
    change(browser, "Delete records", "Delete records", "2 offsets", Partition="0", First_record="2")
    equal(records(state, "made"), ["c"])
    moment = f"@{time.time_ns() // 1_000_000}"
    state.synod("produce", "made", "d")
    browser.wait(lambda: browser.rows("Partitions")[0][5] == "4", "the new end offset")
    change(browser, "Delete records", "Delete records", "will start at the first record from", Partition="0", First_record=moment)
    equal(records(state, "made"), ["d"])
    change(browser, "Add partitions", "Add partitions", "another partition", New_total="2")
    browser.wait(lambda: len(browser.rows("Partitions")) == 2, "the new partition")
    browser.click("link", "Settings")
    browser.see("604800000 (7 days)")
    browser.see("No effect: segment files grow as they are written")
    change(browser, "Edit retention.ms", "Save", "2592000 (43 min)", Value="2592000")
    change(browser, "Edit retention.ms", "Save", "259200000 (3 days)", Value="3 days")
    change(browser, "Edit retention.bytes", "Save", "1610612736 (1.5 GiB)", Value="1.5GB")
    browser.open(state.server, "/ui/group", name="readers")
    change(browser, "Delete group", "Delete group", "committed offsets", Type="readers")
    check("readers" not in state.synod("group", "list").stdout, "the group remains")
    browser.open(state.server, "/ui/topic", name="made")
    change(browser, "Delete topic", "Delete topic", "undelete", Type="made")
    eventually(lambda: "made" not in state.synod("topic", "list").stdout, "the topic is deleted", SECONDS)
    browser.open(state.server, "/ui/brokers", id=2, **{"settings.filter": "log.roll.ms"})
    change(browser, "Edit log.roll.ms", "Save", "(12 h)", Value="12h")
    has(state.synod("broker", "config", 2).stdout, "43200000 (12h)")
    state.synod("topic", "acl", "add", "--topic", "<b>", "--deny-principal", "User:eve", "--operation", "Read")
    until(state, "/acls", lambda body: body["acls"])
    browser.click("link", "Kafka ACLs")
    browser.wait(lambda: browser.rows("ACLs") == [["Topic", "<b>", "User:eve", "Deny", "Read", "*", "Remove"]], "the ACL")
    change(browser, "Add ACL", "Add ACL", "User:eve", Name="<b>", Principal="User:eve")
    browser.wait(lambda: sorted(row[3] for row in browser.rows("ACLs")) == ["Allow", "Deny"], "the new ACL")
    browser.fill("Filter acls", "Deny")
    change(browser, "Remove ACL", "Remove ACL", "gain access")
    browser.see("No row matches")
    (acl,) = state.api.get("/acls")["acls"]
    equal(acl, {"resource_type": "Topic", "name": "<b>", "prefixed": False, "principal": "User:eve", "permission": "Allow",
                "operation": "Read", "host": "*"})
    state.admin.fails(404, "NotFound", "DELETE", "/acls", **{**acl, "prefixed": True})
    for wrong in {"host": None}, {"operation": "Any"}:
        state.admin.fails(400, "BadArguments", "DELETE", "/acls", **{**acl, **wrong})
    has(state.admin.fails(400, "BadArguments", "POST", "/acls", **{**acl, "principal": "eve"})["error"], "User:NAME")
    state.synod("user", "add", "<b>eve", stdin="secret\n", admin=True)
    state.synod("user", "quota", "--default-user", "--client-id", "batch", "--produce", "5M", admin=True)
    until(state, "/quotas", lambda body: {"user": None, "client-id": "batch"} in [quota["entity"] for quota in body["quotas"]])
    browser.back()
    browser.click("link", "Users and quotas")
    browser.wait(lambda: "<b>eve" in [row[0] for row in browser.rows("Users")], "the user")
    browser.wait(lambda: ["default", "batch", "5 MiB/s"] in [row[:3] for row in browser.rows("Quotas")], "the quota")
    audited(state, "DeleteRecords", "CreatePartitions", "DeleteGroups", "DeleteTopics", "CreateAcls", "DeleteAcls")
    browser.open(state.server, "/ui/schemas")
    browser.see("no schema registry is configured")
    for method, path in (("DELETE", "/topic"), ("DELETE", "/group"), ("DELETE", "/topic/records"), ("DELETE", "/transaction"),
                         ("POST", "/topic/partitions"), ("POST", "/topic/election"), ("POST", "/broker/settings"), ("POST", "/acls"),
                         ("DELETE", "/acls")):
        state.api.fails(401, "Unauthenticated", method, path, name="made")
    create(state, "named")
    state.admin.fails(400, "BadArguments", "POST", "/topic/settings", json.dumps({"retention.mss": None}), name="named")
    state.admin.fails(400, "BadArguments", "POST", "/broker/settings", json.dumps({"log.retention.mss": None}))


def described(state, group):
    return json.loads(state.synod("--json", "group", "describe", group).stdout)


@contextlib.contextmanager
def share_worker(state, group, topic):
    """A member for partition 0. It yields a function that acknowledges ranges (first, last, type), and fetches."""
    def connect(broker):
        return Connection(int(state.brokers[broker - 1].address.split(":")[1]))

    with connect(described(state, group)["coordinator"]) as coordinator, connect(partitions(state, topic)[0]["leader"]) as leader:
        member, epochs = {"group_id": group, "member_id": "worker-1"}, iter(range(100))
        joined = coordinator.ask("ShareGroupHeartbeat", **member, subscribed_topic_names=[topic])
        topic_id = joined["assignment"]["topic_partitions"][0]["topic_id"]

        def fetch(*ranges, wait_ms=10_000):
            batches = [{"first_offset": first, "last_offset": last, "acknowledge_types": [kind]} for first, last, kind in ranges]
            equal(errors(leader.ask("ShareFetch", **member, share_session_epoch=next(epochs), max_wait_ms=wait_ms, max_records=100, topics=[
                {"topic_id": topic_id, "partitions": [{"partition_index": 0, "acknowledgement_batches": batches}]}])), set())
        yield fetch
        equal(errors(leader.ask("ShareAcknowledge", **member, share_session_epoch=-1)), set())
        equal(errors(coordinator.ask("ShareGroupHeartbeat", **member, member_epoch=-1)), set())


def a_group_has_configs_before_it_exists(state):
    def config():
        lines = map(json.loads, state.synod("--json", "group", "config", "tuned").stdout.splitlines())
        return next((line["value"], line["source"]) for line in lines if line["name"] == "share.record.lock.duration.ms")

    state.synod("group", "config", "tuned", "-c", "share.record.lock.duration.ms=45s")
    eventually(lambda: config() == ("45000", "this group"), "the config applies", SECONDS)
    has(state.synod("group", "config", "tuned", "-c", "share.auto.offset.reset=first", code=1).stderr, "must be latest, earliest")
    has(state.synod("group", "config", "tuned", "--remove-config", "share.lock.ms", code=1).stderr, "no such config")
    state.synod("group", "config", "tuned", "--remove-config", "share.record.lock.duration.ms")
    eventually(lambda: config() == ("30000", "default"), "the default applies", SECONDS)


@checked
def a_share_group_has_the_same_numbers_everywhere(state):
    accept, release, browser = 1, 2, state.browser
    reset = "group", "reset-offsets", "jobs", "--execute"

    def numbers(row):
        return [row[name] for name in ("committed", "end_offset", "lag", "on_loan", "given_up", "deleted_unread")]

    def see_numbers(*wanted):
        eventually(lambda: numbers(described(state, "jobs")["partitions"][0]) == list(wanted), f"synod shows {wanted}", SECONDS)
        until(state, "/group", lambda body: numbers(body["offsets"][0]) == list(wanted), name="jobs")
        coordinator = state.brokers[described(state, "jobs")["coordinator"] - 1]
        metrics = page("127.0.0.1", coordinator.admin_port, "/metrics")
        for name, value in zip(("start_offset", "lag", "on_loan", "given_up", "deleted_unread"), wanted[:1] + wanted[2:], strict=True):
            has(metrics, f'synod_share_group_{name}{{group="jobs",topic="work",partition="0"}} {value}\n')
        check('synod_share_group_given_up{group="jobs",topic="work",partition="1"}' not in metrics, "a count of 0 has no series")

    create(state, "work", 2, 3)
    state.synod("produce", "work", "-p", 0, *"abc")
    state.synod("group", "reset-offsets", "plain", "--topic", "work", "--to-latest", "--execute")
    has(state.synod("group", "reset-offsets", "plain", "--share", "--to-earliest", code=1).stderr, "not a share group")
    state.synod("group", "config", "jobs", "-c", "share.delivery.count.limit=2", "-c", "share.record.lock.duration.ms=1m",
                "-c", "share.session.timeout.ms=1m")
    has(state.synod(*reset, "--share", "--topic", "work:0", "--to-earliest").stderr, "is a new group")
    with share_worker(state, "jobs", "work") as fetch:
        fetch()
        fetch((0, 1, accept), (2, 2, release))
        state.synod("produce", "work", "-p", 0, *"defghij")
        fetch((2, 2, release))
        fetch((9, 9, accept), wait_ms=0)
        see_numbers(3, 10, 6, 6, 1, 0)
        said = state.synod("group", "describe", "jobs").stdout
        equal([line.split()[2:] for line in said.splitlines()[:2]],
              [["START", "END", "LAG", "ON-LOAN", "GIVEN-UP", "DELETED"], ["3", "10", "6", "6", "1", "0"]])
        for part in "worker-1", "1 record was given up", "1 partition has no start offset", "share group, 6 records behind":
            has(said, part)
        check(["jobs", "Stable", "share", "share", "6"] in map(str.split, state.synod("group", "list").stdout.splitlines()), "the list")
        has(state.synod("health").stdout, "Records of share group jobs were given up")
        until(state, "/topic/consumers", lambda body: [(row["members"], row["lag"], row.get("share")) for row in body["groups"]] == [
            (1, 6, {"on_loan": 6, "given_up": 1, "failed_partitions": 0}), (0, 7, None)], name="work")
        for words in (*reset, "--to-latest"), ("group", "delete", "jobs"), ("group", "delete", "jobs", "--topic", "work"):
            has(state.synod(*words, code=1).stderr, "members")
        offsets = json.dumps([{"topic": "work", "partition": 0, "offset": 0}])
        state.admin.fails(409, "Conflict", "POST", "/group/offsets", offsets, name="jobs")
    state.synod("topic", "delete-records", "work:0", "--before", 5, "--execute")
    see_numbers(3, 10, 4, 0, 1, 2)

    browser.open(state.server)
    browser.see("Records of share group jobs were given up")
    browser.open(state.server, "/ui/group", name="jobs")
    settings = browser.wait(lambda: browser.rows("Settings"), "the group's settings")
    equal(settings[0], ["share.delivery.count.limit", "2", "group", "A record is given up after this many deliveries."])
    equal([row[2] for row in settings[:4]], ["group"] * 3 + ["default"])
    check(all(row[0].startswith("share.") and row[3] for row in settings), settings)
    browser.wait(lambda: browser.rows("Offsets")[:1] == [["work", "0", "3", "10", "4", "2", "0", "1"]], "the numbers")
    change(browser, "Reset offsets", "Reset offsets", "even if it was finished")
    see_numbers(5, 10, 5, 0, 0, 0)
    check("share group" not in state.synod("health").stdout, "health still names the group")

    # A damaged znode stops its partition until a reset.
    path = "/synod/shares/jobs/topics"
    for _ in "topic id", "incarnation":
        path += "/" + state.synod("ls", path).stdout.strip()
    state.synod("set", path + "/0", "damaged")
    has(state.synod("health", code=1).stdout, "progress of share group jobs cannot be read")
    has(state.synod("group", "describe", "jobs").stdout, "1 partition is not delivered")
    state.synod(*reset, "--to-offset", 8)
    see_numbers(8, 10, 2, 0, 0, 0)

    state.synod("group", "delete", "jobs", "--topic", "work")
    equal(described(state, "jobs")["partitions"], [])
    change(browser, "Delete group", "Delete group", "share.auto.offset.reset", Type="jobs")
    has(state.synod("group", "describe", "jobs", code=1).stderr, "does not exist")


@checked
def an_open_transaction_is_named_and_aborted(state):
    create(state, "held", 1, 3)
    with Producer(state.brokers[0].address, "stuck") as producer:
        producer.begin("held", ["unfinished"])
    state.synod("produce", "held", "-k", "order-7", "paid")
    read = ("--timeout", "2s", "consume", "held", "--until-end")
    has(state.synod(*read, "--key", "order-7", code=1).stderr, "an open transaction kept the last 2 offsets")
    equal(json.loads(state.synod("--json", *read, code=1).stderr)["warning"], "OpenTransaction")
    state.admin.fails(409, "Conflict", "DELETE", "/transaction", id="stuck", start_time_ms=1)
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="held", tab="records", key="order-7")
    browser.see("hides the last 2 offsets")
    browser.see_no("No record matches")
    browser.click("link", "open transaction")
    change(browser, "Abort transaction", "Abort transaction", "fenced", Type="stuck")
    eventually(lambda: (done := state.synod("consume", "held", "--until-end")).stdout + done.stderr == "paid\n", "it is readable", SECONDS)
    audited(state, "AbortTransaction")


@checked
def leaders_are_elected(state):
    def leaders(topic):
        return [p["leader"] for p in until(state, "/topic", lambda _: True, name=topic)["partitions"]]

    def restart(broker):
        broker.start().wait_ready()
        until(state, "/brokers", lambda body: body["under_replicated"] == body["offline"] == 0 and body["brokers"][broker.id - 1]["online"])

    browser, (_, second, third) = state.browser, state.brokers
    for topic in "one", "two":
        create(state, topic, 3, 3)
    preferred = {topic: leaders(topic) for topic in ("one", "two")}
    third.stop()
    eventually(lambda: 3 not in leaders("one") + leaders("two"), "broker 3 leads nothing", SECONDS)
    has(state.synod("topic", "elect", "one", code=1).stderr, "broker 3, is offline")
    restart(third)
    has(state.synod("topic", "elect", "one").stdout, "Elected the preferred leader")
    browser.open(state.server, "/ui/topic", name="two")
    change(browser, "Elect leaders", "Elect", "preferred")
    eventually(lambda: {topic: leaders(topic) for topic in preferred} == preferred, "the preferred leaders lead", SECONDS)
    has(state.synod("topic", "elect").stderr, "already has its preferred leader")

    create(state, "pair", 3, 2)
    (index,) = (p["partition"] for p in partitions(state, "pair") if 1 not in p["replicas"])
    second.stop()
    until(state, "/topic", lambda body: body["partitions"][index]["in_sync"] == [3], name="pair")
    third.stop()
    until(state, "/topic", lambda body: body["partitions"][index]["leader"] is None, name="pair")
    browser.open(state.server, "/ui/brokers")
    labelled = f"Without a leader: pair-{index} Under-replicated: one-0"
    browser.wait(lambda: labelled in " ".join(" ".join(browser.texts("region", "Health")).split()), "each list has a label")
    second.start().wait_ready()
    until(state, "/brokers", lambda body: body["brokers"][1]["online"])
    state.synod("topic", "elect", "--unclean", code=2)
    has(state.synod("topic", "elect", "pair", "--unclean").stdout, f"Elected a leader of pair/{index}")
    eventually(lambda: leaders("pair")[index] == 2, "broker 2 leads", SECONDS)


if __name__ == "__main__":
    sys.exit(main(
        "console-tasks",
        *alone(setup, one_replica_is_named_and_raised),
        (with_browser, [records_are_deleted_only_on_request, settings_have_units_and_names_are_checked, produce_says_why_and_takes_a_file,
                        a_password_is_not_taken_for_a_hash, an_aborted_tail_is_no_lag, the_console_changes_topics_groups_and_brokers,
                        a_group_has_configs_before_it_exists, a_share_group_has_the_same_numbers_everywhere,
                        an_open_transaction_is_named_and_aborted]),
        *alone(with_browser, leaders_are_elected)))
