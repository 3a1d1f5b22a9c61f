"""The lists of a release's interfaces: releases/COMMIT/KIND.txt, one entry per line."""
from tests.compatibility.harness import check


def write(release, kind, entries):
    (release / f"{kind}.txt").write_text("".join(f"{entry}\n" for entry in entries))


def read(release, kind):
    entries = (release / f"{kind}.txt").read_text().splitlines()
    check(entries, f"{release / kind}.txt is empty; restore it from git")
    return entries


def require_none_missing(release, kind, missing):
    check(not missing, f"these entries of releases/{release.name}/{kind}.txt no longer hold; restore them (see docs/upgrades.md):\n"
          + "\n".join(sorted(missing)))
