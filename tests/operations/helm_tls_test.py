"""The Helm chart with certificates from a Secret, against real processes."""
import json
import socket
import ssl
import sys
from pathlib import Path

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main
from tests.harness.machines import helm, set_up_system
from tests.harness.pki import Authority
from tests.operations.pods import DOMAIN, NAMES, Release, render

# The names that docs/kubernetes.md asks for.
HOSTS = [f"{name}.{DOMAIN}" for role in ("coordinator", "broker") for name in (f"*.synod-{role}-headless", f"synod-{role}")]
TLS = {"tls.existingSecret": "synod-tls"}
BROKERS = {"broker.replicas": 2, r"broker.config.default\.replication\.factor": 1, r"broker.config.synod\.disconnect\.grace\.ms": 5000}


def issue(release, authority, leave_out=""):
    certificate = authority.issue("synod", HOSTS)
    files = {"tls.crt": certificate.cert, "tls.key": certificate.key, "ca.crt": authority.cert}
    release.write_secret("synod-tls", {key: Path(path).read_bytes() for key, path in files.items() if key != leave_out})
    return certificate.certificate.serial_number


def served_serial(pod, port, context, name=f"synod-coordinator.{DOMAIN}"):
    with socket.create_connection((pod.address, port), 10) as plain, context.wrap_socket(plain, server_hostname=name) as secured:
        return int(secured.getpeercert()["serialNumber"], 16)


def refuses_without_certificate(pod, port, authority):
    with socket.create_connection((pod.address, port), DEADLINE_SECONDS) as plain:
        try:
            authority.client_context().wrap_socket(plain, server_hostname=f"synod-coordinator.{DOMAIN}").recv(1)
        except ssl.SSLError as error:
            return "CERTIFICATE_REQUIRED" in str(error)
    return False


def check_no_plaintext(release):
    coordinator, broker = release.coordinator(0), release.pods["synod-broker-0"]
    for port in (2181, 2281):
        coordinator.execute("env", "-u", "SYNOD_CACERT", "-u", "SYNOD_CERT", "-u", "SYNOD_KEY", "synod", "--timeout", "1s",
                            "--servers", f"{coordinator.address}:{port}", "ls", "/", code=3)
        release.synod("--servers", f"synod-coordinator-0.synod-coordinator-headless.{DOMAIN}:{port}", "ls", "/")
    with socket.socket() as probe:
        check(probe.connect_ex((broker.address, 9092)) != 0, "the plaintext listener is open")


def wait_until_in_sync(release):
    def in_sync():
        return json.loads(release.synod("--json", "topic", "list", code=None) or "{}").get("not_in_sync") == 0
    eventually(in_sync, "all replicas are in sync", DEADLINE_SECONDS)


def the_chart_renders_each_mode(_):
    def ports(values):
        return [port["port"] for port in render(values)["Service", "synod-broker"]["spec"]["ports"]]

    helm("lint", "--strict", values={**TLS, "monitoring.serviceMonitor": True, "broker.secrets": ["jaas"], "broker.saslListener": True})
    equal(ports({"tls": None, "broker.secrets": None, "broker.saslListener": None}), [9092], "with the values of an older release")
    equal(ports({**TLS, "tls.mode": "off"}), [9092])
    equal(ports({**TLS, "tls.mode": "accept"}), [9092, 9093])
    equal(ports({**TLS, "broker.saslListener": True}), [9094, 9093])
    endpoint, = render({**TLS, "monitoring.serviceMonitor": True})["ServiceMonitor", "synod"]["spec"]["endpoints"]
    equal((endpoint["scheme"], endpoint["tlsConfig"]),
          ("https", {"ca": {"secret": {"name": "synod-tls", "key": "ca.crt"}}, "serverName": f"synod-coordinator.{DOMAIN}"}))
    for key, value, message in (("tls.mode", "require", "tls.existingSecret"), ("tls.mode", "on", "mode"),
                                ("broker.saslListener", True, "tls.existingSecret"), ("broker.secrets", ["../x"], "secrets")):
        error = helm("template", values={key: value}, code=1)
        check(message in error, f"{key}={value}: {error}")


def a_release_with_tls_scales_backs_up_and_follows_its_secret(site):
    release, authority = Release(site), Authority(str(Path(site.path, "pki")))
    first = issue(release, authority)
    release.write_secret("jaas", {"jaas.conf": b'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required '
                                               b'user_alice="wonderland"; };'})
    release.upgrade({**TLS, **BROKERS, "coordinator.replicas": 1, "backup.enabled": True, "backup.existingClaim": "backups",
                     "broker.secrets": ["jaas"], "broker.saslListener": True, r"broker.config.sasl\.enabled\.mechanisms": "PLAIN",
                     "broker.externalListeners.public": {"type": "NodePort", "nodePort": 30090},
                     r"broker.config.java\.security\.auth\.login\.config": "/run/synod-secrets/jaas/jaas.conf"})
    ensemble = release.wait_for_voters(1)
    for pod in release.pods.values():
        pod.wait("startup").wait().wait("liveness")
    coordinator, broker = release.coordinator(0), release.pods["synod-broker-0"]
    check_no_plaintext(release)
    for pod, port in ((coordinator, 2181), (coordinator, 2281), (coordinator, 2888), (broker, 9093), (broker, 9095)):
        check(refuses_without_certificate(pod, port, authority), f"port {port} needs no client certificate")
    release.synod("topic", "create", "orders", "--partitions", 2)
    coordinator.execute("tee", "/run/synod/alice", stdin="security.protocol=SASL_SSL\nssl.ca.location=/run/synod-tls/ca.crt\n"
                        "sasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=wonderland\n")
    release.synod("--command-config", "/run/synod/alice", "produce", "orders", stdin="".join(f"{number}\n" for number in range(20)))

    client = authority.client_context(authority.issue("client"))
    ports = [(coordinator, 2181), (coordinator, 8080), (broker, 9093), (broker, 8090)]
    equal({served_serial(pod, port, client) for pod, port in ports}, {first})
    renewed = issue(release, authority)
    eventually(lambda: {served_serial(pod, port, client) for pod, port in ports} == {renewed}, "the new certificate", DEADLINE_SECONDS)

    equal(release.upgrade({"coordinator.replicas": 3}), [], "restarted pods")
    equal(release.wait_for_voters(3), ensemble)
    release.job(release.manifests["CronJob", "synod-backup"]["spec"]["jobTemplate"]["spec"])
    equal(len(list((release.path / "backups").iterdir())), 1, "backups")
    equal(release.upgrade({"coordinator.replicas": 1, "broker.replicas": 1}), [], "restarted pods")
    equal(release.wait_for_voters(1), ensemble)
    equal(sorted(map(int, release.synod("consume", "orders", "--until-end").split())), list(range(20)))


def a_running_release_turns_tls_on_and_serves_after_every_restart(site):
    release, authority = Release(site), Authority(str(Path(site.path, "pki")))
    release.upgrade(BROKERS)
    ensemble = release.wait_for_voters(3)
    for pod in release.pods.values():
        pod.wait()
    release.synod("topic", "create", "orders", "--partitions", 2, "--replication-factor", 2)
    written = []

    def write():
        wait_until_in_sync(release)
        release.synod("produce", "orders", len(written))
        written.append(len(written))

    release.after_restart = write
    issue(release, authority, leave_out="ca.crt")
    release.upgrade({**TLS, "tls.mode": "accept"}, hook_code=1)
    issue(release, authority)
    release.upgrade(TLS, hook_code=1)  # all steps at once
    for mode in ("accept", "prefer", "require"):
        equal(len(release.upgrade({**TLS, "tls.mode": mode})), 5, "restarted pods")
        equal(release.wait_for_voters(3), ensemble)
    release.upgrade({"tls.mode": "off"}, hook_code=1)
    check_no_plaintext(release)
    equal(sorted(map(int, release.synod("consume", "orders", "--until-end").split())), list(range(15)))


if __name__ == "__main__":
    set_up_system(NAMES)
    sys.exit(main("helm_tls", [
        the_chart_renders_each_mode,
        a_release_with_tls_scales_backs_up_and_follows_its_secret,
        a_running_release_turns_tls_on_and_serves_after_every_restart,
    ]))
