"""Generates OUTPUT/man/NAME.1 and OUTPUT/completions/NAME for each program."""
import argparse
import sys
from pathlib import Path

import completion
import man_page
from commands import HelpError, read_cli11, read_synopsis


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--version", required=True)
    parser.add_argument("--output", required=True, type=Path)
    parser.add_argument("--cli", required=True, help="the program whose commands are defined with CLI11")
    parser.add_argument("programs", nargs="+", help="the programs whose help lists the forms of their command line")
    arguments = parser.parse_args()
    try:
        cli = read_cli11(arguments.cli, [])
        commands = [cli, *map(read_synopsis, arguments.programs)]
    except HelpError as error:
        sys.exit(f"generate.py: {error}")

    global_options = {option: value for option, value in cli.options.items() if option != "--version"}
    for folder in ("man", "completions"):
        (arguments.output / folder).mkdir(parents=True, exist_ok=True)
    for command in commands:
        name = command.words[0]
        others = [other.words[0] for other in commands if other is not command]
        (arguments.output / "man" / f"{name}.1").write_text(man_page.render(command, arguments.version, others))
        (arguments.output / "completions" / name).write_text(completion.render(command, global_options if command is cli else {}))


if __name__ == "__main__":
    main()
