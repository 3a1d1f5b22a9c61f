#!/usr/bin/env bash
# Measures how long writes stall when the leader is killed (SIGKILL) or paused (SIGSTOP). It prints each trial and the median of the
# longest gap between acknowledged writes, for a client of a follower and for a client of the leader.
#   scripts/failover.sh [--kills N] [--stops N] [--servers 3|5]    default: 10 trials of each, 3 servers, default configuration with fsync
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
case "${1:-}" in
  -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
scripts/build.sh release synod-coordinator failover_bench >&2
exec build/release/bin/failover_bench "$@"
