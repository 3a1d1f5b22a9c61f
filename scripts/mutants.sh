#!/usr/bin/env bash
# Mutation test of the simulators. It builds each deliberate bug of tests/sim/mutants.txt into them and prints how many seeds it took to
# detect it. An undetected bug is a failure, unless the list explains why no seed can detect it; then a unit test must.
#   scripts/mutants.sh [--seeds N] [--first-seed N] [--sample N] [--since COMMIT] [WORD...]
#     --seeds N         at most N seeds per mutant (default 2000)
#     --first-seed N    the simulators' first seed, to continue a shorter search (default 1); the random ensembles always start at 1
#     --sample N        only N mutants, spread evenly over the list
#     --since COMMIT    only mutants that the list did not have at COMMIT
#     WORD              only mutants whose name contains a WORD
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
case "${1:-}" in -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
"$root/scripts/build.sh" release >&2
exec python3 "$root/tests/sim/mutants.py" "$root" "$@"
