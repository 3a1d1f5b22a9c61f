# Operators' procedures against real processes: membership changes, backups, restores and the runbooks.
set(with_kafka_tools bootstrap catch_up recover)
set(with_brokers backup_health broker_recovery data_loss disks drain helm helm_tls membership_sessions monitoring outages outdated_disk pauses rebuild runbooks topic_backup undelete)
set(monitoring_options INPUTS scripts/packaging/monitoring docs/groups.md docs/links.md docs/monitoring.md docs/runbooks.md
  docs/topic_backup.md docs/troubleshooting.md)
set(pauses_options SHARE SYNOD_PAUSES=3)
set(runbooks_options LABELS root INPUTS docs/runbooks.md docs/security.md docs/cli.md scripts/packaging/config)
set(disks_options LABELS root PROGRAMS kafka_driver SHARE SYNOD_DISK_RECORDS=10 INPUTS broker/protocol/messages.txt tests/interop/kafka/tools)
set(topic_backup_options PROGRAMS kafka_driver INPUTS scripts/cluster.sh broker/protocol/messages.txt)
set(undelete_options PROGRAMS kafka_driver INPUTS scripts/cluster.sh broker/protocol/messages.txt)
set(rebuild_options LABELS root helm PROGRAMS kafka_driver wall_clock INPUTS docs/runbooks.md docs/topic_backup.md scripts/garage.sh
  docs/security.md docs/cli.md scripts/packaging/config)
set(outages_options TIMEOUT 2400 SHARE SYNOD_OUTAGES=3 INPUTS broker/protocol/messages.txt)
set(outdated_disk_options SHARE SYNOD_OUTDATED_STEP=7)
set(helm_options LABELS root helm INPUTS scripts/helm.sh scripts/packaging/helm scripts/packaging/monitoring)
set(helm_tls_options ${helm_options})
synod_script_folder(COST 40)
