"""Runs SQL in ClickHouse's engine (PyPI's chdb-core), which can be started only once in a process.

    python3 engine.py PACKAGES DIRECTORY CONFIG STATEMENT...

It prints the results as a JSON list, and fails at the first error.
"""
import json
import sys


def main(packages, directory, config, *statements):
    sys.path.insert(0, packages)
    from chdb.session import Session

    with Session(f"{directory}?config-file={config}") as session:
        print(json.dumps([session.query(statement, "TSV").bytes().decode().strip() for statement in statements]))


if __name__ == "__main__":
    main(*sys.argv[1:])
