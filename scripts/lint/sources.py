"""Which files each check reads."""
import dataclasses
import re
import subprocess
from pathlib import Path

EXEMPT = Path(__file__).with_name("exempt.txt")


@dataclasses.dataclass(frozen=True)
class Sources:
    """Paths relative to the checkout."""

    all_cpp: list[str]
    cpp: list[str]
    python: list[str]
    shell: list[str]
    typescript: list[str]


def find(root: Path) -> Sources:
    """Files that are not committed yet count too."""
    if not (root / ".git").exists():
        raise SystemExit(f"{root} is not a git checkout; the static checks need one to tell sources from other files")
    listing = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, stdout=subprocess.PIPE,
                             text=True, check=True).stdout
    paths = sorted({path for path in listing.split("\0") if (root / path).is_file()})
    exempt = set(EXEMPT.read_text(encoding="utf-8").splitlines())
    new = [path for path in paths if path not in exempt and not path.endswith("_pb2.py")]  # those are generated
    return Sources(
        all_cpp=[path for path in paths if path.endswith((".cc", ".h"))],
        cpp=[path for path in new if path.endswith((".cc", ".h"))],
        python=[path for path in new if path.endswith(".py") or _is_run_by(root / path, rb"python3?")],
        shell=[path for path in new if path.endswith(".sh") or _is_run_by(root / path, rb"(ba|da)?sh")],
        typescript=[path for path in paths if path.endswith((".ts", ".tsx"))],
    )


def _is_run_by(path: Path, interpreter: bytes) -> bool:
    with path.open("rb") as file:
        return re.match(rb"#!.*[/ ]" + interpreter + rb"\s", file.readline(200)) is not None
