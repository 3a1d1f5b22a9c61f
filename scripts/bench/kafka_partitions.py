"""The row `partitions` of `scripts/bench.sh kafka`: what idle partitions with three replicas cost on three brokers."""
import glob
import os
import time
import urllib.request
from dataclasses import dataclass

REPLICAS = 3


@dataclass
class Usage:
    """Sums over all brokers; the last three are of one coordinator."""
    resident: float
    descriptors: float
    disk: float
    cpu_per_second: float
    network_per_second: float
    znodes: float
    state_bytes: float
    coordinator_resident: float


def resident_bytes(pid: int) -> int:
    with open(f"/proc/{pid}/statm") as f:
        return int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def processor_seconds(pids: list[int]) -> float:
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as f:
            total += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13]))
    return total / os.sysconf("SC_CLK_TCK")


def loopback_bytes() -> int:
    """Of the whole network namespace, with headers."""
    with open("/proc/net/dev") as f:
        return next(int(line.split(":")[1].split()[0]) for line in f if line.strip().startswith("lo:"))


def allocated_bytes(directory: str) -> int:
    total = 0
    for parent, directories, files in os.walk(directory):
        for name in directories + files:
            try:
                total += os.lstat(os.path.join(parent, name)).st_blocks * 512
            except FileNotFoundError:  # a temporary file that has been renamed
                continue
    return total


def has_checkpoints(directory: str, topic: str, partitions: int) -> bool:
    """Brokers write the first checkpoints of new replicas slowly, and are not idle until they have finished."""
    return len(glob.glob(f"{glob.escape(directory)}/broker-*/data/{topic}-*/checkpoint")) == partitions * REPLICAS


def coordinator_metrics(directory: str) -> dict[str, str]:
    with open(os.path.join(directory, "server-1", "zoo.cfg")) as f:
        port = next(line.split("=")[1].strip() for line in f if line.startswith("admin.serverPort"))
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=5) as reply:
        return {name: value for name, _, value in (line.rpartition(" ") for line in reply.read().decode().splitlines())}


def measure(directory: str, brokers: list[int], coordinators: list[int], seconds: float) -> Usage:
    """Watches the idle cluster of scripts/cluster.sh in `directory` for `seconds`."""
    cpu, network = processor_seconds(brokers), loopback_bytes()
    time.sleep(seconds)
    cpu, network = processor_seconds(brokers) - cpu, loopback_bytes() - network
    metrics = coordinator_metrics(directory)
    return Usage(resident=sum(map(resident_bytes, brokers)),
                 descriptors=sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in brokers),
                 disk=sum(allocated_bytes(os.path.join(directory, f"broker-{i + 1}", "data")) for i in range(len(brokers))),
                 cpu_per_second=cpu / seconds, network_per_second=network / seconds,
                 znodes=float(metrics["znode_count"]), state_bytes=float(metrics["synod_state_bytes"]),
                 coordinator_resident=sum(map(resident_bytes, coordinators)) / len(coordinators))


def rows(empty: Usage, full: Usage, partitions: int) -> list[tuple[str, str]]:
    replicas = partitions * REPLICAS
    return [
        (f"{partitions:,} idle partitions, {REPLICAS} replicas, one message each: resident memory per replica",
         f"{(full.resident - empty.resident) / replicas:,.0f} B ({full.resident / REPLICAS / 1e6:,.0f} MB a broker)"),
        ("  disk per replica", f"{(full.disk - empty.disk) / replicas:,.0f} B"),
        ("  descriptors of a broker", f"{full.descriptors / REPLICAS:,.0f} (empty: {empty.descriptors / REPLICAS:,.0f})"),
        ("  processor time of a broker",
         f"{full.cpu_per_second / REPLICAS * 100:.2f} % of a core (empty: {empty.cpu_per_second / REPLICAS * 100:.2f} %)"),
        ("  network traffic of the whole cluster", f"{full.network_per_second:,.0f} B/s (empty: {empty.network_per_second:,.0f} B/s)"),
        ("  in the ensemble, per partition",
         f"{(full.znodes - empty.znodes) / partitions:.1f} znodes, {(full.state_bytes - empty.state_bytes) / partitions:,.0f} B of state"),
        ("  resident memory of a coordinator, per partition",
         f"{(full.coordinator_resident - empty.coordinator_resident) / partitions:,.0f} B"),
    ]
