"""Builds the image and runs it under podman: the commands of docs/container.md, and Compose files with only their images replaced.

It needs root. Services with other images are left out of a file. Its relative paths lead into an empty directory.
"""
import argparse
import json
import logging
import re
import shutil
import subprocess
import sys
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from tests import ROOT
from tests.harness.report import Report
from tests.harness.runbook import read_page
from tests.harness.servers import mode_of, page
from tests.packaging.engine import Engine
from tests.packaging.harness import check, contains, equal, eventually, run, scratch
from tests.support.supervise import ensure_supervised

MANUAL = read_page("container.md")
FROM_SOURCE, FROM_PACKAGE = MANUAL["Building the image"]
ZOOKEEPER_IMAGES, KAFKA_IMAGES = ("zookeeper", "confluentinc/cp-zookeeper"), ("confluentinc/cp-kafka", "apache/kafka")
SECONDS = 120


class Clients:
    """kazoo and kcat on published ports. Each is used through every port that it is given."""

    def __init__(self, coordinators, brokers):
        check(coordinators or brokers, "no client port is published")
        self.coordinators, self.brokers, self.written = coordinators, brokers, []

    def wait(self):
        for port in self.coordinators:
            eventually(lambda port=port: mode_of(port), f"a coordinator serves on port {port}", SECONDS)
        for port in self.brokers:
            eventually(lambda port=port: f" {len(self.brokers)} brokers:" in run("kcat", "-b", f"127.0.0.1:{port}", "-L", code=None),
                       f"the broker on port {port} knows {len(self.brokers)} brokers", SECONDS)

    def zookeeper(self, port, action):
        client = KazooClient(f"127.0.0.1:{port}", command_retry=KazooRetry(max_tries=0))
        client.start(SECONDS)
        try:
            return action(client)
        finally:
            client.stop()
            client.close()

    def write(self, word):
        self.wait()
        for port in self.coordinators[:1]:
            self.zookeeper(port, lambda client: client.create(f"/check/{word}", word.encode(), makepath=True))
        for port in self.brokers[:1]:
            subprocess.run(["kcat", "-b", f"127.0.0.1:{port}", "-P", "-t", "check", "-p", "0", "-X", "enable.idempotence=true"], input=word,
                           text=True, timeout=SECONDS, check=True)
        self.written.append(word)
        self.verify()

    def verify(self):
        def read(client):
            client.sync("/check")
            return {name: client.get(f"/check/{name}")[0].decode() for name in client.get_children("/check")}

        self.wait()
        for port in self.coordinators:
            equal(self.zookeeper(port, read), {word: word for word in self.written}, f"the znodes on port {port}")
        for port in self.brokers:
            records = run("kcat", "-b", f"127.0.0.1:{port}", "-C", "-t", "check", "-e", "-q", "-X", "log_level=0", timeout=SECONDS)
            equal(records.split(), self.written, f"the records on port {port}")


def check_exit_codes(engine):
    codes = engine.inspect(".State.ExitCode")
    equal(codes, dict.fromkeys(codes, "0"), "the exit codes after a stop")


def the_image_builds(engine, options, work):
    if options.from_source:
        # As in the other checks of a release, so that the compiler cache serves all of them.
        cache = run("ccache", "--get-config", "cache_dir").strip()
        return engine.build(FROM_SOURCE, ROOT, f"--volume={cache}:/root/.cache/ccache", "--env=SYNOD_WERROR=ON")
    for source, directory in (ROOT / "scripts/packaging/Containerfile", "scripts/packaging"), (options.package, "build/packages"):
        (work / directory).mkdir(parents=True)
        shutil.copy(source, work / directory)
    return engine.build(FROM_PACKAGE, work)


def one_container_serves_and_keeps_its_data(engine):
    command, = MANUAL["One container"]
    clients = Clients([2181], [9092])
    for word in "first", "second":
        engine.run(command)
        clients.write(word)
        contains(engine.run("docker logs synod"), "security is off")
        contains(page("localhost", 8080, "/ui/") or "", "<html")
        contains(page("localhost", 8080, "/api/v1/topics") or "", '"check"')
        engine.run("docker exec synod synod health")
        contains(engine.run("docker exec synod bash -c 'echo srvr | nc localhost 2181 | grep Mode'"), "Mode: ")
        equal(engine.run("docker exec synod bash -c 'echo ruok | nc localhost 2181'"), "imok")
        equal(set(engine.run("docker top synod user").split()), {"USER", "synod"})
        engine.run("docker stop synod")
        check_exit_codes(engine)
        engine.run("docker rm synod")


def the_default_command_listens_on_loopback(engine):
    engine.run("docker run -d --name plain -p 127.0.0.1:2181:2181 -e KAFKA_PORT=tcp://10.0.0.1:9092 synod")
    eventually(lambda: "imok" in engine.run("docker exec plain bash -c 'echo ruok | nc localhost 2181'", code=None), "it serves", SECONDS)
    equal(mode_of(2181), None, "the answer on the published port")


def any_user_can_run_it_without_privileges(engine):
    engine.run("docker run -d --user 1234:1234 --cap-drop all --read-only -p 127.0.0.1:2181:2181 -p 127.0.0.1:19092:19092 "
               "-e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092 -p 127.0.0.1:18080:8080 "
               "-v data:/var/lib/kafka/data synod single-node")
    Clients([2181], [19092]).write("first")
    contains(page("localhost", 18080, "/api/v1/topics") or "", '"check"')


def a_script_can_end_by_starting_kafka(engine):
    engine.run("docker run -d -p 127.0.0.1:9092:9092 -e KAFKA_NODE_ID=1 synod bash -c 'echo first && /etc/confluent/docker/run'")
    Clients([], [9092]).write("first")


def the_shipped_cluster_survives_killed_containers(engine):
    up, = MANUAL["A cluster"]
    compose = up.partition(" up")[0]
    clients = Clients([2181, 2182, 2183], [9092, 9093, 9094])

    def start():
        with engine.health_checks():
            engine.run(up, cwd=ROOT, timeout=SECONDS)
        equal(set(engine.inspect(".State.Health.Status").values()), {"healthy"}, "the containers' health")

    start()
    clients.write("first")
    contains(page("localhost", 8080, "/api/v1/topics") or "", '"check"')
    coordinator, = (port for port in clients.coordinators if mode_of(port) == "leader")
    broker = int(re.search(r"partition 0, leader (\d)", run("kcat", "-b", "127.0.0.1:9092", "-L", "-t", "check"))[1])
    engine.run(f"{compose} kill coordinator{coordinator - 2180} broker{broker}", cwd=ROOT)
    clients.coordinators.remove(coordinator)
    clients.brokers.remove(9091 + broker)
    clients.write("second")
    clients.coordinators.append(coordinator)
    clients.brokers.append(9091 + broker)
    start()
    clients.verify()
    engine.run(f"{compose} down --timeout 10", cwd=ROOT)
    start()
    clients.write("third")


def client_ports(service, is_broker):
    """The published ports on which a client on this machine can work."""
    variables, published = service.get("environment", {}), {port["target"]: int(port["published"]) for port in service.get("ports", [])}
    if is_broker:
        advertised = re.findall(r"://(?:localhost|127\.0\.0\.1):(\d+)", variables.get("KAFKA_ADVERTISED_LISTENERS", ""))
        return [port for port in map(int, advertised) if port in published.values()][:1]
    port = int(variables.get("ZOOKEEPER_CLIENT_PORT") or variables.get("ZOO_PORT") or 2181)
    return [published[port]] if port in published else []


def a_file_works_with_only_its_images_replaced(engine, file):
    with scratch() as work:
        # Apache Kafka's examples name their image in this variable.
        model = json.loads(subprocess.check_output([engine.compose, "--project-directory", work, "-p", "check", "-f", file, "config",
                                                    "--format=json"], env={"IMAGE": "apache/kafka"}))
        images = {name: service.get("image", "").partition(":")[0] for name, service in model["services"].items()}
        services = {name: model["services"][name] for name, image in images.items() if image in ZOOKEEPER_IMAGES + KAFKA_IMAGES}
        ports = {False: [], True: []}
        for name, service in services.items():
            service["image"] = "synod"
            service["depends_on"] = {other: how for other, how in service.get("depends_on", {}).items() if other in services}
            ports[images[name] in KAFKA_IMAGES] += client_ports(service, images[name] in KAFKA_IMAGES)
        (work / "compose.json").write_text(json.dumps({**model, "services": services}))
        compose, clients = f"docker compose -f {work}/compose.json", Clients(ports[False], ports[True])
        print(f"{file.name}: kazoo on {clients.coordinators}, kcat on {clients.brokers}", flush=True)
        for word in "first", "second":
            with engine.health_checks():
                engine.run(f"{compose} up -d --wait", timeout=3 * SECONDS)
            clients.write(word)
            engine.run(f"{compose} stop --timeout 10")  # Docker's default; podman's API has none
            check_exit_codes(engine)


def main():
    parser = argparse.ArgumentParser(prog="python3 -m tests.packaging.compose_check", description=__doc__)
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--package", type=Path, metavar="DEB", help="the package synod (default: the one in build/packages)")
    source.add_argument("--from-source", action="store_true", help="compile this checkout in the image's first stage")
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", help="a Compose file with ZooKeeper or Kafka")
    options = parser.parse_args()
    options.package = options.package or next(ROOT.glob("build/packages/synod_*.deb"), None)
    if not options.from_source and not options.package:
        parser.error("build/packages has no package; run scripts/package.sh, or pass --package or --from-source")
    ensure_supervised()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    report = Report()
    with scratch() as work, Engine(work) as engine:
        if report.run("the image builds", the_image_builds, engine, options, work / "context"):
            engine.start()
            tests = [(test.__name__.replace("_", " "), test) for test in (
                one_container_serves_and_keeps_its_data, the_default_command_listens_on_loopback, any_user_can_run_it_without_privileges,
                a_script_can_end_by_starting_kafka, the_shipped_cluster_survives_killed_containers)]
            for name, test, *arguments in tests + [(file.name, a_file_works_with_only_its_images_replaced, file) for file in options.files]:
                if not report.run(name, test, engine, *arguments):
                    engine.print_logs()
                engine.clear()
    print(f"{report.passed} passed, {report.failed} failed")
    return 1 if report.failed else 0


if __name__ == "__main__":
    sys.exit(main())
