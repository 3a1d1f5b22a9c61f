"""The Python client installs in every documented way, without a compiler or protoc, and runs the manual's examples."""
import os
import re
import shutil
import subprocess
import sys
import tomllib

import pytest

from tests import CLIENTS, ROOT
from tests.harness.pytest_suite import run_pytest
from tests.python.support import SOURCES

import synod  # isort: skip


def run(*words, **options):
    done = subprocess.run(words, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_generated_code_and_the_version_are_current(tmp_path):
    run(ROOT / "scripts/python_package.sh", "--generate", tmp_path)
    generated = list(tmp_path.glob("synod/v1/*"))
    assert len(generated) == 2
    for path in generated:
        assert path.read_bytes() == (SOURCES / path.relative_to(tmp_path)).read_bytes(), "run scripts/python_package.sh --generate"
    version = tomllib.loads((SOURCES / "pyproject.toml").read_text())["project"]["version"]
    assert re.search(rf"project\(\w+ VERSION {re.escape(version)}\b", (ROOT / "CMakeLists.txt").read_text())


def example_under(heading):
    section = (ROOT / "docs/python.md").read_text(encoding="utf-8").partition(f"# {heading}\n")[2]
    example = re.search(r"```python\n(.*?)```", section, re.S)[1]
    assert len(example.splitlines()) <= 10
    return example


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """On the default ports, as in the manual."""
    data = tmp_path_factory.mktemp("cluster") / "data"
    run(ROOT / "scripts/cluster.sh", "up", "--data", data)
    yield
    run(ROOT / "scripts/cluster.sh", "down", "--data", data)


def test_it_installs_in_every_way_and_runs_the_example(cluster, tmp_path):
    folder = shutil.copytree(SOURCES, tmp_path / "checkout/coordinator/client/python", ignore=shutil.ignore_patterns("build", "*.egg-info"))
    for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test"]):
        run("git", *words, cwd=tmp_path / "checkout")
    wheel, sdist = sorted(run(ROOT / "scripts/python_package.sh", "--output", tmp_path / "dist").split())
    run(sys.executable, "-m", "venv", tmp_path / "venv")
    os.symlink(shutil.which("git"), tmp_path / "venv/bin/git")
    isolated = {"cwd": tmp_path, "env": {"PATH": str(tmp_path / "venv/bin"), "HOME": str(tmp_path)}}
    example = example_under("Znodes")
    tokens = []
    for source in (folder, f"git+file://{tmp_path}/checkout#subdirectory=coordinator/client/python", wheel, sdist):
        run("pip", "install", "--no-compile", "--no-index", "--find-links", CLIENTS / "wheels", source, **isolated)
        tokens.append(int(run("python", "-W", "error", "-c", example, **isolated).split()[-1]))
        assert len(list(tmp_path.glob("venv/lib/*/site-packages/synod/py.typed"))) == 1
        run("pip", "uninstall", "--yes", "synod", **isolated)
    assert tokens == sorted(set(tokens))


def test_the_fenced_write_succeeds_unless_a_later_holder_has_written(cluster, capsys):
    example = example_under("A fenced write")
    with synod.Client() as client:
        fences = []
        for _ in range(2):
            exec(example, {})
            fences.append(client.get("/fence")[0])
        assert capsys.readouterr().out == "written\nwritten\n"
        assert fences[0] < fences[1]
        assert client.get("/report")[0] == b"done"

        client.set("/fence", b"%019d" % (int(fences[1]) + 1_000_000))
        client.set("/report", b"of a later holder")
        exec(example, {})
        assert capsys.readouterr().out == "refused\n"
        assert client.get("/report")[0] == b"of a later holder"


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
