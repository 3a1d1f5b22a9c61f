"""The loads of `scripts/bench.sh threads` that use ZooKeeper's protocol."""
import json
import math
import os
import re
import subprocess
import urllib.request
from typing import Any

import warming
from machine import BenchError
from thread_times import SAMPLE_SECONDS, Measurement, Meter, Sample, usage
from tls import ENSEMBLES, commas, run

SESSIONS = {"mixed": 200, "sessions": 200, "saturated": 200, "watchers": 3000}
# The samples at both ends of a run are dropped.
MARGIN_SECONDS = 3 * SAMPLE_SECONDS
LOWEST_PRIORITY = 19


class EnsembleLoads:
    """The generator opens and closes its sessions in every run. To leave that out, a measurement covers only the samples at which all
    sessions are connected, and counts the requests that the servers received between them."""

    def __init__(self, ensemble: Any, generator: str) -> None:
        self.pids: list[int] = ensemble.pids
        self._ports: list[int] = ensemble.ports
        self._ensemble = ensemble
        self._generator = generator
        self._watch_round_seconds = 0.15  # until one has been timed

    def warm_up(self, row: str, seconds: float) -> None:
        def rate(duration: float) -> float:
            result = json.loads(run(*self._command(row, duration)))
            if row != "watchers":
                return float(result["per_second"])
            # Setting the watches takes at least as long as firing them.
            self._watch_round_seconds = 2 * float(result["milliseconds"]) / 1000
            return SESSIONS[row] / self._watch_round_seconds

        warming.until_steady(rate, seconds)
        if row == "saturated":
            # All other threads now wait for the busiest one, as they would on a machine with many cores.
            os.setpriority(os.PRIO_PROCESS, self.measure(row, 2).usage.busiest_id, LOWEST_PRIORITY)

    def measure(self, row: str, seconds: float) -> Measurement:
        meter = Meter(self.pids)
        steady: list[tuple[Sample, int]] = []
        written = None if row == "watchers" else self._written()
        with subprocess.Popen(self._command(row, seconds + MARGIN_SECONDS), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              preexec_fn=ENSEMBLES.die_with_parent) as generator:
            while True:
                try:
                    output, errors = generator.communicate(timeout=SAMPLE_SECONDS)
                    break
                except subprocess.TimeoutExpired:
                    sample, (received, connections) = meter.sample(), self._counters()
                    if connections >= SESSIONS[row]:
                        steady.append((sample, received))
        if generator.returncode != 0:
            raise BenchError(f"{row}: {errors.strip() or generator.returncode}")
        if len(steady) < 4:
            raise BenchError(f"{row}: the load was too short to measure; raise --seconds")
        (first, before), (last, after) = steady[1], steady[-2]
        result = json.loads(output)
        answered = len(result["rounds"]) * SESSIONS[row] if row == "watchers" else result["operations"]
        requests, used = after - before, usage(first, last)
        if not 0.1 * answered < requests < 1.02 * answered:
            raise BenchError(f"{row}: the servers counted {requests} requests in most of a run in which {answered} were answered")
        if row == "watchers":
            self._watch_round_seconds = used.elapsed * SESSIONS[row] / requests
        batch = None
        if written:
            writes, batches = self._written()
            batch = (writes - written[0]) / (batches - written[1])
        return Measurement(requests, requests / used.elapsed, used, batch=batch)

    def _written(self) -> tuple[float, float]:
        """The leader's writes so far, and the batches that they were logged in."""
        leader = self._ensemble.leader()
        if isinstance(self._ensemble, ENSEMBLES.ZooKeeper):
            text = ENSEMBLES.ask(self._ports[leader], "mntr", 10)
            names = ("zk_sum_sync_processor_batch_size", "zk_cnt_sync_processor_batch_size")
        else:
            with urllib.request.urlopen(f"http://127.0.0.1:{self._ensemble.admin_ports[leader]}/metrics", timeout=10) as response:
                text, names = response.read().decode(), ("synod_commands_applied", "synod_applied_index")
        values = dict(re.findall(r"^(\w+)\s(\S+)$", text, re.MULTILINE))
        return float(values[names[0]]), float(values[names[1]])

    def _command(self, row: str, seconds: float) -> list[str]:
        if row == "watchers":
            load = ["watch", "--rounds", math.ceil(seconds / self._watch_round_seconds)]
        else:
            load = ["mixed" if row == "mixed" else "write", "--outstanding", 1, "--warm-up", 0, "--seconds", seconds]
        return [self._generator, "--ports", commas(self._ports), *map(str, load), "--sessions", str(SESSIONS[row])]

    def _counters(self) -> tuple[int, int]:
        """The requests that all servers have received, and their connections."""
        received = connections = 0
        for port in self._ports:
            fields = dict(re.findall(r"^(Received|Connections): (\d+)$", ENSEMBLES.ask(port, "srvr", 10), re.MULTILINE))
            if len(fields) != 2:
                raise BenchError(f"the server at port {port} does not answer srvr")
            received += int(fields["Received"])
            connections += int(fields["Connections"])
        return received, connections
