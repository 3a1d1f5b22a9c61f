#!/usr/bin/python3
"""Runs a command and kills every process that it leaves behind, however it ends.

    supervise.py COMMAND...

There are three processes. This one only waits. Its child, the supervisor, has a session of its own and adopts all orphans of the
command, including servers that detached themselves. The supervisor kills its descendants when the command exits or when this process
dies, even of SIGKILL. The exit status is the command's. A command that already has a supervisor gets no second one.
"""
import contextlib
import ctypes
import os
import signal
import sys

MARK = "SYNOD_SUPERVISED"
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
# The command would inherit that these are ignored: by Python, by nohup, and by a shell for its background jobs.
OFTEN_IGNORED = (signal.SIGPIPE, signal.SIGXFSZ, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT)
WATCHED = {signal.SIGCHLD, signal.SIGTERM, signal.SIGINT, signal.SIGHUP}


def ensure_supervised():
    """For a Python test that is started by hand: starts it again under a supervisor, unless it has one."""
    if MARK not in os.environ:
        os.execv(sys.executable, [sys.executable, os.path.abspath(__file__), *sys.orig_argv])


def prctl(option, value):
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), f"prctl({option})")


def children():
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{name}/stat", "rb") as file:
            if int(file.read().rpartition(b")")[2].split()[1]) == os.getpid():
                yield int(name)


def kill_descendants():
    """Only children are signalled, whose ids cannot be reused before we reap them. Their children then become ours."""
    while found := list(children()):
        for pid in found:
            os.kill(pid, signal.SIGKILL)
        for pid in found:
            os.waitpid(pid, 0)


def wait_for(pid):
    """Reaps children until `pid` is among them and returns its exit code, or returns minus the signal that asks us to stop."""
    while (number := signal.sigwait(WATCHED)) == signal.SIGCHLD:
        while (reaped := os.waitpid(-1, os.WNOHANG))[0]:
            if reaped[0] == pid:
                return os.waitstatus_to_exitcode(reaped[1])
    return -number


def exit_as(code):
    if code < 0:
        if code != -signal.SIGKILL:
            signal.signal(-code, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {-code})
        os.kill(os.getpid(), -code)
    os._exit(code)


def supervise(command, parent):
    os.setsid()
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    if os.getppid() != parent:
        return -signal.SIGTERM
    try:
        pid = os.posix_spawnp(command[0], command, {**os.environ, MARK: "1"}, setsigmask=(), setsigdef=OFTEN_IGNORED)
    except OSError as error:
        print(f"supervise.py: cannot start {command[0]}: {error.strerror}", file=sys.stderr, flush=True)
        return 127
    try:
        return wait_for(pid)
    finally:
        kill_descendants()


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if MARK in os.environ:
        for number in OFTEN_IGNORED:
            signal.signal(number, signal.SIG_DFL)
        os.execvp(sys.argv[1], sys.argv[1:])
    signal.pthread_sigmask(signal.SIG_BLOCK, WATCHED)
    # Whoever started us may be killed as well.
    prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    parent = os.getpid()
    supervisor = os.fork()
    if supervisor == 0:
        exit_as(supervise(sys.argv[1:], parent))
    code = wait_for(supervisor)
    if supervisor in children():
        os.kill(supervisor, signal.SIGTERM)
        os.waitpid(supervisor, 0)
    exit_as(code)


if __name__ == "__main__":
    main()
