"""Takes screenshots of the console's pages on an empty, a busy and a failing cluster: light and dark, wide and narrow.

It is not a test.

    tests/support/own_network.sh scripts/python.sh -m tests.console.screenshots DIRECTORY [PAGE...]

docs/images/console.png is election-overview-light-wide.png, and console_topics.png is the top of broker-down-topics-light-wide.png.
"""
import argparse
import contextlib
import json
import logging
import math
import tempfile
import threading
import time
from pathlib import Path

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.structs import OffsetAndMetadata
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from tests.harness.browser import NARROW, WIDE, Browser
from tests.harness.console_api import WRITE, Site
from tests.harness.schema_registry import LOGIN, Registry

CONFIG = "/config/checkout"
PAGES = {
    "overview": ("/ui/", {}), "tree": ("/ui/tree", {"path": CONFIG}), "load": ("/ui/load", {}), "sessions": ("/ui/sessions", {}),
    "session": ("/ui/session", {"id": "0x1"}), "topics": ("/ui/topics", {}), "topic": ("/ui/topic", {"name": "orders"}),
    "groups": ("/ui/groups", {}), "group": ("/ui/group", {"name": "billing"}), "brokers": ("/ui/brokers", {}),
    **{tab: ("/ui/topic", {"name": "orders", "tab": tab}) for tab in ("records", "consumers", "traffic", "settings")},
    "broker": ("/ui/brokers", {"id": 1}), "acls": ("/ui/acls", {}), "users": ("/ui/users", {}), "links": ("/ui/links", {}),
    "link": ("/ui/link", {"name": "east"}), "schemas": ("/ui/schemas", {}), "schema": ("/ui/schema", {"subject": "orders-value"}),
    "search": ("/ui/topic", {"name": "orders", "tab": "records", "key": "customer-42", "time": 1_700_000_000_000}),
}
DIALOGS = [("topics", ["Create topic"]), ("topic", ["Produce a record"]), ("group", ["Reset offsets", "Review"]), ("tree", ["Change ACL"]),
           ("overview", ["Find"]), ("acls", ["Add ACL"])]
SECONDS_OF_HISTORY = 30
LOSS = {"version": 1, "kind": "left-out", "broker": 3, "time_ms": 1_797_669_000_000, "omitted": 0, "acknowledged": False,
        "reason": "a recovery chose another replica, whose log is shorter",
        "partitions": [{"topic": "clicks", "partition": 2, "from_offset": 120, "end_offset": 180}]}


def shoot(browser, directory, name):
    browser.see_no("Loading…")
    for width, size in (("narrow", NARROW), ("wide", WIDE)):
        browser.resize(size)
        browser.resize((size[0], max(size[1], browser.script("return document.documentElement.scrollHeight"))))
        for scheme in ("dark", "light"):
            browser.color_scheme(scheme)
            browser.screenshot(directory / f"{name}-{scheme}-{width}.png")


def start_services(site, cleanup):
    """Clients that register, read their configuration and write checkpoints at rates that rise and fall. Returns a session id."""
    stopped = threading.Event()

    def work(client, name, weight):
        while not stopped.wait(0.05):
            count = round(weight * (3 + math.sin(time.monotonic() / 5 + weight)))
            with contextlib.suppress(KazooException):
                replies = [client.get_async(CONFIG) for _ in range(count)]
                replies += [client.set_async(f"/checkpoints/{name}", b"0" * 200) for _ in range(count // 3)]
                for reply in replies:
                    reply.get()

    for weight, name in enumerate(("mailer", "search", "billing", "checkout"), 1):
        client = KazooClient(site.connect_string(), timeout=10, auth_data=[("digest", f"{name}:secret")])
        client.start(60)
        cleanup.callback(client.stop)
        client.ensure_path(CONFIG)
        client.set(CONFIG, json.dumps({"currency": "EUR", "retries": 3, "providers": ["card", "invoice"]}).encode())
        client.ensure_path(f"/checkpoints/{name}")
        for number in range(weight):
            client.create(f"/services/{name}/instance-{number}", b"10.0.0.1:8000", ephemeral=True, makepath=True)
        client.get_children(f"/services/{name}", watch=lambda _: None)
        threading.Thread(target=work, args=(client, name, weight), daemon=True).start()
    cleanup.callback(stopped.set)
    return hex(client.client_id[0])


def start_payments(bootstrap, cleanup):
    """A producer whose rate rises and falls."""
    producer = KafkaProducer(bootstrap_servers=bootstrap, acks="all", retries=10, linger_ms=100)
    cleanup.callback(producer.close, 1)
    stopped = threading.Event()

    def work():
        while not stopped.wait(0.2):
            for number in range(round(30 + 10 * math.sin(time.monotonic() / 7))):
                producer.send("payments", value=json.dumps({"cents": 7 * number}).encode())

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    cleanup.callback(thread.join)
    cleanup.callback(stopped.set)


def start_topics(site, cleanup):
    """Returns the brokers."""
    brokers = site.start_brokers([1, 2, 3], {"num.partitions": 6, "default.replication.factor": 3, "synod.link.config.dir": site.path,
                                             "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
                                             "super.users": "User:ANONYMOUS"})
    bootstrap = brokers[0].address
    with contextlib.closing(KafkaProducer(bootstrap_servers=bootstrap, acks="all", retries=10)) as producer:
        for topic, count in (("orders", 3000), ("payments", 800)):
            for number in range(count):
                producer.send(topic, key=f"customer-{number % 97}".encode(),
                              value=json.dumps({"id": number, "cents": 7 * number, "city": "Köln"}).encode())
    start_payments(bootstrap, cleanup)
    with contextlib.closing(KafkaConsumer(bootstrap_servers=bootstrap, group_id="billing", enable_auto_commit=False)) as consumer:
        consumer.commit({TopicPartition("orders", number): OffsetAndMetadata(50 * number, "") for number in range(6)})
    site.synod("topic", "create", "clicks", "-p", 3, "-r", 1, "--config", "retention.ms=12h", "--config", "retention.bytes=10G")
    site.synod("topic", "acl", "add", "--topic", "orders", "--allow-principal", "User:billing", "--operation", "Read")
    site.synod("user", "add", "billing", stdin="secret\n", admin=True)
    site.synod("user", "quota", "billing", "--produce", "5M", "--consume", "20M", admin=True)
    site.synod("user", "quota", "--default-client-id", "--produce", "1M", admin=True)

    source = Site(f"{site.path}-source", 22500)
    cleanup.callback(lambda: [host.stop() for host in source.hosts()])
    source.start_ensemble(1)
    config = Path(site.path, "east.properties")
    config.write_text(f"bootstrap.servers={source.start_brokers([1])[0].address}\n", encoding="utf-8")
    source.synod("produce", "shipments", "parcel")
    site.synod("link", "create", "east", "--topics", ".*", "--source-config", config, "--force", admin=True)
    return brokers


def start_registry(site, cleanup):
    """Returns the file that names it."""
    registry = cleanup.enter_context(Registry())
    fields = [{"name": "id", "type": "long"}, {"name": "cents", "type": "long"}, {"name": "city", "type": "string", "default": ""}]
    for subject, count in ("orders-value", 2), ("orders-value", 3), ("payments-value", 2):
        registry.prefix(subject, {"type": "record", "name": "Order", "fields": fields[:count]})
    config = Path(site.path, "registry.properties")
    config.parent.mkdir(exist_ok=True)
    config.write_text(f"schema.registry.url={registry.url}\nbasic.auth.user.info={LOGIN}\n", encoding="utf-8")
    return config


def tour(site, cleanup, directory, pages):
    servers = site.start_ensemble(5, {**WRITE, "slowOperationMs": 50, "admin.console.kafkaChanges": "true",
                                      "admin.console.schemaRegistry": start_registry(site, cleanup)})
    browser = cleanup.enter_context(Browser())

    def shoot_pages(state, server):
        for name, (path, query) in pages.items():
            browser.open(server, path, **query)
            shoot(browser, directory, f"{state}-{name}")

    shoot_pages("empty", servers[0])
    PAGES["session"][1]["id"] = start_services(site, cleanup)
    brokers = start_topics(site, cleanup)
    time.sleep(SECONDS_OF_HISTORY)
    shoot_pages("busy", servers[0])
    for page, buttons in DIALOGS:
        if page in pages:
            browser.open(servers[0], pages[page][0], **pages[page][1])
            for button in buttons:
                browser.click("button", button)
            shoot(browser, directory, f"dialog-{buttons[-1].lower().replace(' ', '-')}")

    brokers[2].stop()
    browser.open(servers[0])
    browser.see("without a leader")
    site.synod("create", "-p", "/synod/losses/5be1a07c93d2", json.dumps(LOSS))
    shoot_pages("broker-down", servers[0])
    site.synod("loss", "acknowledge", "--all")
    brokers[2].start()
    browser.open(servers[0])
    browser.see("servers are healthy")

    leader = next(server for server in servers if server.status()["role"] == "leader")
    first, second, _, last = (server for server in servers if server is not leader)
    browser.open(first)
    last.stop()
    leader.stop()
    browser.see("are down or unreachable")
    time.sleep(SECONDS_OF_HISTORY / 2)
    shoot(browser, directory, "election-overview")

    second.stop()
    browser.see("No quorum")
    shoot_pages("no-quorum", first)
    browser.open(first)
    browser.see("No quorum")
    first.stop()
    browser.see("This server does not answer")
    shoot(browser, directory, "unreachable-overview")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("pages", nargs="*", metavar="PAGE", help=f"any of {', '.join(PAGES)} (default: all)")
    arguments = parser.parse_args()
    if unknown := set(arguments.pages) - set(PAGES):
        parser.error(f"there is no page {min(unknown)!r}; choose from {', '.join(PAGES)}")
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    with tempfile.TemporaryDirectory(prefix="synod-screenshots-") as scratch, contextlib.ExitStack() as cleanup:
        site = Site(f"{scratch}/site")
        cleanup.callback(lambda: [host.stop() for host in site.hosts()])
        tour(site, cleanup, arguments.directory, {name: PAGES[name] for name in arguments.pages or PAGES})


if __name__ == "__main__":
    main()
