"""The operator's side of `synod migrate --finish`: a hook program whose steps run in the test's process."""
import contextlib
import os
import socket
import threading
import traceback

SCRIPT = """#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/{port}
echo "$*" >&3
read -r code <&3
exit "${{code:-1}}"
"""


def freeze(servers):
    """Returns once they have stopped: other threads run on until one of them has taken the signal."""
    for server in servers:
        server.freeze()
        os.waitid(os.P_PID, server.process.pid, os.WSTOPPED | os.WNOWAIT)


class Hook:
    """Use it in a `with`, and give `program` to --hook. It freezes, thaws and kills the servers of `zk` that the tool names.

    `cut`, `restore` and `admit` move the clients. `steps` maps each step to a function of the servers, and may be changed;
    an exception makes the step fail. `calls` has (step, server ids) of each call.
    """

    def __init__(self, path, zk, cut=lambda: None, restore=lambda: None, admit=lambda: None):
        self.zk, self.calls = zk, []
        self.steps = {
            "prepare": lambda _: None,
            "cut-clients": lambda _: cut(),
            "freeze-followers": freeze,
            "stop-servers": lambda servers: [server.stop() for server in servers],
            "admit-clients": lambda _: admit(),
            "thaw-followers": lambda servers: [server.thaw() for server in servers if server.running()],
            "restore-clients": lambda _: restore(),
        }
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.program = os.path.join(path, "hook") if os.path.isdir(path) else path
        with open(os.open(self.program, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o700), "w", encoding="utf-8") as file:
            file.write(SCRIPT.format(port=self._listener.getsockname()[1]))
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def names(self):
        return [step for step, _ in self.calls]

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, connection):
        with contextlib.suppress(OSError), connection, connection.makefile(encoding="utf-8") as lines:
            step, *servers = lines.readline().split()
            ids = [int(server.split("=")[0]) for server in servers]
            self.calls.append((step, ids))
            by_id, code = {server.id: server for server in self.zk.servers}, b"0\n"
            try:
                self.steps[step]([by_id[number] for number in ids])
            except Exception:
                print(f"the hook's step {step} fails: {traceback.format_exc(0)}", end="")
                code = b"1\n"
            connection.sendall(code)
