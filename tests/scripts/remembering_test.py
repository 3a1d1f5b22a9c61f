"""scripts/run_tests.py runs a suite again exactly when something that it depends on has changed."""
import os
import re
import shutil
import subprocess
import sys

import pytest

from tests import BUILD, ROOT
from tests.harness.pytest_suite import run_pytest

# A project in small: two programs with a suite each, and a suite that always runs. The file `fail` makes the suites fail.
PROJECT = {
    "CMakeLists.txt": """
cmake_minimum_required(VERSION 4.4)
project(small C)
enable_testing()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
set(area ${PROJECT_SOURCE_DIR}/tests/area)
foreach(name coordinator broker)
  add_library(${name}_library STATIC ${name}.c)
  add_executable(${name} main.c build_version.cc)
  target_link_libraries(${name} ${name}_library)
  add_test(NAME ${name} COMMAND /usr/bin/python3 -B -m tests.area.${name}_test)
  set_tests_properties(${name} PROPERTIES LABELS script ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}
    REQUIRED_FILES "$<TARGET_FILE:${name}>;${area};${area}/${name}_test.py;${PROJECT_SOURCE_DIR}/docs/${name}.md")
endforeach()
set_property(TEST coordinator APPEND PROPERTY LABELS ${COORDINATOR_LABELS})
set_source_files_properties(build_version.cc PROPERTIES LANGUAGE C)
add_test(NAME quick COMMAND echo "1 passed, 0 failed")
set_tests_properties(quick PROPERTIES LABELS "script;always")
""",
    "main.c": "int answer(void);\nint main(void) { return answer() < 0; }\n",
    "build_version.cc": 'const char* commit = "1";\n',
    "coordinator.c": "int answer(void) { return 1; }\n",
    "broker.c": "int answer(void) { return 1; }\n",
    "docs/coordinator.md": "1",
    "docs/broker.md": "1",
    "tests/area/suite.py": "from tests import ROOT\nprint('1 passed, 1 failed' if (ROOT / 'fail').exists() else '2 passed, 0 failed')\n",
    "tests/area/coordinator_test.py": "from tests.area import suite\n",
    "tests/area/broker_test.py": "from tests.area import suite\nfrom tests.clients import kafka\n",
    "tests/area/java/pom.xml": "<version>1</version>",
    "tests/clients/kafka.py": "VERSION = 1\n",
}
BOTH = {"coordinator", "broker"}
# The tree of `--long` gives the ensemble's suites the real programs, which include their Kafka side.
KAZOO_IF_LONG = {"kazoo"} if "SYNOD_LTO:BOOL=ON" in (BUILD / "CMakeCache.txt").read_text() else set()


class Project:
    def __init__(self, path, *definitions):
        self.path, self.output = path, ""
        for folder in ("scripts/testing", "tests/support"):
            shutil.copytree(ROOT / folder, path / folder)
        for name in ("scripts/run_tests.py", "scripts/packages.sh", "tests/__init__.py"):
            shutil.copy(ROOT / name, path / name)
        for name, text in PROJECT.items():
            self.write(name, text)
        subprocess.run(["cmake", "-S", path, "-B", path / "build/release", "-G", "Ninja", *definitions], capture_output=True, check=True)

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)

    def run(self, *options, target="all", **variables):
        """Builds and tests; returns the suites that ran, other than the quick one."""
        subprocess.run(["ninja", "-C", self.path / "build/release", target], capture_output=True, check=True)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}
        done = subprocess.run([sys.executable, "-B", "scripts/run_tests.py", *options, "build/release"], cwd=self.path, text=True,
                              env={**environment, "XDG_CACHE_HOME": str(self.path.parent / "cache"), **variables},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.output = done.stdout
        assert (done.returncode == 0) == ("FAIL" not in done.stdout), done.stdout
        ran = set(re.findall(r"^(?:ok  |FAIL) release/(\w+)", done.stdout, re.M))
        assert "quick" in ran, done.stdout
        return ran - {"quick"}


@pytest.fixture(autouse=True)
def small_tools(tmp_path, monkeypatch):
    """Every run hashes the tools on PATH, and these two are most of the bytes."""
    (tmp_path / "bin").mkdir()
    for name in ("node", "go"):
        (tmp_path / "bin" / name).symlink_to("/bin/false")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path / "first")
    assert project.run() == BOTH
    return project


def test_remembered_suites_are_counted_apart(project):
    assert project.run() == set()
    assert project.output.endswith("remembered, and not counted below: 4 tests in 2 suites\n1 passed, 0 failed, 0 skipped\n")
    assert re.search(r"== the dearest suites.*release/broker.*cold estimate on \d+ processors\n", project.output, re.S)


def test_a_change_reruns_the_suites_that_depend_on_it(project):
    for name, old, new, want in [
        ("broker.c", "1", "2", {"broker"}),
        ("main.c", "< 0", "< -1", BOTH),
        ("main.c", "\n", "// only a comment\n", set()),
        ("build_version.cc", "1", "2", set()),
        ("tests/area/coordinator_test.py", "\n", "\n\n", {"coordinator"}),
        ("tests/area/suite.py", "2 passed", "3 passed", BOTH),
        ("tests/clients/kafka.py", "1", "2", {"broker"}),
        ("tests/area/java/pom.xml", "1", "2", BOTH),
        ("docs/coordinator.md", "1", "2", {"coordinator"}),
    ]:
        project.write(name, (project.path / name).read_text().replace(old, new))
        assert project.run() == want, name


def test_a_program_that_is_older_than_its_objects_leaves_no_pass(project):
    project.write("broker.c", "int answer(void) { return 2; }\n")
    assert project.run(target="broker_library") == {"broker"}
    assert project.run() == {"broker"}


def test_another_checkout_has_the_same_passes(project, tmp_path):
    assert Project(tmp_path / "second").run() == set()


def test_another_toolchain_package_or_setting_reruns_all(project):
    for name in ("java", "dpkg-query"):
        project.write(f"{name}/{name}", "#!/bin/sh\necho other\n")
        (project.path / name / name).chmod(0o755)
        assert project.run(PATH=f"{project.path / name}:{os.environ['PATH']}") == BOTH, name
    assert project.run(SYNOD_SEEDS="5") == BOTH
    assert project.run() == set()


def test_a_suite_of_the_short_run_depends_only_on_its_own_packages(tmp_path):
    project = Project(tmp_path / "first", "-DCOORDINATOR_LABELS=smoke")
    packages = "kcat\t1\t,libsecond | libfirst, libfirst:any (>= 1)\nlibfirst\t1\tlibdeep,kcat\nlibdeep\t1\t,\n"
    for old, new, want in [
        ("", "", BOTH),
        ("libdeep\t1", "maven\t1\t,\nlibsecond\t1\t,\nlibdeep\t1", {"broker"}),
        ("libdeep\t1", "libdeep\t2", BOTH),
        ("kcat\t1", "kcat\t2", BOTH),
    ]:
        packages = packages.replace(old, new)
        project.write("tools/dpkg-query", f"#!/bin/sh\nprintf %s '{packages}'\n")
        (project.path / "tools/dpkg-query").chmod(0o755)
        assert project.run(PATH=f"{project.path / 'tools'}:{os.environ['PATH']}") == want, new


@pytest.mark.parametrize("option", ["--rerun", "--long"])
def test_a_failure_erases_the_pass(project, option):
    project.write("fail", "")
    assert project.run(option) == BOTH
    assert project.run() == BOTH
    assert project.output.endswith("3 passed, 2 failed, 0 skipped\n")


@pytest.mark.parametrize(("statement", "error"), [
    ("(tests.ROOT / 'docs/broker.md').read_text()", "docs/broker.md is not an input of this suite"),
    ("subprocess.run([tests.BIN / 'coordinator'], check=True); subprocess.run([tests.BIN / 'broker'])", "/broker'"),
])
def test_a_suite_cannot_use_what_it_has_not_declared(project, statement, error):
    project.write("tests/area/coordinator_test.py", f"import subprocess, tests\n{statement}\nfrom tests.area import suite\n")
    assert project.run() == {"coordinator"}
    assert "FAIL release/coordinator" in project.output and error in project.output


@pytest.fixture(scope="module")
def real_inputs():
    only = r"/(kazoo|kafka_clients|kafka_cli|operations_runbooks|raft_test|broker_handlers_test)$"
    return subprocess.run([sys.executable, "-B", ROOT / "scripts/run_tests.py", "--list-inputs", "--only", only, BUILD],
                          stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.mark.parametrize(("ending", "want"), [
    ("/libbroker_handlers.a", {"kafka_clients", "kafka_cli", "operations_runbooks", "broker_handlers_test"}),
    ("/libbroker_formats.a", {"kafka_clients", "kafka_cli", "operations_runbooks", "broker_handlers_test"} | KAZOO_IF_LONG),
    ("/libbroker_tools_cli.a", {"kafka_clients", "kafka_cli", "operations_runbooks"} | KAZOO_IF_LONG),
    ("/libcoordinator_server.a", {"kazoo", "kafka_clients", "kafka_cli", "operations_runbooks"}),
    ("/libcoordinator_base.a", {"kazoo", "kafka_clients", "kafka_cli", "operations_runbooks", "raft_test", "broker_handlers_test"}),
    ("/tests/interop/kazoo/kazoo_test.py", {"kazoo"}),
    ("/docs/runbooks.md", {"operations_runbooks"}),
    ("/build_version.cc.o", set()),
])
def test_the_real_suites_depend_on(real_inputs, ending, want):
    assert set(re.findall(rf"^\w+/(\w+) .*{re.escape(ending)}$", real_inputs, re.M)) == want


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
