#!/usr/bin/env bash
# shrink.sh COORDINATORS BROKERS: drains the brokers and removes the coordinators beyond these counts, and undoes that for those within.
# Helm runs it before an upgrade or rollback; if it fails, no pod is deleted. After an upgrade that failed half-way, the ConfigMap's counts
# may be neither the old nor the real ones, so it also asks the ensemble. An ensemble that does not answer stops only a lowered count.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

coordinator_count=$1 broker_count=$2
SYNOD_SERVERS=$(connect_string $((coordinator_count > $(replicas coordinator) ? coordinator_count : $(replicas coordinator))))
export SYNOD_SERVERS

# Prints the id, state and host of each server.
members() {
  synod --json ensemble members 2>/dev/null | python3 -c '
import json, sys
for line in sys.stdin:
    for member in json.loads(line).get("members", []):
        print(member["id"], member["state"].replace(" ", "-"), member["address"].rpartition(":")[0])'
}

# False for a pod that never started its broker.
broker_exists() { [[ $(synod broker drain --dry-run "$1" 2>&1) != *"there is no broker $1;"* ]]; }

# /helm-shrink/brokers lists the brokers that leave, until after-upgrade.sh has retired their ids. /helm-shrink/draining exists until
# their drain has finished.
drain_brokers() {
  local id noted=() leaving=() existing=()
  read -ra noted < <(synod --timeout 5s get /helm-shrink/brokers 2>/dev/null) || true
  if ((${#noted[@]} > 0 && noted[0] <= broker_count)) && synod exists /helm-shrink/draining >/dev/null; then
    synod broker drain --cancel "${noted[@]}" ||
      log "the moves of an interrupted drain continue; run synod broker drain --cancel ${noted[*]}"
  fi
  for id in $(printf '%s\n' "${noted[@]}" "$(seq "$(replicas broker)")" | sort -nu); do
    ((id <= broker_count)) || leaving+=("$id")
  done
  ((${#leaving[@]} > 0)) || return 0
  # Without any broker left there is nowhere to move replicas to; they stay on the volumes.
  if ((broker_count == 0)); then
    synod create --parents --or-set /helm-shrink/brokers "${leaving[*]}" >/dev/null || log "the brokers' ids will not be retired"
    return 0
  fi
  synod create --parents --or-set /helm-shrink/brokers "${leaving[*]}" >/dev/null
  for id in "${leaving[@]}"; do
    if broker_exists "$id"; then existing+=("$id"); fi
  done
  ((${#existing[@]} > 0)) || return 0
  synod create --if-absent /helm-shrink/draining >/dev/null
  synod broker drain "${existing[@]}"
  synod rm /helm-shrink/draining
}

resize_ensemble() {
  local id state host leaving
  mapfile -t leaving < <(seq $((coordinator_count + 1)) "$(replicas coordinator)")
  while read -r id state host; do
    if [[ $state == removed ]]; then
      # Its pod may never have seen the lower count, and then does not add itself again.
      ((id > coordinator_count)) || synod ensemble add --no-wait "$id" "$(coordinator_address "$id")" </dev/null ||
        log "server $id could not be added again; delete its pod when the ensemble has a quorum"
    elif ((id > coordinator_count)) && [[ $host == "$(pod_host coordinator "$id")" && " ${leaving[*]} " != *" $id "* ]]; then
      leaving+=("$id")
    fi
  done < <(members)
  if ((${#leaving[@]} > 0)); then synod ensemble remove "${leaving[@]}"; fi
}

drain_brokers
resize_ensemble
