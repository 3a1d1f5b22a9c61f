"""Packs the directory of a stopped cluster into an archive, and unpacks it anywhere else."""
import tarfile

from tests.compatibility.harness import Cluster

ARCHIVED = ("cluster", "*/zoo.cfg", "*/server.properties", "*/data*", "*/*.pem", "backups", "links", "profiles", "expected.json")
WITH_PATHS = ("*/zoo.cfg", "*/server.properties", "*/data*/meta.properties")
PLACEHOLDER = "@CLUSTER@"


def _matching(directory, patterns):
    """The folder `source` is a second cluster."""
    return sorted(path for top in (directory, directory / "source") for pattern in patterns for path in top.glob(pattern))


def _relocate(directory, old, new):
    for path in _matching(directory, WITH_PATHS):
        path.write_text(path.read_text().replace(old, new))


def _anonymous(member):
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


def pack(directory, file):
    _relocate(directory, str(directory), PLACEHOLDER)
    with tarfile.open(file, "w:xz") as archive:
        for path in _matching(directory, ARCHIVED):
            archive.add(path, str(path.relative_to(directory)), filter=_anonymous)


def cluster_in(directory):
    servers, base_port, brokers, *_ = [*map(int, (directory / "cluster").read_text().split()), 0]
    return Cluster(directory, base_port, servers, brokers)


def unpack(file, directory):
    """Returns the cluster, not started."""
    directory = directory.resolve()
    with tarfile.open(file) as archive:
        archive.extractall(directory)
    _relocate(directory, PLACEHOLDER, str(directory))
    return cluster_in(directory)
