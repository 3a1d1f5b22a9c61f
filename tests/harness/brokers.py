"""Coordinators with brokers beside them, as processes on loopback, for the tests with Kafka's clients. Run by scripts/cluster.sh, which
ends exactly the processes that it started."""
import json
import os
import re

from tests.harness.ensemble import Ensemble, EnsembleError
from tests.harness.servers import page, read_log


class Brokers(Ensemble):
    """An ensemble as it is, whose methods take numbers of coordinators, and brokers 1 to `brokers`, whose methods have `broker` in their
    names. Broker N listens on P+6911+N, its admin door on P+5920+N: below 32,768, so P is at most 25,800."""

    def __init__(self, data, base_port, servers=3, brokers=3, settings=None, broker_settings=None):
        super().__init__("synod", data, base_port, servers, settings)
        self.brokers, self.broker_settings = brokers, dict(broker_settings or {})

    # ---- where it is ----
    def broker_ids(self):
        return range(1, self.brokers + 1)

    def broker_host(self, broker):
        return f"127.0.0.1:{self.base_port + 6911 + broker}"

    def bootstrap(self):
        """The addresses of all brokers, as Kafka's clients take them."""
        return ",".join(self.broker_host(i) for i in self.broker_ids())

    def broker_data(self, broker):
        """Its log.dirs."""
        return os.path.join(self.data, f"broker-{broker}", "data")

    # ---- processes ----
    def up(self):
        """Returns when all brokers serve and know of each other."""
        words = ["up", "--servers", str(self.servers), "--brokers", str(self.brokers), "--base-port", str(self.base_port)]
        words += [word for key, value in self.settings.items() for word in ("--set", f"{key}={value}")]
        words += [word for key, value in self.broker_settings.items() for word in ("--broker-set", f"{key}={value}")]
        self._cluster(*words)
        for broker in self.broker_ids():
            self._until(lambda: len((self.broker_status(broker) or {"brokers": []})["brokers"]) == self.brokers,  # pylint: disable=cell-var-from-loop
                        f"broker {broker} does not see all {self.brokers} brokers")

    def kill_broker(self, broker, name="KILL"):
        """STOP and CONT pause and resume it, TERM asks it to hand over and leave. Those that end it return when it has ended."""
        self._cluster("kill", f"broker-{broker}", name)

    def start_broker(self, broker):
        self._cluster("start", f"broker-{broker}")

    def wait_broker(self, broker):
        """Until it serves: it is registered, and its replicas are open."""
        self._until(lambda: self._admin(broker, "ready") is not None, f"broker {broker} does not serve")

    # ---- what brokers say ----
    def broker_status(self, broker):
        """What /status of its admin door says, or None if it does not answer."""
        return self._admin(broker, "status")

    def metric(self, name):
        """{labels: value} of all brokers together."""
        lines = "".join(self._page(broker, "metrics") or "" for broker in self.broker_ids()).splitlines()
        return {labels: float(value) for labels, value in re.findall(name + r"{(.*)} (\S+)", "\n".join(lines))}

    def controller(self):
        """The number of the broker that is the controller, as a live one says."""
        found = []

        def look():
            said = [(self.broker_status(i) or {}).get("controller") for i in self.broker_ids()]
            found[:] = [controller for controller in said if controller]
            return bool(found)
        self._until(look, "no broker names a controller")
        return found[0]

    def logs(self, lines=15):
        out = [super().logs(lines)]
        for broker in self.broker_ids():
            out += [f"broker {broker}: {line}" for line in read_log(f"{self.data}/broker-{broker}").splitlines()[-lines:]]
        return "\n".join(out)

    # ---- inside ----
    def _admin(self, broker, name):
        said = self._page(broker, name)
        return None if said is None else json.loads(said)

    def _page(self, broker, name):
        if broker not in self.broker_ids():
            raise EnsembleError(f"there is no broker {broker}")
        return page("127.0.0.1", self.base_port + 5920 + broker, f"/{name}", timeout=2)
