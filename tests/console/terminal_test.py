"""`synod top` and `synod session` against a real ensemble, with kazoo clients and a pseudo-terminal."""
import contextlib
import fcntl
import json
import logging
import os
import re
import select
import signal
import socket
import struct
import subprocess
import sys
import termios
import threading
import time
import unicodedata

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol.states import KazooState

from tests import BIN
from tests.harness import wire
from tests.harness.console_api import alone, check, equal, eventually, main, run

DEADLINE_SECONDS = 60
WIDE = "/" + "表" * 60 + "/end"
# A znode cannot have this name, but a client can ask for it.
HOSTILE = "/\x1b]0;title\x07\u202e"
HOSTILE_SHOWN = r"/\x1b]0;title\x07\u202e"
USER, USER_SHOWN = "eve\x1b[2J", r"digest:eve\x1b[2J"
ENTER, LEAVE = b"\x1b[?1049h", b"\x1b[?1049l"


def width(text):
    return sum(2 if unicodedata.east_asian_width(character) in "WF" else 1 for character in text)


def connect(site, server, **options):
    client = KazooClient(server.address, timeout=10, **options)
    site.cleanup.callback(client.close)
    site.cleanup.callback(client.stop)
    client.start(DEADLINE_SECONDS)
    return client


class Terminal:
    """Runs synod on a pseudo-terminal."""

    def __init__(self, site, *words, columns=120, rows=40):
        self.master, self.slave = os.openpty()
        self.output, self.modes = b"", termios.tcgetattr(self.slave)
        self.resize(columns, rows)
        servers = ",".join(server.address for server in site.coordinators.values())
        self.process = subprocess.Popen(["setsid", "--ctty", os.path.join(BIN, "synod"), "--servers", servers, *words],
                                        stdin=self.slave, stdout=self.slave, stderr=self.slave,
                                        env={**os.environ, "TERM": "xterm", "HOME": site.path})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)

    def resize(self, columns, rows):
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def press(self, keys):
        os.write(self.master, keys)

    def read(self):
        while select.select([self.master], [], [], 0.02)[0]:
            self.output += os.read(self.master, 1 << 16)
        return self.output

    def screen(self):
        """The lines of the latest frame, without colors."""
        frame = self.read().rpartition(b"\x1b[1;1H\x1b[K")[2].decode(errors="replace")
        return re.split(r"\x1b\[\d+;1H\x1b\[K", re.sub(r"\x1b\[[\d;]*m", "", frame))

    def wait_for(self, what, condition):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not condition(lines := self.screen()):
            check(time.monotonic() < deadline, f"the terminal never showed {what}:\n" + "\n".join(lines))
        return lines

    def shows(self, pattern):
        return self.wait_for(pattern, lambda lines: re.search(pattern, "\n".join(lines)))

    def ends(self, code):
        self.wait_for("its end", lambda _: self.process.poll() is not None)
        equal(self.process.returncode, code, "the exit code")
        equal(termios.tcgetattr(self.slave), self.modes, "the terminal's modes")
        check(self.read().rfind(LEAVE) > self.output.rfind(ENTER) >= 0, "it left the alternate screen")


def setup(site):
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    servers = site.start_ensemble(settings={"slowOperationMs": 1, "maxSessionTimeout": 600_000, "maxClientCnxns": 0})
    site.busy = client = connect(site, servers[1], auth_data=[("digest", f"{USER}:secret")])
    for path in ("/read", "/written", WIDE, *(f"/many/{number}" for number in range(20))):
        client.create(path, makepath=True)
    client.create("/heavy", b"x" * 500_000)
    site.idle = threading.Event()

    def load():
        while not site.idle.wait(0.05):
            with contextlib.suppress(KazooException):
                for path in ("/read", "/read", "/read", WIDE, WIDE):
                    client.get(path)
                client.set("/written", b"data")
                client.exists(HOSTILE)
    thread = threading.Thread(target=load, daemon=True)
    thread.start()
    site.cleanup.callback(site.idle.set)
    return site


def report(site, *words):
    return json.loads(site.synod("top", "--json", *words).stdout)


def sessions(site):
    return {row["id"]: row for row in map(json.loads, site.synod("session", "list", "--json").stdout.splitlines())}


def wait_until_the_load_shows(site):
    eventually(lambda: [row["path"] for row in report(site, "--limit", 2)["load"]["paths"]] == ["/read", WIDE], "the busiest paths",
               DEADLINE_SECONDS)
    eventually(lambda: report(site, "--by", "writes")["load"]["paths"][0]["path"] == "/written", "it outweighs the setup", DEADLINE_SECONDS)
    eventually(lambda: len(report(site, "--limit", 1)["slow"]["operations"]) == 1, "a slow operation", DEADLINE_SECONDS)


def top_prints_one_report_without_a_terminal(site):
    wait_until_the_load_shows(site)
    result = report(site, "--by", "writes", "--limit", 1)
    equal([row["path"] for row in result["load"]["paths"]], ["/written"], "the most written path")
    equal([row["session"] for row in result["load"]["clients"]], [hex(site.busy.client_id[0])], "the busiest client")
    equal([(row["path"], row["znodes"]) for row in result["subtrees"]["subtrees"]], [("/many", 21)], "the largest subtree")
    equal(sorted(server["role"] for server in result["overview"]["servers"]), ["follower", "follower", "leader"], "the roles")
    equal(report(site, "--by", "bytes")["subtrees"]["subtrees"][0]["path"], "/heavy", "the heaviest subtree")
    text = site.synod("top").stdout
    for expected in (result["overview"]["health"]["summary"], WIDE, HOSTILE_SHOWN, USER_SHOWN, "/many", "SLOW OPERATIONS"):
        check(expected in text, f"{expected} is not in:\n{text}")
    check(not re.search("[\x1b\x07\u202e]", text + site.synod("top", "--json").stdout), "control characters are escaped")
    for words in (("--by", "size"), ("--limit", 0), ("--limit", 101), ("--interval", "1ms"), ("--interval", "soon")):
        check(words[0] in site.synod("top", *words, code=2).stderr, f"the error names {words[0]}")


def top_sorts_and_fits_the_window(site):
    wait_until_the_load_shows(site)
    with Terminal(site, "top", "--interval", "1h") as terminal:
        terminal.shows(r"PATHS by operations *\n.* /read\n")
        terminal.press(b"w")
        terminal.shows(r"PATHS by writes *\n.* /written\n")
        for key, order in ((b"b", "bytes"), (b"t", "watches"), (b"r", "reads")):
            terminal.press(key)
            terminal.shows(f"CLIENTS by {order}")
        terminal.shows(r"SUBTREES by znodes.*\n.* /many\n")
        terminal.press(b"s")
        terminal.shows(r"SUBTREES by bytes.*\n.* /heavy\n")
        for columns, rows in ((80, 24), (41, 30), (7, 3), (1, 1), (200, 60)):
            terminal.resize(columns, rows)
            lines = terminal.wait_for(f"{rows} rows", lambda lines, rows=rows: len(lines) == rows)
            check(max(map(width, lines)) <= columns, f"wider than {columns}:\n" + "\n".join(lines))
            if columns > 40:
                terminal.shows(r"(?s)/表.*/end\n.*SLOW OPERATIONS")
        terminal.shows(re.escape(HOSTILE_SHOWN) + "(?s:.*)" + re.escape(USER_SHOWN))
        check(b"\x1b]" not in terminal.output and b"\x1b[2J" not in terminal.output, "a client's escape sequence reached the terminal")
        terminal.press(b"q")
        terminal.ends(0)


def top_restores_the_terminal(site):
    for number, code in ((None, 0), (signal.SIGTERM, 143), (signal.SIGHUP, -signal.SIGHUP)):
        with Terminal(site, "top") as terminal:
            terminal.shows("leader")
            check(termios.tcgetattr(terminal.slave) != terminal.modes, "the modes were changed")
            if number is None:
                terminal.press(b"\x03")
            else:
                terminal.process.send_signal(number)
            terminal.ends(code)


def both_work_in_the_shell(site):
    with Terminal(site) as terminal:
        terminal.shows("synod> ")
        terminal.press(b"top\r")
        terminal.shows("leader")
        terminal.press(b"\x03")
        terminal.shows(r"(?s)\?1049l.*synod> ")
        terminal.press(b"session list\r")
        terminal.shows(r"(?s)EPHEMERALS.*synod> ")
        terminal.press(b"quit\r")
        terminal.ends(0)


def sessions_are_listed_and_shown(site):
    server = site.coordinator(3)
    client = connect(site, server, auth_data=[("digest", f"{USER}:secret")])
    client.create("/owned")
    paths = [f"/owned/{number:04}" for number in range(1100)]
    transaction = client.transaction()
    for path in paths:
        transaction.create(path, ephemeral=True)
    equal(transaction.commit(), paths, "the created znodes")
    client.get("/heavy", watch=lambda _: None)
    name = hex(client.client_id[0])
    eventually(lambda: sessions(site).get(name, {}).get("ephemerals") == len(paths), "the session is listed", DEADLINE_SECONDS)
    row = sessions(site)[name]
    equal((row["connected"], row["server_id"], row["timeout_ms"], row["watches"]), (True, 3, 10_000, 1), "the session")
    check(row["address"].startswith("127.0.0.1") and f"digest:{USER}" in row["identities"], f"address and identity of {row}")
    text = site.synod("session", "list").stdout
    check(re.search(rf"{name} +3 +127\.0\.0\.1.* 10 s +1100 +1 .*{re.escape(USER_SHOWN)}", text) and "\x1b" not in text, text)
    equal(json.loads(site.synod("session", "show", name, "--json").stdout)["ephemeral_paths"], paths, "all pages of ephemerals")
    check(site.synod("session", "show", client.client_id[0]).stdout.endswith("\n".join(paths) + "\n"), "shown by its decimal ID")


def the_list_has_all_pages(site):
    request = wire.frame(wire.connect_request(timeout=600_000, read_only=None))
    names = set()
    for _ in range(21):
        with contextlib.ExitStack() as stack:
            batch = [stack.enter_context(socket.create_connection(("127.0.0.1", site.coordinator(1).port))) for _ in range(50)]
            for connection in batch:
                connection.sendall(request)
            names |= {hex(struct.unpack(">12xq", connection.recv(20, socket.MSG_WAITALL))[0]) for connection in batch}
    equal(len(names), 1050, "the opened sessions")
    eventually(lambda: names <= {name for name, row in sessions(site).items() if row["connected"] is False}, "all are listed",
               DEADLINE_SECONDS)


def an_administrator_expires_a_session(site):
    client, states = connect(site, site.coordinator(3)), []
    client.add_listener(states.append)
    client.create("/worker", ephemeral=True)
    name = re.search(r"ephemeralOwner = (\S+)", site.synod("stat", "/worker").stdout)[1]
    check("needs an administrator" in site.synod("session", "expire", name, code=1).stderr, "the refusal says why")
    site.synod("exists", "/worker")
    equal(site.synod("session", "expire", name, admin=True).stdout, f"Expired session {name}\n", "the output")
    site.synod("exists", "/worker", code=1)
    eventually(lambda: KazooState.LOST in states, "the client learns of the expiry", DEADLINE_SECONDS)
    for verb in ("expire", "show"):
        check(f"session {name} does not exist" in site.synod("session", verb, name, admin=True, code=1).stderr, verb)
        for bad in ("0", "1a", "0x", "0x10000000000000000", ""):
            site.synod("session", verb, bad, admin=True, code=2)


def top_outlives_the_servers(site):
    site.idle.set()
    first, second, third = site.coordinators.values()
    name = hex(connect(site, third).client_id[0])
    with Terminal(site, "top", "--interval", "200ms") as terminal:
        terminal.shows(r"(?s)(ready.*){3}")
        first.stop()
        terminal.shows(r"(?s)1 +unreachable.*leader")
        second.stop()
        terminal.shows(r"(?s)1 +unreachable.*2 +unreachable")
        eventually(lambda: not report(site)["overview"]["quorum"], "the quorum is lost", DEADLINE_SECONDS)
        listed = site.synod("session", "list")
        check(name in listed.stdout and "may be out of date" in listed.stderr, f"a list without a quorum: {listed}")
        refused = site.synod("session", "expire", name, code=1)
        check("needs an administrator" in refused.stderr, refused.stderr)
        check("quorum" in site.synod("--timeout", "3s", "session", "expire", name, admin=True, code=3).stderr, "no expiry without a quorum")
        third.stop()
        terminal.shows(r"(?s)no coordinator answers.*The last answer came at")
        for words in (("top",), ("session", "list"), ("session", "expire", name)):
            check("no coordinator answers" in run("synod", "--servers", first.address, "--timeout", "300ms", *words, code=3).stderr,
                  words)
        for server in (first, second, third):
            server.start()
        terminal.shows(r"(?s)(  ready.*){3}")
        terminal.press(b"q")
        terminal.ends(0)


if __name__ == "__main__":
    sys.exit(main(
        "console_terminal",
        (setup, [top_prints_one_report_without_a_terminal, top_sorts_and_fits_the_window, top_restores_the_terminal,
                 both_work_in_the_shell]),
        *alone(setup, sessions_are_listed_and_shown, the_list_has_all_pages, an_administrator_expires_a_session, top_outlives_the_servers)))
