#!/usr/bin/env bash
# Starts a coordinator, and adds it to the ensemble if it is not a member.
#
# No pod is told to form an ensemble. Empty servers form one only when every server of their list answers and is empty (D10), and
# the list has all replicas, so a pod that lost its volume can only join.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

volume=/var/lib/synod data=/var/lib/synod/coordinator config=/run/synod/zoo.cfg
servers=$data/servers.cfg joined=$data/joined
id=$(own_id) ensemble_id=${ENSEMBLE_ID:-}

# Lists the members of a running ensemble if there is one, and all replicas otherwise.
write_first_server_list() {
  local member lineage other
  read -r member lineage < <(synod --json ensemble status 2>/dev/null | python3 -c '
import json, sys
servers = [server for server in map(json.loads, sys.stdin) if server.get("ready")]
print(*next(((server["server"], server["lineage_id"]) for server in servers), ()))')
  if [[ -n $member ]]; then
    log "joining the ensemble $lineage"
    ensemble_id=${ensemble_id:-$lineage}
    # The member may just have lost its quorum. With the id, any list is safe.
    if synod --servers "$member" --timeout 2s get /zookeeper/config | grep '^server\.' >"$servers"; then return; fi
  fi
  for other in $(seq "$(replicas coordinator)"); do echo "server.$other=$(coordinator_address "$other")"; done >"$servers"
}

write_tls_config() {
  local prefix
  for prefix in ssl ssl.quorum; do
    echo "$prefix.keyStore.location=$TLS_DIR/tls.crt"
    echo "$prefix.keyStore.keyPath=$TLS_DIR/tls.key"
    echo "$prefix.trustStore.location=$TLS_DIR/ca.crt"
  done
  [[ $TLS_MODE == accept ]] || echo "sslQuorum=true"
  if [[ $TLS_MODE == require ]]; then
    printf '%s\n' secureClientPort=2181 "secureClientPortAddress=$LISTEN_ADDRESS" grpcPort=2281 admin.forceHttps=true
  else
    printf '%s=true\n' portUnification client.portUnification admin.portUnification
  fi
}

write_config() {
  cat "$chart/zoo.cfg"
  [[ $TLS_MODE == require ]] || echo "clientPort=2181"
  [[ $TLS_MODE == off ]] || write_tls_config
  echo "dataDir=$data"
  echo "dynamicConfigFile=$servers"
  echo "clientPortAddress=$LISTEN_ADDRESS"
  echo "admin.serverAddress=$LISTEN_ADDRESS"
  # The pod's name may still resolve to the address of its predecessor.
  [[ $LISTEN_ADDRESS != 0.0.0.0 ]] || echo "quorumListenOnAllIPs=true"
  [[ -z $ensemble_id ]] || echo "ensembleId=$ensemble_id"
}

# An operator asks for an offline command by writing its options into a file. The request is consumed first, so it runs at most once,
# and the server starts even if it is refused, so the pod stays reachable.
run_requested_command() {
  local options
  [[ -f $volume/run-once ]] || return 0
  read -ra options <"$volume/run-once" || true
  mv "$volume/run-once" "$volume/run-once.done"
  sync "$volume"
  ((${#options[@]} > 0)) || return 0
  synod-coordinator "${options[@]}" "$config" || log "synod-coordinator ${options[*]} failed; starting with the data as it is"
}

# It runs beside the server, because a server gets its vote only after it has caught up (M3).
# Only once: a shrink removes the server before the count falls, so adding it again here could undo that. shrink.sh handles rollbacks.
join() {
  until counted coordinator && synod ensemble add "$id" "$(coordinator_address "$id")"; do sleep 1; done
  touch "$joined"
  log "server $id is a member"
}

wait_until_counted coordinator
SYNOD_SERVERS=$(connect_string)
export SYNOD_SERVERS
mkdir -p "$data"
echo "$id" >"$data/myid"
install -m 0600 "$SYNOD_AUTH_FILE" "$data/synod-admin.token"
# A member keeps its list, and the server updates it (M6).
[[ -f $joined ]] || write_first_server_list
grep -q "^server\.$id=" "$servers" || printf '\nserver.%s=%s\n' "$id" "$(coordinator_address "$id")" >>"$servers"
write_config >"$config"
run_requested_command
join &
exec synod-coordinator "$config"
