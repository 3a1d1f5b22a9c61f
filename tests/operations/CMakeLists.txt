# Operators' procedures against real processes: membership changes, backups, restores and the runbooks.
set(with_brokers broker_recovery disks drain helm helm_tls membership_sessions monitoring pauses runbooks)
set(monitoring_options INPUTS scripts/packaging/monitoring docs/monitoring.md docs/runbooks.md docs/troubleshooting.md)
set(pauses_options SHARE SYNOD_PAUSES=3 INPUTS tests/console/transactional.py tests/migration/proxy.py)
set(runbooks_options LABELS root INPUTS docs/runbooks.md scripts/packaging/config tests/console/transactional.py)
set(disks_options LABELS root PROGRAMS kafka_driver SHARE SYNOD_DISK_RECORDS=10 INPUTS broker/protocol/messages.txt tests/interop/kafka/tools)
set(helm_options LABELS root helm INPUTS scripts/helm.sh scripts/packaging/helm scripts/packaging/monitoring)
set(helm_tls_options ${helm_options})
synod_script_folder(COST 40)
