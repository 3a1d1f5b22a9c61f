"""How tests run Java: the options for short-lived JVMs, the clients' class paths, and probes, which are programs of one source file."""
import hashlib

from tests import CLIENTS, ROOT
from tests.harness import registries

JVM_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-XX:-UsePerfData")
JAVA = ("java", *JVM_OPTIONS)
JAVAC, KEYTOOL = ((tool, *(f"-J{option}" for option in JVM_OPTIONS)) for tool in ("javac", "keytool"))
KAFKA_VERSIONS = ("3.9.1", "4.4.0")


def curator_class_path():
    return registries.java_class_path(ROOT / "tests/interop/curator", CLIENTS / "curator")


def kafka_class_path(version=KAFKA_VERSIONS[0]):
    return registries.java_class_path(ROOT / "tests/interop/kafka/java", CLIENTS / f"kafka/java-{version}", f"-Dkafka.version={version}")


# The class, its folder below tests/, and what it is compiled against.
PROBES = {
    "CuratorOverTls": ("security", curator_class_path),
    "CutoverClients": ("migration", curator_class_path),
    "KafkaProbe": ("security", kafka_class_path),
    "MakeStores": ("security", None),
    "SaslProbe": ("security", curator_class_path),
    "ShareWorkers": ("interop/kafka", lambda: kafka_class_path(KAFKA_VERSIONS[-1])),
    "UsersProbe": ("security", kafka_class_path),
}


def probe(name, libraries=None):
    """The words after JAVA that run a probe, by default with the libraries that it was compiled against. It is compiled if it changed."""
    folder, class_path = PROBES[name]
    source, build, compiled_against = ROOT / "tests" / folder / f"{name}.java", CLIENTS / "probes" / name, class_path and class_path()
    state = hashlib.sha256(source.read_bytes() + repr(compiled_against).encode()).hexdigest()
    if not registries.built(build, state):
        build.mkdir(parents=True, exist_ok=True)
        registries.run([*JAVAC, "-proc:none", "-encoding", "UTF-8", "-cp", compiled_against or build, "-d", build, source], "javac")
        registries.keep(build, state)
    return ["-cp", ":".join(filter(None, (str(build), libraries or compiled_against))), name]
