"""The installed man pages and bash completion."""
import re
import tempfile

from tests.packaging.harness import COMMANDS, check, contains, equal, run


def render(prefix, command):
    page = prefix / f"share/man/man1/{command}.1"
    equal(run("groff", "-man", "-ww", "-z", "-Tutf8", page), "", f"warnings about {page.name}")
    return run("groff", "-man", "-Tascii", "-P-cbou", "-rLL=400n", page)


def man_pages_have_every_command_and_option_of_the_help(prefix):
    for command in COMMANDS:
        page = render(prefix, command)
        for option in re.findall(r"--[a-z-]+", run(prefix / "bin" / command, "--help")):
            contains(page, option)

    sections = dict(re.findall(r"^   (synod [A-Za-z -]+)\n(.*?)(?=^ {0,3}\S)", render(prefix, "synod"), re.M | re.S))
    pending, seen = [[]], 0
    while pending:
        words = pending.pop()
        text = run(prefix / "bin/synod", *words, "--help")
        pending += [[*words, name] for name in re.findall(r"^  (\S+)", text.partition("Subcommands:\n")[2].partition("\n\n")[0], re.M)]
        if words:
            seen += 1
            section = sections[" ".join(["synod", *words])]
            contains(section, text.splitlines()[0])
            for option in set(re.findall(r"^  (-\S+)", text, re.M)) - {"-h,--help"}:
                contains(section, option)
    check(seen > 40, f"only {seen} commands were found in the help")


def bash_completes_commands_and_options(prefix):
    def complete(line, **options):
        words = line.split(" ")
        script = """source "$1"; shift; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
                    read -ra spec < <(complete -p "$1"); "${spec[-2]}"; echo "${COMPREPLY[*]}" """
        completion = prefix / "share/bash-completion/completions" / words[0]
        return set(run("bash", "-c", script, "bash", completion, *words, **options).split())

    for line, expected in {
        "synod to": {"top", "topic"},
        "synod top --on": {"--once"},
        "synod session ": {"list", "show", "expire"},
        "synod --v": {"--version"},
        "synod migrate --ch": {"--check"},
        "synod topic ": {"create", "list", "describe", "delete", "alter", "quarantine", "adopt", "purge", "rebalance", "recover", "acl",
                         "delete-records", "elect", "undelete", "backup", "restore", "verify", "accept-gaps"},
        "synod --servers get --json topic cr": {"create"},
        "synod --servers = get to": {"top", "topic"},
        "synod topic create orders --rep": {"--replication-factor"},
        "synod topic create --ser": {"--servers"},
        "synod create --v": set(),
        "synod --servers ": set(),
        "synod lock /a -- ls --": set(),
        "synod-coordinator --ver": {"--verify", "--version"},
        "synod-broker file --o": {"--override"},
        "synod-cluster st": {"start", "status"},
        "synod-cluster up --b": {"--brokers", "--base-port", "--broker-set"},
        "synod-cluster down --": {"--data"},
    }.items():
        equal(complete(line), expected, line)
    with tempfile.TemporaryDirectory() as profiles:
        environment = {"SYNOD_PROFILE_DIR": profiles, "PATH": f"{prefix}/bin:/usr/bin:/bin"}
        run(prefix / "bin/synod", "profile", "create", "prod", "--servers", "localhost:1", env=environment)
        for line, expected in {"synod --profile ": {"prod"}, "synod profile use p": {"prod"}, "synod profile create ": set()}.items():
            equal(complete(line, env=environment), expected, line)
