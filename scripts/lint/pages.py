"""Runs tsc or eslint on the console's pages."""
import shutil
import subprocess
import tempfile
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]
MODULES = PROJECT / "build/tools/console/node_modules"
UI = Path("coordinator/server/console/ui")


def check(root: Path, paths: list[str], program: str, *arguments: str) -> str:
    """The findings. The program reads a copy, because it needs node_modules and the generated types of the API beside the sources."""
    if strays := [path for path in paths if not Path(path).is_relative_to(UI / "src")]:
        return "".join(f"{path}: TypeScript is checked only in {UI}/src; move the file there\n" for path in strays)
    with tempfile.TemporaryDirectory(prefix="synod-lint-") as scratch:
        copy = Path(scratch).resolve()
        shutil.copytree(root / UI / "src", copy / "src")
        for name in ("package.json", "tsconfig.json", "eslint.config.js"):
            shutil.copyfile(PROJECT / UI / name, copy / name)
        (copy / "node_modules").symlink_to(MODULES)
        findings = (_run(copy, "openapi-typescript", str(PROJECT / UI.parent / "openapi.yaml"), "--output", "src/schema.d.ts")
                    or _run(copy, program, *arguments))
    lines = findings.replace(f"{copy}/", "").splitlines(keepends=True)
    return "".join(f"{UI}/{line}" if line.startswith("src/") else line for line in lines)


def _run(directory: Path, program: str, *arguments: str) -> str:
    done = subprocess.run([MODULES / ".bin" / program, *arguments], cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)
    return f"{done.stdout}{program} exited with {done.returncode}\n" if done.returncode else ""
