"""Where the servers keep their data, and who owns it."""
import contextlib
import os
import pwd
import stat
from collections.abc import Iterable, Sequence
from pathlib import Path

from messages import StartError

COORDINATOR, BROKER = Path("/var/lib/synod/coordinator"), Path("/var/lib/synod/broker")
# The other images declare these as volumes. This image declares only /var/lib/synod, so they keep data only if they are mounted.
SNAPSHOTS = (Path("/data"), Path("/var/lib/zookeeper/data"))
TRANSACTION_LOGS = (Path("/datalog"), Path("/var/lib/zookeeper/log"))
RECORDS = (Path("/var/lib/kafka/data"),)
KAFKA_DEFAULTS = (Path("/tmp/kraft-combined-logs"), Path("/tmp/kafka-logs"))
OF_ALL_IMAGES = (*SNAPSHOTS, *TRANSACTION_LOGS, *RECORDS, *KAFKA_DEFAULTS, COORDINATOR, BROKER,
                 Path("/var/lib/zookeeper"), Path("/var/lib/kafka"), Path("/var/lib/synod"))
# Synod's brokers write none of these.
_KAFKA_FILES = ("recovery-point-offset-checkpoint", "replication-offset-checkpoint", "log-start-offset-checkpoint",
                "cleaner-offset-checkpoint", ".kafka_cleanshutdown", "bootstrap.checkpoint", "__cluster_metadata-0")
# What each server writes first: the coordinator's data directory and log directory, and the broker's directories.
STATE_MARK, LOG_MARK, RECORDS_MARK = "synod/FORMAT", "synod/log", "meta.properties"


def is_mounted(path: Path) -> bool:
    """Whether the path is on a volume. A tmpfs on /tmp does not count, because engines put it there by themselves."""
    lines = [line.split() for line in Path("/proc/self/mountinfo").read_bytes().splitlines()]
    points = {words[4].replace(rb"\040", b" ") for words in lines if (words[4], words[words.index(b"-") + 1]) != (b"/tmp", b"tmpfs")}
    return any(bytes(place) in points - {b"/"} for place in (path, *path.parents))


def choose(*candidates: str | Path) -> Path | None:
    """The first that is on a volume; anywhere else the data would be lost with the container. An empty one stands for no setting."""
    return next((Path(path) for path in candidates if path and is_mounted(Path(path).absolute())), None)


def refuse_foreign_data(directories: Iterable[Path]) -> None:
    """It only reads."""
    for directory in directories:
        if os.path.isdir(directory / "version-2") and not os.path.isdir(directory / "synod"):
            raise StartError(f"{directory} holds ZooKeeper's data (version-2), which was left untouched. Mount an empty volume instead. "
                             "To keep the data, import it as docs/container.md#volumes and docs/migration.md describe")
        for name in _KAFKA_FILES:
            if os.path.lexists(directory / name):
                raise StartError(f"{directory} holds Kafka's data ({name}), which was left untouched. Mount an empty volume instead. "
                                 "To keep the data, copy it from the running Kafka with `synod link`; see docs/migration_kafka.md")


def refuse_wrong_directories(mark: str, directories: Sequence[Path]) -> None:
    """A server that is about to start empty must not take over others' data, or leave its own behind. It only reads."""
    if any(os.path.exists(directory / mark) for directory in directories):
        return
    refuse_foreign_data(child for directory in directories for child in directory.glob("*"))
    for other in *OF_ALL_IMAGES, *(directory / "coordinator" for directory in OF_ALL_IMAGES):
        if os.path.exists(other / mark):
            raise StartError(f"{other} holds this server's data ({mark}), but the volumes and variables now lead to {directories[0]}, "
                             "where it would start empty. Undo that change, or move the data there. To start empty, remove the old volume")


def _give(directory: Path, user: pwd.struct_passwd) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    if directory.stat().st_uid == user.pw_uid:
        return
    # The directory itself comes last, so that the next start continues after an interruption.
    for parent, directories, files in os.walk(directory):
        for name in directories + files:
            os.chown(Path(parent, name), user.pw_uid, user.pw_gid, follow_symlinks=False)
    os.chown(directory, user.pw_uid, user.pw_gid)


def _leave_root(directories: Iterable[Path]) -> None:
    user = pwd.getpwnam("synod")
    for directory in directories:
        # Some shared folders refuse a change of owner, but are writable. The caller checks that.
        with contextlib.suppress(OSError):
            _give(directory, user)
    # A log file named /dev/stdout or /dev/stderr opens the engine's pipe again.
    for descriptor in 1, 2:
        with contextlib.suppress(OSError):
            if stat.S_ISFIFO(os.fstat(descriptor).st_mode):
                os.fchown(descriptor, user.pw_uid, -1)
    try:
        os.setgroups([group for group in os.getgroups() if group != 0])
        os.setgid(user.pw_gid)
        os.setuid(user.pw_uid)
    except OSError as error:
        raise StartError(f"cannot change from root to the user synod ({error.strerror}); start the container with `--user synod`") from None
    if os.environ.get("HOME", "/root") == "/root":
        os.environ["HOME"] = user.pw_dir


def become_owner(directories: Sequence[Path] = ()) -> None:
    """Creates the directories. Root gives them to the user synod, and then becomes that user."""
    if os.getuid() == 0:
        _leave_root(directories)
    for directory in directories:
        with contextlib.suppress(OSError):
            directory.mkdir(parents=True, exist_ok=True)
        if not os.access(directory, os.W_OK | os.X_OK):
            raise StartError(f"the user {os.getuid()} cannot write to {directory}; mount it writable, and give it to that user or "
                             "start the container without `user:`")
