"""A `synod migrate` process that runs beside a test."""
import json
import os
import signal
import subprocess
import tempfile

from tests import BIN
from tests.harness.coordinator_clients import Caller
from tests.harness.grpc_client import Grpc
from tests.harness.hosts import DEADLINE_SECONDS, TOKEN, check, equal, eventually
from tests.migration import trees

# A leader then sends a snapshot to whoever is more than 500 commits behind.
NO_DIFF_FROM_LOGS = {"snapshotSizeFactor": -1}


def migrate(site, *words, **options):
    """Runs `synod migrate` to its end."""
    return site.synod("--timeout", DEADLINE_SECONDS, "migrate", *words, admin=True, **options)


def mirror_status(site):
    return json.loads(migrate(site, "--status", "--json").stdout)


def says(done, text):
    check(text in done.stdout + done.stderr, f"{text!r} is not in:\n{done.stdout}{done.stderr}")


def attachments(mirror):
    return ["SNAP" if "with a snapshot" in line else "DIFF" for line in mirror.messages().splitlines() if line.startswith("Attached")]


def create_many(client, root, count):
    client.ensure_path(root)
    for call in [client.create_async(f"{root}/{number}") for number in range(count)]:
        call.get(DEADLINE_SECONDS)


def open_and_compare(site, zookeeper, client):
    """Opens Synod without a cut-over, so that ZooKeeper can still be read. `client` must keep its session there."""
    status = mirror_status(site)
    position = {"zxid": status["zxid"], "digest": int(status["digest"], 16)}

    def finished():
        with Grpc(site.coordinator(1).port, Caller(TOKEN)) as rpc:
            code, answer = rpc.call("synod.v1.Migration.Finish", generation=status["generation"], position=position, zxid=status["zxid"])
        check(code in ("OK", "UNAVAILABLE"), f"Finish: {code} {answer}")
        return code == "OK"
    eventually(finished, "Synod opens", DEADLINE_SECONDS)
    with trees.connected(site.connect_string(), client_id=client.client_id) as resumed:
        equal(resumed.client_id, client.client_id, "the session on Synod")
        trees.assert_same(trees.picture(client), trees.picture(resumed))
    says(migrate(site, "--from-zookeeper", zookeeper.servers[0].config, code=1), "has finished its migration")


class Mirror:
    """Use it in a `with`, which kills the process."""

    def __init__(self, site, source, *words, timeout=30):
        descriptor, self._log = tempfile.mkstemp(prefix="mirror-", dir=site.path)
        servers = ",".join(server.address for server in site.coordinators.values())
        command = [os.path.join(BIN, "synod"), "--servers", servers, "--auth", f"digest:{TOKEN}", "--timeout", str(timeout), "--json",
                   "migrate", "--from-zookeeper", source, "--report-every", "100ms", *words]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=descriptor, stderr=descriptor)
        os.close(descriptor)
        self._events, self._read = [], 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def events(self):
        with open(self._log, "rb") as file:
            file.seek(self._read)
            lines = [line for line in file if line.endswith(b"\n")]
        self._read += sum(map(len, lines))
        self._events += [json.loads(line) for line in lines if line.startswith(b"{")]
        return self._events

    def messages(self):
        """The notices, and the error that it ended with."""
        return "\n".join(event["message"] for event in self.events() if "message" in event)

    def wait_until(self, condition, what):
        """Returns the first progress report, looking only at the latest each time, that meets the condition."""
        def met():
            check(self.process.poll() is None, f"the mirror has exited with {self.process.returncode}:\n{self.messages()}")
            reports = [event for event in self.events() if event.get("event") == "progress"]
            return reports[-1] if reports and condition(reports[-1]) else None
        try:
            return eventually(met, what, 2 * DEADLINE_SECONDS)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.messages()}\n{self.events()[-1:]}") from None

    def wait_for(self, ensemble):
        """Until Synod has all that ZooKeeper has committed by now."""
        zxid = int(eventually(lambda: ensemble.leader().srvr().get("Zxid"), "ZooKeeper's zxid", DEADLINE_SECONDS), 16)
        return self.wait_for_zxid(zxid)

    def wait_for_zxid(self, zxid):
        return self.wait_until(lambda report: report["state"] == "mirroring" and report["zxid"] >= zxid, f"the mirror has zxid {zxid:#x}")

    def exits(self, code, text, after=None):
        if after is not None:
            self.process.send_signal(signal.Signals(after))
        self.process.wait(2 * DEADLINE_SECONDS)
        check(self.process.returncode == code and text in self.messages(),
              f"the mirror exited with {self.process.returncode}, not with {code} and {text!r}:\n{self.messages()}")
