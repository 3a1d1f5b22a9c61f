"""`scripts/bench.sh kafka`: benchmarks three coordinators and three brokers on this machine. See docs/reference/benchmark_methods.md."""
import argparse
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import urllib.request

import kafka_aborted
import kafka_comparison
import kafka_floors
import kafka_idle_consumer
import kafka_join
import kafka_keyed
import kafka_partitions
import kafka_shares
import kafka_transactions
import machine
from apache_kafka import ApacheKafka
from ensembles import maven_class_path
from machine import BenchError

ROWS = ["produce", "latency", "commits", "idle", "partitions", "failover", "controller", "compare", "transactions", "interval", "aborted", "join",
        "keyed", "sustained", "idle-consumer", "shares"]


class Cluster:
    """By scripts/cluster.sh, which ends what it started and nothing else."""

    def __init__(self, data, bin_directory, settings=()):
        self.settings = settings
        self.directory = os.path.join(data, "brokers")
        self.environment = {**os.environ, "SYNOD_BIN_DIR": bin_directory}

    def call(self, *words):
        command = ["scripts/cluster.sh", *map(str, words), "--data", self.directory]
        done = subprocess.run(command, capture_output=True, text=True, env=self.environment, check=False)
        if done.returncode != 0:
            raise BenchError(f"{' '.join(command)}: {done.stderr.strip()}")
        return done.stdout

    def prepare(self):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)

    def start_fresh(self, *settings, secure=False, brokers=3):
        settings = (*self.settings, *settings)
        self.prepare()
        self.call("up", "--brokers", brokers, *(["--secure"] if secure else []), *(word for setting in settings for word in ("--broker-set", setting)))

    def stop(self):
        if os.path.exists(os.path.join(self.directory, "cluster")):
            self.call("down")

    def brokers(self):
        return self.call("bootstrap").strip()

    def pid(self, member):
        with open(os.path.join(self.directory, member, "pid")) as f:
            return int(f.read().split()[0])

    def pids(self, kinds=("server", "broker")):
        return [self.pid(f"{kind}-{i}") for kind in kinds for i in (1, 2, 3) if os.path.isdir(f"{self.directory}/{kind}-{i}")]

    def victim(self):
        """The id and the process of a broker that is not the controller."""
        broker = self.status(1)["controller"] % 3 + 1
        return broker, self.pid(f"broker-{broker}")

    def status(self, broker):
        """What the broker says of itself and of the cluster."""
        with open(os.path.join(self.directory, f"broker-{broker}", "server.properties")) as f:
            port = next(line.split("=")[1].strip() for line in f if line.startswith("synod.admin.port"))
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/status", timeout=5) as reply:
            return json.load(reply)

    def wait(self, what, condition, patience=90):
        deadline = time.monotonic() + patience
        while not condition():
            if time.monotonic() > deadline:
                raise BenchError(f"timed out after {patience} s waiting until: {what}; see {self.directory}/broker-*/log")
            time.sleep(0.1)


class Bench:
    def __init__(self, options):
        self.options = options
        self.cluster = Cluster(options.data, options.bin)
        self.lines = []  # what, result
        self.raw = open(os.path.join(options.data, "kafka.jsonl"), "w")

    def load(self, mode, *arguments, topic="load"):
        """Runs one mode and returns its line. Anything that it does not like ends the whole run."""
        command = [os.path.join(self.options.bin, "kafka_load"), "--brokers", self.cluster.brokers(), "--pids",
                   ",".join(map(str, self.cluster.pids())), "--topic", topic, mode, *map(str, arguments)]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BenchError(f"{mode}: {done.stderr.strip() or done.returncode}\n  {' '.join(command)}")
        result = json.loads(done.stdout)
        self.raw.write(json.dumps(result) + "\n")
        self.raw.flush()
        print("  " + ", ".join(f"{k} {v:,.1f}" if isinstance(v, float) else f"{k} {v}" for k, v in result.items()), flush=True)
        return result

    def row(self, what, figure):
        self.lines.append([what, figure])

    # ---- phases ----
    def load_phase(self, rows):
        o = self.options
        self.cluster.start_fresh()
        print(f"load; fdatasync of 200 B {machine.sync_probe(o.data):.0f} us, spin {machine.spin_probe():.1f} ms", flush=True)
        self.load("topic", "--partitions", o.partitions)
        if "produce" in rows or "latency" in rows:
            copies = [machine.copies_probe(o.data)]
            runs = [self.load("produce", "--seconds", o.seconds) for _ in range(o.rounds)]
            copies.append(machine.copies_probe(o.data))
            raw = machine.median(copies)
            reached = sorted(run["megabytes_per_second"] for run in runs)
            throughput = machine.median(reached)
            self.row("raw: 3 files written at once, 1 MB a sync", f"{raw:,.0f} MB/s ({min(copies):,.0f}..{max(copies):,.0f})")
            self.row("produce, 1 KB, acks=all, synced, 3 replicas", f"{throughput:,.0f} MB/s ({reached[0]:,.0f}..{reached[-1]:,.0f})")
            self.row("  processor time of brokers and coordinators", f"{machine.median([run['server_ms_per_megabyte'] for run in runs]):.1f} ms/MB")
        if "latency" in rows:
            # A fixed load, and half of the measured maximum.
            for rate in (30, throughput / 2):
                self.latency(rate)
        if "commits" in rows:
            rates = [self.load("commits", "--seconds", o.seconds)["per_second"] for _ in range(o.rounds)]
            self.row("OffsetCommit of one partition each", f"{machine.median(rates):,.0f}/s")
        if "produce" in rows:
            for codec in filter(None, o.codecs.split(",")):
                self.compressed(codec)
        self.cluster.stop()

    def compressed(self, codec):
        """Megabytes are counted before compression."""
        self.cluster.start_fresh()
        machine.settle()
        self.load("topic", "--partitions", self.options.partitions)
        runs = [self.load("produce", "--codec", codec, "--seconds", self.options.seconds) for _ in range(self.options.rounds)]
        self.row(f"produce, compressed with {codec}", f"{machine.median([run['megabytes_per_second'] for run in runs]):,.0f} MB/s")
        self.row("  processor time of brokers and coordinators", f"{machine.median([run['server_ms_per_megabyte'] for run in runs]):.1f} ms/MB")

    def latency(self, rate):
        """Each round on a fresh cluster and a machine that is done with the gigabytes of the round before."""
        results = []
        for _ in range(self.options.rounds):
            self.cluster.start_fresh()
            machine.settle()
            self.load("topic", "--partitions", self.options.partitions)
            results.append(self.load("latency", "--rate", rate, "--linger", 1, "--seconds", self.options.seconds))
        p50, p99 = (sorted(result[key] for result in results) for key in ("p50_ms", "p99_ms"))
        self.row(f"producer to consumer at {rate:,.0f} MB/s, p50, median of {len(results)}", f"{machine.median(p50):.1f} ms")
        self.row("  p99", f"{machine.median(p99):.1f} ms ({p99[0]:.1f}..{p99[-1]:.1f})")

    def idle_phase(self):
        self.cluster.start_fresh()
        self.load("topic", "--partitions", 100, topic="idle")
        time.sleep(5)
        pids, seconds = self.cluster.pids(["broker"]), 5 if self.options.quick else 20
        before = cpu_seconds(pids)
        time.sleep(seconds)
        percent = (cpu_seconds(pids) - before) / seconds * 100
        self.row("idle: 3 brokers, 100 partitions, 3 replicas", f"{percent:.1f} % of a core")
        self.row("  resident memory of each", ", ".join(f"{resident_megabytes(pid):.0f} MB" for pid in pids))
        self.cluster.stop()

    def partitions_phase(self):
        """What a partition costs: a cluster with one message in each of many partitions, less the empty cluster."""
        partitions, seconds = self.options.sized_partitions, 5 if self.options.quick else 15
        self.cluster.start_fresh()
        empty = kafka_partitions.measure(self.cluster.directory, self.cluster.pids(["broker"]), self.cluster.pids(["server"]), seconds / 3)
        self.load("topic", "--partitions", partitions, topic="many")
        self.load("fill", "--partitions", partitions, topic="many")
        self.cluster.wait("every replica has a checkpoint",
                          lambda: kafka_partitions.has_checkpoints(self.cluster.directory, "many", partitions), 600)
        time.sleep(6)  # brokers return freed memory every 5 s
        full = kafka_partitions.measure(self.cluster.directory, self.cluster.pids(["broker"]), self.cluster.pids(["server"]), seconds)
        for what, figure in kafka_partitions.rows(empty, full, partitions):
            self.row(what, figure)
        self.cluster.stop()

    def failover_phase(self, rows):
        partitions = self.options.failover_partitions
        if "failover" in rows:
            victim, took = self.start_with_one_leader(controller=False), []
            for _ in range(self.options.trials):
                took.append(self.fail_over(victim, "--batched"))
                self.restart(victim)
            self.row(f"kill -9 of the leader of {partitions:,} partitions, until all are written to, median of {len(took)}",
                     f"{machine.median(took):,.0f} ms")
            self.row("  the longest", f"{max(took):,.0f} ms")
            self.row("  once with librdkafka, which sends a request for each partition", f"{self.fail_over(victim):,.0f} ms")
        if "controller" in rows:
            took = self.fail_over(self.start_with_one_leader(controller=True), "--batched")
            self.row(f"kill -9 of the controller, which leads {partitions:,} partitions", f"{took:,.0f} ms")
        self.cluster.stop()

    def start_with_one_leader(self, controller):
        """Returns the broker that leads every partition of the topic, and gets them back after a restart."""
        self.cluster.start_fresh("leader.imbalance.check.interval.seconds=1")
        leader = self.cluster.status(1)["controller"] if controller else self.cluster.victim()[0]
        self.load("topic", "--partitions", self.options.failover_partitions, "--leader", leader, "--ids", "1,2,3", topic="failover")
        if (self.cluster.status(1)["controller"] == leader) != controller:
            raise BenchError(f"the controller changed while the topic was created; see {self.cluster.directory}/broker-*/log")
        return leader

    def comparison_phase(self):
        """Returns the lines of a table. Only the JVM needs a long warm-up."""
        o, synod, columns = self.options, self.cluster, {}
        floors = [kafka_floors.measure(o.data) for _ in range(3)]
        clusters = [("Synod", synod, min(o.warm_up, 4))]
        if o.only is None:
            class_path = self.kafka_class_path()
            clusters[:0] = [(f"Kafka {o.kafka}", ApacheKafka(o.data, class_path, False), o.warm_up),
                            ("Kafka, flushing", ApacheKafka(o.data, class_path, True), o.warm_up)]
        for name, self.cluster, warm_up in clusters:
            machine.settle()
            print(name, flush=True)
            columns[name] = kafka_comparison.measure(self.cluster, self.load, o, warm_up)
            self.cluster.stop()
        synod.prepare()
        return kafka_comparison.table(columns, {mode: machine.median([floor[mode] for floor in floors]) for mode in floors[0]})

    def keyed_phase(self, row):
        bench = kafka_keyed.KeyedBench(self.options, self.kafka_class_path(), lambda *more: Cluster(self.options.data, *more), self.raw)
        with contextlib.closing(bench):
            table = row(bench)
        self.cluster.prepare()
        return table

    def kafka_class_path(self):
        o = self.options
        return maven_class_path("bench/apache_kafka", f"kafka-server-{o.kafka}", o.bin, f"-Dkafka.version={o.kafka}")

    def transaction_clusters(self):
        o = self.options
        kafka = [] if o.only else [(f"Kafka {o.kafka}", ApacheKafka(o.data, self.kafka_class_path(), False), o.warm_up)]
        return [*kafka, ("Synod", self.cluster, min(o.warm_up, 10))]

    def transactions_phase(self):
        o, columns = self.options, {}
        java = maven_class_path("interop/kafka/java", f"kafka/java-{o.kafka}", o.bin, f"-Dkafka.version={o.kafka}")
        clients = {f"Java {o.kafka}": ["java", "-cp", java, "synod.interop.Driver"], "librdkafka": [os.path.join(o.bin, "kafka_driver")]}
        clusters = self.transaction_clusters()
        for name, self.cluster, warm_up in clusters:
            print(name, flush=True)
            columns[name] = kafka_transactions.measure_loops(self.cluster, self.load, clients, warm_up, o.seconds, o.rounds)
            self.cluster.stop()
        return kafka_transactions.table(columns)

    def join_phase(self):
        o, synod, columns = self.options, self.cluster, {}
        clusters = [("Synod", synod)]
        if o.only is None:
            clusters.insert(0, (f"Kafka {o.kafka}", ApacheKafka(o.data, self.kafka_class_path(), False)))
        for name, self.cluster in clusters:
            print(name, flush=True)
            kafka_comparison.start(self.cluster)
            ensemble = synod.call("zookeeper").strip().split(",")[0] if self.cluster is synod else None
            columns[name] = kafka_join.measure(self.cluster.brokers(), self.load, o.members, o.rounds, ensemble)
            self.cluster.stop()
        return kafka_transactions.table(columns)

    def idle_consumer_phase(self):
        o = self.options
        self.cluster = Cluster(o.data, o.bin)  # the old one has the same directory, so self.load and the final stop reach both
        old = {"Synod, --old-bin": Cluster(o.data, o.old_bin)} if o.old_bin else {}

        def create_topic():
            self.load("topic", "--partitions", kafka_idle_consumer.PARTITIONS, "--replicas", 1, topic=kafka_idle_consumer.TOPIC)
        return kafka_transactions.table(kafka_idle_consumer.compare({**old, "Synod": self.cluster}, create_topic, self.kafka_class_path(), o.rounds))

    def shares_phase(self):
        o, columns = self.options, {}
        class_path = self.kafka_class_path()
        kafka = [] if o.only else [(f"Kafka {o.kafka}", ApacheKafka(o.data, class_path, False), o.warm_up)]
        with kafka_shares.client(class_path) as client:
            for name, self.cluster, warm_up in [*kafka, ("Synod", self.cluster, min(o.warm_up, 5))]:
                print(name, flush=True)
                kafka_comparison.start(self.cluster)
                columns[name] = kafka_shares.measure(client, self.cluster.brokers(), warm_up, o.seconds, o.rounds)
                self.cluster.stop()
        self.cluster.prepare()
        return kafka_transactions.table(columns)

    def interval_phase(self):
        columns = {}
        clusters = self.transaction_clusters()
        for name, self.cluster, warm_up in clusters:
            print(name, flush=True)
            columns[name] = kafka_transactions.measure_throughput(self.cluster, self.load, self.options, warm_up)
            self.cluster.stop()
        self.cluster.prepare()
        return kafka_transactions.table(columns)

    def aborted_phase(self):
        o, columns = self.options, {}
        command = [os.path.join(o.bin, "synod-broker"), os.path.join(self.cluster.directory, "broker-1", "server.properties")]
        for name, aborted in (("plain batches", False), ("aborted transactions", True)):
            self.cluster.start_fresh(brokers=1)
            self.load("topic", "--partitions", 1, "--replicas", 1, topic=kafka_aborted.TOPIC)
            address = self.cluster.brokers()
            end = kafka_aborted.fill(address, o.aborted, aborted)
            self.cluster.call("kill", "broker-1")
            columns[f"{o.aborted:,} {name}"] = kafka_aborted.measure(command, address, end, aborted)
        self.cluster.stop()
        return kafka_transactions.table(columns)

    def fail_over(self, victim, *arguments):
        return self.load("failover", "--partitions", self.options.failover_partitions, "--victim", self.cluster.pid(f"broker-{victim}"), *arguments,
                         topic="failover")["milliseconds"]

    def restart(self, broker):
        self.cluster.call("start", f"broker-{broker}")

        def whole():
            try:
                return self.cluster.status(broker)["partitions"]["led"] >= self.options.failover_partitions and all(
                    self.cluster.status(i)["partitions"]["under_replicated"] == 0 for i in (1, 2, 3))
            except OSError:  # not up yet
                return False
        self.cluster.wait(f"broker {broker} leads again, all in sync", whole)


def cpu_seconds(pids):
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as f:
            fields = f.read().rsplit(")", 1)[1].split()
        total += int(fields[11]) + int(fields[12])
    return total / os.sysconf("SC_CLK_TCK")


def resident_megabytes(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) / 1024 for line in f if line.startswith("VmRSS"))


def render(lines):
    widths = [max(len(line[i]) for line in lines) for i in range(len(lines[0]))]
    text = ["| " + " | ".join(field.ljust(width) for field, width in zip(line, widths)) + " |" for line in lines]
    text.insert(1, "| " + " | ".join("-" * width for width in widths) + " |")
    return "\n".join(text)


def parse(arguments):
    parser = argparse.ArgumentParser(prog="scripts/bench.sh kafka", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="a shorter run with less precise results")
    parser.add_argument("--rows", default=",".join(ROWS), help="benchmarks to run, separated by commas (%(default)s)")
    parser.add_argument("--rounds", type=int, help="repetitions of produce, latency, commits, compare, transactions, interval, join, keyed, idle-consumer and shares; the median is reported (3; --quick: 1)")
    parser.add_argument("--codecs", default="lz4,zstd", help="compression codecs to measure besides uncompressed batches (%(default)s)")
    parser.add_argument("--trials", type=int, help="how often to kill the leader (10; --quick: 2)")
    parser.add_argument("--seconds", type=float, help="duration of each measurement (10; --quick: 4)")
    parser.add_argument("--partitions", type=int, default=6, help="partitions of the test topic (%(default)s)")
    parser.add_argument("--failover-partitions", type=int, default=1000, help="partitions that the killed broker leads (%(default)s)")
    parser.add_argument("--sized-partitions", type=int, default=10_000, help="partitions in the row partitions (%(default)s)")
    parser.add_argument("--aborted", type=int, default=100_000, help="transactions in the row aborted (%(default)s)")
    parser.add_argument("--members", type=int, default=1000, help="members in the row join, each with ten partitions (%(default)s)")
    parser.add_argument("--kafka", default="4.4.0", metavar="VERSION", help="the release of Apache Kafka to compare with (%(default)s)")
    parser.add_argument("--only", choices=["synod"], help="leave Apache Kafka out of the rows compare, transactions, interval, join, keyed, sustained and shares")
    parser.add_argument("--systems", type=lambda text: text.split(","), metavar="LIST",
                        help=f"what the rows keyed and sustained compare ({','.join(kafka_keyed.SYSTEMS)}; old needs --old-bin)")
    parser.add_argument("--old-bin", type=os.path.realpath, metavar="DIR", help="the programs of an earlier release")
    parser.add_argument("--keyed-partitions", type=lambda text: sorted(set(map(int, text.split(",")))), metavar="LIST",
                        help="partitions in the row keyed (6,100,1000,5000; --quick: 100)")
    parser.add_argument("--minutes", type=float, help="duration of the row sustained (10; --quick: 0.2)")
    parser.add_argument("--shapes", type=lambda text: text.split(","), default=[], metavar="LIST",
                        help=f"limit the row compare to producing and consuming these records ({','.join(kafka_comparison.SHAPE_NAMES)})")
    parser.add_argument("--warm-up", type=float, help="minimum seconds of load before Apache Kafka is measured (60; --quick: 10)")
    parser.add_argument("--data", default="run/bench", help="directory for the servers' data; must not be on tmpfs (%(default)s)")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    o = parser.parse_args(arguments)
    for key, usual, quick in (("rounds", 3, 1), ("trials", 10, 2), ("seconds", 10, 4), ("warm_up", 60, 10), ("minutes", 10, 0.2),
                              ("keyed_partitions", [6, 100, 1000, 5000], [100])):
        if getattr(o, key) is None:
            setattr(o, key, quick if o.quick else usual)
    o.rows = o.rows.split(",")
    if unknown := set(o.rows) - set(ROWS):
        parser.error(f"no such row: {', '.join(sorted(unknown))}")
    if unknown := set(o.shapes) - set(kafka_comparison.SHAPE_NAMES):
        parser.error(f"no such shape: {', '.join(sorted(unknown))}; choose from {', '.join(kafka_comparison.SHAPE_NAMES)}")
    available = [name for name in kafka_keyed.SYSTEMS if (name != "old" or o.old_bin) and not (o.only and name in ("kafka", "flushing"))]
    o.systems = o.systems or available
    if unknown := set(o.systems) - set(available):
        parser.error(f"cannot measure {', '.join(sorted(unknown))}; with these options, choose from {', '.join(available)}")
    o.data, o.bin = os.path.realpath(o.data), os.path.realpath(o.bin)
    return o


def main():
    o = parse(sys.argv[1:])
    lock = machine.reserve(o.data)
    busy, watch, started = machine.idle_check(), machine.Watch(), time.monotonic()
    print(f"{os.cpu_count()} cores, data on {machine.file_system(o.data)}, 3 coordinators and 3 brokers; {busy:.0f} % busy before we began", flush=True)
    bench = Bench(o)
    try:
        if load := [row for row in ("produce", "latency", "commits") if row in o.rows]:
            bench.load_phase(load)
        if "idle" in o.rows:
            bench.idle_phase()
        if "partitions" in o.rows:
            bench.partitions_phase()
        if kills := [row for row in ("failover", "controller") if row in o.rows]:
            bench.failover_phase(kills)
        phases = {"transactions": bench.transactions_phase, "aborted": bench.aborted_phase, "interval": bench.interval_phase,
                  "join": bench.join_phase, "compare": bench.comparison_phase, "idle-consumer": bench.idle_consumer_phase,
                  "shares": bench.shares_phase,
                  "keyed": lambda: bench.keyed_phase(kafka_keyed.KeyedBench.keyed),
                  "sustained": lambda: bench.keyed_phase(kafka_keyed.KeyedBench.sustained)}
        tables = [phase() for row, phase in phases.items() if row in o.rows]
    finally:
        bench.cluster.stop()
    for lines in ([["what", "Synod"], *bench.lines], *tables):
        if len(lines) > 1:
            print("\n" + render(lines) + "\n")
    if busy > 10:
        print(f"note: the machine was {busy:.0f} % busy with something else before the run: do not quote these figures")
    if watch.percent("steal") > 2:
        print(f"note: {watch.percent('steal'):.1f} % of the machine was stolen by its host: figures are rougher than usual")
    print(f"{time.monotonic() - started:.0f} s; raw lines in {bench.raw.name}")
    lock.close()


if __name__ == "__main__":
    # Ends through `finally`: the servers go with us.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except BenchError as error:
        sys.exit(f"bench.sh: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
