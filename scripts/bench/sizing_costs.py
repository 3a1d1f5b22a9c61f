"""What a znode, a request, a watch, a session and an observer cost. The results give the rules of docs/sizing.md."""
import signal
import time
from contextlib import closing
from statistics import mean

from machine import BenchError
from sizing_servers import Place, Servers, SteadySessions, Usage, Writer, print_header, print_row, proc_field, wait_until

MEMORY_RETURN_SECONDS = 6  # until a server has returned freed memory to the system
SESSION_TIMEOUT_SECONDS = 10
KEPT_LOG_BYTES = 1 << 30  # a leader keeps this much log for a connected follower, besides the size of the tree
LARGE_VALUE_BYTES = 10_000


def leader_and_follower(values: list[float], leader: int, voters: int, factor: float, unit: str) -> str:
    follower = mean(value for i, value in enumerate(values[:voters]) if i != leader)
    return f"{values[leader] * factor:,.1f} and {follower * factor:,.1f} {unit}"


def restart(servers: Servers, i: int) -> None:
    servers.kill(i)
    servers.start(i)
    leader = servers.leader()
    wait_until(lambda: servers.metric(i, "znode_count") == servers.metric(leader, "znode_count"), "the restarted server has the tree")


def znodes(place: Place, scale: float) -> None:
    print_header("Znodes", "Value", "Memory", "Peak memory", "`synod_state_bytes`", "Snapshot", "Written to disk",
                 "CPU, leader and follower")
    for full_count, size in ((1_000_000, 100), (300_000, 1_000), (50_000, 10_000)):
        count = int(full_count * scale)
        with Servers(place) as servers:
            leader, before = servers.leader(), servers.usage()
            empty = max(map(servers.resident_bytes, servers.all))
            servers.load("fill", "--znodes", count, "--data", size, "--outstanding", 64 if size < 10_000 else 16)
            time.sleep(MEMORY_RETURN_SECONDS)
            used = servers.usage() - before
            memory = [max(servers.resident_bytes(i, field) for i in servers.all) - empty for field in ("VmRSS", "VmHWM")]
            snapshot = servers.metric(leader, "synod_snapshot_bytes")
            totals = [*memory, servers.metric(leader, "synod_state_bytes"), snapshot, max(used.written_bytes)]
            print_row(f"{count:,}", f"{size:,} B", *(f"{total / count:,.0f} B" for total in totals),
                      leader_and_follower(used.cpu_seconds, leader, 3, 1e6 / count, "µs"))


def outrun_followers(servers: Servers, leader: int) -> None:
    """Writes until the leader has deleted the log that a paused follower needs."""
    def write() -> float:
        shape = "--sessions", 4, "--outstanding", 16, "--data", LARGE_VALUE_BYTES, "--znodes", 10, "--warm-up", 0, "--seconds", 0.3
        return float(servers.load("write", *shape, at=[leader])["operations"]) * LARGE_VALUE_BYTES

    remaining = servers.metric(leader, "synod_state_bytes") + KEPT_LOG_BYTES
    while remaining > 0:
        remaining -= write()
    snapshots = servers.log(leader).count("wrote a snapshot")
    while servers.log(leader).count("wrote a snapshot") < snapshots + 3:
        write()


def snapshot_peak(place: Place, scale: float) -> None:
    """A follower with a full tree is paused until it needs a snapshot."""
    print_header("Znodes", "Follower's memory", "Peak while it receives a snapshot", "Ratio", "Time to catch up")
    count = int(2_000_000 * scale)
    with Servers(place, keys=["logRetainMb=1", "preAllocSize=4096", "snapSizeLimitInKb=16384"]) as servers:
        servers.load("fill", "--znodes", count, "--data", 100)
        time.sleep(MEMORY_RETURN_SECONDS)
        leader = servers.leader()
        follower = next(i for i in servers.all if i != leader)
        steady, installs = servers.resident_bytes(follower), servers.log(follower).count("installed the snapshot")
        servers.signal(follower, signal.SIGSTOP)
        outrun_followers(servers, leader)
        servers.reset_peak_memory(follower)
        started = time.monotonic()
        servers.signal(follower, signal.SIGCONT)
        wait_until(lambda: servers.log(follower).count("installed the snapshot") > installs, "the follower installs a snapshot", 300)
        servers.leader()
        seconds, peak = time.monotonic() - started, servers.resident_bytes(follower, "VmHWM")
        print_row(f"{count:,}", f"{steady / 2**20:,.0f} MiB", f"{peak / 2**20:,.0f} MiB", f"{peak / steady:.2f}", f"{seconds:.1f} s")


def at_rate(servers: Servers, sessions: SteadySessions, operation: str, rate: int, seconds: float) -> tuple[Usage, float]:
    """What the servers use at a fixed request rate, and the number of replies."""
    before = servers.usage()
    sessions.command(f"{operation} {rate} 1000")
    time.sleep(seconds)
    replies = sessions.command(f"{operation} 0 1000")["replies"]
    return servers.usage() - before, replies


def requests(place: Place, scale: float) -> None:
    seconds = max(0.5, 2 * scale)
    with Servers(place) as servers:
        leader = servers.leader()

        def show(title: str, used: Usage, count: float) -> None:
            print_row(title, f"{count / seconds:,.0f}/s", leader_and_follower(used.cpu_seconds, leader, 3, 1e6 / count, "µs"),
                      *(f"{total / count:,.0f} B" for total in (max(used.written_bytes), used.peer_bytes, used.client_bytes)))

        idle = servers.usage_during(seconds)
        print(f"\nAn empty, idle server: {servers.resident_bytes(leader) / 1e6:.0f} MB; leader and follower use "
              f"{leader_and_follower(idle.cpu_seconds, leader, 3, 100 / idle.seconds, '%')} of a core; "
              f"{idle.peer_bytes / idle.seconds:,.0f} B/s between servers")
        print_header("Load", "Rate", "CPU, leader and follower", "Written to disk", "Between servers", "With clients")
        servers.load("fill", "--znodes", 1_000)
        with SteadySessions(servers, 201) as sessions:
            for operation, rate in (("write", 200), ("write", 2_000), ("read", 10_000)):
                show(f"{operation} 100 B, fixed rate", *at_rate(servers, sessions, operation, rate, seconds))
        for operation, size, count, in_flight in (("write", 100, 200, 1), ("write", 100, 12, 64), ("write", 10_000, 12, 16),
                                                  ("read", 100, 200, 1), ("read", 100, 12, 64), ("read", 10_000, 12, 16)):
            shape = [operation, "--sessions", count, "--outstanding", in_flight, "--data", size, "--warm-up", 0, "--znodes", 100]
            servers.load(*shape, "--seconds", 0.2)  # creates the znodes
            before = servers.usage()
            operations = servers.load(*shape, "--seconds", seconds)["operations"]
            show(f"{operation} {size:,} B, {count} x {in_flight}", servers.usage() - before, operations)


def watches(place: Place, scale: float) -> None:
    count = int(500_000 * scale)
    print_header("Watches", "Memory", "CPU to set one")
    with Servers(place) as servers:
        servers.load("fill", "--znodes", count)
        followers = [i for i in servers.all if i != servers.leader()]
        for server, title, paths in zip(followers, ("one on each znode", "500 on each znode"), (count, count // 500), strict=True):
            restart(servers, server)  # or the watches would reuse memory that the fill has freed
            with SteadySessions(servers, 500, at=[server]) as sessions:
                memory, before = servers.resident_bytes(server), servers.usage()
                sessions.command(f"watch {count // 500} {paths}")
                used, memory = servers.usage() - before, servers.resident_bytes(server) - memory
                if (found := servers.metric(server, "watch_count")) != count:
                    raise BenchError(f"the server has {found:.0f} watches instead of {count}")
                print_row(f"{count:,}, {title}", f"{memory / count:,.0f} B", f"{used.cpu_seconds[server] * 1e6 / count:.1f} µs")


def observers(place: Place, scale: float) -> None:
    seconds = max(0.5, 3 * scale)
    print_header("Observers", "CPU per write, leader and follower", "CPU per write, observer", "Between servers, per write",
                 "CPU per read, observer", "Leader meanwhile")
    for count in (0, 2, 6):
        with Servers(place, observers=count) as servers:
            leader = servers.leader()
            servers.load("fill", "--znodes", 1_000)
            with SteadySessions(servers, 200, at=[leader]) as sessions:
                used, writes = at_rate(servers, sessions, "write", 500, seconds)
            cells = [leader_and_follower(used.cpu_seconds, leader, 3, 1e6 / writes, "µs"), "", f"{used.peer_bytes / writes:,.0f} B", "", ""]
            if count:
                cells[1] = f"{mean(used.cpu_seconds[3:]) * 1e6 / writes:.1f} µs"
                before = servers.usage()
                reads = servers.load("read", "--sessions", 200, "--outstanding", 1, "--warm-up", 0, "--seconds", seconds, "--znodes", 100,
                                     at=servers.all[3:])["operations"]
                used = servers.usage() - before
                cells[3] = f"{sum(used.cpu_seconds[3:]) * 1e6 / reads:.1f} µs at {reads / seconds:,.0f}/s"
                cells[4] = f"{100 * used.cpu_seconds[leader] / used.seconds:.1f} % of a core"
            print_row(count, *cells)


def sessions(place: Place, scale: float) -> None:
    """Five servers, because the survivors must take all sessions within `maxCnxns`."""
    count, timeout = int(50_000 * scale), SESSION_TIMEOUT_SECONDS
    with Servers(place, voters=5) as servers:
        leader, idle = servers.leader(), servers.usage_during(1)
        memory, slab = sum(map(servers.resident_bytes, servers.all)), proc_field("/proc/meminfo", "Slab")
        started = time.monotonic()
        with SteadySessions(servers, count, timeout * 1000) as clients:
            opening = time.monotonic() - started
            used = servers.usage_during(timeout * 2 / 3)
            memory = sum(map(servers.resident_bytes, servers.all)) - memory
            slab = 1024 * (proc_field("/proc/meminfo", "Slab") - slab)
            cores = [cpu / used.seconds - base / idle.seconds for cpu, base in zip(used.cpu_seconds, idle.cpu_seconds, strict=True)]
            pings = count * 3 / timeout
            print_header("Idle sessions", "Opened", "Memory, sum of all servers", "`synod_state_bytes`", "Kernel, per socket",
                         "CPU, leader and follower", "CPU per ping", "Between servers, per ping")
            print_row(f"{count:,}", f"{count / opening:,.0f}/s", f"{memory / count:,.0f} B",
                      f"{servers.metric(leader, 'synod_state_bytes') / count:,.0f} B", f"{slab / count / 2:,.0f} B",
                      leader_and_follower(cores, leader, 5, 100, "% of a core"), f"{sum(cores) * 1e6 / pings:.1f} µs",
                      f"{(used.peer_bytes / used.seconds - idle.peer_bytes / idle.seconds) / pings:.1f} B")
            session_faults(servers, clients, count)


def session_faults(servers: Servers, clients: SteadySessions, count: int) -> None:
    print_header("Event", "Disconnections", "Longest time to reconnect", "Sessions expired", "Elections", "Longest write")
    expired = 0.0
    for event, seconds in (("none", 2), ("kill -9 of the leader", 12), ("a follower hangs", 12), ("all clients die", 9)):
        leader = servers.leader()
        # Not the server that was restarted, which has no sessions.
        witness, *_, busiest = sorted((i for i in servers.all if i != leader), key=lambda i: servers.metric(i, "num_alive_connections"))
        term, started = servers.metric(witness, "synod_term"), time.monotonic()
        with closing(Writer(servers.ports[witness])) as writer:
            if event == "kill -9 of the leader":
                servers.signal(leader, signal.SIGKILL)
            elif event == "a follower hangs":
                servers.signal(busiest, signal.SIGSTOP)
            elif event == "all clients die":
                clients.abandon()
            longest = writer.longest_write(seconds)
            while event == "all clients die" and servers.metric(witness, "global_sessions") > 1:  # the writer's
                if time.monotonic() > started + 60:
                    raise BenchError("sessions have not expired 60 s after their clients died")
                longest = max(longest, writer.longest_write(0.2))
        if event == "all clients die":
            cells = ["", "", f"all after {time.monotonic() - started:.1f} s"]
        else:
            report = clients.command("report")
            if (missing := count - report["connected"] - report["expired"]) > 0:
                raise BenchError(f"{event}: {missing:.0f} sessions have not reconnected")
            cells = [f"{report['disconnections']:,.0f}", f"{report['longest_disconnection_ms']:,.0f} ms",
                     f"{report['expired'] - expired:,.0f}"]
            expired = report["expired"]
        print_row(event, *cells, f"{servers.metric(witness, 'synod_term') - term:.0f}", f"{longest * 1000:,.0f} ms")
        if event == "kill -9 of the leader":
            restart(servers, leader)
        elif event == "a follower hangs":
            restart(servers, busiest)
