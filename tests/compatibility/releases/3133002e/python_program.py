"""A program for what release 0.5 added to the Python client: the error of a tenant's limit.

    python_program.py HOSTS ROOT        ROOT is a znode that does not exist

The digest user `limited` must be limited to one ephemeral znode.
"""
import contextlib
import sys

import synod
from synod import errors

HOSTS, ROOT = sys.argv[1:]
TENANT = [("digest", "limited:password")]


@contextlib.contextmanager
def raising(kind):
    try:
        yield
    except kind:
        return
    raise AssertionError(f"{kind.__name__} was not raised")


def ephemerals(client):
    client.create("/first", ephemeral=True)
    with raising(errors.QuotaExceededError):
        client.create("/second", ephemeral=True)
    client.delete("/first")
    client.create("/second", ephemeral=True)
    client.delete("/second")


def main():
    with synod.Client(HOSTS) as client:
        client.create(ROOT)
    with synod.Client(HOSTS + ROOT, timeout=30, auth_data=TENANT) as client:
        ephemerals(client)


if __name__ == "__main__":
    main()
