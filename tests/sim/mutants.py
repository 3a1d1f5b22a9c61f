"""Builds and runs the mutants for scripts/mutants.sh.

A changed copy of one source file is compiled alone and linked first, so that its functions replace the originals. It is followed by the file's
batch, compiled once with interposable functions: otherwise the batch's other files would inline or call the originals, and the mutant would
have no effect.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import threading
import time


PATIENCE = 1200  # seconds after which a short search counts as hung
SECONDS_PER_SEED = 10  # extends that limit for a long search; 20 random ensembles count as one seed
OF_BROKERS = "broker/"  # what only the simulator of brokers runs


class Mutant:
    def __init__(self, name):
        self.name, self.breaks, self.file = name, "", ""
        self.alone = ""  # why no simulation can find it
        self.places = [([], [])]  # lines as they stand, and in their place

    def spoil(self, text):
        for old, new in (("\n".join(old), "\n".join(new)) for old, new in self.places):
            if text.count(old) != 1:
                raise ValueError(f"{old!r} stands {text.count(old)} times in {self.file}")
            text = text.replace(old, new)
        return text


def read_mutants(path):
    mutants = []
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            word, _, rest = line.rstrip("\n").partition(" ")
            if line.startswith("mutant "):
                mutants.append(Mutant(rest))
            elif line.startswith("breaks "):
                mutants[-1].breaks = rest
            elif line.startswith("alone "):
                mutants[-1].alone = rest
            elif line.startswith("file "):
                mutants[-1].file = rest
            elif line[:1] in "-+":
                mutants[-1].places[-1][line[0] == "+"].append(line[1:].rstrip("\n"))
            elif word == "and":
                mutants[-1].places.append(([], []))
            elif word and not line.startswith("#") and line.strip():
                raise ValueError(f"{path}: what is {line!r}?")
    return mutants


class Builder:
    def __init__(self, root, scratch):
        self.root, self.build, self.scratch = root, os.path.join(root, "build", "release"), scratch
        self.locks = collections.defaultdict(threading.Lock)  # by batch
        with open(os.path.join(self.build, "compile_commands.json"), encoding="utf-8") as file:
            self.commands = json.load(file)

    def link_command(self, program):
        told = subprocess.run(["ninja", "-C", self.build, "-t", "commands", "-s", f"bin/{program}"], capture_output=True, text=True, check=True)
        return [line for line in told.stdout.splitlines() if f"-o bin/{program}" in line][0]

    def has(self, program, path):
        """Whether the library of the source `path` is a part of `program`."""
        return f"/lib{self.library_of(path)}.a" in self.link_command(program)

    def library_of(self, path):
        return re.search(r"CMakeFiles/(\w+)\.dir/", self.batch_of(path)["command"].partition(" -o ")[2])[1]

    def test_of(self, path):
        """The binary with the unit tests of the source `path`."""
        return self.library_of(path).removeprefix("coordinator_") + "_test"

    def batch_of(self, path):
        for command in self.commands:
            with open(command["file"], encoding="utf-8") as source:
                if command["file"].startswith(os.path.join(self.build, "batches")) and f'"{path}"' in source.read():
                    return command
        raise ValueError(f"{path} is in no batch")

    def compile(self, mutant, folder):
        """The objects that put the mutant into a program."""
        spoiled, command = os.path.join(folder, "mutant.cc"), self.batch_of(mutant.file)
        with open(os.path.join(self.root, mutant.file), encoding="utf-8") as source, open(spoiled, "w", encoding="utf-8") as out:
            out.write(mutant.spoil(source.read()))
        objects = [os.path.join(folder, "mutant.o"), os.path.join(self.scratch, os.path.basename(command["file"]) + ".o")]
        self.compile_as(command, spoiled, objects[0])
        with self.locks[objects[1]]:
            if not os.path.exists(objects[1]):
                self.compile_as(command, command["file"], objects[1], "-fPIC", "-fsemantic-interposition")
        return objects

    def compile_as(self, command, source, output, *options):
        words = shlex.split(command["command"])
        words[words.index("-o") + 1], words[words.index("-c") + 1] = output, source
        # -w: a mutant may leave something unused. With ccache, a later run does not compile the batches again.
        subprocess.run(["ccache", *words, *options, "-w", "-MD"], cwd=self.build, check=True,
                       env={**os.environ, "CCACHE_SLOPPINESS": "pch_defines,time_macros", "CCACHE_DEPEND": "1"})

    def link(self, objects, program):
        """`program` with the mutant: its own objects come first, then the mutant's, then the libraries."""
        path = os.path.join(os.path.dirname(objects[0]), program)
        command = re.sub(r"(\S+\.dir/\S+\.o)", lambda found: " ".join([found.group(1), *objects]), self.link_command(program), count=1)
        subprocess.run(command.replace(f"-o bin/{program}", f"-Wl,--allow-multiple-definition -o {path}"), shell=True, cwd=self.build, check=True)
        return path


def hunt(builder, objects, mutant, seeds):
    """The seed that found it and what it said, or (None, ""). Raises ValueError if that seed fails without the mutant too."""
    kind = ["--brokers"] if mutant.file.startswith(OF_BROKERS) else []
    kind += ["--links"] if mutant.name.startswith("links:") else []
    words = [builder.link(objects, "synod-sim"), *kind, "--seed", str(seeds.start), "--seeds", str(len(seeds)), "--until-failure"]
    limit = max(PATIENCE, SECONDS_PER_SEED * len(seeds))
    try:
        said = subprocess.run(words, capture_output=True, text=True, errors="replace", check=False, timeout=limit)
    except subprocess.TimeoutExpired:
        return None, f"no seed has failed in {limit} s"
    found = re.search(r"^seed (\d+): (.*)", said.stdout, re.M)
    if not found:
        return None, ""
    seed, why = found.groups()
    if subprocess.run([os.path.join(builder.build, "bin", "synod-sim"), *kind, "--seed", seed], capture_output=True, check=False).returncode:
        raise ValueError(f"seed {seed} fails without the mutant too")
    return int(seed), why


def hunt_cores(builder, objects, seeds):
    """The same by the random ensembles of consensus cores, which are small and over ten times as fast."""
    words = [builder.link(objects, builder.test_of("coordinator/raft/consensus/core.cc")), "--gtest_filter=RandomEnsemble.*"]
    limit = max(PATIENCE, SECONDS_PER_SEED * seeds // 20)
    try:
        said = subprocess.run(words, capture_output=True, text=True, errors="replace", check=False, timeout=limit, cwd=builder.build,
                              env={**os.environ, "SYNOD_SEEDS": str(seeds)})
    except subprocess.TimeoutExpired:
        return None, f"no seed has failed in {limit} s"
    found = re.search(r"SYNOD_SEED=(\d+)", said.stdout + said.stderr)
    return (int(found.group(1)), "among consensus cores alone") if found else (None, "")


def hunt_outages(builder, objects):
    """The same by a sample of the search in tests/exhaustive/outages, whose seed is the number of an outage."""
    def failures(program, **environment):
        said = subprocess.run([program], capture_output=True, text=True, errors="replace", check=False, env={**os.environ, **environment})
        return re.findall(r"^SYNOD_OUTAGE=(\d+): (.*)", said.stdout, re.M)
    found = failures(builder.link(objects, "outage_test"), SYNOD_SEARCH_PERCENT="2")
    if not found:
        return None, "the sample of outages passes"
    number, why = found[0]
    if failures(os.path.join(builder.build, "bin", "outage_test"), SYNOD_OUTAGE=number):
        raise ValueError(f"outage {number} fails without the mutant too")
    return int(number), why


def ask_test(builder, objects, mutant):
    """The first test of the mutant's own folder that fails, or None."""
    name = builder.test_of(mutant.file)
    if mutant.name.startswith("transactions:"):
        name = builder.test_of("broker/transaction/coordinator.cc")  # those scenarios cover the participants too
    try:
        said = subprocess.run([builder.link(objects, name), "--gtest_fail_fast"], capture_output=True, text=True, errors="replace", check=False,
                              timeout=PATIENCE, cwd=builder.build)
    except subprocess.TimeoutExpired:
        return f"{name}, which hangs"
    if said.returncode == 0:
        return None
    # The first that failed, or the one that it died of.
    failed = re.findall(r"^\[  FAILED  \] (\S+?),? ", said.stdout, re.M)
    return failed[0] if failed else re.findall(r"^\[ RUN      \] (\S+)", said.stdout, re.M)[-1]


def judge(builder, mutant, seeds):
    """("ok", "test" or "FAIL", what found it or why nothing did)."""
    began, seed, why = time.monotonic(), None, ""
    with tempfile.TemporaryDirectory(prefix="mutant-", dir=builder.scratch) as folder:
        try:
            objects = builder.compile(mutant, folder)
            of_cores = not mutant.alone and mutant.file.startswith("coordinator/raft/consensus/")
            # The cheapest search first.
            if of_cores:
                seed, why = hunt_cores(builder, objects, 5 * len(seeds))
            if mutant.name.startswith("outages:"):
                seed, why = hunt_outages(builder, objects)
            elif seed is None and not mutant.alone and builder.has("synod-sim", mutant.file):
                seed, why = hunt(builder, objects, mutant, seeds)
            if seed is None and of_cores:
                seed, why = hunt_cores(builder, objects, 20 * len(seeds))
            if seed is not None:
                return "ok", f"seed {seed}, {time.monotonic() - began:.0f} s: {why[:100]}"
            test = ask_test(builder, objects, mutant)
        except (ValueError, subprocess.CalledProcessError) as e:
            return "FAIL", str(e)
    if test is None:
        return "FAIL", why or f"survives {len(seeds)} seeds and the tests"
    return ("test", test) if mutant.alone else ("FAIL", f"{why or f'no seed of {len(seeds)}'}, only {test}")


def main():
    parser = argparse.ArgumentParser(prog="scripts/mutants.sh")
    parser.add_argument("root")
    parser.add_argument("--seeds", type=int, default=2000)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--sample", type=int)
    parser.add_argument("--since")
    parser.add_argument("words", nargs="*")
    given = parser.parse_intermixed_args()
    mutants = [mutant for mutant in read_mutants(os.path.join(given.root, "tests", "sim", "mutants.txt"))
               if not given.words or any(word in mutant.name for word in given.words)]
    if not mutants:
        parser.error("no mutant has one of these words in its name")
    if given.since:
        old = subprocess.run(["git", "-C", given.root, "show", f"{given.since}:tests/sim/mutants.txt"], capture_output=True, text=True,
                             check=False)
        if old.returncode != 0:
            parser.error(f"--since {given.since}: {old.stderr.strip()}")
        mutants = [mutant for mutant in mutants if f"mutant {mutant.name}" not in old.stdout.splitlines()]
    if given.sample is not None and 0 < given.sample < len(mutants):
        mutants = [mutants[index * len(mutants) // given.sample] for index in range(given.sample)]
    count = collections.Counter()
    with tempfile.TemporaryDirectory(prefix="mutants-") as scratch, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        builder = Builder(given.root, scratch)
        seeds = range(given.first_seed, given.first_seed + given.seeds)
        searches = {pool.submit(judge, builder, mutant, seeds): mutant for mutant in mutants}
        try:
            for search in concurrent.futures.as_completed(searches):
                mutant, (verdict, how) = searches[search], search.result()
                count[verdict] += 1
                print(f"{verdict:4} {mutant.name} ({mutant.breaks}): {how}", flush=True)
        finally:
            pool.shutdown(cancel_futures=True)  # otherwise an interrupted run would still search for every mutant
    print(f"{count['ok']} found by the simulators, {count['test']} by a test alone, {count['FAIL']} survive")
    return count["FAIL"] != 0


if __name__ == "__main__":
    sys.exit(main())
