"""The Helm chart of the packages on a real node, as docs/kubernetes.md says, with kazoo and librdkafka outside the cluster."""
import json
import subprocess
import time

from tests.harness.report import check, eventually
from tests.vm import container
from tests.vm.kubernetes import Kubernetes
from tests.vm.machine import SECONDS, Machine, free_port
from tests.vm.services import SLOW_MACHINE
from tests.vm.workload import TOPICS, Workload

PODS = [f"synod-{role}-{ordinal}" for role in ("coordinator", "broker") for ordinal in range(3)]
# ZooKeeper's protocol, Kafka's bootstrap port, and the three brokers.
NODE_PORTS = range(30009, 30014)
ONE_NODE = {"antiAffinity": "preferred", "resources": {"requests": {"cpu": "200m", "memory": "256Mi"}}}
# Six servers on two emulated processors stall for seconds, so they get the longer timeouts that docs/troubleshooting.md advises.
COORDINATOR = {"electionTimeoutMin": 3000, "electionTimeoutMax": 6000}
BROKER = dict(line.split("=") for line in SLOW_MACHINE.splitlines())
VALUES = {
    "image": {"repository": "localhost/synod", "tag": "old", "pullPolicy": "Never"},
    "coordinator": {**ONE_NODE, "config": COORDINATOR},
    "broker": {**ONE_NODE, "config": BROKER, "externalListeners": {
        "outside": {"type": "NodePort", "protocol": "PLAINTEXT", "host": "127.0.0.1", "nodePort": NODE_PORTS[1]}}},
}


class Release:
    def __init__(self, kubernetes):
        self.kubernetes, self.kubectl, self.machine = kubernetes, kubernetes.kubectl, kubernetes.machine
        self.lineage = None

    def build_images(self, **packages):
        container.import_base(self.machine, packages.values())
        for tag, package in packages.items():
            subprocess.run(["dpkg-deb", "--extract", package, self.machine.path / tag], check=True)
            container.build(self.machine, package)
            self.machine.run(f"sudo podman tag synod synod:{tag}")

    def helm(self, verb, tag, *words):
        self.kubernetes.helm(verb, "synod", self.machine.path / tag / "usr/share/synod/helm/synod", *words, "--set", f"image.tag={tag}")

    def synod(self, words):
        return self.kubectl("exec", PODS[0], "--", "synod", "--timeout", "120s", *words.split())

    def wait_until_ready(self, tag):
        def ready():
            pods = json.loads(self.kubectl("get", "pods", "--output", "json"))["items"]
            statuses = {pod["metadata"]["name"]: status for pod in pods for status in pod["status"].get("containerStatuses", [])}
            return set(PODS) <= {name for name, status in statuses.items() if status["ready"] and status["image"].endswith(f":{tag}")}
        eventually(ready, f"all pods are ready with the {tag} image", SECONDS)

    def install(self, tag, *words):
        values = self.machine.path / "values.json"
        values.write_text(json.dumps(VALUES))
        self.helm("install", tag, "--values", values, *words)
        self.wait_until_ready(tag)

    def prepare_for_clients(self):
        self.lineage = json.loads(self.synod("--json ensemble status").splitlines()[0])["lineage_id"]
        selector = json.loads(self.kubectl("get", "service", "synod-coordinator", "--output", "jsonpath={.spec.selector}"))
        self.kubernetes.create("Service", "outside", type="NodePort", selector=selector, ports=[{"port": 2181, "nodePort": NODE_PORTS[0]}])
        for topic in TOPICS:
            self.synod(f"topic create {topic}")

    def upgrade(self):
        self.helm("upgrade", "new", "--reuse-values", "--set-string", f"coordinator.ensembleId={self.lineage}")

    def delete_pods(self):
        self.kubectl("delete", "pod", "synod-coordinator-1", "synod-broker-1")

    def delete_pods_with_their_volumes(self):
        pods = "synod-coordinator-0", "synod-broker-0"
        self.kubectl("delete", *(f"pvc/data-{pod}" for pod in pods), *(f"pod/{pod}" for pod in pods))

    def reinstall(self):
        self.kubernetes.helm("uninstall", "synod", "--cascade", "foreground")
        self.install("new", "--set-string", f"coordinator.ensembleId={self.lineage}")

    def describe(self):
        commands = ["get pods", "events --types Warning", *(f"logs --tail 30 --prefix {pod}" for pod in PODS)]
        return "".join(self.kubectl(*command.split(), code=None) for command in commands)


def change_under_load(release):
    workload = Workload(release.machine)
    with workload.running(pause=1):
        for change in release.upgrade, release.delete_pods, release.delete_pods_with_their_volumes:
            started, before = time.monotonic(), workload.current_round()
            change()
            release.wait_until_ready("new")
            counts = {kind: len(writes) - len(before[kind]) for kind, writes in sorted(workload.current_round().items())}
            print(f"{change.__name__}: {time.monotonic() - started:.0f} s, acknowledged meanwhile {counts}", flush=True)
            check(all(counts.values()), "a client made no progress")
            workload.wait_for_progress()
    workload.check(recent=1)
    release.reinstall()
    workload.check(recent=1)


def the_chart_is_upgraded_and_loses_pods_under_load(image, options):
    with Machine(image, ports=(*NODE_PORTS, free_port()), large=True) as machine, Kubernetes(machine) as kubernetes:
        machine.boot()
        release = Release(kubernetes)
        release.build_images(old=options.old_package, new=options.package)
        kubernetes.start()
        kubernetes.load_images("localhost/synod:old", "localhost/synod:new")
        try:
            with kubernetes.without_restarts():
                release.install("old")
                release.prepare_for_clients()
                change_under_load(release)
        except Exception:
            print(release.describe(), flush=True)
            raise
