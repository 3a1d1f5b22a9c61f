"""A broker from the variables and files of the images confluentinc/cp-kafka and apache/kafka."""
import re
import socket
from pathlib import Path

import volumes
from messages import StartError, log
from server import Server
from settings import Settings
from variables import JVM_VARIABLES, Variables, log_level

_FILE = Path("/mnt/shared/config/server.properties")
_SECRETS = "/etc/kafka/secrets"
# Clients have variables that begin with KAFKA_ too, so only these show that the container is a broker.
_OF_A_BROKER = ("KAFKA_ZOOKEEPER_CONNECT", "KAFKA_PROCESS_ROLES", "KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS", "KAFKA_BROKER_ID",
                "KAFKA_NODE_ID")
OPTIONS = r"zookeeper\.(?:sasl\.client|client\.secure)"
_HOST = re.compile(r"(?<=://)(.*)(?=:\d+$)")


def evidence(variables: Variables) -> str:
    """A variable or file that only a Kafka server would have; empty if there is none."""
    return next((name for name in _OF_A_BROKER if variables.unused.get(name)), str(_FILE) if _FILE.exists() else "")


def _key_of(name: str) -> str:
    return re.sub("_{1,3}", lambda found: {"_": ".", "__": "_", "___": "-"}[found[0]], name.removeprefix("KAFKA_").lower())


def _add_stores(variables: Variables, settings: Settings) -> None:
    """These variables name files in the directory of secrets: a store, or a file that holds a password."""
    for store in "keystore", "truststore":
        name = f"KAFKA_SSL_{store.upper()}_FILENAME"
        if file := variables.take(name):
            settings.set(f"ssl.{store}.location", f"{_SECRETS}/{file}", name)
    for subject in "keystore", "truststore", "key":
        name = f"KAFKA_SSL_{subject.upper()}_CREDENTIALS"
        if file := variables.take(name):
            try:
                password = Path(f"{_SECRETS}/{file}").read_text(encoding="utf-8", errors="surrogateescape")
            except OSError as error:
                # The value is not shown, because it is often the password itself.
                raise StartError(f"{name} must name a file in {_SECRETS} that holds the password: {error.strerror}") from None
            settings.set(f"ssl.{subject}.password", password.rstrip("\r\n"), name)


def read_settings(variables: Variables) -> Settings:
    settings = Settings()
    if _FILE.exists():
        settings.add_file(_FILE)
    variables.refuse_protections(("KAFKA_CFG_",), "write its name without CFG_")
    if level := variables.take("KAFKA_LOG4J_ROOT_LOGLEVEL"):
        settings.add("synod.messages.level", log_level(level), "KAFKA_LOG4J_ROOT_LOGLEVEL")
    for name in list(variables.unused):
        is_file = re.fullmatch(r"KAFKA_SSL_((KEY|TRUST)STORE_(FILENAME|CREDENTIALS)|KEY_CREDENTIALS)", name)
        if name.startswith("KAFKA_") and name not in JVM_VARIABLES and not is_file:
            value = variables.take(name)
            if value or name not in _OF_A_BROKER:
                settings.add(_key_of(name), value, name)
    _add_stores(variables, settings)
    return settings


def _is_only_controller(settings: Settings) -> bool:
    if voters := settings.items("controller.quorum.voters"):
        node = settings.value("node.id") or settings.value("broker.id")
        return len(voters) == 1 and node in ("", voters[0].partition("@")[0])
    listeners = settings.items("listeners") + settings.items("advertised.listeners")
    own = {"localhost", "127.0.0.1", socket.gethostname(), *(host for listener in listeners for host in _HOST.findall(listener))}
    servers = settings.items("controller.quorum.bootstrap.servers")
    return len(servers) <= 1 and all(server.rpartition(":")[0] in own for server in servers)


def needs_own_coordinator(settings: Settings) -> bool:
    """Whether the broker is a single KRaft node. Fails if it is a part of a larger KRaft cluster."""
    roles = set(settings.items("process.roles"))
    if settings.value("zookeeper.connect") and roles != {"controller"}:
        return False
    if roles in ({"broker", "controller"}, set()) and _is_only_controller(settings):
        return True
    key = next(key for key in ("process.roles", "controller.quorum.voters", "controller.quorum.bootstrap.servers") if settings.value(key))
    raise StartError(f"this is one of several nodes of a KRaft cluster ({settings.origin(key)}), and Synod has no KRaft controllers. "
                     "Run coordinators in their place, and set KAFKA_ZOOKEEPER_CONNECT on every broker; "
                     "/usr/share/synod/container/compose.yaml is an example")


def _drop_controller_listeners(settings: Settings) -> None:
    """The broker would refuse a secured one, but its metadata does not leave this container."""
    names = settings.items("controller.listener.names")
    settings.remove("controller.listener.names")
    for key in "listeners", "advertised.listeners":
        kept = [item for item in settings.items(key) if item.partition("://")[0].upper() not in map(str.upper, names)]
        if kept:
            settings.set(key, ",".join(kept))
        else:
            settings.remove(key)


def broker(variables: Variables, settings: Settings, own_coordinator: bool, logs_in: bool) -> Server:
    """`logs_in`: whether it may use the section Client of its JAAS file."""
    options = [option for option, _ in variables.take_jvm_options(OPTIONS)]
    if not logs_in:
        options.append("-Dzookeeper.sasl.client=false")
    if own_coordinator:
        _drop_controller_listeners(settings)
        settings.set("zookeeper.connect", "127.0.0.1:2181")
        if not settings.value("node.id"):
            settings.set_default("broker.id", "1")
        if not settings.value("listeners"):
            settings.set_default("advertised.listeners", "PLAINTEXT://localhost:9092")
    if listeners := settings.items("listeners"):
        settings.set("listeners", ",".join(item.replace("://:", "://0.0.0.0:") for item in listeners))
    else:
        advertised = settings.items("advertised.listeners") or ["PLAINTEXT://:9092"]
        settings.set("listeners", ",".join(_HOST.sub("0.0.0.0", item) for item in advertised), settings.origin("advertised.listeners"))
    # Compose starts a broker at the same time as its coordinators, or earlier.
    settings.set_default("zookeeper.connection.timeout.ms", "120000")

    directories = [Path(item) for item in settings.items("log.dirs") or settings.items("log.dir")]
    if len(directories) <= 1:
        # In Confluent's image, log.dirs has a default, so log.dir has no effect.
        chosen = volumes.choose(*settings.items("log.dirs"), *volumes.RECORDS, *directories, *volumes.KAFKA_DEFAULTS) or volumes.BROKER
        if "log.dirs" in settings or directories != [chosen]:
            settings.remove("log.dir")
            settings.set_path("log.dirs", chosen)
        directories = [chosen]
    elif lost := [str(directory) for directory in directories if not volumes.is_mounted(directory)]:
        log(f"the records in {', '.join(lost)} will be lost with this container; mount a volume there")
    return Server("synod-broker", settings, {volumes.RECORDS_MARK: directories}, {"KAFKA_OPTS": " ".join(options)})


def directory_beside(broker: Server) -> Path:
    """For the data of a coordinator in the broker's container. It shares the broker's volume, because each is useless without the other."""
    if broker.paths() == [volumes.BROKER]:
        return volumes.COORDINATOR
    candidates = [directory / "coordinator" for directory in broker.paths()]
    return next(filter(Path.exists, candidates), candidates[0])
