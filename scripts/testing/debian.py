"""The installed Debian packages with their versions, as part of a suite's key. Other systems have none."""
import re
import shutil
import subprocess

from testing.suites import ROOT


def installed() -> list[str]:
    return _query()


def needed_by(groups: tuple[str, ...]) -> list[str]:
    """The packages of these groups of scripts/packages.sh, and what they depend on.

    A dependency with alternatives is not followed, because it leads elsewhere once an unrelated package has installed another of them.
    """
    rows = (line.split("\t") for line in _query("--showformat=${Package}\t${Version}\t${Pre-Depends},${Depends}\n"))
    packages = {name: (version, dependencies) for name, version, dependencies in rows if version}
    found: dict[str, str] = {}
    pending = _output([str(ROOT / "scripts/packages.sh"), "--list", *groups])
    while pending:
        dependency = pending.pop().strip()
        name = re.split(r"[ :]", dependency)[0]
        if "|" not in dependency and name in packages and name not in found:
            found[name], dependencies = packages[name]
            pending += dependencies.split(",")
    return sorted(f"{name}\t{version}" for name, version in found.items())


def _query(*options: str) -> list[str]:
    return _output(["dpkg-query", "--show", *options]) if shutil.which("dpkg-query") else []


def _output(command: list[str]) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
