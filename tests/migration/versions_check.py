"""Imports the files of the ZooKeeper releases that CI does not run, fetched from Maven Central. The argument selects some of them."""
import sys

from tests.harness.hosts import main
from tests.harness.zookeepers import ZooKeeperEnsemble
from tests.migration.importing import FUZZY, SETTINGS, Source, import_files

VERSIONS = ["3.4.14", "3.5.10", "3.6.4", "3.7.2"]


def check_of(version):
    def test(site):
        target = site.coordinator(1)
        target.configure([], {**SETTINGS, "clientPort": target.port})
        with ZooKeeperEnsemble(f"{site.path}/zookeeper", version, (1,), FUZZY) as zookeeper:
            source = Source(zookeeper.start(), extended=not version.startswith("3.4."))
            source.kill()
            import_files(target, zookeeper.servers[0])
            source.compare(zookeeper.servers[0], target.start().wait_ready())
    test.__name__ = f"the_files_of_{version}_are_imported_exactly"
    return test


if __name__ == "__main__":
    sys.exit(main("migration-versions", [check_of(version) for version in VERSIONS]))
