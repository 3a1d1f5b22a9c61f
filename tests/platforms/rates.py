"""The tarball beside the package, in alternating runs. Both have the same code, but load it differently."""
import json
import shutil
import statistics
import tempfile
import time
from pathlib import Path

from tests.harness.report import check
from tests.platforms.clusters import cluster, unpack_tarball
from tests.platforms.roots import run

RUNS, RECORDS = 7, 500_000


def measure(programs, work):
    rates = {}
    with cluster(programs, work / "cluster") as synod:
        for operation in "set", "get":
            result = json.loads(synod("--json", "bench", "--op", operation, "--seconds", 3))
            rates[f"znode {operation}s a second"] = result["operations_per_second"]
        synod("topic", "create", "rates", "--partitions", 6)
        brokers = run(programs / "synod-cluster", "bootstrap", "--data", work / "cluster").strip()
        started = time.monotonic()
        run("kcat", "-P", "-b", brokers, "-t", "rates", "-l", work / "records")
        rates["records a second"] = RECORDS / (time.monotonic() - started)
    shutil.rmtree(work / "cluster")
    return rates


def the_rates_are_within_their_noise(tarball, package):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        work = Path(directory)
        (work / "records").write_text(f"{'x' * 500}\n" * RECORDS)
        run("dpkg-deb", "--extract", package, work / "package")
        programs = {"tarball": unpack_tarball(tarball, work / "tarball"), "package": work / "package/usr/bin"}
        results = {kind: [] for kind in programs}
        for number in range(RUNS):
            for kind in sorted(programs, reverse=number % 2 == 1):
                results[kind].append(measure(programs[kind], work))
    slower = []
    for name in results["tarball"][0]:
        rates = {kind: [row[name] for row in rows] for kind, rows in results.items()}
        print(f"{name}: " + "; ".join(f"{kind} {statistics.median(values):,.0f} ({min(values):,.0f} to {max(values):,.0f})"
                                      for kind, values in rates.items()))
        if statistics.median(rates["tarball"]) < min(rates["package"]):
            slower.append(name)
    check(not slower, f"the tarball's median is below every run of the package: {slower}")
