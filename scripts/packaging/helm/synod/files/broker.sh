#!/usr/bin/env bash
# Starts a broker.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

overrides=() listeners='' advertised=''
listen_host=$LISTEN_ADDRESS
[[ $listen_host != *:* ]] || listen_host="[$listen_host]"

override() {
  local setting
  for setting in "$@"; do overrides+=(--override "$setting"); done
}

# add_listener PROTOCOL PORT
add_listener() {
  listeners+="${listeners:+,}$1://$listen_host:$2"
  advertised+="${advertised:+,}$1://$(pod_host broker "$(own_id)"):$2"
}

# use_certificate PREFIX
use_certificate() {
  override "$1.keystore.location=$TLS_DIR/tls.crt" "$1.keystore.key.location=$TLS_DIR/tls.key" "$1.truststore.location=$TLS_DIR/ca.crt"
}

wait_until_counted broker
[[ $TLS_MODE == require ]] || add_listener PLAINTEXT 9092
if [[ $TLS_MODE != off ]]; then
  add_listener SSL 9093
  [[ -z ${SASL_LISTENER:-} ]] || add_listener SASL_SSL 9094
  use_certificate ssl
  grep -Eq '^(listener\.name\.ssl\.)?ssl\.client\.auth=' "$chart/server.properties" || override listener.name.ssl.ssl.client.auth=required
fi
if [[ $TLS_MODE == prefer || $TLS_MODE == require ]]; then
  override inter.broker.listener.name=SSL zookeeper.ssl.client.enable=true
  use_certificate zookeeper.ssl
fi
[[ $TLS_MODE != require ]] || override synod.admin.ssl.enable=true
override "broker.id=$(own_id)" "zookeeper.connect=$(connect_string)" "listeners=$listeners" "advertised.listeners=$advertised" \
  "synod.admin.address=$LISTEN_ADDRESS" log.dirs=/var/lib/synod/broker
exec synod-broker "$chart/server.properties" "${overrides[@]}"
