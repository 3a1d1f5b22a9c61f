"""`synod health`, `top`, `broker list`, `ensemble status`, lag and the connection lists stay true through failures.

Where a message gives advice, the test does what the text says and expects the problem to end.
"""
import contextlib
import datetime
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import types
import unittest.mock

import kafka

from tests import BIN
from tests.harness.console_api import Api, alone, check, equal, eventually, main, run
from tests.harness.pki import Authority

SECONDS = 60


def cluster(site, brokers=2, chroot=""):
    (server,) = site.start_ensemble(1, {"admin.console.access": "read", "standaloneEnabled": None, "maxSessionTimeout": 120_000,
                                        "admin.console.kafkaChroot": chroot or None})
    # A frozen broker stays registered, and a killed one does not.
    site.start_brokers(range(1, brokers + 1), {"zookeeper.connect": server.address + chroot, "zookeeper.session.timeout.ms": 120_000,
                                               "synod.disconnect.grace.ms": 1000, "log.retention.check.interval.ms": 200,
                                               "group.initial.rebalance.delay.ms": 0})

    def synod(*words, **options):
        return run("synod", "--servers", server.address + chroot, *words, **options)
    return types.SimpleNamespace(site=site, server=server, api=Api(server), synod=synod)


def until(synod, pattern, *words, code=0):
    """The output of the first run that matches and exits with `code`."""
    last = []

    def matches():
        done = synod(*words, code=None)
        last[:] = [done.returncode, done.stdout + done.stderr]
        return done.returncode == code and re.search(pattern, last[1])
    try:
        eventually(matches, f"`synod {' '.join(words)}` says {pattern!r} and exits with {code}", SECONDS)
    except AssertionError as error:
        raise AssertionError(f"{error}; last: {last}") from None
    return last[1]


def start_as_advised(site, text):
    kind, ids = re.search(r"Start (?:at least \d+ of )?(broker|server)s? (\d+(?:(?:, | and )\d+)*)", text).groups()
    for number in map(int, re.findall(r"\d+", ids)):
        host = site.broker(number) if kind == "broker" else site.coordinator(number)
        check(not host.running(), f"{host.name} is running, but the advice is: {text}")
        host.start()


def advised(text, verb):
    """The arguments of the command that the text advises."""
    return shlex.split(re.search(rf"`synod ({verb}[^`]*)`", text)[1])


def replicas(state, topic):
    return [partition["replicas"] for partition in state.api.get("/topic", name=topic)["partitions"]]


def a_dead_broker_is_named_until_it_is_started(state):
    state.synod("topic", "create", "single", "-p", 2, "-r", 1)
    until(state.synod, "^Health: ok\n.*\n2 brokers are online", "health")
    state.site.broker(2).stop()
    problem = "1 partition is without a leader, and broker 2 is offline. No replica of single-[01] is available."
    text = until(state.synod, f"^Health: critical\n{problem}", "health", code=3)
    equal(state.synod("top", "--once").stdout.splitlines()[0], text.splitlines()[1], "the first line of top")
    (brokers,) = json.loads(state.synod("health", "--json", code=3).stdout)["brokers"]
    equal([brokers[key] for key in ("chroot", "online", "down", "partitions", "without_leader")], ["/", [1], [2], 2, 1])
    equal(json.loads(state.synod("top", "--json").stdout)["brokers"], [brokers], "top's JSON")
    until(state.synod, r"(?m)^ +2 +- .* down\n(.*\n)*.*Start broker 2", "broker", "list")
    for flags, rows in (((), [(1, "up")]), (("--all",), [(1, "up"), (2, "down")])):
        listed = map(json.loads, state.synod("broker", "list", "--json", *flags).stdout.splitlines())
        equal([(row["id"], row["state"]) for row in listed], rows)
    eventually(lambda: state.api.get("/brokers")["health"] == brokers["health"], "the console says the same", SECONDS)
    start_as_advised(state.site, text)
    until(state.synod, "^Health: ok", "health")


def refused_writes_are_critical(state):
    state.synod("topic", "create", "paired", "-r", 2, "--config", "min.insync.replicas=2")
    until(state.synod, "^Health: ok", "health")
    state.site.broker(2).stop()
    text = until(state.synod, "1 partition is below min.insync.replicas", "health", code=3)
    check("drain" not in text, f"two replicas do not fit on one broker: {text}")

    # After a restart with a record that is not committed, the leader does not know its end offset.
    leader = state.site.broker(1)
    with contextlib.closing(kafka.KafkaProducer(bootstrap_servers=leader.address, acks=1, retries=100, api_version=(2, 1, 0))) as producer:
        producer.send("paired", b"uncommitted").get(SECONDS)
    leader.stop(signal.SIGTERM)
    leader.start().wait_ready()
    until(state.synod, r"(?s)\n +0 +1 +\S+ +1 +0 +-\n.*end offsets are unknown", "--timeout", "1s", "topic", "describe", "paired")
    start_as_advised(state.site, text)
    until(state.synod, "^Health: ok", "health")
    cluster_id = state.synod("get", "/cluster/id").stdout.strip()
    state.synod("rm", "/cluster/id")
    until(state.synod, "/cluster/id is missing", "health", code=3)
    state.synod("create", "/cluster/id", cluster_id)
    until(state.synod, "^Health: ok", "health")


def brokers_are_named_while_all_are_down(state):
    state.synod("topic", "create", "single", "-p", 2, "-r", 1)
    for broker in state.site.brokers.values():
        broker.stop()
    until(state.synod, "No broker is online. *\nStart brokers 1, 2", "health", code=3)
    listed = state.synod(*advised(state.synod("topic", "list", code=1).stderr, "broker list"), code=1)
    equal(re.findall(r"(?m)^ +(\d) .* down$", listed.stdout), ["1", "2"], listed.stdout)
    start_as_advised(state.site, listed.stderr)
    until(state.synod, "^Health: ok", "health")


def a_frozen_broker_is_a_warning(state):
    state.synod("topic", "create", "single", "-p", 2, "-r", 1)
    until(state.synod, r"(?m)( 0 +0\n.*){2}", "topic", "describe", "single")
    process = state.site.broker(2).process
    process.send_signal(signal.SIGSTOP)
    try:
        until(state.synod, f"no response from broker 2 .{state.site.broker(2).address}", "--timeout", "1s", "health", code=1)
        until(state.synod, r"(?s) 2 +2 +2 +- +-\n.*a leader does not respond", "--timeout", "1s", "topic", "describe", "single")
    finally:
        process.send_signal(signal.SIGCONT)
    until(state.synod, "^Health: ok", "health")


def maintenance_and_an_offline_directory_are_named(state):
    def console_agrees():
        (brokers,) = json.loads(state.synod("health", "--json", code=None).stdout)["brokers"]
        return state.api.get("/brokers")["health"] == brokers["health"]

    state.synod("topic", "create", "paired", "-r", 2)
    state.synod("produce", "paired", "record")
    until(state.synod, "log.dirs", "get", "/synod/features")
    until(state.synod, "It is safe", "broker", "maintenance", "2")
    text = until(state.synod, "Broker 2 is in maintenance", "health")
    data = state.site.broker(2).data
    os.rename(data, f"{data}.away")
    until(state.synod, f"{data} of broker 2 is offline. Broker 2 is in maintenance", "health", code=1)
    eventually(console_agrees, "the console says the same", SECONDS)
    until(state.synod, f"up, maintenance, {data} offline", "broker", "list")
    until(state.synod, f"{data} .* offline", "broker", "disks")
    until(state.synod, "maintenance: 2; offline: 2", "topic", "describe", "paired")
    os.rename(f"{data}.away", data)
    state.synod(*advised(text, "broker maintenance"))
    check("maintenance" not in until(state.synod, "^Health: ok", "health"), "the maintenance has not ended")


def a_lost_broker_is_drained_and_retired_under_a_chroot(site):
    state = cluster(site, 3, "/kafka")
    state.synod("topic", "create", "paired", "-p", 3, "-r", 2)
    until(state.synod, "^Health: ok", "health")
    site.broker(3).stop()
    text = until(site.synod, "Under /kafka: 2 partitions are under-replicated, and broker 3 is offline", "health", code=1)
    check("Append /kafka to --servers" in text, text)
    check("the chroot /kafka" in site.synod("loss", "list", code=1).stderr, "an empty list at the root would mislead")
    state.synod(*advised(text, "broker drain"))
    text = until(state.synod, "^Health: ok(.*\n)*.*Broker 3 is offline, without replicas", "health")
    until(state.synod, r"(?m)^ +3 +- .* stopped$", "broker", "list")
    state.synod(*advised(text, "rm"))
    check("roker 3" not in state.synod("health").stdout + state.synod("broker", "list").stdout, "the retired broker is still named")


def the_broker_with_the_newest_records_is_the_one_to_start(site):
    state = cluster(site, 3)
    state.synod("topic", "create", "paired", "-p", 1, "-r", 2)
    until(state.synod, "^Health: ok", "health")
    first, last = map(site.broker, replicas(state, "paired")[0])
    first.stop()
    until(state.synod, r"\"not_in_sync\":1", "topic", "list", "--json")
    state.synod("produce", "paired", "newest")
    last.stop()
    start_as_advised(site, until(state.synod, f"without a leader.*\nStart broker {last.id},", "health", code=3))
    until(state.synod, f"under-replicated, and broker {first.id} is offline", "health", code=1)

    # It returns without its records: no broker is down, and starting one would not help.
    last.lose_disk()
    until(state.synod, "without a leader", "health", code=3)
    first.start().wait_ready()
    last.start().wait_ready()
    text = until(state.synod, f"paired-0 waits for broker {last.id}, which has lost its log", "health", code=3)
    check("none" in state.synod("topic", "describe", "paired").stdout, "the partition is not shown")
    eventually(lambda: state.api.get("/brokers")["health"]["advice"] in text, "the console gives the same advice", SECONDS)
    for command in (advised(text, "topic recover"), ("topic", "elect", "paired", "--unclean")):
        until(state.synod, f"paired/0 .* 0 +offsets from 0, as written to broker {last.id}", *command, "--dry-run")
    until(state.synod, "without a leader", "health", code=3)
    state.synod(*advised(text, "topic recover"))
    until(state.synod, "^Health: ok", "health")
    equal({loss["acknowledged"] for loss in losses(state)}, {True}, "the operator has accepted the loss")


def losses(state):
    return [json.loads(line) for line in state.synod("loss", "list", "--json").stdout.splitlines()]


def a_loss_is_a_warning_until_it_is_acknowledged(state):
    """B32."""
    state.synod("topic", "create", "paired", "-p", 1, "-r", 2, "--config", "unclean.leader.election.enable=true")
    until(state.synod, "^Health: ok", "health")
    first, last = map(state.site.broker, replicas(state, "paired")[0])
    first.stop()
    until(state.synod, r"\"not_in_sync\":1", "topic", "list", "--json")
    state.synod("produce", "paired", "lost")
    last.lose_disk()
    until(state.synod, "No broker is online", "health", code=3)
    for broker in (first, last):
        broker.start().wait_ready()
    warning = r"^Health: warning\n1 data loss is not acknowledged: unclean-election \(paired-0.* all replicas are in sync"
    until(state.synod, warning, "health", code=1)

    for host in state.site.hosts():
        host.stop(signal.SIGTERM)
    for host in reversed(state.site.hosts()):
        host.start().wait_ready()
    # A restarted follower is still listed as in sync, then leaves the ISR and joins again.
    eventually(lambda: all(broker.page("/caught-up") for broker in (first, last)), "the brokers have caught up", SECONDS)
    text = until(state.synod, warning, "health", code=1)
    check(state.synod("top", "--once").stdout.startswith("1 data loss"), "the first line of top")
    equal(json.loads(state.synod("health", "--json", code=1).stdout)["brokers"][0]["unacknowledged_losses"], 1)
    (loss,) = losses(state)
    check(f"{loss['id']}: unclean-election, NOT ACKNOWLEDGED" in state.synod(*advised(text, "loss list")).stdout, "the list")
    shown = state.api.get("/brokers")
    equal((shown["health"]["level"], [entry["id"] for entry in shown["losses"]]), ("warning", [loss["id"]]), "the console")
    check("no loss typo" in state.synod("loss", "acknowledge", loss["id"], "typo", code=1).stderr, "an unknown id is refused")
    equal(losses(state), [loss], "nothing was acknowledged")
    state.synod("loss", "acknowledge", loss["id"])
    until(state.synod, "^Health: ok", "health")
    equal(losses(state), [{**loss, "acknowledged": True}])

    state.synod("create", "/synod/losses/garbled", "{")
    until(state.synod, "1 data loss is not acknowledged: unreadable", "health", code=1)
    state.synod("loss", "acknowledge", "--all")
    until(state.synod, "^Health: ok", "health")
    state.synod("acl", "set", "/synod/losses", "world:anyone:ca")
    until(state.synod, "list of data losses cannot be read", "health", code=1)
    shown = state.api.get("/brokers")
    equal((shown["health"]["level"], shown["losses"]), ("warning", None), "the console")


def one_address_tells_about_all_servers(site):
    first, second, third = site.start_ensemble()

    def synod(*words, **options):
        return site.synod(*words, servers=[first], **options)
    until(synod, "^Health: ok\nAll 3 servers.*\nNo brokers were found", "health")
    until(synod, "3 of 3 servers ready", "ensemble", "status")
    third.stop()
    until(synod, "^Health: warning\nServer 3 is down", "health", code=1)
    text = until(synod, r"(?s)Server 3 \(peer address [^\n]*down or unreachable.*2 of 3 servers ready", "ensemble", "status")
    equal(json.loads(synod("ensemble", "status", "--json").stdout)["members_down"], [3])
    start_as_advised(site, text)
    until(synod, "^Health: ok", "health")
    second.stop()
    third.stop()
    text = until(synod, "^Health: critical\nNo quorum", "health", code=3)
    until(synod, "there is no quorum.*\n.*no loss is recorded", "loss", "list")
    until(synod, "(?s)Server 2 .*Server 3 .*no quorum: none of 3", "ensemble", "status", code=3)
    start_as_advised(site, text)
    until(synod, "^Health: ok", "health")
    for server in (second, third):
        server.lose_disk()
    for server in (second, third):
        server.start()
    text = until(lambda *words, **options: site.synod(*words, servers=[third, second, first], **options),
                 "coordinators 2, 3 are running without data.*#lost-majority", "ensemble", "status", code=3)
    check("Start" not in text, text)
    first.stop()
    check("no coordinator answers" in synod("--timeout", "300ms", "health", code=3).stderr, "the error of a server that is down")


def the_log_names_its_time_zone(site):
    with unittest.mock.patch.dict(os.environ, TZ="KST-9"):
        (server,) = site.start_ensemble(1, {"standaloneEnabled": None})
    logged = datetime.datetime.fromisoformat(eventually(lambda: re.search(r"(?m)^\d{4}-\S+", server.log()), "a log line", SECONDS)[0])
    equal(logged.utcoffset(), datetime.timedelta(hours=9))
    check(abs(datetime.datetime.now(datetime.UTC) - logged) < datetime.timedelta(minutes=10), f"{logged} is not now")


def metric(state, name):
    """By topic and partition, of all running brokers."""
    text = "".join(broker.page("/metrics") or "" for broker in state.site.brokers.values() if broker.running())
    rows = re.findall(rf'(?m)^{name}{{group="g",topic="(\w+)",partition="(\d+)"}} (\d+)$', text)
    return {f"{topic}/{partition}": int(value) for topic, partition, value in rows}


def expect_lag(state, lag, **details):
    """The console's two views and the command agree."""
    zeros = dict.fromkeys(("deleted_unread", "unknown_partitions", "uncommitted_partitions", "unassigned_partitions"), 0)
    want = (lag, {"known": lag, **zeros, **details})
    views = {"/group": lambda: state.api.request("GET", "/group", name="g").body,
             "/groups": lambda: next(iter(state.api.request("GET", "/groups").body.get("groups", [])), {}),
             "group describe": lambda: json.loads(state.synod("group", "describe", "g", "--json", code=None).stdout or "{}")}
    for name, view in views.items():
        eventually(lambda view=view: ((group := view()).get("lag"), group.get("lag_details")) == want, f"{name} shows {want}", SECONDS)


def lag_counts_what_can_still_be_read(state):
    bootstrap = [broker.address for broker in state.site.brokers.values()]
    state.synod("topic", "create", "t", "-p", 2, "-r", 1)
    state.synod("produce", "t", "-p", 1, stdin="x\n" * 500)
    state.synod("group", "reset-offsets", "g", "--topic", "t:0", "--to-earliest", "--execute")
    expect_lag(state, 0, unassigned_partitions=1)
    until(state.synod, "neither a commit nor a member.*\n.*0 records behind in 1 partition;", "group", "describe", "g")

    # A consumer that hangs before its first commit.
    with contextlib.closing(kafka.KafkaConsumer("t", bootstrap_servers=bootstrap, group_id="g", enable_auto_commit=False,
                                                api_version=(2, 1, 0))) as consumer:
        eventually(lambda: consumer.poll(100) is not None and consumer.assignment(), "the consumer has joined", SECONDS)
        expect_lag(state, 500, uncommitted_partitions=1)
        until(state.synod, "1 partition has no commit yet.*\n.* 500 records behind;", "group", "describe", "g")
        eventually(lambda: metric(state, "synod_group_unread") == {"t/0": 0, "t/1": 500}, "the metric counts both", SECONDS)
    state.synod("group", "reset-offsets", "g", "--topic", "t:1", "--to-offset", 100, "--execute")

    # Retention deletes old records at once.
    with contextlib.closing(kafka.KafkaProducer(bootstrap_servers=bootstrap, acks="all", linger_ms=1000, api_version=(2, 1, 0))) as old:
        sent = [old.send("t", b"old", partition=0, timestamp_ms=1) for _ in range(5)]
        old.flush(SECONDS)
        equal([future.get(SECONDS).offset for future in sent], list(range(5)))
    expect_lag(state, 400, deleted_unread=5)
    until(state.synod, "5 records were deleted before.*\n.* 400 records behind;", "group", "describe", "g")
    eventually(lambda: metric(state, "synod_group_deleted_unread") == {"t/0": 5, "t/1": 0}, "the metric counts the deleted", SECONDS)
    eventually(lambda: metric(state, "synod_group_lag") == {"t/0": 5, "t/1": 400}, "the older metric keeps its meaning", SECONDS)

    state.site.broker(replicas(state, "t")[0][0]).stop()
    expect_lag(state, None, known=400, unknown_partitions=1)
    text = until(state.synod, "unknown lag.*\n.*at least 400 records behind", "group", "describe", "g")
    start_as_advised(state.site, until(state.synod, "without a leader", *advised(text, "health"), code=3))
    expect_lag(state, 400, deleted_unread=5)


def connection_lists_have_grpc_clients_by_their_security(site):
    authority = Authority(site.path)
    (server,) = site.start_ensemble(1, {"standaloneEnabled": None, "client.portUnification": "true", "ssl.clientAuth": "none",
                                        "ssl.keyStore.location": authority.issue("server").pem, "ssl.trustStore.location": authority.cert})
    holders = {}
    for name, flags in (("connections", ()), ("secure_connections", ("--cacert", authority.cert))):
        holder = subprocess.Popen([os.path.join(BIN, "synod"), "--servers", server.address, *flags, "create", "-e", f"/{name}"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        site.cleanup.callback(holder.wait)
        site.cleanup.callback(holder.kill)
        owner = re.search(r"ephemeralOwner = (\S+)", until(site.synod, "ephemeralOwner", "stat", f"/{name}"))[1]
        holders[name] = (holder, int(owner, 16))

    def listed():
        lists = json.loads(server.page("/commands/connections"))
        return {name: [(row.get("protocol"), row.get("session_id")) for row in lists[name]] for name in holders}
    eventually(lambda: listed() == {name: [("grpc", owner)] for name, (_, owner) in holders.items()}, "each is in its list", SECONDS)
    with socket.create_connection(("127.0.0.1", server.port), SECONDS) as connection, connection.makefile() as answer:
        connection.sendall(b"cons")
        equal(sorted(int(sid, 16) for sid in re.findall(r"sid=(\w+),lop=GRPC", answer.read())), sorted(o for _, o in holders.values()))
    holders["connections"][0].kill()
    eventually(lambda: listed()["connections"] == [], "the last plaintext client is gone", SECONDS)


if __name__ == "__main__":
    sys.exit(main(
        "console-health",
        *alone(cluster, a_dead_broker_is_named_until_it_is_started, brokers_are_named_while_all_are_down, a_frozen_broker_is_a_warning,
               refused_writes_are_critical, maintenance_and_an_offline_directory_are_named, lag_counts_what_can_still_be_read,
               a_loss_is_a_warning_until_it_is_acknowledged),
        *alone(lambda site: site, a_lost_broker_is_drained_and_retired_under_a_chroot, one_address_tells_about_all_servers,
               the_broker_with_the_newest_records_is_the_one_to_start, connection_lists_have_grpc_clients_by_their_security,
               the_log_names_its_time_zone)))
