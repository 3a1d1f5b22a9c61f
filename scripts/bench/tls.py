"""Measures what TLS costs on this machine, and whether a burst of handshakes disturbs the ensemble.
See docs/reference/benchmark_methods.md."""
import argparse
import json
import os
import shutil
import signal
import ssl
import statistics
import subprocess
import sys
import time
import urllib.request
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import ensembles
import kafka
import machine
import table
import warming
from short_session import ShortSession

# These modules have no type annotations.
ENSEMBLES: Any = ensembles
KAFKA: Any = kafka
MACHINE: Any = machine
TABLE: Any = table

ROWS = ["write", "grpc", "zookeeper", "produce", "handshakes"]
# Title, unit of the throughput, and unit of the servers' processor time.
THROUGHPUT_ROWS = {
    "write": ("setData, ZooKeeper's protocol", "/s", "us/op"),
    "grpc": ("setData, gRPC", "/s", "us/op"),
    "zookeeper": ("setData, Debian's ZooKeeper", "/s", "us/op"),
    "produce": ("produce, 1 KB, acks=all", "MB/s", "ms/MB"),
}
HANDSHAKES = 2000
NOT_SERVED = "not all served"
SHORT_SESSIONS = 12
SHORT_TIMEOUT_MS = 1000


def run(*words: object) -> str:
    command = [str(word) for word in words]
    done = subprocess.run(command, capture_output=True, text=True, preexec_fn=ensembles.die_with_parent, check=False)
    if done.returncode != 0:
        raise machine.BenchError(f"{done.stderr.strip() or done.returncode}\n  {' '.join(command)}")
    return done.stdout


def commas(values: list[Any]) -> str:
    return ",".join(map(str, values))


def print_table(lines: list[list[str]]) -> None:
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    print()
    for line in [lines[0], ["-" * width for width in widths], *lines[1:]]:
        print("| " + " | ".join(field.ljust(width) for field, width in zip(line, widths, strict=True)) + " |")


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.certificates = os.path.join(options.data, "tls")
        shutil.rmtree(self.certificates, ignore_errors=True)
        run(f"{options.bin}/synod", "certs", self.certificates, "--host", "localhost,127.0.0.1", "--user", "app")
        self.trust_store, self.key_store = f"{self.certificates}/ca.pem", f"{self.certificates}/users/app/keystore.pem"
        self.tls = ssl.create_default_context(cafile=self.trust_store)
        self.tls.load_cert_chain(self.key_store)
        # By row and use of TLS: the throughput and the processor time of each round.
        self.results: dict[tuple[str, bool], list[tuple[float, float]]] = defaultdict(list)
        self.bursts: list[list[str]] = []

    def rounds(self) -> Iterator[bool]:
        """Whether to use TLS, in the order A B B A, so that a drift affects both alike."""
        for turn in range(self.options.rounds):
            yield from (False, True) if turn % 2 == 0 else (True, False)

    def record(self, row: str, secure: bool, throughput: float, cpu: float) -> None:
        title, unit, cpu_unit = THROUGHPUT_ROWS[row]
        print(f"  {title}, {'TLS' if secure else 'plaintext'}: {TABLE.cell([throughput], unit)}, {cpu:.1f} {cpu_unit}", flush=True)
        self.results[row, secure].append((throughput, cpu))

    def ensemble(self, kind: Any, secure: bool) -> Any:
        ensemble = kind(self.options.data, self.options.base_port)
        ensemble.binaries = self.options.bin
        if secure:
            ensemble.client_port_key, ensemble.tls = "secureClientPort", self.tls
            ensemble.extra_keys = ["secureClientPortAddress=127.0.0.1", "sslQuorum=true",
                                   "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory"]
            for prefix in ("ssl", "ssl.quorum"):
                for store, file in (("keyStore", "hosts/localhost/keystore.p12"), ("trustStore", "truststore.p12")):
                    ensemble.extra_keys += [f"{prefix}.{store}.location={self.certificates}/{file}",
                                            f"{prefix}.{store}.passwordPath={self.certificates}/store.password"]
        return ensemble

    def zookeeper_load(self, ensemble: Any, ports: list[int], *words: object) -> Any:
        tls = ["--tls", self.trust_store, self.key_store] if ensemble.tls else []
        program = f"{self.options.bin}/zookeeper_load"
        return json.loads(run(program, "--ports", commas(ports), "--pids", commas(ensemble.pids), *tls, *words))

    def grpc_load(self, ensemble: Any, warm_up: float) -> Any:
        tls = ["--cacert", self.trust_store, "--cert", self.key_store] if ensemble.tls else []
        servers = commas([f"127.0.0.1:{port}" for port in ensemble.ports])
        result = json.loads(run(f"{self.options.bin}/synod", "--json", "--servers", servers, *tls, "bench", "--warmup", warm_up,
                                "--seconds", self.options.seconds))
        if result["errors"] or result["broken_streams"] or result["unanswered"]:
            raise machine.BenchError(f"synod bench had errors: {result}")
        return result

    def warm_writes(self, ensemble: Any, warm_up: float) -> Any:
        def write(seconds: float) -> Any:
            return self.zookeeper_load(ensemble, ensemble.ports, "write", "--warm-up", 0.2, "--seconds", seconds)

        warming.until_steady(lambda seconds: write(seconds)["per_second"], warm_up)
        return write(self.options.seconds)

    def writes(self, kind: Any, rows: list[str], warm_up: float) -> None:
        for secure in self.rounds():
            ensemble = self.ensemble(kind, secure)
            try:
                ensemble.start_fresh()
                for row in rows:
                    if row == "grpc":
                        result = self.grpc_load(ensemble, warm_up)
                        self.record(row, secure, result["operations_per_second"], result["servers_cpu_us_per_operation"])
                    else:
                        result = self.warm_writes(ensemble, warm_up)
                        self.record(row, secure, result["per_second"], result["server_us_per_operation"])
            finally:
                ensemble.stop()

    def produce(self) -> None:
        cluster = KAFKA.Cluster(self.options.data, self.options.bin)
        files = f"{cluster.directory}/tls"
        tls = {"security.protocol": "SSL", "ssl.ca.location": f"{files}/ca.pem",
               "ssl.certificate.location": f"{files}/users/admin/cert.pem", "ssl.key.location": f"{files}/users/admin/key.pem"}
        for secure in self.rounds():
            try:
                cluster.start_fresh(secure=secure)
                os.sync()
                properties = [word for pair in tls.items() for word in ("--property", *pair)] if secure else []
                load = [f"{self.options.bin}/kafka_load", "--brokers", cluster.brokers(), "--pids", commas(cluster.pids()), *properties,
                        "--topic", "load"]
                run(*load, "topic")
                result = json.loads(run(*load, "produce", "--seconds", self.options.seconds))
                self.record("produce", secure, result["megabytes_per_second"], result["server_ms_per_megabyte"])
            finally:
                cluster.stop()

    def burst(self, ensemble: Any, port: int) -> str:
        """How long it took to open all sessions. A slow machine closes the handshakes that exceed the server's time limit."""
        try:
            result = self.zookeeper_load(ensemble, [port], "connect", "--sessions", HANDSHAKES, "--concurrent", HANDSHAKES, "--rounds", 1)
        except machine.BenchError as error:
            print(f"  {error}", flush=True)
            return NOT_SERVED
        return f"{HANDSHAKES / result['per_second']:.2f} s"

    def handshakes(self, role: str) -> None:
        ensemble = self.ensemble(ensembles.Synod, True)
        ensemble.extra_keys.append(f"minSessionTimeout={SHORT_TIMEOUT_MS}")
        try:
            ensemble.start_fresh()
            port, before = ensemble.ports[ensemble.roles().index(role)], highest_term(ensemble)
            sessions = [ShortSession(ensemble.ports[i % ensembles.SERVERS], self.tls, SHORT_TIMEOUT_MS) for i in range(SHORT_SESSIONS)]
            served = self.burst(ensemble, port)
            # A session that the burst has silenced expires only after its timeout.
            time.sleep(2 * SHORT_TIMEOUT_MS / 1000)
            with ThreadPoolExecutor(SHORT_SESSIONS) as pool:
                expired = list(pool.map(ShortSession.survived, sessions)).count(False)
            elections = highest_term(ensemble) - before
            self.bursts.append([f"at the {role}", served, str(elections), f"{expired} of {SHORT_SESSIONS}",
                                str(sum(session.reconnections for session in sessions))])
        finally:
            ensemble.stop()

    def throughput_lines(self, row: str) -> list[list[str]]:
        title, unit, cpu_unit = THROUGHPUT_ROWS[row]
        (plain, plain_cpu), (tls, tls_cpu) = (zip(*self.results[row, secure], strict=True) for secure in (False, True))
        ratio, cpu_ratio = statistics.median(tls) / statistics.median(plain), statistics.median(tls_cpu) / statistics.median(plain_cpu)
        return [[title, TABLE.cell(plain, unit), TABLE.cell(tls, unit), f"{ratio:.0%}"],
                ["  server CPU", TABLE.cell(plain_cpu, cpu_unit), TABLE.cell(tls_cpu, cpu_unit), f"{cpu_ratio:.0%}"]]

    def run(self) -> None:
        rows = self.options.rows
        if own := [row for row in ("write", "grpc") if row in rows]:
            self.writes(ensembles.Synod, own, warm_up=1)
        if "zookeeper" in rows:
            self.writes(ensembles.ZooKeeper, ["zookeeper"], self.options.jvm_warm_up)
        if "handshakes" in rows:
            self.handshakes("leader")
            self.handshakes("follower")
        # Last, because the disk stays busy after it.
        if "produce" in rows:
            self.produce()
        lines = [line for row in THROUGHPUT_ROWS if row in rows for line in self.throughput_lines(row)]
        if lines:
            print_table([["what", "plaintext", "TLS", "ratio"], *lines])
        if self.bursts:
            print_table([[f"{HANDSHAKES:,} handshakes", "all served in", "elections", "expired sessions", "reconnections"], *self.bursts])


def highest_term(ensemble: Any) -> int:
    terms = []
    for port in ensemble.admin_ports:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/status", timeout=10) as reply:
            terms.append(int(json.load(reply)["term"]))
    return max(terms)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench.sh tls", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="a run of about a minute with less precise results")
    parser.add_argument("--rows", default=",".join(ROWS), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--rounds", type=int, help="pairs of measurements without and with TLS (2; --quick: 1)")
    parser.add_argument("--seconds", type=float, help="duration of each measurement (4; --quick: 2)")
    parser.add_argument("--jvm-warm-up", type=float, help="minimum seconds of writes before ZooKeeper is measured (12; --quick: 4)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--base-port", type=int, default=25_100, help="first of the 50 ports for the ensembles (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    for key, usual, quick in (("rounds", 2, 1), ("seconds", 4, 2), ("jvm_warm_up", 12, 4)):
        if getattr(options, key) is None:
            setattr(options, key, quick if options.quick else usual)
    options.rows = options.rows.split(",")
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no such row: {', '.join(sorted(unknown))}")
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be positive")
    options.data, options.bin = os.path.realpath(options.data), os.path.realpath(options.bin)
    return options


def main() -> None:
    options = parse()
    with MACHINE.reserve(options.data):
        busy, watch, started = MACHINE.idle_check(), MACHINE.Watch(), time.monotonic()
        print(f"{os.cpu_count()} cores, data on {MACHINE.file_system(options.data)}, "
              f"fdatasync of 200 B {MACHINE.sync_probe(options.data):.0f} us", flush=True)
        Benchmark(options).run()
        if busy > 10:
            print(f"\nnote: the machine was {busy:.0f} % busy before the run: do not quote these results")
        print(f"\n{time.monotonic() - started:.0f} s; {watch.percent('steal'):.1f} % steal time")


if __name__ == "__main__":
    # Exits through `finally`, which stops the servers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (machine.BenchError, OSError) as error:
        sys.exit(f"bench.sh: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
