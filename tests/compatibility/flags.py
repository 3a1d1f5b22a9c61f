"""Lists the commands, options and environment variables of the programs and scripts, from their help."""
import functools
import itertools
import re

from tests.compatibility.harness import program, run

OPTION = r"(?<![\w-])(?:--[a-z][a-z0-9-]*|-[A-Za-z](?![\w-]))"
VARIABLE = r"\bSYNOD_[A-Z_]+"
# They pass their arguments on, and answer --help with more than the script itself.
SCRIPT_COMMANDS = {"bench.sh": ("zookeeper", "kafka")}


def parse_help(text):
    """(options, subcommands) of a help page in CLI11's layout. Names in descriptions do not count."""
    options, commands, section = set(), [], ""
    for line in text.splitlines():
        if line[:1].strip():
            section = line
        elif names := re.match(r" {2,6}(-[^ ,]+(?:, ?-[^ ,]+)*)", line):
            options.update(re.findall(OPTION, names[1]))
        elif section.lower() == "subcommands:" and (name := re.match(r"  ([a-z][\w-]*)", line)):
            commands.append(name[1])
    return options, commands


def observe_cli(executable, words=()):
    text = run(executable, *words, "--help")
    options, commands = parse_help(text)
    name = " ".join(("synod", *words))
    found = {name, *(f"{name} {option}" for option in options), *(f"synod ${variable}" for variable in re.findall(VARIABLE, text))}
    return found.union(*(observe_cli(executable, (*words, command)) for command in commands))


@functools.cache
def observe_programs():
    found = observe_cli(program("synod"))
    for name in ("synod-coordinator", "synod-broker"):
        found |= {f"{name} {option}" for option in re.findall(OPTION, run(program(name), "-h"))}
    return found


def _usage(script):
    """The comment at the top, and what --help prints. A script that does not know --help is not run: it would start its work."""
    lines = script.read_text().splitlines()[1:]
    usage = "\n".join(itertools.takewhile(lambda line: line.startswith("#"), lines))
    if any(re.search(r"--help\)|== --help", line) for line in lines):
        usage += "\n" + run(script, "--help")
    return usage


def _observe_script(script, words):
    usage, name = _usage(script), f"scripts/{script.name}"
    found = {name, *(f"{name} {word}" for word in words(usage)), *(f"{name} ${word}" for word in re.findall(VARIABLE, usage))}
    for command in SCRIPT_COMMANDS.get(script.name, ()):
        found |= {f"{name} {command} {option}" for option in re.findall(OPTION, run(script, command, "--help"))}
    return found


def record_scripts(root):
    """Options anywhere in the usage, and the words that directly follow the script's name in a synopsis."""
    def words(usage):
        commands = re.findall(r"^# +scripts/\w+\.sh \[?([a-z|]+)\b", usage, re.M)
        return re.findall(OPTION, usage) + [word for alternatives in commands for word in alternatives.split("|")]
    return set().union(*(_observe_script(script, words) for script in (root / "scripts").glob("*.sh")))


def observe_scripts(root, stored):
    """Any word of the usage counts, so that it can be laid out differently."""
    scripts = {root / entry.split()[0] for entry in stored if entry.startswith("scripts/")}
    return set().union(*(_observe_script(script, lambda usage: re.findall(r"[\w-]+", usage)) for script in scripts if script.exists()))
