"""The ensemble-wide view: what clients do on one server is seen from the others, and the overview stays true through failures."""
import contextlib
import json
import logging
import re
import shlex
import signal
import socket
import sys
import time
from pathlib import Path

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ZookeeperError
from kazoo.security import make_digest_acl, make_digest_acl_credential

from tests import ROOT
from tests.harness import wire
from tests.harness.console_api import TOKEN, WRITE, Api, alone, check, equal, eventually, main

SECONDS = 60


class Ensemble:
    def __init__(self, site):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.site = site
        # Every operation counts as slow.
        self.servers = site.start_ensemble(3, {**WRITE, "slowOperationMs": 0, "audit.enable": "true", "maxSessionTimeout": 60000})
        self.alice = self.connect(self.servers[0], auth_data=[("digest", "alice:secret")])
        self.bob = self.connect(self.servers[1])
        self.api, self.admin = Api(self.servers[2]), Api(self.servers[2], TOKEN)
        self.alice.create("/private", acl=[make_digest_acl("alice", "secret", all=True)])
        self.alice.create("/private/plan")
        self.bob.create("/hot")
        self.alice.sync("/hot")  # her server may not have applied it yet

    def connect(self, server, **options):
        client = KazooClient(server.address, timeout=40, **options)
        client.start(SECONDS)
        self.site.cleanup.callback(client.close)
        self.site.cleanup.callback(client.stop)
        return client

    def create_leases(self):
        for path in ("/private/lease", "/hot/lease"):
            self.alice.create(path, ephemeral=True)

    def disconnect(self):
        self.alice.stop()
        self.bob.stop()

    def healthy(self):
        """Waits until all servers say so, and returns the leader and the followers."""
        for server in self.servers:
            overview = await_overview(server, "ok", "All 3 servers are healthy")
        leader = self.site.coordinator(overview["leader_id"])
        return leader, [server for server in self.servers if server is not leader]


def session_of(client):
    return hex(client.client_id[0])


def await_reply(api, path, wanted, /, missing=(), **query):
    """The first reply for which `wanted` is true, and which lacks only the servers in `missing`."""
    replies = []

    def arrived():
        time.sleep(0.1)
        replies[:] = [api.get(path, **query)]
        return replies[0].get("missing_servers", []) == list(missing) and wanted(replies[0])

    try:
        eventually(arrived, f"the expected {path}", SECONDS)
    except AssertionError as error:
        raise AssertionError(f"{error}; the last reply: {str(replies)[:3000]}") from None
    return replies[0]


def await_overview(server, level, summary):
    return await_reply(Api(server), "/overview", lambda it: it["health"]["level"] == level and summary in it["health"]["summary"])


def roles(overview):
    return {server["id"]: server["role"] for server in overview["servers"]}


def every_server_reports_a_healthy_ensemble(ensemble):
    leader, followers = ensemble.healthy()
    overview = await_overview(followers[0], "ok", "tolerates 1 failure")
    equal((overview["quorum"], overview["failures_tolerated"], overview["health"]["advice"]), (True, 1, ""))
    equal((overview["sessions"], overview["connections"]), (2, 2))
    equal(roles(overview), {leader.id: "leader", followers[0].id: "follower", followers[1].id: "follower"})
    for row, server in zip(overview["servers"], ensemble.servers, strict=True):
        equal((row["address"], row["self"], row["report"]["problem"]), (f"127.0.0.1:{server.peer_port}", server is followers[0], ""))
        check(all(row["report"][field] > 0 for field in ("disk_free_bytes", "resident_bytes", "uptime_ms")), str(row))


def a_hot_path_and_its_client_are_found_from_another_server(ensemble):
    def hot(_):
        for _ in range(40):
            ensemble.bob.get("/hot")
        for _ in range(10):
            ensemble.alice.get("/private/plan")
        load = ensemble.admin.get("/load", by="reads", limit=2)
        return [row["path"] for row in load["paths"]] == ["/hot", "/private/plan"]

    await_reply(ensemble.admin, "/load", hot)
    for api, second in ((ensemble.api, None), (Api(ensemble.servers[1], "alice:secret"), "/private/plan")):
        load = await_reply(api, "/load", lambda reply: len(reply["paths"]) == 2, by="reads", limit=2)
        equal([row["path"] for row in load["paths"]], ["/hot", second])
    equal([(row["session"], row["server_id"]) for row in load["clients"]], [(session_of(ensemble.bob), 2), (session_of(ensemble.alice), 1)])
    check("digest:alice" in load["clients"][1]["identities"], str(load["clients"]))
    check(load["total"]["reads"] > load["paths"][0]["rates"]["reads"] > 0, str(load))


def slow_operations_of_all_servers_hide_what_an_acl_hides(ensemble):
    def seen(reply):
        return {(row["server_id"], row["path"], row["session"]) for row in reply["operations"] if row["operation"] == "getData"}

    ensemble.alice.get("/private/plan")
    ensemble.bob.get("/hot")
    alice, bob = session_of(ensemble.alice), session_of(ensemble.bob)
    await_reply(ensemble.api, "/slow", lambda reply: seen(reply) == {(1, None, alice), (2, "/hot", bob)})
    slow = await_reply(ensemble.admin, "/slow", lambda reply: seen(reply) == {(1, "/private/plan", alice), (2, "/hot", bob)})
    times = [row["time_ms"] for row in slow["operations"]]
    equal(times, sorted(times, reverse=True))


def the_history_adds_up_all_servers(ensemble):
    now_ms = time.time() * 1000
    since_ms = await_reply(ensemble.api, "/history", lambda reply: reply["samples"] and reply["samples"][-1]["time_ms"] > now_ms)
    since_ms = since_ms["samples"][-1]["time_ms"]
    for client in (ensemble.alice, ensemble.bob):
        for result in [client.set_async("/hot", b"x") for _ in range(100)]:
            result.get(SECONDS)
    now_ms = time.time() * 1000
    await_reply(ensemble.api, "/history", lambda reply: reply["samples"] and reply["samples"][-1]["time_ms"] > now_ms + 1000)
    samples = ensemble.api.get("/history", since_ms=since_ms - 1000)["samples"]
    equal([sample["time_ms"] for sample in samples], list(range(since_ms, since_ms + 1000 * len(samples), 1000)))
    # These are rates, and a late timer can stretch a sample to two seconds.
    check(sum(sample["writes"] for sample in samples) > 100, str(samples))
    for sample in samples:
        check(0 < sample["write_p50_ms"] <= sample["write_p99_ms"] if sample["writes"] else sample["write_p50_ms"] is None, str(sample))


def sessions_have_addresses_pages_and_ephemerals(ensemble):
    ensemble.create_leases()
    first = await_reply(ensemble.api, "/sessions", lambda reply: reply["sessions"][0]["address"], limit=1)
    second = await_reply(ensemble.api, "/sessions", lambda reply: reply["sessions"][0]["address"], limit=1, after=first["next"])
    equal((first["total"], second["next"]), (2, None))
    rows = first["sessions"] + second["sessions"]
    equal({row["id"]: row["server_id"] for row in rows}, {session_of(ensemble.alice): 1, session_of(ensemble.bob): 2})
    for row in rows:
        check(re.fullmatch(r"127\.0\.0\.1:\d+", row["address"]) and (row["protocol"], row["timeout_ms"]) == ("zookeeper", 40000), str(row))
    for api, paths in ((ensemble.admin, ["/hot/lease", "/private/lease"]), (ensemble.api, ["/hot/lease"])):
        detail = await_reply(api, "/session", lambda reply: reply["session"]["ephemerals"] == 2, id=session_of(ensemble.alice))
        equal((detail["ephemeral_paths"], detail["next"]), (paths, None))
    ensemble.api.fails(404, "NoSession", "GET", "/session", id="0x7777777")


def watchers_of_all_servers_are_listed(ensemble):
    ensemble.alice.get("/hot", watch=lambda event: None)
    ensemble.bob.get_children("/hot", watch=lambda event: None)
    watchers = await_reply(ensemble.api, "/znode/watchers", lambda reply: reply["total"] == 2, path="/hot")["watchers"]
    equal([(row["server_id"], row["session"], row["kind"], row["path"]) for row in watchers],
          [(1, session_of(ensemble.alice), "data", "/hot"), (2, session_of(ensemble.bob), "children", "/hot")])
    ensemble.api.fails(403, "NoAuth", "GET", "/znode/watchers", path="/private")
    equal(ensemble.admin.get("/znode/watchers", path="/private")["total"], 0)
    ensemble.api.fails(400, "BadArguments", "GET", "/znode/watchers", path="hot")


def the_largest_subtrees_respect_acls(ensemble):
    ensemble.create_leases()
    ensemble.alice.create("/private/big", b"x" * 50000)
    largest = [{"path": "/private", "znodes": 4, "bytes": 50000}]
    await_reply(ensemble.admin, "/subtrees", lambda reply: reply["subtrees"] == largest, by="bytes", limit=1)
    equal({row["path"] for row in ensemble.api.get("/subtrees")["subtrees"]}, {"/hot", "/zookeeper"})
    ensemble.api.fails(403, "NoAuth", "GET", "/subtrees", path="/private")
    ensemble.api.fails(404, "NoNode", "GET", "/subtrees", path="/missing")


def an_expiry_reaches_the_client_and_the_audit_log(ensemble):
    ensemble.create_leases()
    session, states = session_of(ensemble.alice), []
    ensemble.alice.add_listener(states.append)
    ensemble.api.fails(401, "Unauthenticated", "DELETE", "/session", id=session)
    ensemble.admin.call("DELETE", "/session", id=session)
    eventually(lambda: KazooState.LOST in states, "the client learns that its session has expired", SECONDS)
    ensemble.bob.sync("/")
    equal(ensemble.bob.exists("/hot/lease"), None)
    ensemble.admin.fails(404, "NoSession", "DELETE", "/session", id=session)

    def results():
        lines = map(json.loads, Path(ensemble.servers[2].data, "audit.log").read_text(encoding="utf-8").split("\n")[:-1])
        return [line["result"] for line in lines if (line["operation"], line.get("resource")) == ("expireSession", f"session {session}")]

    eventually(lambda: results() == ["invoked", "success", "invoked", "failure"], "both attempts are audited", SECONDS)


def limits_of(site):
    return {tenant["subject"]: {use["resource"]: use["limit"] for use in tenant["limits"]}
            for tenant in json.loads(site.synod("limit", "list", "--json").stdout)["tenants"]}


def the_manual_s_commands_set_limits_and_are_audited(ensemble):
    site = ensemble.site
    equal(site.synod("limit", "list").stdout, "No limits are set.\n")
    check("needs an administrator" in site.synod("limit", "set", "default", "--watches", 1, code=1).stderr, "the refusal says why")
    block, = re.findall(r"```sh\n(.*?)```", Path(ROOT, "docs/tenants.md").read_text(encoding="utf-8"), re.DOTALL)
    text = "".join(site.synod(*shlex.split(line, comments=True)[1:], admin=True, servers=ensemble.servers[2:]).stdout
                   for line in block.splitlines())
    for row in (r"default +requests +2000/s +\d+/s +each coordinator", r"ip:10.1.0.0/16 +write-bytes +5.0 MiB/s",
                r"ip:10.1.0.0/16 +ephemerals +10000 +0 +all coordinators", r"sasl:solr +watches +unlimited"):
        check(re.search(row, text), f"{row} is not in:\n{text}")
    wanted = {"default": {"requests": 2000, "watches": 100000}, "ip:10.1.0.0/16": {"write-bytes": 5 << 20, "ephemerals": 10000}}
    eventually(lambda: limits_of(site) == wanted, "the limits are as the commands left them", SECONDS)
    refused = site.synod("limit", "delete", "sasl:solr", admin=True, servers=ensemble.servers[2:], code=1)
    check("sasl:solr has no limits" in refused.stderr, refused.stderr)
    for words, error in ((("default",), "needs one of"), (("default", "--requests", 0), "from 1"), (("default", "--watches", "1K"), '"1K"'),
                         (("default", "--write-bytes", "-5"), '"-5"'), (("alice", "--watches", 1), "not a valid subject"),
                         (("default:127.0.0.1", "--watches", 1), "use ip:ADDRESS"),
                         (("digest:alice:secret", "--watches", 1), "not by a password")):
        said = site.synod("limit", "set", *words, admin=True, code=2).stderr
        check(error in said and "secret" not in said, f"{words}: {said}")

    def audited():
        lines = map(json.loads, Path(ensemble.servers[2].data, "audit.log").read_text(encoding="utf-8").split("\n")[:-1])
        return [(line["operation"], line["result"], line.get("detail", "")[:17]) for line in lines if line.get("resource") == "sasl:solr"]

    eventually(lambda: audited() == [
        ("setLimits", "invoked", "watches=unlimited"), ("setLimits", "success", "watches=unlimited"), ("deleteLimits", "invoked", ""),
        ("deleteLimits", "success", ""), ("deleteLimits", "invoked", ""), ("deleteLimits", "failure", "sasl:solr has no ")],
        "the changes are audited", SECONDS)


def a_limited_tenant_is_named_everywhere_without_its_hash(ensemble):
    site, credential = ensemble.site, make_digest_acl_credential("alice", "secret")
    ensemble.healthy()
    shown = site.synod("limit", "set", f"digest:{credential}", "--watches", 1, admin=True).stdout
    ensemble.alice.sync("/")
    ensemble.alice.get("/hot", watch=lambda event: None)
    refused = ensemble.alice.get_async("/private", watch=lambda event: None)
    check(refused.wait(SECONDS) and isinstance(refused.exception, ZookeeperError), f"the second watch: {refused.exception!r}")
    note = "In the last minute, digest:alice was refused by its limit on watches (1)."
    limits = await_reply(ensemble.api, "/limits", lambda reply: reply["notes"] == [note])
    equal(limits["tenants"], [{"subject": "digest:alice", "configured": True, "any_password": False,
                               "limits": [{"resource": "watches", "limit": 1, "scope": "coordinator", "used": 1, "limited": True}]}])
    overview = await_reply(ensemble.api, "/overview", lambda reply: reply["tenants_limited"] and reply["health"]["level"] == "ok")
    check("alice" not in str(overview), "the overview is open to everybody")
    asked = {"servers": ensemble.servers[2:]}
    equal(json.loads(site.synod("health", "--json", **asked).stdout)["limits"], limits, "the JSON of health")
    for text, wanted in ((site.synod("health", **asked).stdout, note), (site.synod("top", **asked).stdout, note),
                         (site.synod("limit", "list", **asked).stdout, "refused"),
                         (ensemble.servers[0].page("/metrics"), 'synod_tenant_limited{tenant="digest:alice",resource="watches"} 1')):
        check(wanted in text, f"{wanted} is not in:\n{text}")
        shown += text
    for server in ensemble.servers:
        shown += server.log() + Path(server.data, "audit.log").read_text(encoding="utf-8")
    check(credential.split(":")[1] not in shown, "the hash is shown")


def a_short_resource_is_a_warning_that_names_its_largest_holder(site):
    (server,) = site.start_ensemble(1, {"admin.console.access": "read", "maxCnxns": 40, "maxSessionTimeout": 600_000})
    with contextlib.ExitStack() as stack:
        for _ in range(33):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", server.port), source_address=("127.0.0.7", 0)))
            connection.sendall(wire.frame(wire.connect_request(timeout=600_000, read_only=None)))
            check(connection.recv(4), "the session is granted")
        await_overview(server, "warning", "Server 1 is short of connections")
        for text in (site.synod("health", code=1).stdout, site.synod("limit", "list").stdout, site.synod("top").stdout):
            check("of its connections. The largest holder is 127.0.0.7, with 82%." in text, text)
        (shortage,) = Api(server).get("/limits")["shortages"]
        equal((shortage["resource"], shortage["largest_holder"], shortage["held"]), ("connections", "127.0.0.7", 33))
        check('synod_shared_largest_holder{resource="connections",address="127.0.0.7"} 33\n' in server.page("/metrics"), "the metric")
    await_overview(server, "ok", "healthy")


def a_frozen_leader_is_reported_and_does_not_believe_itself(ensemble):
    ensemble.disconnect()
    leader, followers = ensemble.healthy()
    leader.process.send_signal(signal.SIGSTOP)
    try:
        overview = await_reply(Api(followers[0]), "/overview", lambda reply: reply["leader_id"] not in (None, leader.id))
        equal((roles(overview)[leader.id], overview["failures_tolerated"]), ("unreachable", 0))
        check(leader.id in Api(followers[1]).get("/load")["missing_servers"], "the frozen server is missing")
    finally:
        leader.process.send_signal(signal.SIGCONT)
    first = Api(leader).get("/overview")
    check(not first["quorum"] or first["term"] >= overview["term"], f"the deposed leader reports {first}")


def a_killed_leader_leaves_an_election_and_its_past(ensemble):
    ensemble.disconnect()
    leader, followers = ensemble.healthy()
    api, client = Api(followers[0]), ensemble.connect(leader)
    since_ms = int(time.time()) * 1000
    for result in [client.get_async("/hot") for _ in range(500)]:
        result.get(SECONDS)
    client.stop()

    def reads(history):
        return sum(sample["reads"] for sample in history["samples"])

    await_reply(api, "/history", lambda reply: reads(reply) > 200, since_ms=since_ms)
    killed_ms = time.time() * 1000
    leader.stop()
    overview = await_overview(followers[0], "warning", f"Server {leader.id} is down or unreachable; one more failure")
    equal((overview["quorum"], overview["failures_tolerated"], roles(overview)[leader.id]), (True, 0, "unreachable"))
    history = await_reply(api, "/history", lambda reply: reads(reply) > 200, missing=[leader.id], since_ms=since_ms)
    election = next(row for row in history["elections"] if row["term"] == overview["term"])
    equal(election["leader_id"], overview["leader_id"])
    check(killed_ms - 1000 < election["time_ms"] < time.time() * 1000 + 1000, str(election))


def without_a_quorum_it_says_which_servers_to_start(ensemble):
    ensemble.disconnect()
    leader, (other, survivor) = ensemble.healthy()
    leader.stop()
    other.stop()
    overview = await_overview(survivor, "critical", "No quorum: this server reaches 1 of 3 voters, and needs 2.")
    down = [server for server in ensemble.servers if server is not survivor]
    equal((overview["quorum"], overview["leader_id"], overview["failures_tolerated"]), (False, None, 0))
    check(f"Start at least 1 of servers {down[0].id} and {down[1].id}." in overview["health"]["advice"], str(overview["health"]))
    equal(Api(survivor).get("/sessions")["missing_servers"], [server.id for server in down])
    error = Api(survivor, TOKEN).fails(503, "NoQuorum", "DELETE", "/session", id="0x1")
    equal(error["may_have_been_done"], False)
    refused = ensemble.site.synod("--timeout", "5s", "limit", "set", "default", "--watches", 1, servers=[survivor], admin=True, code=3)
    check("were not changed" in refused.stderr, refused.stderr)
    for server in down:
        server.start().wait_ready()
    ensemble.healthy()


def the_advice_names_existing_pages(_):
    sources = ("coordinator/server/inspect/health.cc", "broker/tools/client/cluster_health.cc", "broker/tools/client/leaderless.cc")
    links = re.findall(r"(docs/\w+\.md)(?:#([a-z-]+))?", "".join(Path(ROOT, path).read_text(encoding="utf-8") for path in sources))
    check(links, "the advice names no page")
    for page, anchor in links:
        headings = re.findall(r"^#+ (.*)", Path(ROOT, page).read_text(encoding="utf-8"), re.MULTILINE)
        anchors = [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]
        check(not anchor or anchor in anchors, f"{page} has no section {anchor}")


if __name__ == "__main__":
    without_ensemble = [the_advice_names_existing_pages, a_short_resource_is_a_warning_that_names_its_largest_holder]
    sys.exit(main("console_ensemble", (lambda site: site, without_ensemble), *alone(
        Ensemble,
        every_server_reports_a_healthy_ensemble,
        a_hot_path_and_its_client_are_found_from_another_server,
        slow_operations_of_all_servers_hide_what_an_acl_hides,
        the_history_adds_up_all_servers,
        sessions_have_addresses_pages_and_ephemerals,
        watchers_of_all_servers_are_listed,
        the_largest_subtrees_respect_acls,
        an_expiry_reaches_the_client_and_the_audit_log,
        the_manual_s_commands_set_limits_and_are_audited,
        a_limited_tenant_is_named_everywhere_without_its_hash,
        a_frozen_leader_is_reported_and_does_not_believe_itself,
        a_killed_leader_leaves_an_election_and_its_past,
        without_a_quorum_it_says_which_servers_to_start,
    )))
