# shellcheck shell=bash
# after-upgrade.sh COORDINATORS BROKERS: the hook that finishes a shrink once the pods are gone, and retires the ids of the brokers.
# Its text is part of the Job, because the node may still have the old release's ConfigMap.
set -euo pipefail
shopt -s lastpipe

noted=() gone=()
synod --timeout 5s get /helm-shrink/brokers 2>/dev/null | read -ra noted || true
for id in "${noted[@]}"; do
  ((id > $2)) || continue
  gone+=("$id")
  until [[ $(synod exists "/brokers/ids/$id") == no ]]; do
    ((SECONDS < 240)) || { echo "Broker $id is still registered. Run the upgrade again when its pod is gone." >&2; exit 1; }
    sleep 1
  done
done
# A server may have joined, and a broker may have been given replicas, since the first hook ran.
bash /run/synod-chart/shrink.sh "$@"
((${#noted[@]} > 0)) || exit 0
# The last brokers are not drained, so they stay listed while there are topics.
if (($2 > 0)) || [[ -z $(synod ls /brokers/topics 2>/dev/null) ]]; then
  for id in "${gone[@]}"; do synod rm --if-there "/synod/known_brokers/$id"; done
fi
synod rm -R /helm-shrink
