# shellcheck shell=bash
# What the scripts of the pods share. The replica counts are files of the ConfigMap, so changing them restarts no pod.
set -euo pipefail
chart=$(dirname "${BASH_SOURCE[0]}")
# The mode comes from the pod, not from the ConfigMap, so a container that restarts during an upgrade keeps the mode of its pod.
export TLS_MODE=${TLS_MODE:-off} TLS_DIR=/run/synod-tls
# Kerberos' replay cache; its default directory is read-only here.
export KRB5RCACHEDIR=/run/synod

log() { echo "${0##*/}: $*" >&2; }

# replicas coordinator|broker
replicas() { cat "$chart/$1-replicas"; }

# pod_host coordinator|broker ID. The id of a server is its pod's ordinal plus one.
pod_host() { echo "$CLUSTER_NAME-$1-$(($2 - 1)).$CLUSTER_NAME-$1-headless.$SERVICE_DOMAIN"; }

own_id() { echo $((${POD_NAME##*-} + 1)); }

coordinator_address() { echo "$(pod_host coordinator "$1"):2888:3888;2181"; }

# connect_string [COUNT]: every coordinator, and the Service, which also reaches those that are added later.
# shellcheck disable=SC2120  # COUNT is optional
connect_string() {
  local id
  for id in $(seq "${1:-$(replicas coordinator)}"); do printf '%s:2181,' "$(pod_host coordinator "$id")"; done
  echo "$CLUSTER_NAME-coordinator.$SERVICE_DOMAIN:2181"
}

# counted coordinator|broker: whether the count includes this pod.
counted() {
  local count
  count=$(replicas "$1")
  (($(own_id) <= count))
}

# A pod that `kubectl scale` added stays out: Helm would later delete it without removing or draining its server.
wait_until_counted() {
  if counted "$1"; then return 0; fi
  log "$POD_NAME waits because $1.replicas is $(replicas "$1"); raise it with helm upgrade"
  trap 'exit 0' TERM
  until counted "$1"; do sleep 1; done
  trap - TERM
}
