#!/usr/bin/env bash
# Runs the tutorial and compares its output with the output shown on the page.
#   scripts/tour.sh [PAGE]    default docs/tutorial.md; if the page has a section "A tour", only that is run
#   scripts/tour.sh --installed PREFIX [PAGE]    use the installed `synod` and `synod-cluster`, as the tutorial describes for the package
# PREFIX is a command, such as 'chroot --userspec=1000 DIR' or 'env', that runs bash with both programs on its PATH and a writable /tmp.
# Every fenced block whose language is `console` is run in one shell, in order: a line `$ command` is typed, the
# lines up to the next command are what it must print. `...` alone on a line stands for any lines, `<...>` inside one for any text.
# The page runs in a temporary directory that has its own default cluster. Every cluster in that directory is stopped at the end.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
export SYNOD_TOUR_ROOT=$root
prefix=
if [[ ${1:-} == --installed ]]; then
  prefix=${2:?--installed needs a command prefix, such as env}
  shift 2
fi
exec python3 - "${1:-$root/docs/tutorial.md}" "$prefix" <<'PYTHON'
import os, re, shlex, signal, subprocess, sys

root = os.environ["SYNOD_TOUR_ROOT"]
text = open(sys.argv[1], encoding="utf-8").read()
tour = re.search(r"^## A tour.*?(?=^## |\Z)", text, re.M | re.S)
steps = []  # [command, expected lines]
for block in re.findall(r"^```console\n(.*?)^```", tour.group(0) if tour else text, re.M | re.S):
    for line in block.splitlines():
        if line.startswith("$ "):
            steps.append([line[2:], []])
        elif line.startswith("> ") and steps and not steps[-1][1]:
            steps[-1][0] += "\n" + line[2:]
        elif steps:
            steps[-1][1].append(line)
        else:
            sys.exit(f"tour.sh: output without a command: {line}")
if len(steps) < 5:
    sys.exit("tour.sh: the tour has fewer than five steps")


def pattern(lines):
    out = []
    for line in lines:
        if line.strip() == "...":
            out.append(r"(?:.*\n)*?")
            continue
        # Columns of a table widen with their values; runs of blanks are one.
        parts = [r"\s+".join(re.escape(word) for word in re.split(r"\s+", part)) for part in re.split(r"<[^>]*>", line.rstrip())]
        out.append(r".+?".join(parts) + r"[ \t]*\n")
    return re.compile("".join(out) + r"\Z")


prefix = shlex.split(sys.argv[2])
cluster = "synod-cluster" if prefix else "scripts/cluster.sh"
binaries = os.path.abspath(os.environ.get("SYNOD_BIN_DIR", root + "/build/release/bin"))
environment = {name: value for name, value in os.environ.items() if name not in ("SYNOD_SERVERS", "SYNOD_BIN_DIR", "XDG_STATE_HOME")}
if prefix:
    steps = [[command.replace("scripts/cluster.sh", cluster), lines] for command, lines in steps if not command.startswith("export PATH=")]


def run(script, failure):
    done = subprocess.run([*prefix, "bash", "-ec", script], capture_output=True, text=True, env=environment)
    if done.returncode != 0:
        sys.exit(f"tour.sh: {failure}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
scratch = run('realpath "$(mktemp -d -t synod-tour-XXXXXX)"', "cannot create a temporary directory")
enter = f"cd {shlex.quote(scratch)} || exit; export HOME=$PWD\n"
marker = "---- end of step ----"
shell, failed, passed = None, [], False
try:
    if not prefix:
        # The directory stands in for the checkout, so the commands are typed exactly as the page shows them.
        run(f"{enter}mkdir -p scripts build/release; cp {shlex.quote(root)}/{cluster} scripts; ln -s {shlex.quote(binaries)} build/release/bin",
            "cannot prepare the temporary directory")
    run(f"{enter}{cluster} up --brokers 3", "the cluster did not start")
    shell = subprocess.Popen([*prefix, "bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                             env=environment, start_new_session=True)
    shell.stdin.write(enter)
    if not any("SYNOD_SERVERS=" in command for command, _ in steps):
        # Another cluster may have the default ports.
        shell.stdin.write(f"export SYNOD_SERVERS=$({cluster} servers)\n")
    for command, expected in steps:
        shell.stdin.write(f"{command}\necho; echo '{marker}'\n")
        shell.stdin.flush()
        printed = []
        for line in shell.stdout:
            if line.rstrip("\n") == marker:
                break
            printed.append(line)
        # The blank line before the marker is ours.
        if printed and printed[-1] == "\n":
            printed.pop()
        got = "".join(printed)
        if got and not got.endswith("\n"):
            got += "\n"
        if not pattern(expected).match(got):
            failed.append(command)
            print(f"$ {command}\n-- expected:\n" + "\n".join(expected) + f"\n-- got:\n{got}", flush=True)
    shell.stdin.close()
    shell.wait(timeout=30)
    passed = not failed
finally:
    if shell and shell.returncode is None:
        os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
    # Each cluster's directory has a file named `cluster`.
    run(f"""{enter}shopt -s globstar dotglob; status=0
            for file in **/cluster; do [[ ! -f $file ]] || {cluster} down --data "$(dirname "$file")" || status=1; done
            exit $status""", f"cannot stop the clusters in {scratch}")
    if passed:
        run(f"rm -r {shlex.quote(scratch)}", "cannot remove the temporary directory")
    else:
        print(f"tour.sh: the servers' logs are kept in {scratch}")
print(f"{len(steps) - len(failed)} steps printed the expected output, {len(failed)} did not")
sys.exit(1 if failed else 0)
PYTHON
