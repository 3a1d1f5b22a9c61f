"""Runs the rendered Helm chart as Kubernetes would: each pod's command, environment, volumes, user and probes come from its manifest."""
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import yaml

from tests.harness.hosts import DEADLINE_SECONDS, check, eventually
from tests.harness.machines import PATH, command_on, helm
from tests.harness.servers import page

DOMAIN = "prod.svc.cluster.local"
ADDRESSES = {f"synod-{role}-{ordinal}": f"127.0.{net}.{ordinal + 1}" for net, role in ((1, "coordinator"), (2, "broker"))
             for ordinal in range(5)}
NODE_ADDRESS = "::1"
NAMES = [*((f"{pod}.{pod[:-2]}-headless.{DOMAIN}", address) for pod, address in ADDRESSES.items()),
         *((f"{pod[:-2]}.{DOMAIN}", address) for pod, address in ADDRESSES.items())]
# The pods share one network, so each listens on its own address.
VALUES = {"listenAddress": "$(POD_IP)", "coordinator.config.preAllocSize": 1024, "coordinator.config.diskReserveMb": 1,
          "coordinator.config.maxSessionTimeout": 6000, "broker.replicas": 0}


def render(values):
    manifests = filter(None, yaml.safe_load_all(helm("template", "synod", "--namespace", "prod", values=values)))
    return {(manifest["kind"], manifest["metadata"]["name"]): manifest for manifest in manifests}


class Pod:
    def __init__(self, release, name, template):
        self.release, self.name, self.template, self.process = release, name, template, None
        self.container, = template["spec"]["containers"]
        self.address = ADDRESSES.get(name, "127.0.3.1")
        self.directory = release.path / name
        self.directory.mkdir(exist_ok=True)
        self.volume = self.directory / "data"

    def _object(self, kind, name, source):
        directory = self.release.path / kind / name
        check(directory.exists() or source.get("optional"), f"{self.name} would wait for the {kind} {name} forever")
        directory.mkdir(parents=True, exist_ok=True)
        return directory

    def _volume(self, name):
        source = next((volume for volume in self.template["spec"]["volumes"] if volume["name"] == name), {})
        if "configMap" in source:
            return self._object("ConfigMap", source["configMap"]["name"], source["configMap"])
        if "secret" in source:
            directory = self._object("Secret", source["secret"]["secretName"], source["secret"])
            for file in filter(Path.is_file, directory.iterdir()):
                os.chown(file, 0, self.template["spec"]["securityContext"]["fsGroup"])
                file.chmod(source["secret"]["defaultMode"])
            return directory
        directory = self.release.path / source["persistentVolumeClaim"]["claimName"] if "persistentVolumeClaim" in source \
            else self.directory / name
        directory.mkdir(exist_ok=True)
        os.chown(directory, 0, self.template["spec"]["securityContext"]["fsGroup"])
        directory.chmod(0o2775)
        return directory

    def _command(self, words):
        fields = {"metadata.name": self.name, "status.podIP": self.address, "status.hostIP": NODE_ADDRESS}
        variables = {"PATH": PATH}
        for entry in self.container["env"]:
            value = entry["value"] if "value" in entry else fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            variables[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], value)
        user, mounts = self.template["spec"]["securityContext"], self.container["volumeMounts"]
        words = ["setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}", "--clear-groups", "--no-new-privs",
                 "env", "-i", "-C", "/", *(f"{key}={value}" for key, value in variables.items()), *words]
        return command_on(self.name, {mount["mountPath"]: self._volume(mount["name"]) for mount in mounts}, words,
                          read_only=["/", *(mount["mountPath"] for mount in mounts if mount.get("readOnly"))])

    def start(self):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(self._command(self.container["command"]), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)
        return self

    def stop(self, how=signal.SIGKILL):
        """The signal goes to the first process; the others end with it, as in a container."""
        if self.process:
            self.process.send_signal(how)
            self.process.wait(DEADLINE_SECONDS)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process = None
            shutil.rmtree(self.directory / "scratch", ignore_errors=True)

    def lose_volume(self):
        self.stop()
        shutil.rmtree(self.volume)

    def execute(self, *words, stdin="", code=0):
        done = subprocess.run(self._command([str(word) for word in words]), input=stdin, capture_output=True, text=True,
                              timeout=3 * DEADLINE_SECONDS, check=False)
        check(code in (None, done.returncode), f"{words} in {self.name} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def log(self):
        file = self.directory / "log"
        return file.read_text(errors="replace") if file.exists() else ""

    def _get(self, path, port="admin", scheme="HTTP"):
        check(self.process.poll() is None, f"{self.name} exited with {self.process.returncode}")
        return page(self.address, next(entry["containerPort"] for entry in self.container["ports"] if entry["name"] == port), path, scheme)

    def page(self, path):
        return self._get(**{**self.container["livenessProbe"]["httpGet"], "path": path}) or ""

    def probe(self, kind):
        return self._get(**self.container[f"{kind}Probe"]["httpGet"]) is not None

    def wait(self, kind="readiness"):
        eventually(lambda: self.probe(kind), f"the {kind} probe of {self.name} passes", DEADLINE_SECONDS)
        return self

    def status(self):
        return json.loads(self.page("/status") or "{}")


class Release:
    def __init__(self, site):
        self.site, self.path, self.values, self.manifests, self.pods = site, Path(site.path), VALUES, {}, {}
        self.after_restart = lambda: None

    def coordinator(self, ordinal):
        return self.pods[f"synod-coordinator-{ordinal}"]

    def job(self, spec, code=0):
        pod = Pod(self, "job", spec["template"])
        return pod.execute(*pod.container["command"], code=code)

    def add_pod(self, role, ordinal):
        name = f"synod-{role}-{ordinal}"
        self.pods[name] = Pod(self, name, self.manifests["StatefulSet", f"synod-{role}"]["spec"]["template"])
        self.site.coordinators[name] = self.pods[name]  # the site stops it, and prints its log after a failure
        return self.pods[name]

    def upgrade(self, values, hook_code=0, refused=()):
        """`helm upgrade --install --reuse-values`, or a rollback. Returns the names of the pods that it restarted.

        Kubernetes refuses the objects of the kinds in `refused`, which ends the upgrade half-way.
        """
        manifests = render({**self.values, **values})
        self.job(manifests["Job", "synod-shrink"]["spec"], hook_code)  # Argo CD runs it before the first installation too
        if hook_code:
            return []
        installed = bool(self.manifests)
        if installed:
            del manifests["Secret", "synod-admin"]  # `lookup` keeps it
        manifests.update({key: manifest for key, manifest in self.manifests.items() if key[0] in refused})
        self.values, self.manifests = {**self.values, **values}, manifests
        for (kind, name), manifest in manifests.items():
            for key, text in manifest.get("data", {}).items():
                (self.path / kind / name).mkdir(parents=True, exist_ok=True)
                (self.path / "new").write_bytes(base64.b64decode(text) if kind == "Secret" else text.encode())
                (self.path / "new").replace(self.path / kind / name / key)
        restarted = [name for role in ("coordinator", "broker") for name in self._reconcile(role)]
        if installed and not refused:
            self.job(manifests["Job", "synod-retire"]["spec"])
        return restarted

    def write_secret(self, name, files):
        """Replaces the files of a Secret as the kubelet does, by turning one symbolic link to a new directory."""
        directory = self.path / "Secret" / name
        directory.mkdir(parents=True, exist_ok=True)
        version = directory / f"..{len(os.listdir(directory))}"
        version.mkdir()
        for key, content in files.items():
            (version / key).write_bytes(content)
        (directory / "..new").symlink_to(version.name)
        (directory / "..new").replace(directory / "..data")
        for key in files.keys() - os.listdir(directory):
            (directory / key).symlink_to(f"..data/{key}")

    def uninstall(self):
        """The volumes stay."""
        while self.pods:
            self.pods.popitem()[1].stop(signal.SIGTERM)
        for kind in ("ConfigMap", "Secret"):
            shutil.rmtree(self.path / kind)
        self.manifests = {}

    def _reconcile(self, role):
        spec = self.manifests.get(("StatefulSet", f"synod-{role}"), {}).get("spec", {"replicas": 0})
        for ordinal in reversed(range(5)):
            name = f"synod-{role}-{ordinal}"
            if ordinal >= spec["replicas"]:
                if name in self.pods:
                    self.pods.pop(name).stop(signal.SIGTERM)
            elif name not in self.pods:
                self.add_pod(role, ordinal).start()
            elif self.pods[name].template != spec["template"]:
                self.pods[name].stop(signal.SIGTERM)
                self.add_pod(role, ordinal).start().wait()
                self.after_restart()
                yield name

    def synod(self, *words, **options):
        return self.coordinator(0).execute("synod", *words, **options)

    def wait_for_voters(self, count):
        """Returns the ensemble's id once all pods are ready, vote, and have finished `synod ensemble add`."""
        pods = [self.coordinator(ordinal).wait() for ordinal in range(count)]
        want = [(number, "voter", True) for number in range(1, count + 1)]

        def settled():
            members = sorted((member["server_id"], member["role"], member["connected"]) for member in pods[0].status()["members"])
            return members == want and all((pod.volume / "coordinator" / "joined").exists() for pod in pods)

        eventually(settled, f"{count} voters", DEADLINE_SECONDS)
        ensembles = {pod.status()["ensemble"] for pod in pods}
        check(len(ensembles) == 1, f"the pods belong to the ensembles {ensembles}")
        return ensembles.pop()
