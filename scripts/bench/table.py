"""The table of `scripts/bench.sh zookeeper`."""
from collections import namedtuple

from machine import median

Row = namedtuple("Row", "key title unit")

ROWS = [
    Row("latency", "one client, one write at a time, p50", "ms"),
    Row("sessions", "200 sessions, one write in flight each", "/s"),
    Row("sessions_cpu", "  server CPU", "us/op"),
    Row("mixed", "200 sessions, 90 % reads", "/s"),
    Row("mixed_cpu", "  server CPU", "us/op"),
    Row("large", "setData of 10 KB, 12 x 16", "/s"),
    Row("large_cpu", "  server CPU", "us/op"),
    Row("write", "setData, 12 x 64", "/s"),
    Row("write_cpu", "  server CPU", "us/op"),
    Row("read", "getData, 12 x 64", "/s"),
    Row("read_cpu", "  server CPU", "us/op"),
    Row("create", "create, 12 x 64", "/s"),
    Row("ephemeral", "create ephemeral sequential, 12 x 64", "/s"),
    Row("watch", "3,000 watchers, write to last event", "ms"),
    Row("connect", "2,000 sessions connecting at once", "/s"),
    Row("connect_bounded", "  the same, 100 at a time", "/s"),
    Row("memory", "memory per znode of {znodes:,}", "B"),
    Row("fill_cpu", "server CPU per create, filling {znodes:,}", "us"),
    Row("fill_written", "bytes written per znode and server", "B"),
    Row("restart", "restart with {znodes:,} znodes", "ms"),
    Row("wiped", "start of a wiped server, {znodes:,}", "ms"),
    Row("kill", "write gap, leader killed, empty tree", "ms"),
    Row("kill_full", "write gap, leader killed, {znodes:,}", "ms"),
    Row("pause", "write gap, leader paused", "ms"),
]


def number(value):
    if value >= 1000:
        return f"{value:,.0f}"
    return f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def cell(values, unit):
    """The median, and from where to where if there are several."""
    if not values:
        return "-"
    text = f"{number(median(values))} {unit}" if not unit.startswith("/") else f"{number(median(values))}{unit}"
    if len(values) > 1:
        text += f" ({number(min(values))}..{number(max(values))})"
    return text


def render(results, znodes):
    """`results`: key -> name of the system -> values of the rounds or trials. Returns the lines."""
    header = ["what", "ZooKeeper", "Synod", "floor", "ratio"]
    lines = [header]
    for row in ROWS:
        theirs, ours, floor = (results.get(row.key, {}).get(name, []) for name in ("ZooKeeper", "Synod", "floor"))
        if not theirs and not ours:
            continue
        ratio = f"{median(ours) / median(theirs):.3g}" if theirs and ours else "-"
        lines.append([row.title.format(znodes=znodes), cell(theirs, row.unit), cell(ours, row.unit), cell(floor, row.unit), ratio])
    widths = [max(len(line[i]) for line in lines) for i in range(len(header))]
    text = ["| " + " | ".join(field.ljust(width) for field, width in zip(line, widths)) + " |" for line in lines]
    text.insert(1, "| " + " | ".join("-" * width for width in widths) + " |")
    return text
