"""The row `shares` of `scripts/bench.sh kafka`: Java workers of a share group, beside another group's offset commits."""
import json
import statistics
import subprocess

import ensembles
import warming
from machine import BenchError

PARTITIONS = (1, 100)
TITLES = {"rate": "accepted records/s", "ack_p50": "acknowledgement, p50, ms", "ack_p99": "acknowledgement, p99, ms",
          "commit_alone": "another group's commit alone, p50, ms", "commit_beside": "  beside the workers, p50, ms"}


def client(class_path: str) -> subprocess.Popen[str]:
    """One JVM serves all systems. It exits when its input is closed."""
    return subprocess.Popen(["java", "-Xms1g", "-Xmx1g", "-cp", class_path, "synod.bench.ShareLoad"], text=True,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=ensembles.die_with_parent)


def measure(java: subprocess.Popen[str], brokers: str, warm_up: float, seconds: float, rounds: int) -> dict[str, float]:
    def run(partitions: int, duration: float) -> dict[str, float]:
        assert java.stdout
        print(brokers, partitions, duration, file=java.stdin, flush=True)
        if not (line := java.stdout.readline()):
            raise BenchError("the Java workers failed; see their message above")
        print(f"  {partitions} partitions: {line.strip()}", flush=True)
        return dict(json.loads(line))

    def warm(partitions: int) -> None:
        warming.until_steady(lambda duration: run(partitions, duration)["rate"], warm_up / len(PARTITIONS))

    results = {}
    for partitions in PARTITIONS:
        warm(partitions)
        runs = [run(partitions, seconds) for _ in range(rounds)]
        for key, title in TITLES.items():
            results[f"{title}, {partitions} partitions"] = statistics.median(each[key] for each in runs)
    return results
