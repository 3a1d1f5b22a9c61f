# shellcheck shell=bash
# before-upgrade.sh COORDINATORS BROKERS: the hook. Its text is part of the Job, because the ConfigMap is still the old release's.
set -euo pipefail
chart=/run/synod-chart
# Argo CD also runs the hook before the first installation, when there is no ConfigMap and nothing to check or remove.
[[ -e $chart/shrink.sh ]] || exit 0

declare -A step=([off]=0 [accept]=1 [prefer]=2 [require]=3)
old=off new=${TLS_MODE:-off}
[[ ! -e $chart/tls-mode ]] || old=$(<"$chart/tls-mode")
distance=$((${step[$new]} - ${step[$old]}))
if ((distance > 1 || distance < -1)); then
  echo "TLS cannot go from $old to $new in one upgrade, because the restarted pods could not talk to the others." \
    "Change tls.mode one step at a time: off, accept, prefer, require." >&2
  exit 1
fi
for key in tls.crt tls.key ca.crt; do
  [[ $new == off || -s /run/synod-tls/$key ]] || { echo "The Secret in tls.existingSecret does not exist or has no $key." >&2; exit 1; }
done
exec bash "$chart/shrink.sh" "$@"
