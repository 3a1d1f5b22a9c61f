"""Goals of the ZooKeeper door, and the table that says which are met."""
from machine import median


class Row:
    """One line of the table. `goal` is a factor on ZooKeeper's figure of the same run, or, if `absolute`, a figure of its own; None: shown
    for what it tells."""

    def __init__(self, key, title, unit, goal, *, higher=False, absolute=False, shown="-"):
        self.key, self.title, self.unit, self.goal = key, title, unit, goal
        self.higher, self.absolute = higher, absolute
        self.shown = shown  # the goal in words

    def met(self, theirs, ours):
        limit = self.goal if self.absolute else self.goal * theirs
        return ours >= limit if self.higher else ours <= limit

    def near(self, floor, ours):
        return ours >= (1 - FLOOR_MARGIN) * floor if self.higher else ours <= (1 + FLOOR_MARGIN) * floor


# A result this close to its floor counts as met.
FLOOR_MARGIN = 0.15

ROWS = [
    Row("latency", "one client, one write at a time, p50", "ms", 1 / 2, shown="1/2"),
    Row("sessions", "200 sessions, one write in flight each", "/s", 4.5, higher=True, shown="4.5 x"),
    Row("sessions_cpu", "  server CPU", "us/op", None),
    Row("mixed", "200 sessions, 90 % reads", "/s", 4, higher=True, shown="4 x"),
    Row("mixed_cpu", "  server CPU", "us/op", None),
    Row("large", "setData of 10 KB, 12 x 16", "/s", 4, higher=True, shown="4 x"),
    Row("large_cpu", "  server CPU", "us/op", None),
    Row("write", "setData, 12 x 64", "/s", 12, higher=True, shown="12 x"),
    Row("write_cpu", "  server CPU", "us/op", 1 / 4, shown="1/4"),
    Row("read", "getData, 12 x 64", "/s", 4, higher=True, shown="4 x"),
    Row("read_cpu", "  server CPU", "us/op", 1 / 5, shown="1/5"),
    Row("create", "create, 12 x 64", "/s", 8, higher=True, shown="8 x"),
    Row("ephemeral", "create ephemeral sequential, 12 x 64", "/s", 4, higher=True, shown="4 x"),
    Row("watch", "3,000 watchers, write to last event", "ms", 1 / 3.5, shown="1/3.5"),
    Row("connect", "2,000 sessions connecting at once", "/s", 3, higher=True, shown="3 x"),
    Row("connect_bounded", "  the same, 100 at a time", "/s", None),
    Row("memory", "memory per znode of {znodes:,}", "B", 1 / 3, shown="1/3"),
    Row("fill_cpu", "server CPU per create, filling {znodes:,}", "us", None),
    Row("fill_written", "bytes written per znode and server", "B", 500, absolute=True, shown="500 B"),
    Row("restart", "restart with {znodes:,} znodes", "ms", 1 / 3, shown="1/3"),
    Row("wiped", "start of a wiped server, {znodes:,}", "ms", None),
    Row("kill", "write gap, leader killed, empty tree", "ms", 130, absolute=True, shown="130 ms"),
    Row("kill_full", "write gap, leader killed, {znodes:,}", "ms", 130, absolute=True, shown="130 ms"),
    Row("pause", "write gap, leader paused", "ms", 1 / 10, shown="1/10"),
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
    """`results`: key -> name of the system -> figures of the rounds or trials. Returns the lines, and how many goals are missed."""
    header = ["what", "ZooKeeper", "Synod", "floor", "ratio", "goal", "met"]
    lines, missed = [header], 0
    for row in ROWS:
        theirs, ours, floor = (results.get(row.key, {}).get(name, []) for name in ("ZooKeeper", "Synod", "floor"))
        if not theirs and not ours:
            continue
        ratio = met = "-"
        if theirs and ours:
            ratio = f"{median(ours) / median(theirs):.3g}"
        if row.goal and ours and (theirs or row.absolute):
            fine = row.met(median(theirs) if theirs else 0, median(ours))
            met = "yes" if fine else "at the floor" if floor and row.near(median(floor), median(ours)) else "NO"
            missed += met == "NO"
        lines.append([row.title.format(znodes=znodes), cell(theirs, row.unit), cell(ours, row.unit), cell(floor, row.unit), ratio, row.shown, met])
    widths = [max(len(line[i]) for line in lines) for i in range(len(header))]
    text = ["| " + " | ".join(field.ljust(width) for field, width in zip(line, widths)) + " |" for line in lines]
    text.insert(1, "| " + " | ".join("-" * width for width in widths) + " |")
    return text, missed
