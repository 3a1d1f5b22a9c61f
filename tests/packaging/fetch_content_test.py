"""Another project builds the client from a git URL."""
import shutil
import sys

from tests import BUILD, ROOT
from tests.packaging import consumer
from tests.packaging.harness import GIT, Suite, equal, files_below, run, scratch

# The same in every run, so that the compiler cache serves the next one.
WORK = BUILD / "tests/packaging/fetch_content"
PROJECT = WORK / "example"
CLIENT_FOLDERS = ("base", "access", "tls", "client", "recipes")
UNNEEDED = ("RocksDB", "GTest", "benchmark", "rapidcheck", "prometheus-cpp", "nlohmann_json")


def commit_working_tree(repository):
    """A repository of the client's sources as they are now, committed or not."""
    repository.mkdir(parents=True)
    shutil.copy(ROOT / "CMakeLists.txt", repository)
    for folder in ("proto", "scripts/cmake", *(f"coordinator/{name}" for name in CLIENT_FOLDERS)):
        shutil.copytree(ROOT / folder, repository / folder)
    shutil.copy(ROOT / "coordinator/CMakeLists.txt", repository / "coordinator")
    for words in (["init"], ["add", "."], ["commit", "-m", "sources"]):
        run(*GIT, *words, cwd=repository)
    return run(*GIT, "rev-parse", "HEAD", cwd=repository).strip()


def it_configures_without_the_libraries_of_servers_and_tests():
    shutil.rmtree(WORK, ignore_errors=True)
    commit = commit_working_tree(WORK / "origin")
    consumer.write_project(PROJECT, fetch_content=True)
    launcher = ["-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    consumer.configure(PROJECT, f"-DSYNOD_URL=file://{WORK}/origin", f"-DSYNOD_COMMIT={commit}", *launcher,
                       *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{package}=ON" for package in UNNEEDED))


def the_example_gets_cxx20_and_no_warning_flags():
    consumer.check_flags(PROJECT)


def it_builds_the_client_alone():
    run("ninja", "-C", PROJECT / "build", "-j2", env={"CCACHE_BASEDIR": WORK, "CCACHE_NOHASHDIR": 1})
    equal({path.stem for path in (PROJECT / "build").rglob("*.a")},
          {"libsynod_proto", *(f"libcoordinator_{folder}" for folder in CLIENT_FOLDERS)})


def it_installs_nothing():
    with scratch() as prefix:
        run("cmake", "--install", PROJECT / "build", "--prefix", prefix)
        equal(files_below(prefix), set())


def the_example_works():
    consumer.check_example(PROJECT / "build/fenced_lock")


def main():
    suite = Suite()
    configured = suite.run(it_configures_without_the_libraries_of_servers_and_tests, needs=["git"])
    for test in (the_example_gets_cxx20_and_no_warning_flags, it_builds_the_client_alone, it_installs_nothing, the_example_works):
        suite.run(test, unless="" if configured else "the project was not configured")
    return suite.end()


if __name__ == "__main__":
    sys.exit(main())
