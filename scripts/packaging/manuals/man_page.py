"""Writes a command as a man page."""
import itertools
import re

from commands import Command, Entry, walk


def escape(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga").replace("~", r"\(ti")
    text = re.sub(r"[^\x00-\x7f]", lambda match: f"\\[u{ord(match[0]):04X}]", text)
    return r"\&" + text if text.startswith(".") else text


def table(entries: list[Entry]) -> list[str]:
    return [line for entry in entries for line in (".TP", rf"\fB{escape(entry.term)}\fR", escape(entry.description) or r"\&")]


def free_text(lines: list[str]) -> list[str]:
    """Indented lines are examples and keep their layout. A line that ends a sentence ends its paragraph."""
    out: list[str] = []
    for indented, group in itertools.groupby(filter(str.strip, lines), key=lambda line: line.startswith(" ")):
        if indented:
            out += [".IP", ".EX", *(escape(line.removeprefix("  ")) for line in group), ".EE"]
            continue
        starts_paragraph = True
        for line in group:
            out += [".PP", escape(line)] if starts_paragraph else [escape(line)]
            starts_paragraph = line.endswith(".")
    return out


def subcommand_section(command: Command) -> list[str]:
    out = [f'.SS "{escape(" ".join(command.words))}"', rf"\fB{escape(command.forms[0].term)}\fR", ".PP", escape(command.summary)]
    for entries in command.tables.values():
        out += table([entry for entry in entries if entry.term != "-h,--help"])
    return out


def render(command: Command, version: str, others: list[str]) -> str:
    name = command.words[0]
    summary = command.summary[0].lower() + command.summary[1:].rstrip(".")
    out = [f'.TH {escape(name.upper())} 1 "" "Synod {version}" "Synod Manual"', ".nr HY 0", ".nh", ".ad l"]
    out += [".SH NAME", rf"{escape(name)} \- {escape(summary)}", ".SH SYNOPSIS", *table(command.forms)]
    out += [".SH DESCRIPTION", *free_text(command.notes)]
    for heading, entries in command.tables.items():
        out += [f".SH {heading.upper()}", *table(entries)]

    documented = [subcommand for subcommand in walk(command)[1:] if subcommand.forms]
    if documented:
        out.append(".SH COMMANDS")
    # CLI11 repeats a command's closing text in the help of its sub-commands.
    notes = {tuple(each.words): each.notes for each in walk(command)}
    for subcommand in documented:
        out += subcommand_section(subcommand)
        if subcommand.notes != notes[tuple(subcommand.words[:-1])]:
            out += free_text(subcommand.notes)
    out += ['.SH "SEE ALSO"', ", ".join(rf"\fB{escape(other)}\fR(1)" for other in others)]
    return "\n".join(out) + "\n"
