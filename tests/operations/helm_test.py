"""The Helm chart: what it renders, and its scripts against real processes (M3, M7, M8)."""
import json
import os
import signal
import sys
import time

from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.machines import helm, set_up_system
from tests.operations.pods import NAMES, Release, render

EVERYTHING = {"backup.enabled": True, "backup.existingClaim": "backups", "monitoring.serviceMonitor": True,
              "monitoring.prometheusRule": True, "monitoring.labels.release": "prometheus", "broker.antiAffinity": "preferred",
              "coordinator.config.snapCount": 10000000, "coordinator.podAnnotations.team": "core", "broker.storage.className": "fast",
              "continuousBackup.store": "s3://backups/prod", "continuousBackup.existingSecret": "store"}
REPLICATION_FACTOR = r"broker.config.default\.replication\.factor"
BALANCED = {"type": "LoadBalancer", "protocol": "PLAINTEXT", "host": "127.0.2.{id}"}
ON_NODES = {"type": "NodePort", "protocol": "PLAINTEXT", "port": 9096, "nodePort": 30090}
LISTED = {"type": "LoadBalancer", "protocol": "PLAINTEXT", "port": 9097, "hosts": ["127.0.2.1", "127.0.2.2", "127.0.2.3"]}
NO_ENSEMBLE = "0" * 16


def the_chart_renders_consistent_and_restricted_objects(_):
    helm("lint", "--strict")
    helm("lint", "--strict", values=EVERYTHING)
    manifests = render(EVERYTHING)
    check("\nsnapCount=10000000\n" in manifests["ConfigMap", "synod"]["data"]["zoo.cfg"], "a large number is not written in full")
    templates = {name: manifest["spec"].get("jobTemplate", manifest)["spec"]["template"] for (kind, name), manifest in manifests.items()
                 if kind in ("StatefulSet", "Job", "CronJob", "Deployment")}
    equal(len(templates), 6, "kinds of pod")
    for container in templates["synod-continuous-backup"]["spec"]["containers"]:
        check("/run/synod-secrets/store/store.properties" in run(*container["command"], code=2).stderr, "the command has a wrong option")
        check("--key-file" not in container["command"], "a store is encrypted by default")
    encrypted = render({**EVERYTHING, "continuousBackup.encrypted": True})["Deployment", "synod-continuous-backup"]
    equal([" --key-file /run/synod-secrets/store/backup.key" in " ".join(container["command"])
           for container in encrypted["spec"]["template"]["spec"]["containers"]], [True, True], "both backups have the key")
    with_role = render({**EVERYTHING, "continuousBackup.serviceAccountName": "backup"})["Deployment", "synod-continuous-backup"]
    pods = templates["synod-continuous-backup"], with_role["spec"]["template"]
    equal([pod["spec"].get("serviceAccountName") for pod in pods], [None, "backup"])
    for template in templates.values():
        check(template["spec"]["securityContext"]["runAsNonRoot"], "a pod may run as root")
        check(template["spec"]["containers"][0]["securityContext"]["readOnlyRootFilesystem"], "a root file system is writable")

    def selected(selector):
        return [name for name, template in templates.items() if selector.items() <= template["metadata"]["labels"].items()]

    for name in ("synod-coordinator", "synod-broker"):
        servers = manifests["StatefulSet", name]["spec"]
        headless, service = manifests["Service", servers["serviceName"]]["spec"], manifests["Service", name]["spec"]
        equal((servers["podManagementPolicy"], headless["publishNotReadyAddresses"]), ("Parallel", True))
        for selector in (servers["selector"]["matchLabels"], headless["selector"], service["selector"],
                         manifests["PodDisruptionBudget", name]["spec"]["selector"]["matchLabels"]):
            equal(selected(selector), [name])
        ports = {port["name"] for port in templates[name]["spec"]["containers"][0]["ports"]}
        equal({port["targetPort"] for port in headless["ports"] + service["ports"]}, ports)
    # Kubernetes ignores minReadySeconds for parallel pods, so the probe must make a rolling update and an eviction wait.
    probe = templates["synod-broker"]["spec"]["containers"][0]["readinessProbe"]
    equal((probe.get("successThreshold", 1) - 1) * probe["periodSeconds"], 30, "seconds until a broker counts as ready")
    check(manifests["Service", "synod-broker"]["spec"].get("publishNotReadyAddresses"), "clients cannot bootstrap without the ensemble")
    for group in manifests["PrometheusRule", "synod"]["spec"]["groups"]:
        for rule in group["rules"]:
            equal(rule["expr"].count('{synod_cluster="prod/synod", job='), rule["expr"].count("{"), rule["alert"])


def bad_values_are_refused_by_name(_):
    for key, value, message in (("image.repository", "", "image.repository"), ("coordinator.replicas", 0, "replicas"),
                                ("coordinator.replica", 5, "replica"), ("coordinator.config.formWithoutPeers", True, "formWithoutPeers"),
                                ("broker.replicas", 2, "default.replication.factor"), ("backup.enabled", True, "backup.existingClaim"),
                                ("continuousBackup.store", "s3://b", "continuousBackup.existingSecret")):
        error = helm("template", values={key: value}, code=1)
        check(message in error, f"{key}={value}: {error}")


def only_updates_and_evictions_wait_for_a_broker_to_catch_up(_):
    def probes(values):
        container, = render(values)["StatefulSet", "synod-broker"]["spec"]["template"]["spec"]["containers"]
        return [container[f"{kind}Probe"]["httpGet"]["path"] for kind in ("startup", "liveness", "readiness")]

    older_release = dict.fromkeys(("broker.waitForCatchUp", "broker.extraVolumes", "broker.externalListeners", "networkPolicy"))
    equal(probes(older_release), ["/live", "/live", "/caught-up"])
    equal(probes({"broker.waitForCatchUp": False}), ["/live", "/live", "/ready"])
    manifests = render({"broker.externalListeners.public": BALANCED})
    equal([name for (kind, name), each in manifests.items() if kind == "Service" and not each["spec"].get("publishNotReadyAddresses")],
          ["synod-coordinator"])


def extra_volumes_leave_the_first_claim_as_it_was_released(_):
    def claims(values):
        return render(values)["StatefulSet", "synod-broker"]["spec"]["volumeClaimTemplates"]

    def claim(name, size, **more):
        return {"metadata": {"name": name},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **more}}

    equal(claims({}), [claim("data", "50Gi")])
    equal(claims({"broker.extraVolumes": [{"name": "b", "size": "1Ti", "className": "local"}, {"name": "c"}]}),
          [claim("data", "50Gi"), claim("data-b", "1Ti", storageClassName="local"), claim("data-c", "50Gi")])
    check("names b, b" in helm("template", values={"broker.extraVolumes": [{"name": "b"}] * 2}, code=1), "a name is accepted twice")


def an_external_listener_has_a_service_for_each_broker(_):
    values = {"broker.externalListeners": {"public": {**BALANCED, "annotations": {"dns": "{host}"}}, "nodes": ON_NODES}}
    manifests = render(values)
    services = [manifests["Service", f"synod-broker{pod}-nodes"]["spec"] for pod in ("", "-0", "-1", "-2")]
    equal([(each["selector"].get("statefulset.kubernetes.io/pod-name"), each["ports"][0]["nodePort"]) for each in services],
          [(None, 30090), ("synod-broker-0", 30091), ("synod-broker-1", 30092), ("synod-broker-2", 30093)])
    equal(manifests["Service", "synod-broker-1-public"]["metadata"]["annotations"], {"dns": "127.0.2.2"})
    pod = manifests["StatefulSet", "synod-broker"]["spec"]["template"]
    check({"name": services[1]["ports"][0]["targetPort"], "containerPort": 9096} in pod["spec"]["containers"][0]["ports"], "no such port")
    equal(render({**values, "broker.replicas": 4})["StatefulSet", "synod-broker"]["spec"]["template"], pod, "the pod after growth")
    for listener, message in (({**BALANCED, "protocol": "SSL"}, "tls.existingSecret"), ({**BALANCED, "host": "localhost"}, "{id}"),
                              ({**BALANCED, "host": "kafka-{id}:9095"}, "host"), ({**BALANCED, "port": 9092}, "port 9092"),
                              ({**LISTED, "hosts": ["localhost"]}, "one for each broker"), ({**BALANCED, "type": "NodePort"}, "nodePort"),
                              ({**ON_NODES, "port": 9095, "nodePort": 30093}, "node port 30093"),
                              ({**BALANCED, "allowFrom": [{"podSelector": {}}]}, "networkPolicy.enabled")):
        error = helm("template", values={"broker.externalListeners": {"nodes": ON_NODES, "wrong": listener}}, code=1)
        check(message in error, f"{listener}: {error}")


def the_network_policy_admits_only_those_named(_):
    def rules(role):
        return [(rule.get("from"), [port["port"] for port in rule.get("ports", [])])
                for rule in manifests["NetworkPolicy", f"synod-{role}"]["spec"]["ingress"]]

    own = [{"podSelector": {"matchLabels": {"app.kubernetes.io/name": "synod", "app.kubernetes.io/instance": "synod"}}}], []
    namespace, team = [{"podSelector": {}}], [{"namespaceSelector": {"matchLabels": {"team": "core"}}}]
    manifests = render({"networkPolicy.enabled": True})
    equal((rules("coordinator"), rules("broker")), ([own, (namespace, [2181, 2281])], [own, (namespace, [9092])]))
    manifests = render({"networkPolicy": {"enabled": True, "coordinatorClients": [], "brokerClients": team, "monitoring": team},
                        "broker.externalListeners": {"nodes": {**ON_NODES, "allowFrom": team}, "public": BALANCED}})
    equal(rules("coordinator"), [own, (team, [8080])])
    equal(rules("broker"), [own, (team, [9092]), (team, [8090]), (team, [9096]), (None, [9095])])
    error = helm("template", values={"networkPolicy.enabled": True, "monitoring.serviceMonitor": True}, code=1)
    check("networkPolicy.monitoring" in error, error)


def running_brokers_get_listeners_and_a_volume_and_start_cold(site):
    release = Release(site)
    release.upgrade({"coordinator.replicas": 1, "broker.replicas": 2, REPLICATION_FACTOR: 2})
    for pod in release.pods.values():
        pod.wait()
    release.synod("topic", "create", "orders", "--partitions", 2)
    release.synod("produce", "orders", "kept")
    equal(release.upgrade({"broker.extraVolumes": [{"name": "b"}],
                           "broker.externalListeners": {"public": BALANCED, "nodes": ON_NODES, "listed": LISTED}}),
          ["synod-broker-1", "synod-broker-0"])
    equal(json.loads(release.synod("get", "/brokers/ids/2"))["endpoints"][1:],
          ["LISTED://127.0.2.2:9097", "NODES://[::1]:30092", "PUBLIC://127.0.2.2:9095"])
    brokers = [release.pods[f"synod-broker-{ordinal}"] for ordinal in range(2)]
    for pod in brokers:
        check((pod.directory / "data-b/broker/meta.properties").exists(), f"{pod.name} does not use its second volume")
        pod.stop(signal.SIGTERM)
    for pod in brokers:  # the first is out of sync, and has no leader to catch up with
        pod.start().wait()
    equal(release.synod("consume", "orders", "--until-end").split(), ["kept"])


def replicas_grow_and_shrink_the_ensemble_without_restarts(site):
    release = Release(site)
    release.upgrade({"coordinator.replicas": 1})
    ensemble = release.wait_for_voters(1)
    release.synod("create", "/kept", "data")
    for count in (3, 5, 3, 1, 3):
        equal(release.upgrade({"coordinator.replicas": count}), [], "restarted pods")
        equal(release.wait_for_voters(count), ensemble)
        release.synod("set", "/kept", count)
    equal(release.upgrade({"coordinator.config.snapCount": 5000}), [f"synod-coordinator-{ordinal}" for ordinal in (2, 1, 0)])
    equal(release.wait_for_voters(3), ensemble)
    equal(release.synod("get", "/kept").strip(), "3")

    release.uninstall()
    release.upgrade({})  # on the old volumes, with a new Secret
    equal(release.wait_for_voters(3), ensemble)
    release.synod("backup", "/var/lib/synod/as-administrator.backup")

    extra = release.add_pod("coordinator", 3).start()  # kubectl scale
    eventually(lambda: "raise it with helm upgrade" in extra.log(), "the extra pod waits", DEADLINE_SECONDS)


def a_change_of_the_coordinators_that_fails_half_way_is_rolled_back_or_repeated(site):
    release = Release(site)
    release.upgrade({})
    ensemble = release.wait_for_voters(3)
    for refused in (["StatefulSet"], ["StatefulSet", "ConfigMap"]):
        release.upgrade({"coordinator.replicas": 2}, refused=refused)
        release.wait_for_voters(2)
        release.upgrade({"coordinator.replicas": 3})
        equal(release.wait_for_voters(3), ensemble)
    release.upgrade({"coordinator.replicas": 5}, refused=["StatefulSet"])
    release.upgrade({"coordinator.replicas": 3})
    release.wait_for_voters(3)

    # The ConfigMap has the lower count, but the server is a member.
    (release.path / "ConfigMap/synod/coordinator-replicas").write_text("2")
    release.upgrade({"coordinator.replicas": 2})
    equal(release.wait_for_voters(2), ensemble)


def the_first_pod_of_a_grown_ensemble_loses_its_volume_and_never_forms_another(site):
    release = Release(site)
    release.upgrade({"coordinator.replicas": 1})
    ensemble = release.wait_for_voters(1)
    release.synod("create", "/kept", "data")
    release.upgrade({"coordinator.replicas": 3})
    release.wait_for_voters(3)
    first, *others = map(release.coordinator, range(3))
    for pod in others:
        pod.stop()
    eventually(lambda: not first.probe("readiness"), "a pod without a quorum is not ready", DEADLINE_SECONDS)
    check(first.probe("liveness"), "a pod without a quorum would be killed")

    first.lose_volume()
    first.start().wait("startup")
    listened = time.monotonic() + 4  # twice the time for which M8 lets the first server listen
    while time.monotonic() < listened:
        equal((first.status()["ensemble"], first.probe("readiness")), (NO_ENSEMBLE, False))
        time.sleep(0.2)
    for pod in others:
        pod.start()
    equal(release.wait_for_voters(3), ensemble)

    first.lose_volume()
    (release.path / "ConfigMap/synod/coordinator-replicas").write_text("1")  # a node that has not seen the growth
    first.start()
    equal(release.wait_for_voters(3), ensemble)
    equal(release.synod("get", "/kept").strip(), "data")


def brokers_start_with_the_ensemble_and_are_drained_before_their_pods_are_deleted(site):
    release = Release(site)
    release.upgrade({"broker.replicas": 3, REPLICATION_FACTOR: 2})
    for pod in release.pods.values():
        pod.wait("startup").wait().wait("liveness")
    release.synod("topic", "create", "orders", "--partitions", 3)
    release.synod("produce", "orders", stdin="".join(f"{number}\n" for number in range(100)))
    release.upgrade({"broker.replicas": 5}, refused=["StatefulSet"])
    release.upgrade({"broker.replicas": 3})  # brokers 4 and 5 never existed
    release.upgrade({"broker.replicas": 2}, refused=["StatefulSet"])
    release.synod("topic", "create", "late", "--partitions", 3)  # also on broker 3, which the ConfigMap no longer counts
    equal(release.upgrade({"broker.replicas": 2}), [], "restarted pods")
    equal(release.synod("ls", "/synod/known_brokers").split(), ["1", "2"])
    # Two replicas do not fit on one broker, so the hook fails, and before it has removed a coordinator.
    release.upgrade({"broker.replicas": 1, REPLICATION_FACTOR: 1, "coordinator.replicas": 1}, hook_code=1)
    release.upgrade({})  # the rollback
    release.wait_for_voters(3)
    release.synod("exists", "/helm-shrink", code=1)
    equal(release.synod("ls", "/synod/known_brokers").split(), ["1", "2"])
    eventually(lambda: all(json.loads(line)["not_in_sync"] == 0 for line in release.synod("--json", "topic", "list").splitlines()),
               "all are in sync", DEADLINE_SECONDS)
    equal(sorted(map(int, release.synod("consume", "orders", "--until-end").split())), list(range(100)))


def lost_volumes_are_recovered_from_a_survivor_and_from_a_backup(site):
    release = Release(site)
    release.upgrade({"backup.enabled": True, "backup.existingClaim": "backups", "backup.keep": 2})
    lineage = release.wait_for_voters(3)
    release.upgrade({"coordinator.ensembleId": lineage})
    release.synod("create", "/kept")
    leftover = release.path / "backups" / "synod-20260101T000000.000Z.backup.tmp-killed"
    leftover.parent.mkdir()
    leftover.touch()
    os.utime(leftover, (0, 0))
    for generation in range(3):
        release.synod("set", "/kept", f"backup {generation}")
        release.job(release.manifests["CronJob", "synod-backup"]["spec"]["jobTemplate"]["spec"])
    backups = sorted((release.path / "backups").iterdir())
    equal(len(backups), 2, "backups kept")
    release.synod("set", "/kept", "after the backups")

    first, *others = map(release.coordinator, range(3))
    for lost, options, want in ((others, "--recover", "after the backups"),
                                ([first, *others], "--restore /var/lib/synod/restore.backup", "backup 2")):
        for pod in lost:
            pod.lose_volume()
        for pod in lost:
            pod.start().wait("startup")
        (first.volume / "restore.backup").write_bytes(backups[-1].read_bytes())
        first.execute("tee", "/var/lib/synod/run-once", stdin=options)
        first.stop(signal.SIGTERM)
        first.start()
        check(release.wait_for_voters(3) != lineage, "the ensemble id is not new")
        equal(release.synod("get", "/kept").strip(), want)
        check(not (first.volume / "run-once").exists(), "the command would run again")


if __name__ == "__main__":
    set_up_system(NAMES)
    sys.exit(main("helm", [
        the_chart_renders_consistent_and_restricted_objects,
        bad_values_are_refused_by_name,
        only_updates_and_evictions_wait_for_a_broker_to_catch_up,
        extra_volumes_leave_the_first_claim_as_it_was_released,
        an_external_listener_has_a_service_for_each_broker,
        the_network_policy_admits_only_those_named,
        running_brokers_get_listeners_and_a_volume_and_start_cold,
        replicas_grow_and_shrink_the_ensemble_without_restarts,
        a_change_of_the_coordinators_that_fails_half_way_is_rolled_back_or_repeated,
        the_first_pod_of_a_grown_ensemble_loses_its_volume_and_never_forms_another,
        brokers_start_with_the_ensemble_and_are_drained_before_their_pods_are_deleted,
        lost_volumes_are_recovered_from_a_survivor_and_from_a_backup,
    ]))
