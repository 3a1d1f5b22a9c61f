#!/usr/bin/env bash
# A campaign against real servers: all workloads at once while servers are killed, paused, cut off, restarted, wiped and damaged; then
# the histories are checked. Prints a report, whose last line is `N passed, N failed, N skipped`.
#   scripts/chaos.sh [--minutes N] [--servers 3|5] [--seed S] [--brokers] [--faults all|KIND,...] [--sanitized]
#                   [--directory DIR]
# --brokers: three brokers on the ensemble, with messages through them and faults of their own.
# --faults: only these kinds, each at least once, be the time what it may; a wrong name shows all there are. `all`: every kind.
# --sanitized: servers and brokers end themselves at whatever the address and undefined-behaviour sanitizers see.
# The report, a picture of it (timeline.svg) and after a failure histories, logs and data are in DIR, by default run/chaos/DATE-seed-S.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

seed=$(date +%s) directory= build=release arguments=()
while (($# > 0)); do
  case "$1" in
    --seed) seed=${2:?--seed needs a number}; shift 2 ;;
    --directory) directory=${2:?--directory needs a path}; shift 2 ;;
    --sanitized) build=asan; shift ;;
    -h | --help) sed -n '2,9s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) arguments+=("$1"); shift ;;
  esac
done
scripts/build.sh release synod-chaos >&2
[[ $build == release ]] || scripts/build.sh "$build" synod-coordinator synod-broker wall_clock >&2
export SYNOD_BIN_DIR=$root/build/$build/bin
export ASAN_OPTIONS=detect_stack_use_after_return=1:verify_asan_link_order=0 UBSAN_OPTIONS=print_stacktrace=1
# It mounts a disk that it can fill.
exec tests/support/own_mounts.sh build/release/bin/synod-chaos --seed "$seed" --directory "${directory:-run/chaos/$(date +%Y%m%d-%H%M%S)-seed-$seed}" "${arguments[@]}"
