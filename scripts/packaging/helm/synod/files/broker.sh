#!/usr/bin/env bash
# Starts a broker.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

overrides=() listeners='' advertised='' log_dirs=/var/lib/synod/broker

override() {
  local setting
  for setting in "$@"; do overrides+=(--override "$setting"); done
}

bracketed() { if [[ $1 == *:* ]]; then echo "[$1]"; else echo "$1"; fi; }

# add_listener NAME PORT [ADVERTISED_HOST ADVERTISED_PORT]
add_listener() {
  listeners+="${listeners:+,}$1://$(bracketed "$LISTEN_ADDRESS"):$2"
  advertised+="${advertised:+,}$1://$(bracketed "${3:-$(pod_host broker "$(own_id)")}"):${4:-$2}"
}

# require_client_certificates LISTENER, unless broker.config says otherwise.
require_client_certificates() {
  grep -Eq "^(listener\.name\.$1\.)?ssl\.client\.auth=" "$chart/server.properties" || override "listener.name.$1.ssl.client.auth=required"
}

# Each line of EXTERNAL_LISTENERS is NAME PROTOCOL PORT NODE_PORT HOST..., with one host for all brokers or one for each.
add_external_listeners() {
  local id name protocol port node_port rest hosts host protocols=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
  id=$(own_id)
  while read -r name protocol port node_port rest && [[ -n $name ]]; do
    read -ra hosts <<<"$rest"
    host=${hosts[${#hosts[@]} == 1 ? 0 : id - 1]}
    add_listener "${name^^}" "$port" "${host//'{id}'/$id}" $((node_port > 0 ? node_port + id : port))
    protocols+=",${name^^}:$protocol"
    [[ $protocol != SSL ]] || require_client_certificates "$name"
  done <<<"$EXTERNAL_LISTENERS"
  override "listener.security.protocol.map=$protocols"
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
  require_client_certificates ssl
fi
[[ -z ${EXTERNAL_LISTENERS:-} ]] || add_external_listeners
for volume in ${EXTRA_VOLUMES:-}; do log_dirs+=",/var/lib/synod-$volume/broker"; done
if [[ $TLS_MODE == prefer || $TLS_MODE == require ]]; then
  override inter.broker.listener.name=SSL zookeeper.ssl.client.enable=true
  use_certificate zookeeper.ssl
fi
[[ $TLS_MODE != require ]] || override synod.admin.ssl.enable=true
override "broker.id=$(own_id)" "zookeeper.connect=$(connect_string)" "listeners=$listeners" "advertised.listeners=$advertised" \
  "synod.admin.address=$LISTEN_ADDRESS" "log.dirs=$log_dirs"
exec synod-broker "$chart/server.properties" "${overrides[@]}"
