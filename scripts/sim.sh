#!/usr/bin/env bash
# Runs the deterministic simulator. A seed always gives the same run, and a failure prints the command that replays it.
#   scripts/sim.sh --seed N               run one seed
#   scripts/sim.sh --seeds A..B [...]     run all seeds from A to B
#   scripts/sim.sh --brokers ...          simulate brokers as well as the ensemble
#   scripts/sim.sh --links ...            also a second cluster, which copies the first
#   scripts/sim.sh --hours N              run new seeds of both simulations on every core; the output is kept in run/sim
#   scripts/sim.sh --shrink ...           reduce a failing seed to the faults that it needs, and print its trace
# Other options are passed to build/release/bin/synod-sim.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

arguments=() hours=
while (($# > 0)); do
  case "$1" in
    --seed) arguments+=(--seed "${2:?--seed needs a number}" --seeds 1); shift 2 ;;
    --seeds)
      [[ "${2:-}" =~ ^([0-9]+)\.\.([0-9]+)$ ]] || { echo "sim.sh: --seeds needs a range A..B" >&2; exit 2; }
      ((BASH_REMATCH[1] <= BASH_REMATCH[2])) || { echo "sim.sh: the range --seeds $2 is empty" >&2; exit 2; }
      arguments+=(--seed "${BASH_REMATCH[1]}" --seeds "$((BASH_REMATCH[2] - BASH_REMATCH[1] + 1))"); shift 2 ;;
    --hours) hours=${2:?--hours needs a number}; shift 2 ;;
    -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) arguments+=("$1"); shift ;;
  esac
done
export MALLOC_CONF=${MALLOC_CONF:-thp:always}  # huge pages save about a tenth of the time
# Several searches may start at once.
flock scripts/sim.sh scripts/build.sh release synod-sim >&2
[[ -n $hours ]] || exec build/release/bin/synod-sim "${arguments[@]}"

# The time is in the seed, so that each run has its own. Half of the cores run brokers, one of them at least.
mkdir -p run/sim
first=$(($(date +%s) * 1000000000)) pids=() files=()
minutes=$(awk -v hours="$hours" 'BEGIN { print hours * 60 }')
for ((core = 0; core < $(nproc) || core < 2; core++)); do
  kind=() files+=("run/sim/$first-$core")
  ((core % 2 == 0)) || kind=(--brokers)
  build/release/bin/synod-sim "${kind[@]}" --minutes "$minutes" --seed $((first + core * 10000000)) "${arguments[@]}" >"${files[core]}" 2>&1 &
  pids+=($!)
done
(for ((minute = 1; ; minute++)); do sleep 60 >/dev/null 2>&1; echo "sim.sh: $minute of $minutes minutes; the output so far is in run/sim/$first-*" >&2; done) &
reporter=$!
trap 'kill "$reporter" "${pids[@]}" 2>/dev/null || true' EXIT
failed=0
for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
cat "${files[@]}"
exit "$failed"
