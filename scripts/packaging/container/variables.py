"""The variables that the images of ZooKeeper and Kafka would read."""
import re
from collections.abc import Mapping

from messages import StartError, log

# In the order in which a later option overrides an earlier one.
JVM_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS",
                 "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "EXTRA_ARGS", "KAFKA_OPTS", "SERVER_JVMFLAGS", "JVMFLAGS", "_JAVA_OPTIONS")
_THEIRS = re.compile(r"ZOO_|ZOOKEEPER_|ZK_|KAFKA_|CONFLUENT_|JMX|CLUSTER_ID$")
_PROTECTION = re.compile(r"AUTH|SASL|SSL|TLS|ACL|SECUR|USER|PASSWORD|KERBEROS")
# The options that both servers obey, refuse or name in a warning of their own.
_SECURITY_OPTIONS = r"java\.security\.|javax\.net\.ssl\.|jdk\.|com\.sun\.net\.ssl\."
_LOG_LEVELS = {"all": "debug", "trace": "debug", "fatal": "error", "off": "error"}


def _is_injected(name: str, environment: Mapping[str, str]) -> bool:
    """Whether Kubernetes or a Docker link has set the variable, to describe a service that happens to be named kafka or zookeeper."""
    found = re.fullmatch(r"(.+?)_(PORT(_\d+_(TCP|UDP|SCTP)(_[A-Z]+)?)?|SERVICE_HOST|SERVICE_PORT(_.+)?|NAME|ENV_.+)", name)
    return found is not None and environment.get(f"{found[1]}_PORT", "").startswith(("tcp://", "udp://", "sctp://"))


def log_level(log4j_level: str) -> str:
    return _LOG_LEVELS.get(log4j_level.lower(), log4j_level.lower())


class Variables:
    """A variable stays in `unused` until it is taken. The log shows only names, because any value may be a secret."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self.unused = {name: value for name, value in sorted(environment.items())
                       if (_THEIRS.match(name) or name in JVM_VARIABLES) and not _is_injected(name, environment)}
        # Compose's list syntax keeps the quotes around several words. They would hide the first one, which may be a protection.
        for name in *JVM_VARIABLES, "ZOO_CFG_EXTRA", "ZOO_SERVERS":
            if quoted := re.fullmatch(r"""(["'])(.*)\1""", self.unused.get(name, "").strip(), re.DOTALL):
                self.unused[name] = quoted[2]

    def take(self, name: str) -> str:
        return self.unused.pop(name, "")

    def take_jvm_options(self, own: str) -> list[tuple[str, str]]:
        """Each -D option, with its variable. Even an unknown one counts, because a JAAS file can refer to it.

        `own` is a pattern for the names that this server reads, besides Java's security options.
        """
        options = []
        for name in JVM_VARIABLES:
            words = self.take(name).split()
            given = [word for word in words if word.startswith("-D")]
            options += [(option, name) for option in given]
            for option in given:
                if not re.match(f"-D({own}|{_SECURITY_OPTIONS})", option):
                    log(f"{option.partition('=')[0]} in {name} has no effect: this server does not read it")
            if len(given) < len(words):
                log(f"{name} has no effect{', apart from -D options' if given else ''}: there is no Java virtual machine")
        return options

    def refuse_zookeeper_protections(self, own: str) -> None:
        """Fails if the options of a broker, other than its `own`, ask for a protection of the coordinator beside it."""
        for name in JVM_VARIABLES:
            for option in re.findall(rf"-D(?!{own})zookeeper\.[^\s=]*", self.unused.get(name, "")):
                if _PROTECTION.search(option.upper()):
                    raise StartError(f"{option} in {name} would reach only the broker; put the coordinator's options into JVMFLAGS")

    def refuse_protections(self, prefixes: tuple[str, ...], advice: str, harmless: tuple[str, ...] = ()) -> None:
        """Fails if an unused variable with one of these prefixes looks like a security setting that is turned on."""
        for name, value in self.unused.items():
            turned_on = value.lower() not in ("", "false", "no", "none")
            if name.startswith(prefixes) and name not in harmless and _PROTECTION.search(name.upper()) and turned_on:
                raise StartError(f"{name} looks like a security setting, but it would be ignored; {advice}, or remove the variable")

    def log_unused(self, reader: str) -> None:
        for name in self.unused:
            log(f"{name} has no effect: {reader} does not read it")
