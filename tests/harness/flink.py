"""The Flink job of tests/interop/kafka/flink. As a program, this module fetches Flink and compiles the job."""
from tests import CLIENTS, ROOT
from tests.harness.java import JAVA
from tests.harness.registries import java_class_path
from tests.harness.report import equal, eventually
from tests.harness.streams import Stream

TIMEOUT = 120


def class_path():
    return java_class_path(ROOT / "tests/interop/kafka/flink", CLIENTS / "kafka/flink")


class FlinkJob(Stream):
    """One process of FlinkCopy.java. `directory` is created for its checkpoints and its `log`."""

    def __init__(self, brokers, naming, parallelism, directory, checkpoint=None):
        directory.mkdir()
        self.log, self._parallelism = directory / "log", parallelism
        program = [*JAVA, "-Xmx768m", f"-Djava.io.tmpdir={directory}", f"-Dorg.slf4j.simpleLogger.logFile={self.log}",
                   "-Dorg.slf4j.simpleLogger.showDateTime=true", "-cp", class_path(), "synod.interop.FlinkCopy"]
        super().__init__(program, brokers, naming, parallelism, directory.as_uri(), *([checkpoint] if checkpoint else []))

    def ask(self, command):
        answered = len(self.lines)
        print(command, file=self.process.stdin, flush=True)
        eventually(lambda: len(self.lines) > answered or self.process.poll() is not None,
                   f"Flink answers {command}; see {self.log}", TIMEOUT)
        equal(self.process.poll(), None, f"Flink's exit code after {command}; see {self.log}")
        return self.lines[answered][1]

    def wait_running(self, restarts=0):
        """Waits until all tasks run, after exactly so many restarts in this process."""
        def running():
            tasks = [task.split(":") for task in self.ask("tasks").split()]
            assert all(state != "FAILED" or restarts for state, _ in tasks), f"a task has failed; see {self.log}"
            return [state for state, _ in tasks] == ["RUNNING"] * self._parallelism and sum(int(n) for _, n in tasks) == restarts
        eventually(running, f"Flink's tasks run after {restarts} restarts; see {self.log}", TIMEOUT)


if __name__ == "__main__":
    class_path()
