"""Fails when something that a release offered to programs is gone: a flag, key, route, metric, field, or a part of a client's API.

    interfaces_test.py GENERATED_PROTO_DIRECTORY

Each release has these lists in releases/COMMIT. An entry that no longer holds is a failure, and additions pass.

    flags.txt           commands, options and environment variables of the three programs and the scripts, from --help of every command
                        and the comment at the top of each script. A renamed option must stay in the help.
    keys.txt            configuration keys that have an effect, each with a valid value: the server accepts it without a warning.
    topic_settings.txt  topic settings, from DescribeConfigs.
    routes.txt          HTTP routes, admin commands with their top-level JSON fields, and four-letter commands, of a running cluster.
    api.txt             the operations of /api/v1: parameters, status, and the fields and types of responses, of a running cluster.
    metrics.txt         names, types and labels, and the names in mntr and /commands/monitor, after a small load.
    proto.txt           files, messages, fields with number and type, enum values and RPCs, from the descriptors of protoc.
    client.txt          include paths and public declarations of the client and the recipes (client_api.PUBLIC_HEADERS). clang compiles a
                        static_assert for each, so aliases, overloads, new fields and defaulted parameters pass.
    python_program.py   a program for what the release added to the Python client. It runs with the current client.

The lists show that a name exists, not that it behaves as before; the other suites cover behaviour. They do not include default values,
positional arguments, the values that an option accepts, or keys without effect. The suite also checks that each list notices a removal.
"""
import functools
import logging
import re
import shutil
import sys
from pathlib import Path

from tests.compatibility import client_api, config_keys, console_api, flags, proto_api, python_api, stored_lists, web_api
from tests.compatibility.harness import HERE, ROOT, Report, Scratch, check, equal, program, raises, releases, run


def require(release, kind, observed):
    stored_lists.require_none_missing(release, kind, set(stored_lists.read(release, kind)) - observed)


def check_flags(release):
    require(release, "flags", flags.observe_programs() | flags.observe_scripts(ROOT, stored_lists.read(release, "flags")))


def check_server_flags(directory):
    """The servers' help is not generated from their parsers, so the flags are also used. Other tests use --verify and --override."""
    with config_keys.coordinator(directory / "standalone.log", "--standalone", "--data", directory / "standalone", "--client-port", 12720,
                                 "--grpc-port", 12721, "--admin-port", 12722) as announcement:
        equal(set(re.findall(r"127\.0\.0\.1:(\d+)", announcement)), {"12720", "12721", "12722"}, "announced ports")
    for name in ("synod-coordinator", "synod-broker"):
        for flag in ("--version", "--help"):
            check(name in run(program(name), flag), f"{name} {flag} does not name the program")


def check_keys(release, directory):
    stored_lists.require_none_missing(release, "keys", config_keys.missing(stored_lists.read(release, "keys"), directory))


@functools.cache
def failing_declarations(generated):
    entries = client_api.merged(stored_lists.read(release, "client") for release in reversed(releases()))
    return client_api.missing(entries, [ROOT, generated])


def check_client(release, generated):
    failing = failing_declarations(generated)
    stored_lists.require_none_missing(release, "client", [f"{entry}\n    {failing[entry]}" for entry in stored_lists.read(release, "client")
                                                          if entry in failing])


# ---- Each check fails when something is removed, and passes when something is added. ----

def edit(path, *replacements):
    text = path.read_text()
    for old, new in replacements:
        check(old in text, f"{path} does not contain {old!r}; adapt the test")
        text = text.replace(old, new, 1)
    path.write_text(text)


def notices(directory, real, kind, entries, observe):
    """A release that had `entries` besides the real ones fails, and the error names exactly those."""
    release = directory / "invented"
    release.mkdir(exist_ok=True)
    stored = stored_lists.read(real, kind) + entries
    stored_lists.write(release, kind, stored)
    equal(str(raises(AssertionError, require, release, kind, observe(stored))).splitlines()[1:], sorted(entries), "missing entries")


def notices_flags(directory):
    cli, script = directory / "cli", directory / "scripts" / "tool.sh"
    script.parent.mkdir()
    cli.write_text('#!/bin/sh\nif [ $1 = get ]; then cat <<E\nOptions:\n  -w,--watch  Like --gone\n  --gone TEXT  Old\nE\n'
                   'else cat <<E\nSubcommands:\n  get  Read\nE\nfi\n')
    cli.chmod(0o755)
    script.write_text("#!/bin/sh\n#   scripts/tool.sh up|down [--data DIR] [--gone]\n")
    before = flags.observe_cli(cli) | flags.record_scripts(directory)
    edit(cli, ("--gone TEXT", "--new TEXT"), ("-w,", ""))
    edit(script, ("|down", ""), ("--gone", "--new"))
    equal(before - flags.observe_cli(cli) - flags.observe_scripts(directory, before),
          {"synod get -w", "synod get --gone", "scripts/tool.sh down", "scripts/tool.sh --gone"})


def notices_keys(directory):
    """One key of each server is unknown, the other is known and has no effect."""
    gone = ["synod-coordinator 1 removedKey=1", "synod-coordinator 1 maxResponseCacheSize=7", "synod-broker 1 removed.key=1",
            "synod-broker 1 background.threads=7"]
    stored = [entry for entry in stored_lists.read(releases()[0], "keys") if entry.split()[1] == "1"]
    equal(config_keys.missing(stored + gone, directory), set(gone))


def notices_proto(directory):
    copy = Path(shutil.copytree(ROOT / "proto", directory / "proto"))
    before = proto_api.observe(copy)
    edit(copy / "synod/v1/ensemble.proto", ("rpc Digest(", "rpc Checksum("), ("uint32 target = 1;", "uint64 target = 1; bool added = 99;"),
         ("uint64 elapsed_us = 3;", "uint64 elapsed_us = 98;"), ("string grpc_address = 25;", ""))
    edit(copy / "synod/v1/coordination.proto", ("REPLY_LOST = 19;", ""))
    equal(before - proto_api.observe(copy), {
        "rpc synod.v1.Ensemble.Digest(synod.v1.DigestRequest) returns (synod.v1.DigestReply)",
        "field synod.v1.TransferRequest uint32 target = 1", "field synod.v1.SnapshotReply uint64 elapsed_us = 3",
        "field synod.v1.StatusReply string grpc_address = 25", "enum synod.v1.ErrorCode REPLY_LOST = 19"})


def notices_client(directory):
    header = Path(shutil.copy(HERE / "sample_header.txt", directory / "sample.h"))
    entries = client_api.record(["sample.h"], [directory])
    edit(header, ("struct Options {", "namespace moved { struct Options {"),
         ("bool second; };", "bool second; int added = 0; }; }\nusing Options = moved::Options;"),
         ("int Open(Options options)", "int Open(const Options& options, int added = 0)"))
    equal(client_api.missing(entries, [directory]), {}, "entries broken by compatible changes")
    edit(header, ("void Removed();", ""), ("Narrowed(long", "Narrowed(int"), ("long Result()", "int Result()"),
         ("int value = 0", "int value"), ("Constant() const", "Constant()"), ("long retyped;", "int retyped;"), (", kRemoved", ""),
         ("bool first; bool second;", "bool second; bool first;"))
    # As if a later release had recorded only the header.
    failing = client_api.missing(client_api.merged([entries[:1], entries]), [directory])
    changed = ("Removed()", "Narrowed", "Result", "Defaulted", "Constant", "retyped", "kRemoved", "offsetof(Options, first) <")
    equal(sorted(word for entry in failing for word in changed if word in entry), sorted(changed))
    header.unlink()
    equal(list(client_api.missing(entries, [directory])), ['#include "sample.h"'], "entries broken by a moved header")


def check_api(report, directory, cluster):
    chosen = releases(console_api.SINCE)
    observed = console_api.observe(cluster, {entry for release in chosen for entry in stored_lists.read(release, "api")})
    for release in chosen:
        report.run(f"{release.name}: api", require, release, "api", observed)
    report.run("every operation can be recorded", console_api.check_complete, cluster, observed)
    gone = ["GET /gone 200", "GET /znode parameter gone", "GET /znode 200 stat.gone", "GET /znode 200 stat.version string"]
    report.run("removed api entries are noticed", notices, directory, chosen[-1], "api", gone, lambda _: observed)


def check_running(report, directory):
    with web_api.loaded_cluster(directory / "cluster") as cluster:
        observers = {
            "routes": (lambda stored: web_api.observe_routes(cluster, stored),
                       ["coordinator GET /gone", "broker GET /gone", "coordinator GET /commands/gone", "coordinator word gone",
                        "coordinator word gtmk", "broker GET /status field gone"]),
            "metrics": (lambda _: web_api.observe_metrics(cluster),
                        ["coordinator synod_gone", "mntr zk_gone", "broker synod_broker_ready counter",
                         "broker synod_group_lag label gone"]),
            "topic_settings": (lambda _: web_api.observe_topic_settings(cluster), ["gone.ms"]),
        }
        for kind, (observe, gone) in observers.items():
            for release in releases():
                report.run(f"{release.name}: {kind}", require, release, kind, observe(stored_lists.read(release, kind)))
            report.run(f"removed {kind} are noticed", notices, directory, releases()[-1], kind, gone, observe)
        check_api(report, directory, cluster)
        for release in releases(python_api.SINCE):
            report.run(f"{release.name}: the Python program runs", python_api.check_program, release, ROOT, cluster)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    logging.getLogger("kazoo").setLevel(logging.ERROR)  # its sessions are expired on purpose
    report, scratch = Report(), Scratch("interfaces")
    directory = Path(scratch.path)
    for release in releases():
        report.run(f"{release.name}: flags", check_flags, release)
        report.run(f"{release.name}: keys", check_keys, release, directory)
        report.run(f"{release.name}: proto", require, release, "proto", proto_api.observe(ROOT / "proto"))
        report.run(f"{release.name}: client", check_client, release, sys.argv[1])
    report.run("the servers accept their flags", check_server_flags, directory)
    check_running(report, directory)
    for test in (notices_flags, notices_keys, notices_proto, notices_client):
        report.run(f"removed {test.__name__.removeprefix('notices_')} entries are noticed", test, directory)
    scratch.end(report.failed)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
