#!/usr/bin/env bash
# Runs the long checks that a release needs, as root, and prints one table, with the commit of each result. Run it again after an
# interruption or a fix: a check that has passed is not repeated, and one that has failed is repeated with the same seeds, and then with
# new ones. A skip is a failure. It needs micromamba on PATH, the whole git history, and SYNOD_COMPOSE_FILES (see scripts/platforms.sh).
#   scripts/qualify.sh               every check in full; on two cores that takes most of a day
#   scripts/qualify.sh --minutes N   the simulators, chaos campaigns and fuzzers share N minutes, not counting builds. Besides them: the
#                                    upgrade from the last release, vm-services, 20 power cuts, the other platforms, the container, the
#                                    new mutants, and vm-kubernetes if the chart has changed
#   scripts/qualify.sh CHECK...      only the checks whose names begin with a CHECK; they are repeated if the product has changed
#   scripts/qualify.sh --status      only print the table
# The logs are in run/qualify. The exit code is 0 if all the chosen checks have passed.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

run=true minutes=
while [[ ${1:-} == -* ]]; do
  case "$1" in
    -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --status) run=false; shift ;;
    --minutes)
      [[ ${2:-} =~ ^[1-9][0-9]{0,5}$ ]] || { echo "qualify.sh: --minutes needs a whole number from 1, got \"${2:-}\"" >&2; exit 2; }
      minutes=$2; shift 2 ;;
    *) echo "qualify.sh: unknown option $1; see --help" >&2; exit 2 ;;
  esac
done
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
read -r last_number last_commit < <(for file in tests/compatibility/releases/*/number; do
  echo "$(<"$file") $(basename "$(dirname "$file")")"
done | sort -V | tail -n 1)
# A short search does not stand for a longer one.
results=run/qualify/after-$last_number${minutes:+-in-$minutes-minutes}
mkdir -p "$results"

names=() commands=()
# check NAME COMMAND; SEED in the command becomes a number that no earlier run has used.
check() { names+=("$1") commands+=("$2"); }
targets=(tests/fuzz/corpus/*/)
if [[ -z $minutes ]]; then
  check tests 'scripts/test.sh --long'
  for release in tests/compatibility/releases/*/number; do check "upgrade-$(<"$release")" "scripts/upgrade.sh --from $(<"$release")"; done
  for suite in services runbooks container kubernetes power-cuts; do check "vm-$suite" "scripts/vm.sh --seed SEED $suite"; done
  # In parts, so that an interruption costs little.
  for part in {1..4}; do
    check "sim-ensemble-$part" 'scripts/sim.sh --seeds SEED..SEED+2499'
    check "sim-brokers-$part" 'scripts/sim.sh --brokers --seeds SEED..SEED+999'
  done
  check sim-links 'scripts/sim.sh --links --seeds SEED..SEED+199'
  check mutants scripts/mutants.sh
  chaos_minutes=60 fuzz_seconds=300
else
  check "upgrade-$last_number" "scripts/upgrade.sh --from $last_number"
  check vm-services 'scripts/vm.sh --seed SEED services'
  check vm-power-cuts 'scripts/vm.sh --seed SEED --cuts 20 power-cuts'
  git diff --quiet "$last_commit" HEAD -- scripts/packaging/helm || check vm-kubernetes 'scripts/vm.sh --seed SEED kubernetes'
  check mutants "scripts/mutants.sh --since $last_commit"
  # share FRACTION [JOBS]: the minutes of each of JOBS checks, which need one core each.
  share() { awk -v minutes="$minutes" -v jobs="${2:-1}" -v cores="$(nproc)" "BEGIN { print minutes * $1 / int((jobs + cores - 1) / cores) }"; }
  # The brokers' simulator has found the most faults, so it gets half of the time.
  for search in 'brokers-1 0.5 --brokers' 'brokers-2 0.5 --brokers' 'ensemble-1 0.2' 'links 0.2 --links'; do
    read -r name fraction option <<<"$search"
    check "sim-$name" "scripts/sim.sh $option --minutes $(share "$fraction" 2) --seed SEED"
  done
  chaos_minutes=$(share 0.1) fuzz_seconds=$(share '0.1 * 60 / 2' ${#targets[@]})
fi
for platform in debian-12 debian-13 tarball rates arm64 container; do check "platform-$platform" "scripts/platforms.sh $platform"; done
check chaos-ensemble "env SYNOD_CORES=8 scripts/chaos.sh --minutes $chaos_minutes --seed SEED"
check chaos-brokers "env SYNOD_CORES=8 scripts/chaos.sh --minutes $chaos_minutes --seed SEED --anomalies"
# fuzz.sh divides its time between two jobs, so a single target gets twice the seconds.
for target in "${targets[@]}"; do check "fuzz-$(basename "$target")" "scripts/fuzz.sh ${fuzz_seconds%.*} $(basename "$target")"; done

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
  local result=$1 seed=$2 command=$3 outcome=passed note='' seeds='' words
  trap 'exit 255' INT TERM  # an interrupted check has no result, and xargs starts no other
  # Otherwise a rare fault would pass on the second try.
  [[ ! -f $result.failed-seed ]] || read -r seed seeds <"$result.failed-seed"
  # A search for some minutes may get less far this time.
  [[ -z $seeds ]] || command=${command/--minutes*/--seeds SEED..SEED+$((seeds - 1))}
  [[ ! -f $result.failures ]] || note="  (see $result.failures)"
  if [[ $command =~ SEED\+([0-9]+) ]]; then command=${command/"${BASH_REMATCH[0]}"/$((seed + BASH_REMATCH[1]))}; fi
  read -ra words <<<"${command/SEED/$seed}"
  echo "qualify.sh: ${words[*]}" >&2
  "${words[@]}" >"$result.log" 2>&1 || outcome=FAILED
  if [[ $(tail -n 1 "$result.log") =~ [1-9][0-9]*\ skipped ]]; then outcome=FAILED; fi
  [[ $(product_commit) == "$commit" ]] || { echo "qualify.sh: the product is no longer that of $commit; start again" >&2; exit 255; }
  if [[ $outcome == FAILED ]]; then
    echo "$seed $(sed -n 's/^\([0-9]*\) seeds, .*/\1/p' "$result.log")" >"$result.failed-seed"
    cat "$result.log" >>"$result.failures"
  elif [[ -f $result.failed-seed && $3 == *SEED* ]]; then
    rm "$result.failed-seed"
    run_check "$@"
    return
  fi
  printf '%-8s %-10s %7d  %s\n' "$outcome" "$commit" $(((SECONDS + 59) / 60)) "${words[*]}$note" >"$result"
}
export -f run_check product_commit
export commit

wanted='^passed '
(($# == 0)) || wanted="^passed *$commit "
has_passed() { grep -qs "$wanted" "$results/$1"; }

# run_checks JOBS PATTERN: the chosen checks that match and have not passed.
run_checks() {
  local index
  for index in "${chosen[@]}"; do
    if [[ ! ${names[index]} =~ ^($2) ]] || has_passed "${names[index]}"; then continue; fi
    printf '%s\0' "$results/${names[index]}" $(($(date +%s%2N) * 10000000 + index * 100000)) "${commands[index]}"
  done | xargs --null --no-run-if-empty --max-args 3 --max-procs "$1" bash -c 'run_check "$@"' bash
}

if $run; then
  # The searches come first, because they are the most likely to change the product. Each of them needs one core.
  run_checks "$(nproc)" sim-
  run_checks "$(nproc)" fuzz-
  run_checks 1 'tests|upgrade-|vm-|platform-|chaos-|mutants'
fi

code=0
printf 'The product last changed in %s\n%-28s %-8s %-10s %7s  %s\n' "$commit" CHECK RESULT COMMIT MINUTES COMMAND
for index in "${chosen[@]}"; do
  line=$(cat "$results/${names[index]}" 2>/dev/null || echo 'not run')
  has_passed "${names[index]}" || code=1
  printf '%-28s %s\n' "${names[index]}" "$line"
done
exit "$code"
