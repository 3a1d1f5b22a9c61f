"""The overview, load and session pages in Chromium, against three servers that fail while the pages are open."""
import logging
import signal
import sys

from kazoo.client import KazooClient, KazooState

from tests.harness.browser import NARROW, WIDE, Browser, Keys, checked
from tests.harness.console_api import TOKEN, WRITE, Api, check, equal, eventually, main

SECONDS = 60
HEALTH = ("region", "Health")
HEALTHY = "All 3 servers are healthy; the ensemble tolerates 1 failure."
# The banner. A card that has not loaded yet reports its own failed request, which can be up to one poll earlier.
NO_ANSWER = "The other servers may be working."
HOT = "/<img src=x onerror=alert(1)>" + "long" * 30


class State:
    """Servers 1 and 2 allow writes. Server 3 has the default access level."""

    def __init__(self, site):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.site = site
        self.servers = [site.coordinator(number) for number in (1, 2, 3)]
        for server, settings in zip(self.servers, (WRITE, WRITE, {}), strict=True):
            server.configure(self.servers, {**settings, "maxSessionTimeout": 60000}).start()
        self.browser = site.cleanup.enter_context(Browser())
        for server in self.servers:
            server.wait_ready()
        self.client = self.connect()
        self.client.create(HOT)

    def connect(self):
        client = KazooClient(self.servers[1].address, timeout=60)
        client.start(SECONDS)
        self.site.cleanup.callback(client.close)
        self.site.cleanup.callback(client.stop)
        return client

    def leader_and_followers(self):
        """Starts the servers that are down, and waits until all are healthy."""
        for server in self.servers:
            if not server.running():
                server.start()
        for server in self.servers:
            api = Api(server.wait_ready())
            eventually(lambda api=api: api.get("/overview")["health"]["summary"] == HEALTHY, HEALTHY, SECONDS)
        leader = self.site.coordinator(api.get("/overview")["leader_id"])
        return leader, [server for server in self.servers if server is not leader]

    def open_overview(self, server):
        self.browser.open(server)
        self.browser.see(HEALTHY, HEALTH)

    def roles(self):
        return {int(row[0].split()[0]): row[1].split()[0] for row in self.browser.rows("Servers")}

    def open_load_with_hot_path(self):
        def shown():
            for _ in range(20):
                self.client.set(HOT, b"data")
            return any(row[0] == HOT for row in self.browser.rows("Busiest paths"))

        self.browser.open(self.servers[0], "/ui/load", by="writes")
        self.browser.wait(shown, "the hot path")


def session_of(client):
    return hex(client.client_id[0])


def the_overview_shows_the_servers_and_moves(s):
    leader, followers = s.leader_and_followers()
    s.open_overview(s.servers[0])
    equal(s.roles(), {leader.id: "leader", **{server.id: "follower" for server in followers}})

    def writes_are_charted():
        s.client.set(HOT, b"data")
        legend = s.browser.texts("row", "Writes", ("group", "Reads and writes per second"))
        return legend and legend[0].split()[-1] not in ("0", "–", "--")

    s.browser.wait(writes_are_charted, "writes in the chart's legend")


def the_load_page_names_the_hot_path_and_its_client(s):
    s.open_load_with_hot_path()
    equal(s.browser.rows("Busiest paths")[0][0], HOT, "the first path")
    s.browser.click("link", session_of(s.client), ("table", "Busiest clients"))
    s.browser.see("127.0.0.1:", ("region", "Client"))
    equal(s.browser.location(), ("/ui/session", {"id": session_of(s.client)}))
    s.browser.back()
    s.browser.find("table", "Largest subtrees")
    equal(s.browser.location(), ("/ui/load", {"by": "writes"}))


def a_limited_tenant_is_named(s):
    s.leader_and_followers()
    user = "<b>eve"
    s.site.synod("limit", "set", f"digest:{user}", "--watches", 0, admin=True)
    client = s.connect()
    try:
        client.add_auth("digest", f"{user}:secret")
        client.sync("/")

        def refuse():
            client.exists_async(HOT, watch=lambda event: None).wait(SECONDS)

        refuse()
        s.open_overview(s.servers[0])
        s.browser.see(f"digest:{user} was refused by its limit on watches (0).")
        refuse()
        s.browser.open(s.servers[0], "/ui/load")
        row = [f"digest:{user}", "watches", "0", "0", "each coordinator", "refused"]
        s.browser.wait(lambda: s.browser.rows("Limits for tenants") == [row], "the limit's row")
        refuse()
        s.open_overview(s.servers[2])
        s.browser.see("a limit has delayed or refused a tenant")
        s.browser.see_no(user)
    finally:
        client.stop()
        s.site.synod("limit", "delete", f"digest:{user}", admin=True)


def no_page_scrolls_sideways_on_a_phone(s):
    s.client.create(HOT + "/" + "ephemeral" * 20, ephemeral=True)
    s.browser.resize(NARROW)
    try:
        s.open_load_with_hot_path()
        check(not s.browser.overflows(), "the load page is too wide")
        for path, query, table in (("/ui/", {}, "Servers"), ("/ui/sessions", {}, "Sessions"),
                                   ("/ui/session", {"id": session_of(s.client)}, "Ephemeral znodes")):
            s.browser.open(s.servers[0], path, **query)
            s.browser.find("table", table)
            s.browser.see_no("Loading")
            check(not s.browser.overflows(), f"{path} is too wide")
    finally:
        s.browser.resize(WIDE)


def the_default_level_shows_health_but_no_data(s):
    s.open_overview(s.servers[2])
    s.browser.see("Status only")
    for section in ("Load", "Sessions"):
        s.browser.click("link", section, ("navigation", "Sections"))
        s.browser.find("heading", section)
        s.browser.see("admin.console.access", ("main", None))
        for secret in (HOT, session_of(s.client)):
            check(secret not in s.browser.text(), f"{section} shows {secret}")


def an_administrator_expires_a_session_with_the_keyboard(s):
    victim, states, browser = s.connect(), [], s.browser
    victim.add_listener(states.append)
    victim.create("/held", ephemeral=True)
    session = session_of(victim)

    def activate(role, name):
        browser.find(role, name)
        browser.tab_to(name)
        browser.press(Keys.ENTER)

    browser.open(s.servers[0])
    activate("link", "Sessions")
    activate("link", session)
    browser.see("/held", ("table", "Ephemeral znodes"))
    activate("button", "Expire…")
    browser.find("dialog", "Expire this session?")
    browser.press(Keys.ESCAPE)
    browser.see_no("Expire this session?")
    equal(browser.focused(), "Expire…", "the focus after the dialog")

    browser.press(Keys.ENTER)
    activate("button", "Expire session")
    browser.see("Sign-in required")
    check(s.client.exists("/held"), "an anonymous visitor expired the session")
    activate("button", "Sign in")
    browser.find("dialog", "Sign in")
    user, password = TOKEN.split(":")
    browser.press(user, Keys.TAB, password, Keys.ENTER)
    browser.see("Administrator")
    activate("button", "Expire session")

    browser.find("table", "Sessions")
    browser.see_no(session)
    eventually(lambda: KazooState.LOST in states, "the client learns that its session has expired", SECONDS)
    eventually(lambda: s.client.exists("/held") is None, "the ephemeral znode is deleted", SECONDS)
    activate("button", "Sign out")
    browser.see_no("Administrator")
    browser.open(s.servers[0], "/ui/session", id=session)
    browser.see("No such session")


def a_follower_shows_the_election_after_the_leader_is_killed(s):
    leader, followers = s.leader_and_followers()
    s.open_overview(followers[0])
    leader.stop()
    s.browser.see(f"Server {leader.id} is down or unreachable; one more failure will stop the ensemble.", HEALTH)
    s.browser.wait(lambda: sorted(s.roles().values()) == ["follower", "leader", "unreachable"], "a new leader")
    roles = s.roles()
    equal(roles[leader.id], "unreachable")
    s.browser.see(f"Last election: server {next(number for number, role in roles.items() if role == 'leader')}")
    leader.start()
    s.browser.see(HEALTHY, HEALTH)


def a_killed_leader_leaves_links_to_the_other_servers(s):
    leader, followers = s.leader_and_followers()
    s.browser.open(followers[0])  # tells the browser's check that this origin is ours
    s.open_overview(leader)
    leader.stop()
    s.browser.see(NO_ANSWER, ("alert", None))
    check(HEALTHY not in s.browser.text(), "the page still says that all is well")
    equal(s.browser.texts("link", "Open on server"), [f"Open on server {server.id}" for server in followers])
    s.browser.click("link", f"Open on server {followers[0].id}")
    s.browser.see(f"Server {leader.id} is down or unreachable", HEALTH)


def every_page_says_that_there_is_no_quorum(s):
    s.leader_and_followers()
    s.open_overview(s.servers[0])
    for server in s.servers[1:]:
        server.stop()
    s.browser.see("No quorum: this server reaches 1 of 3 voters, and needs 2.", HEALTH)
    s.browser.see("Start at least 1 of servers 2 and 3.", HEALTH)
    s.browser.click("link", "Load", ("navigation", "Sections"))
    s.browser.find("link", "See what to do")
    s.browser.see("Incomplete: no answer from servers 2, 3.")
    s.browser.click("link", "Sessions", ("navigation", "Sections"))
    s.browser.see("unknown", ("table", "Sessions"))
    s.leader_and_followers()
    s.browser.see_no("See what to do")


def the_page_notices_a_server_that_hangs_and_its_return(s):
    server = s.leader_and_followers()[1][0]
    s.open_overview(server)
    server.process.send_signal(signal.SIGSTOP)
    try:
        s.browser.see(NO_ANSWER, ("alert", None))
    finally:
        server.process.send_signal(signal.SIGCONT)
    s.browser.see(HEALTHY, HEALTH)
    s.browser.see_no("This server does not answer")


if __name__ == "__main__":
    sys.exit(main("console-browser-overview", (State, [checked(test) for test in (
        the_overview_shows_the_servers_and_moves, the_load_page_names_the_hot_path_and_its_client, no_page_scrolls_sideways_on_a_phone,
        a_limited_tenant_is_named, the_default_level_shows_health_but_no_data, an_administrator_expires_a_session_with_the_keyboard,
        a_follower_shows_the_election_after_the_leader_is_killed, a_killed_leader_leaves_links_to_the_other_servers,
        every_page_says_that_there_is_no_quorum, the_page_notices_a_server_that_hangs_and_its_return)])))
