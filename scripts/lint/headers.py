"""Every header of the product compiles alone. One with a .cc beside it does, because tests/lint checks that the .cc includes it first."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from passes import Passes

COMMAND = ["g++", "-fsyntax-only", "-xc++", "-"]


def lone_headers(cpp: list[str]) -> list[str]:
    return [path for path in cpp if path.startswith(("coordinator/", "broker/")) and path.endswith(".h") and f"{path[:-2]}.cc" not in cpp]


def check(passes: Passes, headers: list[str]) -> str:
    """The findings; empty if there are none."""
    def compile_alone(line: str, paths: list[str]) -> str:
        done = subprocess.run([*COMMAND, *passes.compiler_options()], input=f'#include "{paths[0]}"\n' * 2, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        if done.returncode != 0:
            return f"{paths[0]} does not compile alone:\n{done.stdout}"
        passes.add(line)
        return ""

    unchecked = passes.unchecked("headers", COMMAND[0], repr(COMMAND).encode(), {path: [path] for path in headers})
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(compile_alone, unchecked, unchecked.values()))
