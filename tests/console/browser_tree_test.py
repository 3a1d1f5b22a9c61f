"""The tree page in a browser, against an ensemble that kazoo changes meanwhile."""
import concurrent.futures
import os
import sys
import types
import urllib.parse

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from tests.harness.browser import NARROW, WIDE, Browser, Keys, checked
from tests.harness.console_api import Api, alone, check, equal, eventually, main

CHILDREN = 250
DATA = ("group", "Data")
UPDATES = ("status", "Updates")
HTML = "<img src=x onerror=alert(1)>"


def connect(site, **options):
    client = KazooClient(hosts=site.connect_string(), timeout=10, **options)
    client.start(timeout=60)
    site.cleanup.callback(client.close)
    site.cleanup.callback(client.stop)
    return client


def setup(site):
    """Servers 1 and 2 allow writes in the console, and server 3 does not."""
    servers = [site.coordinator(number) for number in (1, 2, 3)]
    for server in servers:
        url = f"http://127.0.0.1:{server.admin_port}/tools/synod" if server.id == 2 else None
        server.configure(servers, {"admin.console.access": "write" if server.id < 3 else "read", "admin.console.url": url}).start()
    browser = site.cleanup.enter_context(Browser())
    for server in servers:
        server.wait_ready()
    zk = connect(site)
    zk.create("/app/config", b'{"id":9007199254740993,"pool":{"size":10}}', makepath=True)
    batch = zk.transaction()
    batch.create("/app/jobs")
    for number in range(CHILDREN):
        batch.create(f"/app/jobs/job-{number:03}")
    batch.commit()
    return types.SimpleNamespace(site=site, servers=servers, server=servers[0], browser=browser, zk=zk)


def show(state, path, **query):
    """Within the loaded console if there is one, because loading it again is the main cost of a test."""
    if state.browser.driver.current_url.startswith(f"http://127.0.0.1:{state.server.admin_port}/"):
        state.browser.script("history.pushState(null, '', arguments[0]); dispatchEvent(new PopStateEvent('popstate'))",
                             "/ui/tree?" + urllib.parse.urlencode({"path": path, **query}))
    else:
        state.browser.open(state.server, "/ui/tree", path=path, **query)
    return state.browser


def stored(state, path):
    state.zk.sync(path)
    return state.zk.get(path)[0]


def see_children(browser, names):
    browser.wait(lambda: browser.texts("link", within=("table", "Children")) == names, f"the children {names}")


def jobs(first, end):
    return [f"job-{number:03}" for number in range(first, end)]


def save(browser):
    browser.click("button", "Review changes")
    browser.click("button", "Save")
    browser.see_no("Editing version")


@checked
def browsing_has_a_url_for_every_view(state):
    browser = show(state, "/")
    browser.click("link", "app")
    see_children(browser, ["config", "jobs"])
    browser.click("link", "config")
    browser.see('"id": 9007199254740993', DATA)
    equal(browser.rows("ACL"), [["world:anyone", "create, delete, read, write, admin"]], "the ACL")
    browser.see("42 bytes", ("region", "Stat"))
    browser.click("button", "Hex")
    browser.see("7b 22 69 64", DATA)
    browser.reload()
    browser.see("7b 22 69 64", DATA)
    equal(browser.location(), ("/ui/tree", {"path": "/app/config", "format": "hex"}), "the URL")
    browser.back()
    see_children(browser, ["config", "jobs"])
    browser.fill("Go to path", "app/nothing/", Keys.ENTER)
    browser.see("This znode does not exist")
    browser.click("link", "app", ("navigation", "Path"))
    see_children(browser, ["config", "jobs"])


@checked
def children_are_paged_and_filtered(state):
    browser = show(state, "/app/jobs")
    see_children(browser, jobs(0, 100))
    browser.see("100 of 250")
    browser.click("link", "Next page")
    see_children(browser, jobs(100, 200))
    browser.click("link", "Next page")
    see_children(browser, jobs(200, 250))
    equal(browser.all("link", "Next page"), [], "a link beyond the last page")
    browser.back()
    see_children(browser, jobs(100, 200))
    browser.fill("Filter by prefix", "job-04")
    see_children(browser, jobs(40, 50))
    browser.reload()
    see_children(browser, jobs(40, 50))
    browser.fill("Filter by prefix", "x")
    browser.see("No child has this prefix")


@checked
def a_search_stops_and_continues(state):
    browser = show(state, "/app", tab="search")
    browser.driver.execute_cdp_cmd("Fetch.enable", {"patterns": [{"urlPattern": "*/znode/search*"}]})  # holds these requests
    browser.fill("Part of a name", "JOB-", Keys.ENTER)
    browser.click("button", "Stop")
    browser.see("0 found in 0 znodes. There may be more")
    browser.driver.execute_cdp_cmd("Fetch.disable", {})
    browser.click("button", "Continue")
    for found in (100, 200):
        browser.see(f"{found} found")
        browser.click("button", "Continue")
    browser.see("The search is complete")
    equal(browser.texts("link", within=("list", "Matches")), [f"/app/jobs/{name}" for name in jobs(0, CHILDREN)], "the matches")
    browser.fill("Part of a name", "conf", Keys.ENTER)
    browser.click("link", "/app/config")
    browser.see("9007199254740993", DATA)
    browser.back()
    browser.see("1 found")


@checked
def a_znode_is_created_edited_and_deleted_by_keyboard(state):
    state.zk.create("/keys")
    browser = show(state, "/")

    def activate(role, name):
        browser.find(role, name)
        browser.tab_to(name)
        browser.press(Keys.ENTER)

    activate("link", "keys")
    activate("button", "Create child")
    browser.find("dialog")
    browser.press("größe")
    browser.tab_to("Data")
    browser.press("one")
    activate("button", "Create")
    browser.see("one", DATA)
    equal(stored(state, "/keys/größe"), b"one", "the created data")
    activate("button", "Edit")
    browser.find("textbox", "Data")
    browser.press(Keys.END, " two")
    activate("button", "Review changes")
    browser.see("- one + one two", ("group", "Your change"))
    activate("button", "Save")
    browser.see("one two", DATA)
    equal(stored(state, "/keys/größe"), b"one two", "the saved data")
    equal(browser.focused(), "Edit", "the focus after saving")
    activate("button", "Delete")
    browser.see("It has no descendants")
    activate("button", "Delete")
    browser.see("No children", ("region", "Children"))
    browser.wait(lambda: browser.location()[1] == {"path": "/keys"}, "the parent")
    see_children(browser, [])


@checked
def a_conflicting_edit_keeps_the_draft(state):
    state.zk.create("/shared", b"first")
    browser = show(state, "/shared")
    browser.click("button", "Edit")
    browser.fill("Data", "mine")
    browser.click("button", "Review changes")
    state.zk.set("/shared", b"theirs")
    browser.click("button", "Save")
    browser.see("- first + theirs", ("group", "Their change"))
    equal((browser.value("Data"), stored(state, "/shared")), ("mine", b"theirs"), "the draft and the data")

    browser.click("link", "Root")
    browser.click("link", "shared")
    browser.click("button", "Continue with my draft")
    browser.click("button", "Review changes")
    browser.see("- theirs + mine", ("group", "Your change"))
    state.zk.delete("/shared")
    browser.see("This znode was deleted")
    state.zk.create("/shared")
    equal(state.zk.set("/shared", b"again").version, 1, "the version, which is the one that is being edited")
    browser.click("button", "Save")
    browser.see("deleted and created again")
    equal((browser.value("Data"), stored(state, "/shared")), ("mine", b"again"), "the draft and the data")
    browser.click("button", "Continue with my draft")
    save(browser)
    equal(stored(state, "/shared"), b"mine", "the data")


@checked
def an_edit_changes_only_the_edited_bytes(state):
    browser = show(state, "/")
    for number, (data, typed, appended) in enumerate([(b"\xef\xbb\xbfa\r\nb", "\nc", b"\r\nc"), (b"a\r\nb\n", " 63", b"c"),
                                                      (b"\xff\x00", " 01", b"\x01")]):
        path = state.zk.create(f"/bytes-{number}", data)
        browser.fill("Go to path", path, Keys.ENTER)
        browser.click("button", "Edit")
        browser.find("textbox", "Data").send_keys(Keys.CONTROL, Keys.END, Keys.NULL, typed)
        save(browser)
        equal(stored(state, path), data + appended, "the data")
    browser.click("button", "Edit")
    browser.fill("Data", "ff 0")
    browser.see("Each byte needs two hexadecimal digits")
    check(not browser.find("button", "Review changes").is_enabled(), "malformed hex can be saved")
    browser.click("button", "Discard draft")


@checked
def null_empty_and_large_data(state):
    state.zk.create("/sizes", None)
    browser = show(state, "/sizes")
    browser.see("No data (null)")
    state.zk.set("/sizes", b"")
    browser.see("Empty (0 bytes)")
    large = b"[" + b"1,\n" * 340_000 + b"2]"
    state.zk.set("/sizes", large)
    browser.see("Only the beginning is shown")
    browser.click("button", "Download")
    file = os.path.join(browser.downloads, "sizes")
    eventually(lambda: os.path.exists(file) and os.path.getsize(file) == len(large), "the download", 60)
    with open(file, "rb") as downloaded:
        check(downloaded.read() == large, "the download differs from the data")
    with open(file, "wb") as changed:
        changed.write(large.replace(b"2]", b"3]"))
    browser.click("button", "Edit")
    browser.see("too large to edit here")
    browser.script("return document.querySelector('input[type=file]')").send_keys(file)
    save(browser)
    check(stored(state, "/sizes") == large.replace(b"2]", b"3]"), "the data differs from the file")


@checked
def a_delete_removes_no_more_than_was_confirmed(state):
    state.zk.create("/old/a/b", makepath=True)
    browser = show(state, "/old")
    browser.click("button", "Delete")
    browser.see("2 descendants")
    check(not browser.find("button", "Delete 3 znodes").is_enabled(), "a subtree can be deleted without a confirmation")
    browser.fill("to confirm", "delete")
    state.zk.create("/old/a/c")
    browser.click("button", "Delete 3 znodes")
    browser.see("its 3 descendants")
    equal((stored(state, "/old/a/b"), browser.value("to confirm")), (b"", ""), "a descendant and the confirmation")
    browser.fill("to confirm", "delete", Keys.ENTER)
    browser.find("link", "app")
    state.zk.sync("/")
    equal(state.zk.exists("/old"), None, "the deleted znode")


@checked
def a_lock_shows_its_holder_and_queue(state):
    other = connect(state.site)
    first, second = state.zk.Lock("/lock", "worker-1"), other.Lock("/lock", "worker-2")
    first.acquire()
    browser = show(state, "/lock")

    def see_queue(*rows):
        browser.wait(lambda: [row[:3] for row in browser.rows("Contenders")] == list(rows), f"the queue {rows}")

    mine, theirs = hex(state.zk.client_id[0]), hex(other.client_id[0])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(second.acquire, timeout=60)
        see_queue(["Holds", "worker-1", mine], ["Waits", "worker-2", theirs])
        browser.click("link", "worker-1")
        browser.see(f"owned by session {mine}")
        browser.click("link", "Watchers")
        browser.see(theirs, ("table", "Watchers"))
        browser.click("link", "lock", ("navigation", "Path"))
        first.release()
        check(waiting.result(), "the second client did not get the lock")
    see_queue(["Holds", "worker-2", theirs])
    browser.click("link", theirs)
    equal(browser.location(), ("/ui/session", {"id": theirs}), "the URL of the session")
    other.stop()


@checked
def markup_stays_text_and_fits_a_phone(state):
    name = f"{HTML} &a=b+c#%2F{'w' * 80}"
    data = f"</pre><script>alert(2)</script>{HTML}"
    state.zk.create(f"/markup/{name}", data.encode(), makepath=True)
    browser = show(state, "/markup", tab="changes")
    browser.resize(NARROW)
    browser.see(f"created /markup/{name}", ("table", "Recent changes"))
    check(not browser.overflows(), "the changes are wider than the screen")
    browser.click("link", name, ("table", "Children"))
    browser.see(data, DATA)
    browser.reload()
    browser.see(data, DATA)
    browser.see(name, ("navigation", "Path"))
    check(not browser.overflows(), "the znode is wider than the screen")
    browser.click("button", "Edit")
    browser.fill("Data", HTML)
    browser.click("button", "Review changes")
    browser.see(f"- {data} + {HTML}", ("group", "Your change"))
    equal(browser.script("return document.querySelectorAll('main img, main script').length"), 0, "elements made of users' text")
    browser.click("button", "Cancel")
    browser.click("button", "Discard draft")
    browser.resize(WIDE)


@checked
def a_protected_znode_needs_signing_in(state):
    state.zk.create("/private", b"the secret", acl=[make_digest_acl("ann", "password", all=True)])
    browser = show(state, "/")
    browser.see("private no access")
    browser.click("link", "private")
    browser.see("Permission denied")
    browser.see("Not live", UPDATES)
    browser.click("button", "Sign in", ("main",))
    browser.fill("User", "ann")
    browser.fill("Password", "password", Keys.ENTER)
    browser.see("the secret", DATA)
    browser.see("Live", UPDATES)
    browser.click("button", "Edit")
    browser.click("button", "Sign out")
    browser.see("Permission denied")
    check("the secret" not in browser.text() and not browser.all("textbox", "Data"), "the data is shown after signing out")


@checked
def a_read_only_console_has_no_write_controls(state):
    browser = state.browser
    browser.open(state.servers[2], "/ui/tree", path="/app/config")
    browser.see("Read-only")
    browser.see("9007199254740993", DATA)
    equal({"Edit", "Delete", "Create child"} & set(browser.texts("button")), set(), "write controls")
    browser.fill("Go to path", "/nothing", Keys.ENTER)
    browser.see("This znode does not exist")
    equal(browser.all("button", "Create"), [], "write controls")


@checked
def the_page_stays_truthful_while_servers_fail(state):
    leader_id = Api(state.server).get("/overview")["leader_id"]
    leader = state.site.coordinator(leader_id)
    state.server, other = (server for server in state.servers if server is not leader)
    zk = state.zk
    zk.create("/live", b"one")
    browser = show(state, "/live")
    browser.see("Live", UPDATES)
    # Without the page's slow poll, only the watch can bring new data.
    browser.script("const later = setTimeout; window.setTimeout = (run, ms) => (ms === 10000 ? 0 : later(run, ms))")
    zk.set("/live", b"two")
    zk.create("/live/child")
    browser.see("two", DATA)
    see_children(browser, ["child"])

    leader.stop()
    eventually(lambda: Api(state.server).get("/overview")["leader_id"] not in (None, leader_id), "a new leader", 60)
    browser.see("Live", UPDATES)
    zk.retry(zk.set, "/live", b"three")
    browser.see("three", DATA)
    zk.stop()

    other.stop()
    browser.see("Possibly stale", UPDATES)
    browser.reload()
    browser.see("three", DATA)
    see_children(browser, ["child"])
    browser.see("may be out of date")
    check(not browser.find("button", "Edit").is_enabled(), "stale data can be edited")

    other.start()
    browser.see("Live", UPDATES)
    browser.click("button", "Edit")
    browser.fill("Data", "four")
    browser.click("button", "Review changes")
    state.server.stop()
    browser.click("button", "Save")
    browser.see("The outcome is unknown")
    browser.click("button", "Cancel")
    browser.see("Connecting", UPDATES)
    equal(browser.value("Data"), "four", "the draft")


@checked
def siblings_stay_in_view(state):
    browser, siblings = show(state, "/app/jobs/job-007"), ("navigation", "Siblings")
    browser.click("link", "job-008", within=siblings)
    browser.see("/app/jobs/job-008", within=("navigation", "Path"))
    show(state, "/app/jobs/job-248")
    browser.wait(lambda: browser.texts("link", within=siblings) == ["…", "job-248", "job-249"], "the siblings beyond the first page")


@checked
def risky_edits_are_warned_of(state):
    for path in ("/risky/kafka/controller_epoch", "/risky/kafka/brokers/ids", "/risky/config"):
        state.zk.create(path, b'{"a": [1]}', makepath=True)
    browser = show(state, "/risky/config")
    browser.click("button", "Edit")
    browser.fill("Data", '{"a": [1}')
    browser.click("button", "Review changes")
    browser.see("no longer valid JSON")
    browser.click("button", "Cancel")
    browser.click("button", "Discard draft")
    for path, owned in (("/risky/config", False), ("/risky/kafka/brokers/ids", True)):
        show(state, path).see(path, within=("navigation", "Path"))
        browser.click("button", "Delete")
        if owned:
            browser.see("Kafka brokers keep their state here")
            browser.fill("to confirm", "delete")
        browser.click("button", "Delete")
        eventually(lambda path=path: not state.zk.exists(path), f"{path} is deleted", 60)
        browser.see_no("Delete a znode")


@checked
def an_acl_is_edited(state):
    state.zk.create("/guarded")
    browser = show(state, "/guarded")
    browser.click("button", "Change ACL")
    for permission in ("write", "admin"):
        browser.click("checkbox", permission)
    browser.see("unable to change this ACL back")
    browser.click("button", "Add an entry")
    browser.fill("Identity 2", "ip:10.0.0.0/8")
    browser.click("button", "Save ACL")
    browser.wait(lambda: browser.rows("ACL") == [["world:anyone", "create, delete, read"], ["ip:10.0.0.0/8", "read"]], "the new ACL")


@checked
def the_console_works_below_a_path(state):
    browser = state.browser
    browser.open(state.servers[1], "/tools/synod")
    browser.click("link", "Tree")
    browser.click("link", "app")
    browser.reload()
    browser.see("Live", UPDATES)
    equal(browser.location(), ("/tools/synod/ui/tree", {"path": "/app"}))
    requests = [urllib.parse.urlsplit(url) for url in browser.check()]
    equal([url.path for url in requests if url.port == state.servers[1].admin_port and not url.path.startswith("/tools/synod")], [])


if __name__ == "__main__":
    sys.exit(main("console-browser-tree", (setup, [
        browsing_has_a_url_for_every_view, children_are_paged_and_filtered, a_search_stops_and_continues,
        a_znode_is_created_edited_and_deleted_by_keyboard, a_conflicting_edit_keeps_the_draft, an_edit_changes_only_the_edited_bytes,
        null_empty_and_large_data, a_delete_removes_no_more_than_was_confirmed, a_lock_shows_its_holder_and_queue,
        siblings_stay_in_view, risky_edits_are_warned_of, an_acl_is_edited, the_console_works_below_a_path,
        markup_stays_text_and_fits_a_phone, a_protected_znode_needs_signing_in, a_read_only_console_has_no_write_controls]),
        *alone(setup, the_page_stays_truthful_while_servers_fail)))
