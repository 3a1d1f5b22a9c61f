"""Clusters of unpacked programs on this machine."""
import contextlib
import os

from tests.platforms.roots import run


def unpack_tarball(tarball, directory):
    """Returns the directory of the programs."""
    directory.mkdir()
    run("tar", "-xf", tarball, "--strip-components=1", "-C", directory)
    return directory / "bin"


@contextlib.contextmanager
def cluster(programs, data):
    """Three coordinators and three brokers. Yields a function that runs `synod` on them."""
    environment = {name: value for name, value in os.environ.items() if name != "SYNOD_BIN_DIR"}

    def control(*words):
        return run(programs / "synod-cluster", *words, "--data", data, env=environment).strip()
    try:
        control("up", "--brokers", 3)
        servers = control("servers")
        yield lambda *words: run(programs / "synod", "--servers", servers, *words)
    finally:
        control("down")
