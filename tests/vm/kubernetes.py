"""Kubernetes with one node, which is a virtual machine. As in a managed cluster, the control plane runs elsewhere: on this machine's
loopback, where it needs no emulation."""
import contextlib
import json
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from tests import ROOT
from tests.harness.report import check, equal, eventually
from tests.vm.image import cached
from tests.vm.machine import SECONDS, free_port, in_background

PACKAGES = [*(f"kubernetes-{part}=1.34.3" for part in ("server", "node", "client")), "etcd=3.4.16", "coredns=1.8.4"]
VOLUMES = range(12)
# The API server reaches the kubelet by the node's name, through a forwarded port. CoreDNS caches for as long as in kubeadm's clusters.
NODE = """
cd /etc/kubernetes
modprobe -a br_netfilter overlay
sysctl -q net.ipv4.ip_forward=1
ip route add default via 10.0.2.2
touch /etc/resolv.conf
cat >/etc/containerd/config.toml <<EOF
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
cni.bin_dir = "/usr/lib/cni"
EOF
mkdir -p /etc/cni/net.d
cat >/etc/cni/net.d/10-pods.conflist <<EOF
{{"cniVersion": "0.4.0", "name": "pods", "plugins": [{{"type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {{"type": "host-local", "subnet": "10.244.0.0/24"}}}}]}}
EOF
cat >kubelet.yaml <<EOF
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
port: {kubelet_port}
authentication: {{x509: {{clientCAFile: admin.crt}}}}
tlsCertFile: admin.crt
tlsPrivateKeyFile: admin.key
clusterDNS: [10.0.2.15]
clusterDomain: cluster.local
runtimeRequestTimeout: 10m
localStorageCapacityIsolation: false
EOF
cat >Corefile <<EOF
. {{
  kubernetes cluster.local in-addr.arpa {{
    kubeconfig /etc/kubernetes/config test
    ttl 30
  }}
  cache 30
}}
EOF
chmod +x kubelet kube-proxy coredns
systemctl start containerd
systemd-run --unit kubelet --same-dir ./kubelet --config kubelet.yaml --kubeconfig config --hostname-override localhost \
  --node-ip 10.0.2.15 --housekeeping-interval 1m
systemd-run --unit kube-proxy --same-dir ./kube-proxy --kubeconfig config --hostname-override localhost --cluster-cidr 10.244.0.0/24
systemd-run --unit coredns --same-dir ./coredns
tar -C /usr/bin -ch catatonit | podman import --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:1
"""


def programs():
    subprocess.run([ROOT / "scripts/helm.sh"], check=True)
    create = ["micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge", *PACKAGES, "--prefix"]
    return cached("kubernetes", PACKAGES, lambda directory: subprocess.run([*create, directory / "env"], check=True)) / "env/bin"


class Kubernetes(contextlib.ExitStack):
    """The last port of `machine` is for the kubelet. The others can be node ports."""

    def __init__(self, machine):
        super().__init__()
        self.machine, self.bin, self.port = machine, programs(), free_port()
        self.config, self.certificate, self.key = (machine.path / name for name in ("config", "admin.crt", "admin.key"))

    def start(self):
        self.write_credentials()
        self.start_control_plane()
        self.start_node()
        self.add_volumes()

    def write_credentials(self):
        """One certificate is the authority, every server and every client."""
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                        "/O=system:masters/CN=admin", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", self.key,
                        "-out", self.certificate], capture_output=True, check=True)
        entries = {"cluster": {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": self.certificate.name},
                   "user": {"client-certificate": self.certificate.name, "client-key": self.key.name},
                   "context": {"cluster": "test", "user": "test"}}
        self.config.write_text(json.dumps({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                                           **{f"{kind}s": [{"name": "test", kind: entry}] for kind, entry in entries.items()}}))

    def start_control_plane(self):
        def start(program, **options):
            words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
            self.enter_context(in_background([self.bin / program, *words], self.machine.path / program))

        etcd, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        start("etcd", data_dir=self.machine.path / "etcd-data", listen_client_urls=etcd, advertise_client_urls=etcd, listen_peer_urls=peers)
        start("kube-apiserver", etcd_servers=etcd, bind_address="127.0.0.1", advertise_address="127.0.0.1", secure_port=self.port,
              min_request_timeout=86400, endpoint_reconciler_type="none", authorization_mode="RBAC", client_ca_file=self.certificate,
              tls_cert_file=self.certificate, tls_private_key_file=self.key, service_account_issuer="test",
              service_account_key_file=self.certificate, service_account_signing_key_file=self.key,
              kubelet_client_certificate=self.certificate, kubelet_client_key=self.key, kubelet_preferred_address_types="Hostname",
              service_cluster_ip_range="10.96.0.0/24", service_node_port_range="1024-65535")
        eventually(lambda: self.kubectl("get", "--raw", "/readyz", code=None) == "ok", "the API server is ready", SECONDS)
        common = {"kubeconfig": self.config, "leader_elect": "false", "secure_port": 0}
        start("kube-scheduler", **common)
        start("kube-controller-manager", **common, node_monitor_grace_period="10m", flex_volume_plugin_dir=self.machine.path / "plugins")
        self.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")

    def start_node(self):
        for file in self.config, self.certificate, self.key, *(self.bin / name for name in ("kubelet", "kube-proxy", "coredns")):
            self.machine.copy(file, f"kubernetes/{file.name}")
        tunnel = [*self.machine.ssh, "-S", "none", "-N", "-R", f"{self.port}:127.0.0.1:{self.port}"]
        self.enter_context(in_background(tunnel, self.machine.path / "tunnel"))
        self.machine.run("sudo mv kubernetes /etc; sudo bash -euo pipefail", typed=NODE.format(kubelet_port=self.machine.ports[-1]))
        self.load_images("localhost/pause:1")
        eventually(lambda: " Ready " in self.kubectl("get", "nodes"), "the node is ready", SECONDS)

    def add_volumes(self):
        """Like a new disk, each belongs to root and has a lost+found. The kubelet applies fsGroup to the type `local`."""
        self.machine.run(f"sudo mkdir -p -m 700 {' '.join(f'/srv/{number}/lost+found' for number in VOLUMES)}")
        anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
        for number in VOLUMES:
            self.create("PersistentVolume", f"volume-{number}", capacity={"storage": "50Gi"}, accessModes=["ReadWriteOnce"],
                        local={"path": f"/srv/{number}"}, nodeAffinity=anywhere)

    def load_images(self, *names):
        """From podman into containerd."""
        self.machine.run(f"sudo podman save --multi-image-archive {' '.join(names)} | sudo ctr --namespace k8s.io images import -")

    def create(self, kind, name, **spec):
        self.kubectl("create", "-f", "-", typed=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec}))

    @contextlib.contextmanager
    def without_restarts(self):
        """Fails if the kubelet restarts a container, even in a pod that is deleted later."""
        output, restarted, ended = self.machine.path / "restarts", set(), threading.Event()

        def report_restarts():
            for pod, _, _, restarts, *_ in map(str.split, output.read_text().split("\n")[:-1]):
                if restarts != "0" and pod not in restarted:
                    restarted.add(pod)
                    print(f"{pod} was restarted:\n{self.kubectl('logs', '--previous', '--tail', '100', pod, code=None)}", flush=True)

        def follow():  # the kubelet deletes the log with the pod
            while not ended.wait(1):
                report_restarts()

        with in_background([self.bin / "kubectl", "--kubeconfig", self.config, "--cache-dir", self.machine.path / "cache", "get", "pods",
                            "--watch", "--no-headers"], output) as watch, ThreadPoolExecutor(1) as pool:
            following = pool.submit(follow)
            try:
                yield
            finally:
                ended.set()
            following.result()
            check(watch.poll() is None, "the watch of the pods has ended")
        report_restarts()
        equal(restarted, set(), "pods with restarted containers")

    def kubectl(self, *words, **options):
        return self.run(self.bin / "kubectl", "--cache-dir", self.machine.path / "cache", *words, **options)

    def helm(self, *words):
        return self.run(ROOT / "build/tools/helm/bin/helm", *words, "--wait", "--timeout", f"{3 * SECONDS}s")

    def run(self, program, *words, code=0, typed=""):
        done = subprocess.run([program, "--kubeconfig", self.config, *words], input=typed, capture_output=True, text=True,
                              timeout=6 * SECONDS, check=False)
        check(code in (None, done.returncode), f"exit code {done.returncode} from {program.name} {words}\n{done.stdout}{done.stderr}")
        return done.stdout
