#!/usr/bin/env bash
# Can the simulators fail? Builds deliberate bugs (tests/sim/mutants.txt) into them, one on each core, and prints how many seeds it takes to
# find each. One that no seed finds is a failure, unless the list says why none can: then a test of its folder must find it.
#   scripts/mutants.sh [--seeds N] [WORD...]    N: how many seeds each gets (default 2000, as many as the long run has); only mutants whose name has one of the words
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
case "${1:-}" in -h | --help) sed -n '2,4s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
"$root/scripts/build.sh" release >/dev/null
exec python3 "$root/tests/sim/mutants.py" "$root" "$@"
