"""The Debian packages: built, inspected, and used from another project. dpkg_test.py installs them."""
import os
import re
import sys

from tests import ROOT
from tests.packaging import cluster_cases, consumer
from tests.packaging.harness import PROGRAMS, Suite, check, contains, equal, files_below, refusal, run, scratch
from tests.packaging.packages import build, package

# Root runs package.sh with another uid and without capabilities, but still owns the build tree.
UNPRIVILEGED = ("unshare", "--user", "--map-user=1000", "--map-group=1000") if os.geteuid() == 0 else ()
# Until a licence is chosen there is no copyright notice to give.
LICENCE_TAGS = {"copyright-without-copyright-notice"}


def the_packages_build_without_root(work):
    build(work, *UNPRIVILEGED)
    for name in ("synod", "libsynod-dev"):
        run("dpkg-deb", "--extract", package(work, name), work / "root")
        equal({line.split()[1] for line in run("dpkg-deb", "--contents", package(work, name)).splitlines()}, {"root/root"}, "owners")


def an_unfinished_tree_is_refused(work):
    contains(run(ROOT / "scripts/package.sh", "--built", work, "--output", work / "none", code=1), "is not a finished build tree")


def lintian_finds_no_error(work):
    said = run("lintian", "--fail-on", "none", *(work / "packages").iterdir())
    equal([line for line in said.splitlines() if line.startswith("E: ") and line.split()[2] not in LICENCE_TAGS], [])


def dependencies_are_computed(work):
    depends = run("dpkg-deb", "--field", package(work, "synod"), "Depends")
    for library in ("libc6", "librocksdb", "libgrpc", "libsystemd0", "libjemalloc2", "librdkafka1"):
        contains(depends, library)
    depends = run("dpkg-deb", "--field", package(work, "libsynod-dev"), "Depends")
    for name in ("libgrpc++-dev", "libprotobuf-dev", "libabsl-dev", "libspdlog-dev", "libisal-dev", "libssl-dev"):
        contains(depends, name)
    check("rocksdb" not in depends, f"the client depends on RocksDB: {depends}")


def the_programs_load_the_runtime_that_the_package_brings(work):
    for program in PROGRAMS:
        loaded = re.search(r"libstdc\+\+\.so\.6 => (\S+)", run("ldd", work / "root/usr/bin" / program))[1]
        equal(os.path.normpath(loaded), str(work / "root/usr/lib/synod/libstdc++.so.6"), program)


def the_programs_time_their_waits_by_the_steady_clock(work):
    for program in PROGRAMS:
        contains(run("readelf", "--dyn-syms", "--wide", work / "root/usr/bin" / program), "pthread_cond_clockwait")


def the_programs_are_stripped(work):
    for program in PROGRAMS:
        sections = run("readelf", "--sections", "--wide", work / "root/usr/bin" / program)
        equal(re.findall(r"\.(?:text|symtab|debug_info)\b", sections), [".text"], program)


def the_unpacked_package_runs_a_cluster_without_root(work):
    cluster_cases.a_user_runs_a_cluster_with_brokers(work / "root/usr/bin", servers=3, own_directory=True)


def the_example_builds_with_find_package(work):
    project = work / "with-cmake"
    consumer.write_project(project)
    consumer.configure(project, f"-DCMAKE_PREFIX_PATH={work}/root/usr")
    contains((project / "build/CMakeCache.txt").read_text(), f"Synod_DIR:PATH={work}/root/usr/")
    consumer.check_flags(project)
    run("ninja", "-C", project / "build")
    consumer.check_example(project / "build/fenced_lock")


def pkg_config_environment(work):
    (module,) = (work / "root").rglob("synod.pc")
    return {"PKG_CONFIG_PATH": module.parent}


def the_example_builds_with_pkg_config(work):
    project = work / "with-pkg-config"
    consumer.write_project(project)
    run("sh", "-ec", consumer.documented("sh", "pkg-config --cflags"), cwd=project, env=pkg_config_environment(work))
    consumer.check_example(project / "fenced_lock")


def all_headers_and_all_objects_make_a_shared_library(work):
    headers = files_below(work / "root/usr/include/synod")
    public = {str(path.relative_to(ROOT)) for folder in ("client", "recipes") for path in (ROOT / "coordinator" / folder).glob("*.h")}
    equal(public - headers, set(), "headers that are not installed")
    (work / "all.cc").write_text("".join(f'#include "{header}"\n' for header in sorted(headers)))
    flags = run("pkg-config", "--cflags", "--libs", "synod", env=pkg_config_environment(work)).split()
    archives = [flag for flag in flags if flag.startswith("-lsynod_")]
    run("g++", "-shared", "-fPIC", "all.cc", "-o", "liball.so", "-Wl,--no-undefined,-z,text", "-Wl,--whole-archive", *archives,
        "-Wl,--no-whole-archive", *flags, cwd=work)


def the_proto_files_compile(work):
    directory = run("pkg-config", "--variable=protodir", "synod", env=pkg_config_environment(work)).strip()
    names = [str(path.relative_to(ROOT / "proto")) for path in (ROOT / "proto").rglob("*.proto")]
    run("protoc", "-I", directory, "--descriptor_set_out", work / "descriptors", *names, cwd=work)


def main():
    suite = Suite()
    with scratch() as work:
        suite.run(an_unfinished_tree_is_refused, work)
        built = suite.run(the_packages_build_without_root, work, needs=["dh"], unless=refusal(*UNPRIVILEGED, "true"))
        failed = "" if built else "the packages were not built"
        for test, needs in (
            (lintian_finds_no_error, ["lintian"]),
            (dependencies_are_computed, []),
            (the_programs_load_the_runtime_that_the_package_brings, []),
            (the_programs_time_their_waits_by_the_steady_clock, []),
            (the_programs_are_stripped, []),
            (the_unpacked_package_runs_a_cluster_without_root, ["curl"]),
            (the_example_builds_with_find_package, []),
            (the_example_builds_with_pkg_config, []),
            (all_headers_and_all_objects_make_a_shared_library, []),
            (the_proto_files_compile, []),
        ):
            suite.run(test, work, needs=needs, unless=failed)
    return suite.end()


if __name__ == "__main__":
    sys.exit(main())
