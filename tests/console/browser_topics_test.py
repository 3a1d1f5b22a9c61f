"""The pages of topics and groups in Chromium, against real brokers and clients."""
import contextlib
import itertools
import sys
import types
from pathlib import Path

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.structs import OffsetAndMetadata

from tests.harness.browser import NARROW, WIDE, Browser, Keys, checked
from tests.harness.console_api import TOKEN, WRITE, Api, Site, alone, check, equal, main
from tests.harness.transactional import Producer

HTML = "<img src=x onerror=alert(1)>"
GROUP = f"{HTML}/a&b=c"
FIRST_TIME_MS = 4_000_000_000_000


def setup(site):
    (server,) = site.start_ensemble(1, {**WRITE, "admin.console.kafkaChanges": "true"})
    return types.SimpleNamespace(site=site, server=server, browser=site.cleanup.enter_context(Browser()))


def with_topics(site):
    """The topic "orders" is only read. A test that writes has a topic of its own."""
    state = setup(site)
    state.brokers = site.start_brokers([1, 2], {"synod.link.config.dir": site.path, "synod.link.sync.interval.ms": 200})
    state.bootstrap = ",".join(broker.address for broker in state.brokers)
    for topic in ("lagging", "live", "orders", "payments"):
        site.synod("--brokers", state.bootstrap, "topic", "create", topic, "--partitions", 2, "--replication-factor", 2,
                   "--config", "retention.ms=123456789")
    state.producer = KafkaProducer(bootstrap_servers=state.bootstrap, acks="all", retries=10)
    site.cleanup.callback(state.producer.close, 1)
    produce(state, "orders", [f"order {number}" for number in range(60)], first_time_ms=FIRST_TIME_MS)
    return state


def column(browser, table, index):
    return [row[index] for row in browser.rows(table)]


def see_column(browser, table, index, want):
    browser.wait(lambda: column(browser, table, index) == want, f"{want} in the table {table}")


def see_charted_lag(browser, lag):
    """The chart's legend ends with its latest value."""
    browser.wait(lambda: "".join(browser.texts("group", "Lag over time")).replace(" ", "").endswith(f"Lag{lag}"), f"a charted lag of {lag}")


def produce(state, topic, values, partition=0, first_time_ms=None, **fields):
    for number, value in enumerate(values):
        time_ms = first_time_ms and first_time_ms + 1000 * number
        state.producer.send(topic, value.encode(), partition=partition, timestamp_ms=time_ms, **fields).get(60)


@checked
def an_ensemble_without_brokers_has_empty_lists(state):
    state.browser.open(state.server, "/ui/topics")
    state.browser.see("There are no topics")
    state.browser.click("link", "Groups")
    state.browser.see("No consumer has joined a group")


@checked
def a_topic_shows_its_partitions_and_settings(state):
    browser = state.browser
    browser.open(state.server)
    browser.click("link", "Topics")
    see_column(browser, "Topics", 0, ["lagging", "live", "orders", "payments"])
    equal([browser.rows("Topics")[2][index] for index in (4, 8)], ["60", "34 h"], "the records and retention of orders")
    browser.fill("Filter topics", "ORD")
    see_column(browser, "Topics", 0, ["orders"])
    browser.click("link", "orders")
    see_column(browser, "Partitions", 5, ["60", "0"])
    equal([sorted(cell.split(", ")) for cell in column(browser, "Partitions", 3)], [["1", "2"]] * 2, "in-sync replicas")
    browser.click("link", "Settings")
    own = ["retention.ms", "123456789 (34 h) Edit", "topic",
           "A segment is deleted when its newest record is older than this; -1: no limit."]
    browser.wait(lambda: browser.rows("Settings")[:1] == [own], "the topic's own setting in the first row")
    browser.click("link", "Sessions")
    browser.click("link", "broker 1")
    sources = browser.wait(lambda: column(browser, "Settings", 2), "the broker's settings")
    equal([source for source, _ in itertools.groupby(sources)], ["file", "default"])


@checked
def records_are_read_from_the_end_an_offset_or_a_time(state):
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="orders", tab="records")
    see_column(browser, "Records", 4, [f"order {number}" for number in range(59, 9, -1)])
    browser.click("link", "Older")
    see_column(browser, "Records", 4, [f"order {number}" for number in range(9, -1, -1)])
    browser.fill("Partition", "0")
    browser.choose("Start", "From an offset")
    browser.fill("Offset", "7")
    browser.click("button", "Show")
    see_column(browser, "Records", 1, [str(offset) for offset in range(7, 57)])
    browser.click("link", "Newer")
    browser.reload()
    see_column(browser, "Records", 1, ["57", "58", "59"])
    browser.open(state.server, "/ui/topic", name="orders", tab="records", time=FIRST_TIME_MS + 58_000)
    see_column(browser, "Records", 4, ["order 58", "order 59"])
    browser.fill("Time", "soon", Keys.ENTER)
    browser.see('"soon" is not a time')
    browser.fill("Time", "2096-10-02 16:07:39+09:00", Keys.ENTER)
    browser.see("Reading from 2096-10-02 07:07:39 UTC")
    see_column(browser, "Records", 4, ["order 59"])
    browser.fill("Time", "2h ago")
    browser.fill("Search in values", "order 58", Keys.ENTER)
    see_column(browser, "Records", 4, ["order 58"])


@checked
def aborted_records_are_shown_only_on_request(state):
    with Producer(state.bootstrap, "cashier") as producer:
        producer.begin("payments", ["committed"]).commit()
        producer.begin("payments", ["aborted"]).abort()
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="payments", tab="records")
    see_column(browser, "Records", 4, ["committed"])
    browser.choose("Isolation", "Read uncommitted")
    browser.click("button", "Show")
    see_column(browser, "Records", 4, ["aborted", "committed"])


@checked
def a_time_means_the_same_when_it_is_pasted_into_synod(state):
    browser = state.browser
    for zone, shown in (("Asia/Seoul", "2096-10-02 16:07:38+09:00"), ("Pacific/Marquesas", "2096-10-01 21:37:38-09:30"),
                        ("UTC", "2096-10-02 07:07:38 UTC")):
        browser.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": zone})
        browser.open(state.server, "/ui/topic", name="orders", tab="records", time=FIRST_TIME_MS + 58_000)
        browser.wait(lambda shown=shown: column(browser, "Records", 2)[:1] == [shown], f"the time {shown}")
        equal(Api(state.server).get("/time", text=browser.value("Time")), {"time_ms": FIRST_TIME_MS + 58_000}, "the time in the form")
        read = state.site.synod("--brokers", state.bootstrap, "consume", "orders", "--from", shown, "--until-end").stdout
        equal(read, "order 58\norder 59\n", f"the records from {shown}")


@checked
def new_records_appear_live_and_stay_text(state):
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="live", tab="records")
    browser.choose("Start", "Live")
    browser.click("button", "Show")
    browser.see("Live", within=("region", "New records"))
    produce(state, "live", [HTML], partition=1, key=b"\xff\x00", headers=[(HTML, b"traced")])
    see_column(browser, "Records", 4, [HTML])
    equal(column(browser, "Records", 3), ["2 B of binary data"])
    browser.click("button", HTML)
    browser.see(f"{HTML}: traced")
    equal(browser.script("return document.querySelectorAll('main img').length"), 0, "elements made from a record")
    produce(state, "live", [r'["K\u00f6ln", "\\u00f6"]'], partition=1, key=b"city")
    browser.resize(NARROW)
    for text in (r'["Köln", "\\u00f6"]', "city"):
        browser.see(text, within=("table", "Records"))
    check(not browser.overflows(), "the records are too wide")
    browser.resize(WIDE)


@checked
def lag_rises_and_falls(state):
    browser, partition = state.browser, TopicPartition("lagging", 0)
    produce(state, "lagging", ["early"] * 60)
    produce(state, "lagging", ["early"], partition=1)
    consumer = KafkaConsumer("lagging", bootstrap_servers=state.bootstrap, group_id=GROUP, client_id=HTML, enable_auto_commit=False)
    state.site.cleanup.callback(consumer.close, False)
    browser.wait(lambda: (consumer.poll(100), consumer.assignment())[1], "the consumer to join")
    consumer.commit({partition: OffsetAndMetadata(60, ""), TopicPartition("lagging", 1): OffsetAndMetadata(1, "")})

    browser.open(state.server)
    browser.click("link", "Groups")
    browser.click("link", GROUP)
    equal(browser.location(), ("/ui/group", {"name": GROUP}))
    see_column(browser, "Members", 1, [HTML])
    see_column(browser, "Offsets", 5, ["0", "0"])
    produce(state, "lagging", ["late"] * 25)
    see_column(browser, "Offsets", 5, ["25", "0"])
    see_charted_lag(browser, 25)
    consumer.commit({partition: OffsetAndMetadata(85, "")})
    see_column(browser, "Offsets", 5, ["0", "0"])
    see_charted_lag(browser, 0)
    equal(browser.script("return document.querySelectorAll('main img').length"), 0, "elements made from a name")
    browser.resize(NARROW)
    browser.wait(lambda: not browser.overflows(), "the page to fit a narrow screen")
    browser.resize(WIDE)


@checked
def a_killed_broker_shows_in_the_topic_and_the_overview(state):
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="orders")
    browser.find("table", "Partitions")
    state.brokers[1].stop()
    see_column(browser, "Partitions", 3, ["1 out of sync: 2"] * 2)
    browser.click("link", "Overview")
    see_column(browser, "Brokers", 1, ["controller", "offline"])
    check("broker" in browser.texts("region", "Health")[0].lower(), "the health sentence is about the broker")
    browser.see("broker 2 is missing from this chart", within=("region", "Records per second"))
    browser.see("“Replacing a broker” on the manual’s page “Troubleshooting”", within=("region", "Health"))
    browser.click("link", "orders-1", within=("region", "Health"))
    see_column(browser, "Partitions", 0, ["1"])
    browser.back()
    browser.click("link", "Broker 2", within=("region", "Health"))
    see_column(browser, "Brokers", 1, ["offline"])
    state.site.synod("create", "-p", "/synod/losses/<b>garbled", "{")
    browser.click("link", "Overview")
    see_column(browser, "Data losses", 0, ["<b>garbled"])
    browser.wait(lambda: "synod loss list" in browser.script("return [...document.querySelectorAll('.health code')].map(e => e.innerText)"),
                 "the advised command as code")
    state.site.synod("loss", "acknowledge", "--all")


@checked
def tables_sort_and_the_keyboard_finds_things(state):
    browser = state.browser
    browser.open(state.server, "/ui/topics")
    for want in (["lagging", "live", "orders", "payments"], ["payments", "orders", "live", "lagging"]):
        browser.click("button", "Sort by topic")
        see_column(browser, "Topics", 0, want)
    browser.press("/", "l")
    browser.reload()
    see_column(browser, "Topics", 0, ["live", "lagging"])
    for typed, kind in (("ord", "Topic"), ("sett", "This page")):
        browser.find("table")
        browser.driver.switch_to.active_element.send_keys(Keys.CONTROL, "k")
        browser.fill("Page, action", typed)
        browser.see(kind, within=("listbox", "Matches"))
        browser.wait(lambda kind=kind: browser.texts("option")[0].endswith(kind), "the best match")
        browser.press(Keys.ENTER)
        browser.find("table", "Partitions" if kind == "Topic" else "Settings")
    equal(browser.location(), ("/ui/topic", {"name": "orders", "tab": "settings"}))


@checked
def a_search_stops_at_its_limits_and_continues(state):
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="orders", tab="records")
    browser.fill("Search in values", "order", Keys.ENTER)
    browser.see("Stopped: 50 found")
    browser.click("button", "Continue")
    browser.see("Finished: 60 found")
    see_column(browser, "Records", 4, [f"order {number}" for number in range(60)])

    produce(state, "payments", ["x" * 600_000 + f" end {number}" for number in range(6)], partition=1)
    browser.open(state.server, "/ui/topic", name="payments", tab="records", partition=1, offset=0, value="end 5", scan=1)
    browser.see("Stopped at a limit: 0 found")
    for typed, shown in (("lots", "“lots” is not a size"), ("-1", "“-1” is not a size above 0"), ("1M", "Stopped at a limit: 0 found"),
                         ("1.5 GiB", "Finished: 1 found"), ("4096", "Stopped at a limit: 0 found")):
        browser.fill("Scan at most", typed, Keys.ENTER)
        browser.see(shown)
    browser.fill("Scan at most", "", Keys.ENTER)
    browser.see("Finished: 1 found")
    browser.click("button", "xxx")
    browser.click("button", "Load all")
    browser.click("button", "Download")
    file = Path(browser.downloads, "payments-1-5-value")
    browser.wait(lambda: file.exists() and file.read_text(encoding="ascii") == "x" * 600_000 + " end 5", "the whole value in a file")


@checked
def a_timestamp_that_is_no_date_shows_its_number(state):
    times = (FIRST_TIME_MS, 1000 * FIRST_TIME_MS, 1_798_594_229_981_123_456)
    for time_ms in times:
        produce(state, "lagging", ["timed"], first_time_ms=time_ms)
    state.browser.open(state.server, "/ui/topic", name="lagging", tab="records", partition=0, offset=0)
    see_column(state.browser, "Records", 2, ["2096-10-02 07:06:40 UTC", *(f"{time_ms} (not a date)" for time_ms in times[1:])])


@checked
def pages_say_what_they_leave_out(state):
    browser = state.browser
    browser.open(state.server, "/ui/topic", name="live", tab="records", live=1)
    browser.see("Live", within=("region", "New records"))
    produce(state, "live", ["retried"], headers=[("n" * 2000, b"long")] + [("attempt", b"%d" % n) for n in range(129)])
    browser.click("button", "retried")
    for text in ("The first 100 of 130 headers", "30 more headers left out", "n…: long"):
        browser.see(text)
    for text in ("Page 1 of 2", "Only the newest 200 of 201 records are shown"):
        for _ in range(100):
            state.producer.send("live", b"more", partition=0)
        browser.see(text)
    browser.driver.switch_to.active_element.send_keys(Keys.CONTROL, "k")
    browser.see("The first 12 of")
    browser.press(Keys.ESCAPE)
    for number in range(13):
        state.site.synod("create", "-p", f"/many/{number}")
    browser.open(state.server, "/ui/load", below="/many")
    browser.see("Only the 12 largest are shown")
    equal(len(browser.rows("Largest subtrees")), 12)


@checked
def an_administrator_creates_a_topic_produces_and_repairs_a_group(state):
    def change(title, action, shown, **fields):
        browser.click("button", title)
        for label, text in fields.items():
            browser.fill(label, text)
        browser.click("button", "Review")
        browser.see(shown, within=("dialog", "Confirm the change"))
        browser.click("button", action, within=("dialog", "Confirm the change"))
        browser.see_no("Confirm the change")

    browser = state.browser
    browser.open(state.server, "/ui/topics")
    browser.click("button", "Sign in")
    browser.fill("User", TOKEN.split(":")[0])
    browser.fill("Password", TOKEN.split(":")[1], Keys.ENTER)
    browser.see("Administrator")
    change("Create topic", "Create", "retention.ms=7000000", Name="made", Partitions="1", Settings="retention.ms=7000000")
    see_column(browser, "Partitions", 5, ["0"])
    change("Produce a record", "Produce", HTML, Key="k", Value=HTML)
    see_column(browser, "Records", 4, [HTML])
    browser.click("link", "Settings")
    change("Edit retention.ms", "Save", "can delete records", Value="6000000")
    browser.see("6000000")

    with contextlib.closing(KafkaConsumer(bootstrap_servers=state.bootstrap, group_id=GROUP, enable_auto_commit=False)) as consumer:
        consumer.commit({TopicPartition("made", 0): OffsetAndMetadata(1, "")})
    browser.click("link", "Consumers")
    browser.click("link", GROUP)
    change("Reset offsets", "Reset offsets", "will skip 0 offsets and read 1 offset again")
    see_column(browser, "Offsets", 5, ["1"])
    browser.click("button", "Reset offsets")
    browser.choose("Reset to", "A time")
    browser.fill("Time", "2096-10-02", Keys.ENTER)
    for shown in "will skip 1 offset", "from 2096-10-02 00:00:00 UTC on":
        browser.see(shown, within=("dialog", "Confirm the change"))
    equal(browser.script("return document.querySelectorAll('main img').length"), 0, "elements made from names and values")


@checked
def a_link_shows_its_faults_partitions_and_offsets(state):
    browser, site, source = state.browser, state.site, Site(f"{state.site.path}-source", 22500)
    site.cleanup.callback(lambda: [host.stop() for host in source.hosts()])
    source.start_ensemble(1)
    (broker,) = source.start_brokers([1])
    for topic in ("copied", "orders"):
        source.synod("topic", "create", topic, "--partitions", 2)
    consumer = KafkaConsumer(bootstrap_servers=broker.address, group_id=GROUP + "-east", enable_auto_commit=False)
    with contextlib.closing(consumer):
        consumer.commit({TopicPartition("copied", 1): OffsetAndMetadata(7, "")})
    config = Path(site.path, "east.properties")
    config.write_text(f"bootstrap.servers={broker.address}\n", encoding="utf-8")
    site.synod("link", "create", "east", "--topics", ".*", "--exclude-groups", HTML, "--source-config", config, "--force", admin=True)

    browser.open(state.server, "/ui/brokers")
    browser.click("link", "Links")
    see_column(browser, "Links", 1, ["1 fault"])
    browser.click("link", "east")
    see_column(browser, "Faults", 1, ["orders"])
    see_column(browser, "Topics", 2, ["0"])
    see_column(browser, "Groups", 0, [GROUP + "-east"])
    browser.see(f"except {HTML}")
    equal(browser.script("return document.querySelectorAll('main img').length"), 0, "elements made from names")
    browser.click("link", GROUP + "-east")
    see_column(browser, "Offsets", 3, ["7"])
    browser.back()
    browser.click("link", "copied")
    see_column(browser, "Partitions", 2, ["0", "0"])
    site.synod("link", "pause", "east", admin=True)
    see_column(browser, "Partitions", 2, ["unknown", "unknown"])

    api = Api(state.server)
    equal([link["state"] for link in api.get("/links")["links"]], ["paused"])
    equal([len(group["offsets"]) for group in api.get("/link", name="east", topic="copied")["groups"]], [1])
    api.fails(404, "NotFound", "GET", "/link", name="../east")


if __name__ == "__main__":
    sys.exit(main(
        "console-browser-topics",
        *alone(setup, an_ensemble_without_brokers_has_empty_lists),
        (with_topics, [a_topic_shows_its_partitions_and_settings, records_are_read_from_the_end_an_offset_or_a_time,
                       a_time_means_the_same_when_it_is_pasted_into_synod, new_records_appear_live_and_stay_text,
                       aborted_records_are_shown_only_on_request, lag_rises_and_falls, tables_sort_and_the_keyboard_finds_things]),
        (with_topics, [a_search_stops_at_its_limits_and_continues, an_administrator_creates_a_topic_produces_and_repairs_a_group,
                       a_link_shows_its_faults_partitions_and_offsets, a_timestamp_that_is_no_date_shows_its_number,
                       pages_say_what_they_leave_out]),
        *alone(with_topics, a_killed_broker_shows_in_the_topic_and_the_overview)))
