"""One server of the container, from its settings to its command."""
import dataclasses
import os
import re
import subprocess
import tempfile
from pathlib import Path

from messages import StartError, log
from settings import DEFAULT, Settings
from variables import JVM_VARIABLES


@dataclasses.dataclass
class Server:
    program: str
    settings: Settings
    directories: dict[str, list[Path]]  # by the file that shows that they hold its data
    jvm_options: dict[str, str]  # the variable from which the program reads -D options, and its value
    myid: str = ""

    def paths(self) -> list[Path]:
        return list(dict.fromkeys(path for paths in self.directories.values() for path in paths))

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in os.environ.items() if name not in JVM_VARIABLES} | self.jvm_options

    def prepare(self) -> list[str]:
        """Writes and checks the configuration, and returns the command. The directories must exist."""
        if self.myid:
            self._write_myid()
        # The file may hold secrets. /dev/shm is in memory, and is writable even if the root file system is not.
        path = Path(tempfile.mkdtemp(prefix="synod-", dir="/dev/shm"), f"{self.program}.properties")
        self._check(path, self.settings.write(path))
        log(f"starting {self.program} with {path}, and with its data in {', '.join(map(str, self.paths()))}")
        return [self.program, str(path)]

    def _write_myid(self) -> None:
        path = self.paths()[0] / "myid"
        present = path.read_text(errors="replace").strip() if path.exists() else ""
        if not present:
            path.write_text(f"{self.myid}\n")
        elif present != self.myid:
            raise StartError(f"{path} holds the id {present}, but this server's id is {self.myid}; mount this server's own volume, "
                             "or correct ZOO_MY_ID or ZOOKEEPER_SERVER_ID")

    def _check(self, path: Path, origins: list[str]) -> None:
        """The server decides which keys it ignores or refuses. This names the variable behind each of those lines."""
        done = subprocess.run([self.program, "--check-config", path], env=self.environment(), stdout=subprocess.PIPE, text=True,
                              errors="replace", check=False)
        report = done.stdout.replace(f"{path}: ", "").splitlines()
        origin_of = {f"line {number}": origin for number, origin in enumerate(origins, 1)}
        place = re.compile(r"(?:(?<=^error: )|(?<=^warning: )|(?<=, ))line \d+(?=: )")
        if done.returncode:
            errors = [place.sub(lambda found: origin_of.get(found[0], found[0]), line) for line in report if line.startswith("error: ")]
            if "Permission denied" in done.stdout:
                errors.append(f"the server runs as the user {os.getuid()}, so let it read the file, or set `user:` to the file's owner")
            raise StartError(f"{self.program} refuses its configuration: " + "; ".join(line.removeprefix("error: ") for line in errors))
        for setting in self.settings.replaced:
            if setting.origin != DEFAULT:
                log(f"{setting.origin} has no effect: it is overridden, or this container does not need it")
        for line in report:
            if found := re.fullmatch(r"warning: .* no effect: (.*)", line):
                for where in place.findall(line):
                    if origin_of.get(where, DEFAULT) != DEFAULT:
                        log(f"{origin_of[where]} has no effect: {found[1]}")
