"""Reads a program's commands and options from its --help, which the program prints from its own definitions."""
import os
import re
import subprocess
from dataclasses import dataclass, field


@dataclass
class Entry:
    """A row of a help text: an option, an argument or a form of the command line."""

    term: str
    description: str


@dataclass
class Command:
    words: list[str]  # ["synod", "acl", "set"]
    summary: str
    forms: list[Entry] = field(default_factory=list)
    tables: dict[str, list[Entry]] = field(default_factory=dict)  # by heading
    options: dict[str, bool] = field(default_factory=dict)  # whether each takes a value
    subcommands: list["Command"] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)  # lines of free text


class HelpError(Exception):
    pass


def help_lines(program: str, words: list[str]) -> list[str]:
    return subprocess.run([program, *words, "--help"], check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


# CLI11 starts descriptions in this column, on the next line if the term reaches it.
DESCRIPTION_COLUMN = 30


def read_cli11_table(lines: list[str]) -> list[Entry]:
    indent = " " * DESCRIPTION_COLUMN
    entries: list[Entry] = []
    for line, following in zip(lines, [*lines[1:], ""], strict=True):
        if line.startswith(indent):
            entries[-1].description = f"{entries[-1].description} {line.strip()}".strip()
        elif following.startswith(indent) and "  " not in line.strip():
            entries.append(Entry(line.strip(), ""))
        else:
            entries.append(Entry(line[:DESCRIPTION_COLUMN].strip(), line[DESCRIPTION_COLUMN:].strip()))
    return entries


def read_cli11(program: str, words: list[str]) -> Command:
    """A command of a program that uses CLI11, with all of its sub-commands."""
    name = [os.path.basename(program), *words]
    lines = help_lines(program, words)
    usage = next((i for i, line in enumerate(lines) if line.startswith("Usage: ")), None)
    if usage is None:
        raise HelpError(f"`{' '.join(name)} --help` has no line that starts with 'Usage: '; adapt {__file__} to its format")
    command = Command(name, " ".join(lines[:usage]), forms=[Entry(lines[usage].removeprefix("Usage: "), "")])
    blocks = "\n".join(lines[usage + 1:]).strip("\n").split("\n\n")
    while blocks and blocks[0].split("\n")[0] in ("Positionals:", "Options:", "Subcommands:"):
        heading, *rows = blocks.pop(0).split("\n")
        entries = read_cli11_table(rows)
        if heading == "Subcommands:":
            command.subcommands = [read_cli11(program, [*words, entry.term]) for entry in entries]
        else:
            command.tables["Arguments" if heading == "Positionals:" else "Options"] = entries
    command.notes = "\n\n".join(blocks).splitlines()
    for entry in command.tables.get("Options", []):
        names, _, details = entry.term.partition(" ")
        takes_value = bool(details) and not details.startswith(("Excludes:", "Needs:", "(Env:"))
        command.options |= dict.fromkeys((re.sub(r"\{.*", "", option) for option in names.split(",")), takes_value)
    return command


def options_of(form: str) -> dict[str, bool]:
    return {option: bool(value) for option, value in re.findall(r"(--[a-z][a-z-]*)( [A-Z0-9])?", form)}


def read_synopsis(program: str) -> Command:
    """A program whose help is an introduction, indented forms of its command line with their descriptions, and free text."""
    name = os.path.basename(program)
    lines = help_lines(program, [])
    start = next((i for i, line in enumerate(lines) if line.startswith(f"  {name} ")), None)
    if start is None:
        raise HelpError(f"`{name} --help` has no line that starts with '  {name} '; adapt {__file__} to its format")
    end = next((i for i in range(start, len(lines)) if not lines[i].startswith("  ")), len(lines))
    summary, _, introduction = " ".join(lines[:start]).removeprefix(f"{name}: ").strip().partition(". ")
    command = Command([name], summary, notes=[introduction, "", *lines[end:]], options={"--help": False})
    for line in lines[start:end]:
        if line.startswith(f"  {name} "):
            form, *description = re.split(r" {2,}(?=[^ \[])", line.strip(), maxsplit=1)
            command.forms.append(Entry(" ".join(form.split()), "".join(description)))
        else:
            command.forms[-1].description = f"{command.forms[-1].description} {line.strip()}".strip()
    for entry in command.forms:
        word = entry.term.split()[1]
        if word.isalpha() and word.islower():
            command.subcommands.append(Command([name, word], "", options=options_of(entry.term)))
        else:
            command.options |= options_of(entry.term)
    return command


def walk(command: Command) -> list[Command]:
    """The command and all below it, parents first."""
    return [command, *(below for subcommand in command.subcommands for below in walk(subcommand))]
