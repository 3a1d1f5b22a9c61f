#!/usr/bin/env bash
# Runs every long check that a release needs, as root, and prints one table. On two cores that takes most of a day. Run it again after an
# interruption or a failure: a check that has passed is not repeated until the product changes, and one that has failed is repeated
# with the same seeds, and then with new ones. A skip is a failure. It needs micromamba on PATH, and the whole git history.
#   scripts/qualify.sh [CHECK...]    only the checks whose names begin with a CHECK
#   scripts/qualify.sh --status      only print the table
# The logs are in run/qualify. The exit code is 0 if all the chosen checks have passed.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

run=true
case "${1:-}" in
  -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
  --status) run=false; shift ;;
esac
# The last commit that changed the product.
product_commit() {
  local product=(CMakeLists.txt coordinator broker proto scripts/{cmake,packaging,build.sh,cluster.sh,package.sh})
  if [[ -n $(git status --porcelain -- "${product[@]}") ]]; then
    echo "qualify.sh: the product has uncommitted changes, and results belong to a commit; commit or stash them" >&2
    return 2
  fi
  git log -1 --format=%h -- "${product[@]}"
}
commit=$(product_commit)
if $run && (($# == 0)) && ! { ((EUID == 0)) && command -v micromamba >/dev/null; }; then
  echo "qualify.sh: the tests and the virtual machines need root, and micromamba on PATH; provide both, or name other checks" >&2
  exit 2
fi
results=run/qualify/$commit
mkdir -p "$results"

names=() commands=()
# check NAME COMMAND; SEED in the command becomes a number that no earlier run has used.
check() { names+=("$1") commands+=("$2"); }
check tests 'scripts/test.sh --long'
for release in tests/compatibility/releases/*/number; do check "upgrade-$(<"$release")" "scripts/upgrade.sh --from $(<"$release")"; done
for suite in services runbooks container kubernetes power-cuts; do check "vm-$suite" "scripts/vm.sh --seed SEED $suite"; done
# In parts, so that an interruption costs little.
for part in {1..4}; do
  check "sim-ensemble-$part" 'scripts/sim.sh --seeds SEED..SEED+2499'
  check "sim-brokers-$part" 'scripts/sim.sh --brokers --seeds SEED..SEED+999'
done
check sim-links 'scripts/sim.sh --links --seeds SEED..SEED+199'
check chaos-ensemble 'env SYNOD_CORES=8 scripts/chaos.sh --minutes 60 --seed SEED'
check chaos-brokers 'env SYNOD_CORES=8 scripts/chaos.sh --minutes 60 --seed SEED --anomalies'
# fuzz.sh divides its time between two jobs, so one target gets ten minutes.
for target in tests/fuzz/corpus/*/; do check "fuzz-$(basename "$target")" "scripts/fuzz.sh 300 $(basename "$target")"; done
check mutants scripts/mutants.sh

for prefix in "$@"; do
  [[ " ${names[*]}" == *" $prefix"* ]] || { echo "qualify.sh: no check begins with $prefix; scripts/qualify.sh --status lists them" >&2; exit 2; }
done
chosen=()
for index in "${!names[@]}"; do
  for prefix in "${@:-}"; do
    if [[ ${names[index]} == "$prefix"* ]]; then chosen+=("$index"); break; fi
  done
done

# run_check RESULT_FILE FIRST_SEED COMMAND
# shellcheck disable=SC2317  # xargs calls it
run_check() {
  local result=$1 seed=$2 command=$3 outcome=passed note='' words
  trap 'exit 255' INT TERM  # an interrupted check has no result, and xargs starts no other
  # Otherwise a rare fault would pass on the second try.
  [[ ! -f $result.failed-seed ]] || seed=$(<"$result.failed-seed")
  [[ ! -f $result.failures ]] || note="  (see $result.failures)"
  if [[ $command =~ SEED\+([0-9]+) ]]; then command=${command/"${BASH_REMATCH[0]}"/$((seed + BASH_REMATCH[1]))}; fi
  read -ra words <<<"${command/SEED/$seed}"
  echo "qualify.sh: ${words[*]}" >&2
  "${words[@]}" >"$result.log" 2>&1 || outcome=FAILED
  if [[ $(tail -n 1 "$result.log") =~ [1-9][0-9]*\ skipped ]]; then outcome=FAILED; fi
  [[ $(product_commit) == "$commit" ]] || { echo "qualify.sh: the product is no longer that of $commit; start again" >&2; exit 255; }
  if [[ $outcome == FAILED ]]; then
    echo "$seed" >"$result.failed-seed"
    cat "$result.log" >>"$result.failures"
  elif [[ -f $result.failed-seed && $3 == *SEED* ]]; then
    rm "$result.failed-seed"
    run_check "$@"
    return
  fi
  printf '%-8s %7d  %s\n' "$outcome" $(((SECONDS + 59) / 60)) "${words[*]}$note" >"$result"
}
export -f run_check product_commit
export commit

# run_checks JOBS PATTERN: the chosen checks that match and have not passed.
run_checks() {
  local index
  for index in "${chosen[@]}"; do
    if [[ ! ${names[index]} =~ ^($2) ]] || grep -qs '^passed' "$results/${names[index]}"; then continue; fi
    printf '%s\0' "$results/${names[index]}" $(($(date +%s%2N) * 10000000 + index * 10000)) "${commands[index]}"
  done | xargs --null --no-run-if-empty --max-args 3 --max-procs "$1" bash -c 'run_check "$@"' bash
}

if $run; then
  # The searches come first, because a repair of the product discards all results. Each of them needs one core.
  run_checks "$(nproc)" sim-
  run_checks "$(nproc)" fuzz-
  run_checks 1 'tests|upgrade-|vm-|chaos-|mutants'
fi

code=0
printf 'Commit %s\n%-28s %-8s %7s  %s\n' "$commit" CHECK RESULT MINUTES COMMAND
for index in "${chosen[@]}"; do
  line=$(cat "$results/${names[index]}" 2>/dev/null || echo 'not run')
  [[ $line == passed* ]] || code=1
  printf '%-28s %s\n' "${names[index]}" "$line"
done
exit "$code"
