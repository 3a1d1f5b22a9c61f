"""Runs servers as the first process of a container."""
import os
import signal
from collections.abc import Mapping, Sequence
from typing import NoReturn

from messages import log

_STOP = {signal.SIGTERM, signal.SIGINT}
_WATCHED = {*_STOP, signal.SIGHUP, signal.SIGCHLD}
_IGNORED_BY_PYTHON = (signal.SIGPIPE, signal.SIGXFSZ)


def exit_on_stop_signals() -> None:
    """The kernel drops a signal for which the first process has no handler."""
    for number in _STOP:
        signal.signal(number, lambda *_: os._exit(0))


def execute(command: Sequence[str], environment: Mapping[str, str]) -> NoReturn:
    for number in _IGNORED_BY_PYTHON:
        signal.signal(number, signal.SIG_DFL)
    os.execvpe(command[0], list(command), environment)


def supervise(servers: Sequence[tuple[Sequence[str], Mapping[str, str]]]) -> int:
    """Runs the commands until one exits or a signal arrives, and then stops them from the last to the first. Returns the exit code."""
    signal.pthread_sigmask(signal.SIG_BLOCK, _WATCHED)
    # Each has its own session, so that Ctrl-C at a terminal does not reach it a second time.
    running = {os.posix_spawnp(command[0], list(command), environment, setsid=True, setsigmask=(), setsigdef=_IGNORED_BY_PYTHON): command[0]
               for command, environment in servers}
    stopping, told, result = False, set(), 0
    while running:
        number = signal.sigwait(_WATCHED)
        if number == signal.SIGHUP or (number in _STOP and stopping):
            for pid in running:
                os.kill(pid, number)
        stopping |= number in _STOP
        # Orphans of other processes in the container are reaped here too.
        while running and (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if program := running.pop(ended[0], None):
                code = os.waitstatus_to_exitcode(ended[1])
                if ended[0] not in told or code not in (0, -signal.SIGTERM):
                    log(f"{program} " + (f"was killed by signal {-code}" if code < 0 else f"exited with code {code}"))
                    result = result or (128 - code if code < 0 else code or 1)
                stopping = True
        if stopping and running and (last := list(running)[-1]) not in told:
            told.add(last)
            os.kill(last, signal.SIGTERM)
    return result
