"""Clients that no Debian package has: from Maven Central, PyPI, the npm registry and the Go module proxy, into a build directory. Each function raises
Unavailable if its tool is missing or its registry cannot be reached, and EnsembleError for any other failure."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

from tests.harness.report import EnsembleError, Unavailable

# What Maven and npm say when it is the network that fails, and not our program.
UNREACHABLE = re.compile(r"Could not transfer artifact|Unknown host|UnknownHostException|Connection refused|Connection timed out|Connect timed out"
                         r"|Network is unreachable|Temporary failure in name resolution|No route to host|Name or service not known|timed out"
                         r"|ENOTFOUND|ECONNREFUSED|ECONNRESET|ETIMEDOUT|EAI_AGAIN|ENETUNREACH|EHOSTUNREACH")
PATIENCE = 600


def run(words, registry, directory=None):
    if not shutil.which(words[0]):
        raise Unavailable(f"{words[0]} is not installed; scripts/packages.sh installs it")
    try:
        done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE,
                              check=False, cwd=directory, env={"MAVEN_OPTS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", **os.environ})
        code, said = done.returncode, done.stdout
    except subprocess.TimeoutExpired:
        code, said = 1, f"Connection timed out: no answer in {PATIENCE} s"
    if code == 0:
        return said
    if UNREACHABLE.search(said) and "COMPILATION ERROR" not in said:
        raise Unavailable(f"{registry} cannot be reached from here ({UNREACHABLE.search(said)[0]})")
    raise EnsembleError(f"{words[0]} failed:\n{said}")


def digest(directory, *more):
    """Of all that a program is built of."""
    found = hashlib.sha256(repr(more).encode())
    for folder, folders, files in os.walk(directory):
        folders[:] = sorted(set(folders) - {"__pycache__"})
        for name in sorted(files):
            with open(os.path.join(folder, name), "rb") as file:
                found.update(name.encode() + file.read())
    return found.hexdigest()


def built(build, state):
    """Whether `build` was made of this very state."""
    try:
        with open(os.path.join(build, "built-from"), encoding="utf-8") as file:
            return file.read() == state
    except OSError:
        return False


def keep(build, state):
    with open(os.path.join(build, "built-from"), "w", encoding="utf-8") as file:
        file.write(state)


def jars(build):
    """Those that Maven found, in its own store."""
    with open(os.path.join(build, "classpath"), encoding="utf-8") as file:
        return file.read().strip().split(":")


def java_class_path(project, build, *properties):
    """Builds the Maven project in the directory `project`, whose pom.xml knows interop.build, and tells where its classes are and all that
    they need. `properties` are more words for Maven."""
    state = digest(project, properties)
    if not built(build, state) or not all(os.path.exists(jar) for jar in jars(build)):
        # By its full name: what Maven says of a plugin that it looked up by its short one does not tell of the network.
        run(["mvn", "-q", "-B", "-f", os.path.join(project, "pom.xml"), f"-Dinterop.build={build}", *properties,
             "org.apache.maven.plugins:maven-dependency-plugin:build-classpath", "compile"], "Maven Central")
        keep(build, state)
    return ":".join([os.path.join(build, "classes"), *jars(build)])


def node_modules(project, build):
    """Installs what the package.json in the directory `project` names, and tells where; programs find it by NODE_PATH."""
    modules, state = os.path.join(build, "node_modules"), digest(project)
    if not built(build, state):
        os.makedirs(build, exist_ok=True)
        shutil.copy(os.path.join(project, "package.json"), build)
        # No package that is named there needs scripts of its own to be installed.
        run(["npm", "install", "--prefix", build, "--ignore-scripts", "--no-audit", "--no-fund", "--no-package-lock"], "the npm registry")
        keep(build, state)
    return modules


def wheels(requirements, build):
    """Downloads them with their dependencies, for pip's --find-links."""
    if not built(build, repr(requirements)):
        shutil.rmtree(build, ignore_errors=True)
        with tempfile.TemporaryDirectory() as environment:
            run([sys.executable, "-m", "venv", environment], "PyPI")
            run([f"{environment}/bin/pip", "download", "--only-binary=:all:", "--dest", build, *requirements], "PyPI")
        keep(build, repr(requirements))


def python_packages(requirements, build):
    """Installs them with their dependencies into `build`, for PYTHONPATH."""
    if not built(build, repr(requirements)):
        shutil.rmtree(build, ignore_errors=True)
        with tempfile.TemporaryDirectory() as environment:
            run([sys.executable, "-m", "venv", environment], "PyPI")
            run([f"{environment}/bin/pip", "install", "--no-compile", "--only-binary=:all:", "--target", build, *requirements], "PyPI")
        keep(build, repr(requirements))


def go_command(version):
    """A `go` of at least this version. If the installed one is older, as Debian's is, it downloads that version as a module."""
    if not shutil.which("go"):
        raise Unavailable("go is not installed; install Debian's golang-go")
    installed, system, machine = run(["go", "env", "GOVERSION", "GOOS", "GOARCH"], "the Go module proxy", "/").split()
    if [int(n) for n in re.findall(r"\d+", installed)] >= [int(n) for n in version.split(".")]:
        return "go"
    said = run(["go", "mod", "download", "-json", f"golang.org/toolchain@v0.0.1-go{version}.{system}-{machine}"], "the Go module proxy", "/")
    root = json.loads(said[said.index("{"):])["Dir"]
    # A module has no executable files.
    run(["chmod", "-R", "a+x", os.path.join(root, "bin"), os.path.join(root, "pkg", "tool")], "the Go module proxy")
    return os.path.join(root, "bin", "go")


def go_program(project, package, build, *requirements):
    """Builds one package of the Go module in the directory `project` and returns the program's path. `requirements`, each MODULE@VERSION,
    replace the versions of its go.mod."""
    program, state = os.path.join(build, package), digest(project, requirements)
    if not built(build, state):
        source = os.path.join(build, "source")
        shutil.rmtree(source, ignore_errors=True)
        shutil.copytree(project, source)
        with open(os.path.join(project, "go.mod"), encoding="utf-8") as file:
            go = go_command(re.search(r"^go (\S+)", file.read(), re.M)[1])
        for requirement in requirements:
            run([go, "mod", "edit", f"-require={requirement}"], "the Go module proxy", source)
        run([go, "build", "-mod=mod", "-buildvcs=false", "-o", program, f"./{package}"], "the Go module proxy", source)
        keep(build, state)
    return program
