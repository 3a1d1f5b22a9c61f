#!/usr/bin/env bash
# Starts a broker.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

wait_until_counted broker
listen_host=$LISTEN_ADDRESS
[[ $listen_host != *:* ]] || listen_host="[$listen_host]"
exec synod-broker "$chart/server.properties" \
  --override "broker.id=$(own_id)" \
  --override "zookeeper.connect=$(connect_string)" \
  --override "listeners=PLAINTEXT://$listen_host:9092" \
  --override "advertised.listeners=PLAINTEXT://$(pod_host broker "$(own_id)"):9092" \
  --override "synod.admin.address=$LISTEN_ADDRESS" \
  --override log.dirs=/var/lib/synod/broker
