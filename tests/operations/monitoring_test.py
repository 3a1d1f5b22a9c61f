"""The alert rules under promtool, and the rules and the dashboard against a Prometheus that scrapes a running cluster."""
import json
import re
import subprocess
import sys
import time
import urllib.parse
from pathlib import Path

import yaml

from tests import ROOT
from tests.harness.hosts import DEADLINE_SECONDS, check, equal, eventually, main, run
from tests.harness.machines import PACKAGING
from tests.harness.servers import page

MONITORING = PACKAGING / "monitoring"
RULES = [rule for group in yaml.safe_load((MONITORING / "alerts.yml").read_text())["groups"] for rule in group["rules"]]
SELECTOR = re.compile(r"(\w+)\{job=\"synod-(\w+)\"[^}]*\}")

# Series in promtool's notation, a sample a minute for 90 minutes. A number is a constant, and None is no series. A key is the name
# of a metric, on all three servers, or NAME/N on server N. What is not listed is 0.
HEALTHY = {
    "coordinator": {"up": 1, "synod_ready": 1, "synod_leader_known": 1, "quorum_size": 3, "synced_followers": None, "synced_followers/1": 2,
                    "synod_role": None, "synod_role/1": 1, "uptime": "0+60000x90", "max_file_descriptor_count": 1000,
                    "fsynctime_count": "0+100x90", "fsynctime_sum": "0+500x90", "synod_last_index": "5+9x90",
                    "synod_applied_index": "0+9x90", "synod_backup_last_success_timestamp_seconds/2": 1, "synod_disk_free_bytes": 10**11,
                    "synod_state_bytes": 800, "synod_tls_certificate_expiry_seconds": 30 * 86400},
    "broker": {"up": 1, "synod_broker_ready": 1, "process_max_fds": 1000, "synod_broker_disk_free_bytes": 10**11,
               "synod_broker_tls_certificate_expiry_seconds": 30 * 86400},
}
# The alerts that must fire, and no others; the role; its changes.
CASES = [
    ("", "coordinator", {}),
    ("", "coordinator", {"synod_last_index": 7, "synod_applied_index": 7, "fsynctime_count": 5, "fsynctime_sum": 5000}),  # idle
    ("", "coordinator", {"up/3": "1x88 0 0", "synced_followers/1": "2x88 1 1", "synod_term": "1x88 2 2"}),  # a restart
    ("", "coordinator", {"quorum_size": 1, "synced_followers/1": 0}),
    ("", "broker", {"synod_broker_under_replicated_partitions/1": "0x85 4x4", "synod_broker_restoring_topics": "0x60 2x29"}),
    ("NoQuorum", "coordinator", {"synod_ready": 0}),
    ("NoQuorum CoordinatorDown", "coordinator", {"up": 0, "synod_ready": None}),
    ("CoordinatorDown QuorumAtRisk", "coordinator", {"up/3": 0, "synced_followers/1": 1}),
    ("CoordinatorDown", "coordinator", {"up/3": 0, "quorum_size": 5, "synced_followers/1": 3}),
    ("QuorumAtRisk", "coordinator", {"quorum_size": 4}),
    ("CoordinatorNotReady", "coordinator", {"synod_ready/2": 0}),
    ("SplitEnsemble", "coordinator", {"synod_role/2": 1}),
    ("FrequentElections", "coordinator", {"synod_term": "0+1x90"}),
    ("WritesStopped", "coordinator", {"synod_writes_stopped/1": 1}),
    ("CoordinatorRestarting", "coordinator", {"uptime/2": "9x80 1 9 1 9 1 9x5"}),
    ("GrowthRefused", "coordinator", {"synod_refusing_growth/1": 1}),
    ("CoordinatorDiskLow", "coordinator", {"synod_disk_free_bytes/1": 10**9}),
    ("CoordinatorDiskLow", "coordinator", {"synod_disk_free_bytes/1": f"{10**11}-{5 * 10**8}x90"}),
    ("", "coordinator", {"synod_memory_limit_bytes": 2000}),
    ("MemoryLimitNear", "coordinator", {"synod_memory_limit_bytes": 1000}),
    ("", "coordinator", {"synod_shared_used": 800, "synod_shared_capacity": 1000}),
    ("SharedResourceShort", "coordinator", {"synod_shared_used/2": 801, "synod_shared_capacity": 1000}),
    ("DamagedLog", "coordinator", {"synod_damaged_records/3": 2}),
    ("DamagedSnapshot", "coordinator", {"synod_snapshot_damaged/3": 1}),
    ("SlowSyncs", "coordinator", {"fsynctime_sum/2": "0+20000x90"}),
    ("ApplyStalled", "coordinator", {"synod_applied_index/2": 7}),
    ("FileDescriptorsLow", "coordinator", {"open_file_descriptor_count/1": 900}),
    ("FileDescriptorsLow", "broker", {"process_open_fds/1": 900}),
    ("MembershipChangeStuck", "coordinator", {"synod_roster_change_in_progress": 1}),
    ("MembershipChangeStuck", "coordinator", {"synod_pending_servers": 1}),
    ("CoordinatorSuperseded", "coordinator", {"synod_superseded/3": 1}),
    ("CoordinatorDiverged", "coordinator", {"synod_diverged/3": 1}),
    ("CoordinatorDiverged", "coordinator", {"synod_diverged/3": "1x20 stale"}),  # it was stopped
    ("BackupOld", "coordinator", {"synod_backup_last_success_timestamp_seconds": -26 * 3600,
                                  "synod_backup_last_success_timestamp_seconds/2": -26 * 3600}),
    ("", "coordinator", {"synod_archivers/1": 1, "synod_archive_timestamp_seconds/1": "0+60x90"}),
    ("ArchiveBehind", "coordinator", {"synod_archive_timestamp_seconds/1": 60}),
    # An archive that has never stored anything, and a record that only one server's clock shows to be overdue.
    ("ArchiveBehind BackupOverdue", "coordinator", {"synod_archivers/1": 1, "synod_continuous_backup_overdue/2": 1}),
    ("", "coordinator", {"synod_archivers/1": "0x83 1x6", "synod_continuous_backup_overdue": "1x85 0x4"}),  # both have just started
    ("RestoreUnfinished", "broker", {"synod_broker_restoring_topics": 2}),
    ("BrokerDown", "broker", {"up/2": 0}),
    ("BrokerNotReady", "broker", {"synod_broker_ready/2": 0}),
    ("NoController", "broker", {"synod_broker_controller": -1}),
    ("OfflinePartitions", "broker", {"synod_broker_offline_partitions": 1}),
    ("UntrustedPartitions", "broker", {"synod_broker_untrusted_partitions": 1}),
    ("UnderMinIsr", "broker", {"synod_broker_under_min_isr_partitions/1": 1}),
    ("UnderReplicated", "broker", {"synod_broker_under_replicated_partitions/1": 4}),
    ("QuarantinedReplicas", "broker", {"synod_broker_quarantined_replicas/3": 1}),
    ("TruncatedRecords", "broker", {"synod_broker_truncated_logs/3": 1}),
    ("DataLoss", "broker", {"synod_broker_unacknowledged_losses/2": 1}),
    ("", "broker", {"synod_broker_unacknowledged_losses": "1x85 0x4"}),  # acknowledged
    ("LinkFault", "broker", {"synod_broker_link_faults/2": 1}),
    ("LinkLagging", "broker", {"synod_broker_link_lag_seconds/2": 90}),
    ("LastStableOffsetStuck", "broker", {"synod_partition_last_stable_offset": 5, "synod_partition_high_watermark": 6}),
    ("", "broker", {"synod_partition_last_stable_offset": "0+9x90", "synod_partition_high_watermark": "5+9x90"}),  # busy
    ("", "broker", {"synod_partition_high_watermark": "0x85 1x4"}),  # a new transaction in an idle partition
    ("TransactionsBlocked", "broker", {"synod_broker_transactions_blocked/1": 1}),
    ("", "broker", {"synod_broker_groups_stored_bytes": 900}),  # no budget
    ("GroupBudgetNear", "broker", {"synod_broker_groups_stored_bytes/2": 900, "synod_broker_groups_budget_bytes": 1000}),
    ("SharePartitionsStalled", "broker", {"synod_broker_share_stalled_partitions/2": 1}),
    ("ShareRecordsGivenUp", "broker", {"synod_share_group_given_up/1": "2x80 3x9"}),
    ("ShareRecordsGivenUp", "broker", {"synod_share_group_given_up": None, "synod_share_group_given_up/1": "_x80 3x9"}),  # a new group
    ("", "broker", {"synod_share_group_given_up/1": "0x9 3x50 stale", "synod_share_group_given_up/2": "_x62 3x28"}),  # old, and it moved
    ("ShareRecordsDeleted", "broker", {"synod_share_group_deleted_unread/1": "0+9x90"}),
    ("DamagedReplicas", "broker", {"synod_broker_log_dir_damaged_replicas/1": 1}),
    ("RecordsRepaired", "broker", {"synod_broker_log_dir_repairs_total/1": "0x87 1x2",
                                   "synod_broker_log_dir_damaged_replicas/1": "0x86 1 0 0 0"}),
    ("", "broker", {"synod_broker_log_dir_scrub_age_seconds": 1999, "synod_broker_log_dir_scrub_interval_seconds": 1000}),
    ("", "broker", {"synod_broker_log_dir_scrub_age_seconds": 2001}),  # the scrubber is off
    ("ScrubOverdue", "broker", {"synod_broker_log_dir_scrub_age_seconds/2": 2001, "synod_broker_log_dir_scrub_interval_seconds": 1000}),
    ("LogDirectoryOffline", "broker", {"synod_broker_log_dir_offline/1": 1}),
    ("LogDirectorySlow", "broker", {"synod_broker_log_dir_slow/1": "0x80 1 0 1 0 1 0 1 0 1 0"}),
    ("", "broker", {"synod_broker_log_dir_slow/1": "0x87 1 0 0", "synod_broker_maintenance/2": "0x80 1x9"}),  # both are brief
    ("BrokerInMaintenance", "broker", {"synod_broker_maintenance/2": 1}),
    ("BrokerDiskFull", "broker", {"synod_broker_disk_full/1": 1}),
    ("BrokerDiskLow", "broker", {"synod_broker_disk_free_bytes/1": 10**9}),
    ("BrokerDiskLow", "broker", {"synod_broker_disk_free_bytes/1": f"{10**11}-{5 * 10**8}x90"}),
    ("CertificateExpiring", "coordinator", {"synod_tls_certificate_expiry_seconds/2": 6 * 86400}),
    ("CertificateExpiring CertificateExpiryImminent", "coordinator", {"synod_tls_certificate_expiry_seconds/2": -60}),
    ("CertificateExpiring CertificateExpiryImminent", "broker", {"synod_broker_tls_certificate_expiry_seconds/2": 3600}),
    ("CertificateReloadFailed", "coordinator", {"synod_tls_reload_failures_total/1": "0x80 1x9"}),
    ("CertificateReloadFailed", "broker", {"synod_broker_tls_reload_failures_total/1": "0x80 1x9"}),
    ("", "coordinator", {"synod_tls_reload_failures_total/1": "0x9 1x80", "synod_audit_dropped_lines_total/1": "0x9 7x80"}),  # long ago
    ("AuditLinesDropped", "coordinator", {"synod_audit_dropped_lines_total/3": "0x80 7x9"}),
    ("AuditLinesDropped", "broker", {"synod_broker_audit_dropped_lines_total/3": "0x80 7x9"}),
]


def promtool(*words):
    done = subprocess.run(["promtool", *words], capture_output=True, text=True, check=False)
    check(done.returncode == 0, done.stdout + done.stderr)


def input_series(cluster, changes):
    for metric, role in sorted({selector for rule in RULES for selector in SELECTOR.findall(rule["expr"])}):
        settings = {**HEALTHY[role], **changes.get(role, {})}
        for server in (1, 2, 3):
            values = settings.get(f"{metric}/{server}", settings.get(metric, 0))
            labels = f'job="synod-{role}", synod_cluster="{cluster}", instance="{cluster}-{role}-{server}"'
            if values is not None:
                yield {"series": metric + "{" + labels + (', role="leader"}' if metric == "synod_role" else "}"),
                       "values": values if isinstance(values, str) else f"{values}+0x90"}


def each_alert_fires_for_its_failure_and_for_nothing_else(site):
    """Each case is a cluster of its own in one Prometheus, so a rule that mixes clusters fails too."""
    equal({f"Synod{name}" for names, _, _ in CASES for name in names.split()}, {rule["alert"] for rule in RULES})
    series = [entry for case, (_, role, changes) in enumerate(CASES) for entry in input_series(case, {role: changes})]
    checks = [{"expr": f'group by (alertname) (ALERTS{{alertstate="firing", synod_cluster="{case}"}})', "eval_time": "90m",
               "exp_samples": [{"labels": f'{{alertname="Synod{name}"}}', "value": 1} for name in names.split()]}
              for case, (names, _, _) in enumerate(CASES)]
    file = Path(site.path, "tests.yml")
    file.write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "evaluation_interval": "1m",
                                "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]}))
    promtool("test", "rules", file)
    promtool("check", "config", MONITORING / "prometheus.yml")


def each_alert_links_to_a_section_that_exists(_):
    for rule in RULES:
        name, anchor = rule["annotations"]["runbook_url"].removeprefix("file:///usr/share/doc/synod/").split("#")
        titles = re.findall(r"^#+ (.*)$", Path(ROOT, "docs", name).read_text(), re.M)
        check(anchor in [title.lower().replace(" ", "-") for title in titles], f"{rule['alert']}: {name} has no #{anchor}")
        check(f"`{rule['alert']}`" in Path(ROOT, "docs", "monitoring.md").read_text(), f"monitoring.md lacks {rule['alert']}")


def prometheus_answers_every_query_from_a_running_cluster(site):
    # Only servers with a certificate have the metrics of TLS.
    certificates = Path(site.path, "tls")
    run("synod", "certs", certificates, "--host", "localhost,127.0.0.1")
    key_store, trust_store = certificates / "hosts/localhost/keystore.pem", certificates / "ca.pem"
    servers = site.start_ensemble(settings={"client.portUnification": "true", "ssl.keyStore.location": key_store,
                                            "ssl.trustStore.location": trust_store})
    brokers = site.start_brokers([1, 2], {"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.keystore.location": key_store,
                                          "zookeeper.ssl.truststore.location": trust_store})
    config = yaml.safe_load((MONITORING / "prometheus.yml").read_text())
    config["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    config["rule_files"] = [str(MONITORING / name) for name in config["rule_files"]]
    for job, hosts in zip(config["scrape_configs"], (servers, brokers), strict=True):
        job["static_configs"][0]["targets"] = [f"127.0.0.1:{host.admin_port}" for host in hosts]
    Path(site.path, "prometheus.yml").write_text(json.dumps(config))
    port = site.base_port + 1200

    def api(path, **arguments):
        return json.loads(page("127.0.0.1", port, f"/api/v1/{path}?{urllib.parse.urlencode(arguments)}") or "{}").get("data", {})

    def has_data(query):
        return any(sample["value"][1] != "NaN" for sample in api("query", query=query).get("result", []))

    def alerts():
        return {alert["labels"]["alertname"] for alert in api("alerts")["alerts"]}

    dashboard = json.loads((MONITORING / "dashboard.json").read_text())
    unanswered = {target["expr"].replace("$cluster", "main").replace("$__rate_interval", "1m")
                  for panel in dashboard["panels"] for target in panel.get("targets", [])}
    check(len(unanswered) > 40, "the dashboard's queries were not found")
    unanswered |= {selector[0] for rule in RULES for selector in SELECTOR.finditer(rule["expr"])}

    def all_answered():
        site.synod("produce", "orders", "record")
        site.synod(stdin="create -s /load\nls /\n")
        unanswered.difference_update([query for query in unanswered if has_data(query)])
        return not unanswered

    with open(Path(site.path, "prometheus.log"), "wb") as log:
        prometheus = subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                                       f"--web.listen-address=127.0.0.1:{port}"], cwd=site.path, stdout=log, stderr=log)
    try:
        site.synod("topic", "create", "orders", "--replication-factor", 2)
        site.synod("produce", "orders", "first")
        site.synod("consume", "orders", "--group", "billing", "--count", 1)
        eventually(lambda: "share.groups" in json.loads(site.synod("get", "/synod/features").stdout)["enabled"], "share groups are enabled",
                   DEADLINE_SECONDS)
        site.synod("group", "reset-offsets", "jobs", "--share", "--topic", "orders", "--to-earliest", "--execute")
        # It has no file, which is a fault.
        link = {"version": 1, "source_cluster": "", "topics": "", "groups": "", "replication_factor": 0, "throttle": 0}
        site.synod("create", "-p", "/synod/links/other", json.dumps(link))
        site.synod("backup", Path(site.path, "backup"), admin=True)
        record = f"store=s3://backups\nevery_ms=3600000\nstored_ms={int(time.time() * 1000)}\n"
        site.synod("create", "-p", "/zookeeper/backups/ensemble-00000000", record, admin=True)
        eventually(lambda: has_data("count(up == 1) == 5"), "Prometheus has scraped every server", DEADLINE_SECONDS)
        try:
            eventually(all_answered, "every query has data", DEADLINE_SECONDS)
        except AssertionError as error:
            raise AssertionError("no data for:\n" + "\n".join(sorted(unanswered))) from error
        site.synod("link", "delete", "other")
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", dashboard["templating"]["list"][1]["query"]).groups()
        equal(api(f"label/{label}/values", **{"match[]": selector}), ["main"])

        # These depend on the machine that runs the test.
        eventually(lambda: alerts() <= {"SynodSlowSyncs", "SynodBrokerDiskLow", "SynodCoordinatorDiskLow", "SynodFrequentElections",
                                        "SynodLogDirectorySlow"}, "no alert is pending", DEADLINE_SECONDS)
        equal({rule["name"]: rule["lastError"] for group in api("rules")["groups"] for rule in group["rules"] if rule.get("lastError")}, {})
        site.synod("create", "-p", "/synod/losses/garbled", "{")
        eventually(lambda: "SynodDataLoss" in alerts(), "the loss raises its alert", DEADLINE_SECONDS)
        for host, expected in ((brokers[1], {"SynodBrokerDown", "SynodUnderReplicated"}),
                               (servers[0], {"SynodCoordinatorDown", "SynodQuorumAtRisk"}), (servers[1], {"SynodNoQuorum"})):
            host.stop()
            eventually(lambda expected=expected: expected <= alerts(), f"{expected} are pending", DEADLINE_SECONDS)
    finally:
        prometheus.kill()
        prometheus.wait()


if __name__ == "__main__":
    sys.exit(main("monitoring", [each_alert_fires_for_its_failure_and_for_nothing_else, each_alert_links_to_a_section_that_exists,
                                 prometheus_answers_every_query_from_a_running_cluster]))
