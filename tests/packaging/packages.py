"""The Debian packages of the finished build tree."""
from tests import BUILD, ROOT
from tests.packaging.harness import run


def build(work, *wrapper):
    run(*wrapper, ROOT / "scripts/package.sh", "--only", "deb", "--built", BUILD, "--output", work / "packages")


def package(work, name):
    (found,) = (work / "packages").glob(f"{name}_*.deb")
    return found
