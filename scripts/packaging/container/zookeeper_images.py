"""A coordinator from the variables and files of the images zookeeper and confluentinc/cp-zookeeper."""
import os
import re
from pathlib import Path

import volumes
from messages import StartError
from server import Server
from settings import Settings
from variables import Variables, log_level

PREFIXES = ("ZOO_", "ZOOKEEPER_")
_OPTIONS = r"zookeeper\.|jute\.|znode\.|readonlymode\."
_TLS_KEYS = """clientAuth enabledProtocols ciphersuites hostnameVerification crl ocsp context.supplier.class handshakeDetectionTimeoutMillis
    keyStore.location keyStore.password keyStore.type trustStore.location trustStore.password trustStore.type""".split()
_KEYS = """dataDir dataLogDir tickTime initLimit syncLimit standaloneEnabled reconfigEnabled peerType quorumListenOnAllIPs electionAlg
    leaderServes syncEnabled cnxTimeout clientPort clientPortAddress secureClientPort client.portUnification serverCnxnFactory
    maxClientCnxns minSessionTimeout maxSessionTimeout globalOutstandingLimit jute.maxbuffer preAllocSize snapCount forceSync
    fsync.warningthresholdms autopurge.snapRetainCount autopurge.purgeInterval 4lw.commands.whitelist skipACL sslQuorum ssl.authProvider
    X509AuthenticationProvider.superUser admin.enableServer admin.serverAddress admin.serverPort admin.idleTimeout admin.commandURL
    """.split() + [prefix + key for prefix in ("ssl.", "ssl.quorum.") for key in _TLS_KEYS]


def _letters(text: str) -> str:
    return re.sub(r"[._]", "", text).upper()


# The images divide the words of a key differently, so only the letters are compared. Confluent's image spells OCSP as OCPS.
_KEY_OF = {_letters(key): key for key in _KEYS} | {
    "ADMINSERVERENABLED": "admin.enableServer", "SSLOCPS": "ssl.ocsp", "SSLQUORUMOCPS": "ssl.quorum.ocsp"}
_OTHER_VARIABLES = ("ZOO_MY_ID", "ZOO_SERVERS", "ZOO_CFG_EXTRA", "ZOO_CONF_DIR", "ZOOKEEPER_SERVER_ID", "ZOOKEEPER_SERVERS")


def _key_of(name: str) -> str | None:
    if not name.startswith(PREFIXES):
        return None
    if name == "ZOO_PORT":
        return "clientPort"
    rest = name.partition("_")[2]
    if rest.startswith("AUTH_PROVIDER_"):
        return "authProvider." + rest.removeprefix("AUTH_PROVIDER_").lower()
    return _KEY_OF.get(_letters(rest))


def evidence(variables: Variables) -> str:
    """A variable or file that only a ZooKeeper server would have; empty if there is none."""
    names = [name for name, value in variables.unused.items() if value and (_key_of(name) or name in _OTHER_VARIABLES)]
    return names[0] if names else "/conf/zoo.cfg" if Path("/conf/zoo.cfg").exists() else ""


def refuse_ignored_protections(variables: Variables) -> None:
    # In Confluent's images, ZOOKEEPER_SASL_ENABLED only tells a readiness check to log in. ZOO_USER is the owner of the files.
    variables.refuse_protections(PREFIXES, "set its key of zoo.cfg in ZOO_CFG_EXTRA, as docs/security.md describes",
                                 harmless=("ZOOKEEPER_SASL_ENABLED", "ZOO_USER"))


def _options_of_scripts(directory: Path) -> list[tuple[str, str]]:
    """The -D options in the scripts that zkServer.sh would run."""
    return [(option, str(path)) for path in (directory / "zookeeper-env.sh", directory / "java.env") if path.exists()
            for line in path.read_text(errors="surrogateescape").splitlines() if not line.lstrip().startswith("#")
            for option in re.findall(r"""(?<![\w-])-D[^\s"']+""", line)]


def _add_variables(variables: Variables, settings: Settings) -> None:
    for name in list(variables.unused):
        if (key := _key_of(name)) and (value := variables.take(name)):
            settings.add(key, value, name)
    if level := variables.take("ZOOKEEPER_LOG4J_ROOT_LOGLEVEL"):
        settings.add("logLevel", log_level(level), "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL")
    for kind in "server", "group", "weight":
        name = f"ZOOKEEPER_{kind.upper()}S"
        # Confluent's entries have no key. ZOO_SERVERS' syntax under this name means nothing to either image.
        if not variables.unused.get(name, "").startswith("server."):
            for number, entry in enumerate(filter(str.strip, variables.take(name).split(";")), 1):
                settings.add(f"{kind}.{number}", entry.strip(), name)
    if not all("=" in entry for entry in variables.unused.get("ZOO_SERVERS", "").split()):
        raise StartError("ZOO_SERVERS has an entry without a key; write server.1=HOST:2888:3888;2181, with spaces between the servers")
    for name in "ZOO_SERVERS", "ZOO_CFG_EXTRA":
        for number, line in enumerate(variables.take(name).split(), 1):
            settings.add_line(line, f"entry {number} of {name}")


def _add_file(path: Path, settings: Settings) -> None:
    """The file overrides the variables, and its list of servers replaces theirs as a whole."""
    alone = Settings("zookeeper.")
    alone.add_file(path)
    if any(key.startswith("server.") or key == "dynamicConfigFile" for key in alone.by_key):
        for key in [key for key in settings.by_key if key.startswith("server.")]:
            settings.remove(key)
    settings.add_file(path)


def _take_id(variables: Variables, settings: Settings, data: Path) -> str:
    """The id to write to myid; empty to leave that file as it is."""
    for name in "ZOO_MY_ID", "ZOOKEEPER_SERVER_ID":
        if value := variables.take(name).strip():
            if not re.fullmatch("[0-9]+", value):
                raise StartError(f'{name} is "{value}"; set it to the number of this server, such as 1')
            return value
    if os.path.exists(data / "myid"):
        return ""
    if settings.origin("server.2") == "ZOOKEEPER_SERVERS":
        raise StartError("ZOOKEEPER_SERVERS lists several servers; set ZOOKEEPER_SERVER_ID to the position of this one, from 1")
    return "1" if "server.1" in settings else ""


def coordinator(variables: Variables, data: Path | None = None) -> Server:
    """`data` is the directory for a coordinator that shares its container with a broker."""
    settings = Settings("zookeeper.")
    if any(name.startswith("ZOO_") for name in variables.unused):
        settings.set_default("tickTime", "2000")
    directory = Path(variables.take("ZOO_CONF_DIR") or "/conf")
    options = _options_of_scripts(directory) + variables.take_jvm_options(_OPTIONS)
    # As lines of the file, they also override the addresses that are opened below.
    for option, origin in options:
        if re.match(f"-D({_OPTIONS})", option):
            settings.add_line(option[2:].replace("\\", r"\\"), f"{option.partition('=')[0]} in {origin}")
    _add_variables(variables, settings)
    if (directory / "zoo.cfg").exists():
        _add_file(directory / "zoo.cfg", settings)
    refuse_ignored_protections(variables)

    settings.set_default("clientPortAddress", "0.0.0.0")
    settings.set_default("admin.serverAddress", "0.0.0.0")
    if "Prometheus" in settings.value("metricsProvider.className"):
        settings.set_default("metricsProvider.httpHost", "0.0.0.0")
    # The snapshot and the log are useless without each other, so a single mounted volume gets both.
    logs = volumes.choose(settings.value("dataLogDir"), *volumes.TRANSACTION_LOGS)
    snapshots = volumes.choose(settings.value("dataDir"), *volumes.SNAPSHOTS) or logs or data or volumes.COORDINATOR
    if not logs or (logs.exists() and snapshots.exists() and logs.samefile(snapshots)):
        logs = snapshots
    settings.set_path("dataDir", snapshots)
    settings.set_path("dataLogDir", logs)
    flags, myid = " ".join(option for option, _ in options), _take_id(variables, settings, snapshots)
    return Server("synod-coordinator", settings, {volumes.STATE_MARK: [snapshots], volumes.LOG_MARK: [logs]}, {"JVMFLAGS": flags}, myid)


def private_coordinator(data: Path) -> Server:
    """Replaces the controller of a single KRaft node. It listens on loopback, because its clients could change the broker's ACLs."""
    settings = Settings()
    settings.set("dataDir", str(data))
    return Server("synod-coordinator", settings, {volumes.STATE_MARK: [data]}, {})
