"""The shell's prompt on a pseudo-terminal: editing, history, completion, pasting and signals."""
import os
import select
import shlex
import signal
import subprocess
import sys
import termios

import pytest

from tests import BIN
from tests.harness.pytest_suite import run_pytest, running_site
from tests.harness.report import eventually

DEADLINE_SECONDS = 60
PROMPT, UP, LEFT = b"synod> ", b"\x1b[A", b"\x1b[D"


class Prompt:
    def __init__(self, home, command):
        self.master, self.slave = os.openpty()
        self.modes = termios.tcgetattr(self.slave)
        self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=self.slave, stdout=self.slave, stderr=self.slave,
                                        env={"PATH": os.environ["PATH"], "HOME": str(home), "TERM": "xterm", "LC_ALL": "C",
                                             "PS1": "outer$ ", "SYNOD_PROFILE_DIR": os.devnull})

    def type(self, keys, *expected):
        """Returns what the terminal has shown up to the last of `expected`."""
        os.write(self.master, keys)
        shown = b""
        for text in expected:
            start = len(shown)
            while not shown[start:].endswith(text):
                assert select.select([self.master], [], [], DEADLINE_SECONDS)[0], f"{text!r} is not in {shown!r}"
                shown += os.read(self.master, 1)
        return shown

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)


@pytest.fixture(scope="module")
def ensemble(request):
    for site in running_site(request):
        site.start_ensemble(1)
        yield site


@pytest.fixture
def start(ensemble, tmp_path, request):
    def start_shell(under_bash=False):
        command = [str(BIN / "synod"), "--servers", ensemble.connect_string()]
        prompt = Prompt(tmp_path, ["bash", "--norc", "--noediting"] if under_bash else command)
        request.addfinalizer(prompt.close)
        if under_bash:
            prompt.type(b"", b"outer$ ")
        prompt.type(f"{shlex.join(command)}\r".encode() if under_bash else b"", PROMPT)
        return prompt
    return start_shell


def stored(ensemble, path):
    return subprocess.run([BIN / "synod", "--servers", ensemble.connect_string(), "get", "--raw", path], capture_output=True).stdout


def test_ctrl_c_drops_the_line_and_ctrl_d_exits(start, ensemble):
    prompt = start()
    prompt.type(b"create /dropped x", b"/dropped x")
    prompt.type(b"\x03", b"^C", PROMPT)
    prompt.type(b"create /kept y\r", b"Created /kept", PROMPT)
    prompt.type(b"\x04")
    assert prompt.process.wait(DEADLINE_SECONDS) == 0
    assert termios.tcgetattr(prompt.slave) == prompt.modes
    assert (stored(ensemble, "/dropped"), stored(ensemble, "/kept")) == (b"", b"y")


def test_the_history_is_a_file_of_plain_lines(start, tmp_path):
    history = tmp_path / ".synod_history"
    lines = ["ls /"] * 5000 + ["create /größe 'a b'", "create /last"]
    history.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    prompt = start()
    prompt.type(UP + UP + b"\r", "Created /größe".encode(), PROMPT)
    prompt.type(b"\x12/las\r", b"Created /last", PROMPT)  # Ctrl-R
    prompt.type(b"quit\r")
    assert prompt.process.wait(DEADLINE_SECONDS) == 0
    assert history.read_text(encoding="utf-8").splitlines() == [*lines, *lines[-2:], "quit"][-5000:]


def test_a_new_history_is_private(start, tmp_path):
    prompt = start()
    prompt.type(b"quit\r")
    prompt.process.wait(DEADLINE_SECONDS)
    assert (tmp_path / ".synod_history").stat().st_mode & 0o777 == 0o600


def test_any_bytes_arrive_unchanged(start, ensemble):
    data = "é表😀".encode() + b"\xe9x\xff\xf0\x9fy"
    start().type(b"create /bytes " + data + b"\r", b"Created /bytes")
    assert stored(ensemble, "/bytes") == data


def test_keys_edit_whole_characters_and_words(start, ensemble):
    start().type(b"junk\x15create /edited wrong\x17" + "a表ü".encode() + LEFT + b"\x7f\r", b"Created /edited")
    assert stored(ensemble, "/edited") == "aü".encode()


def test_pasted_text_is_not_completed_and_waits_for_enter(start, ensemble):
    prompt = start()
    prompt.type(b"\x1b[200~create /pasted 'a\tb\rc'\rcreate /pasted/2 x\r\x1b[201~", b"/pasted/2 x")
    assert stored(ensemble, "/pasted") == b""
    prompt.type(b"\r", b"Created /pasted/2")
    assert stored(ensemble, "/pasted") == b"a\tb\nc"


def test_tab_completes_and_lists(start, ensemble):
    for name in "pear", "peach":
        ensemble.synod("create", "-p", f"/früchte/{name}", f"a {name}")
    prompt = start()
    prompt.type("get /frü\t\t\t\t".encode(), "/früchte/peach".encode(), "/früchte/pear".encode(), PROMPT)
    prompt.type(b"r\t\r", b"a pear")


def test_tab_asks_before_a_long_list(start, ensemble):
    ensemble.synod("multi", "create /long", *(f"create /long/{number}" for number in range(101)))
    prompt = start()
    prompt.type(b"get /long/\t\t", b"Display all 101 possibilities?")
    assert b"/long/99" not in prompt.type(b"n", PROMPT)


def test_an_event_appears_above_the_line_that_is_being_typed(start, ensemble):
    ensemble.synod("create", "/watched", "old")
    prompt = start()
    prompt.type(b"get -w /watched\r", b"old", PROMPT)
    prompt.type(b"get /wat", b"get /wat")
    ensemble.synod("set", "/watched", "new")
    prompt.type(b"", b"/watched", PROMPT + b"get /wat")
    prompt.type(b"ched\r", b"new")


def test_sigterm_restores_the_terminal(start):
    prompt = start()
    prompt.type(b"x", b"x")
    prompt.process.terminate()
    assert prompt.process.wait(DEADLINE_SECONDS) == -signal.SIGTERM
    assert termios.tcgetattr(prompt.slave) == prompt.modes


def test_editing_resumes_after_ctrl_z(start):
    prompt = start(under_bash=True)
    prompt.type(b"create /resumed", b"/resumed")
    prompt.type(b"\x1a", b"outer$ ")
    prompt.type(b"fg\r")
    eventually(lambda: not termios.tcgetattr(prompt.slave)[3] & termios.ICANON, "the shell reads single keys", DEADLINE_SECONDS)
    prompt.type(LEFT + b"-\r", b"Created /resume-d")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
