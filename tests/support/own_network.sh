#!/usr/bin/env bash
# own_network.sh COMMAND...: runs it in a network namespace that has only loopback, so that its ports collide with nobody's.
# Fails where namespaces are forbidden.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin
if ((EUID == 0)); then
  exec unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
fi
# The capabilities are for `ip` alone: the command must be as unprivileged as its user.
exec unshare --map-current-user --keep-caps --net sh -c 'ip link set lo up && exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"
