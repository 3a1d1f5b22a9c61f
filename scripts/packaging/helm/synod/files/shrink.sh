#!/usr/bin/env bash
# shrink.sh COORDINATORS BROKERS: drains the brokers and removes the coordinators beyond these counts.
# Helm runs it before an upgrade, while the ConfigMap still has the old counts. If it fails, no pod is deleted.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

SYNOD_SERVERS=$(connect_string)
export SYNOD_SERVERS
mapfile -t coordinators < <(seq $(($1 + 1)) "$(replicas coordinator)")
mapfile -t brokers < <(seq $(($2 + 1)) "$(replicas broker)")
# Without any broker left there is nowhere to move replicas to; they stay on the volumes.
if ((${#brokers[@]} > 0 && $2 > 0)); then synod broker drain "${brokers[@]}"; fi
if ((${#coordinators[@]} > 0)); then synod ensemble remove "${coordinators[@]}"; fi
