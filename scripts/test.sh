#!/usr/bin/env bash
# Installs what is missing, builds, and runs the static checks and every test. It prints the time of each phase. The last line is
# `N passed, N failed, N skipped`; any failure, any skip, or no test at all is a failure.
#   scripts/test.sh            what CI runs: every test, in release or under sanitizers or both; long searches run a seeded sample
#   scripts/test.sh --quick    release only, without the tests that have the label `full`
#   scripts/test.sh --long     every search in full, and every test in release too
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

arguments=(build/release:release build/asan:asan build/tsan:tsan)
case "${1:-}" in
  "") ;;
  --quick) arguments=(--skip-label full build/release) ;;
  --long) arguments=(--long build/release "${arguments[@]:1}") ;;
  *) sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac

if ((EUID != 0)) && [[ ${1:-} != --quick ]]; then
  echo "test.sh: the tests of the packages, the runbooks and the Helm chart need root. They will be skipped, which fails this run; use sudo, or --quick." >&2
fi

# phase NAME COMMAND...
phase() {
  local started=$SECONDS
  echo "== $1"
  "${@:2}" || { echo "test.sh: \`${*:2}\` failed"; echo "0 passed, 1 failed, 0 skipped"; exit 1; }
  echo "ok   $1 ($((SECONDS - started)) s)"
}

phase "Debian packages" scripts/packages.sh
phase "linters" scripts/lint.sh --install
[[ ${1:-} == --quick ]] || phase "Helm" scripts/helm.sh
[[ ${1:-} == --quick ]] || phase "clients from Maven and npm" /usr/bin/python3 -B tests/interop/fetch_clients.py build/release/tests/interop

export ASAN_OPTIONS=detect_stack_use_after_return=1:strict_string_checks=1 UBSAN_OPTIONS=print_stacktrace=1
export TSAN_OPTIONS="suppressions=$root/tests/support/tsan.supp:second_deadlock_stack=1"
exec /usr/bin/python3 -B scripts/run_tests.py --build "${arguments[@]}"
