#!/usr/bin/env bash
# Builds a release and the working tree, then upgrades a loaded cluster of three coordinators and three brokers from one to the other, one
# process at a time, and checks that nothing acknowledged is lost or duplicated. The last line is `N passed, N failed`.
#   scripts/upgrade.sh [--from RELEASE] [--old-bin DIR] [--new-bin DIR] [--base-port P]
# --from: the number or the commit of a release in tests/compatibility/releases (default 0.1). It is built in build/upgrade/COMMIT.
# --old-bin, --new-bin: use the programs in DIR instead of building them.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
programs=(synod synod-coordinator synod-broker)

fail() { echo "upgrade.sh: $*" >&2; exit 2; }

from=0.1 old='' new='' options=()
while (($# > 0)); do
  case "$1" in
    --from) from=${2:?--from needs a release number or a commit}; shift 2 ;;
    --old-bin) old=${2:?--old-bin needs a directory}; shift 2 ;;
    --new-bin) new=${2:?--new-bin needs a directory}; shift 2 ;;
    --base-port) options+=(--base-port "${2:?--base-port needs a number}"); shift 2 ;;
    -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) fail "unknown argument $1; see scripts/upgrade.sh --help" ;;
  esac
done
release='' recorded=''
for directory in "$root"/tests/compatibility/releases/*; do
  commit=${directory##*/} number=$(<"$directory/number")
  recorded+="${recorded:+, }$number ($commit)"
  if [[ $from == "$number" || $from == "$commit" ]]; then release=$commit; fi
done
[[ -n $release ]] || fail "--from $from is not a recorded release; name one of $recorded"

"$root/scripts/packages.sh" build tests
if [[ -z $old ]]; then
  checkout=$root/build/upgrade/$release
  if [[ ! -d $checkout ]]; then
    git -C "$root" cat-file -e "$release^{commit}" || fail "commit $release is not in this clone; run git fetch --unshallow, or use --old-bin"
    # Renamed when complete, so that an interrupted run leaves no partial checkout.
    rm -rf "$checkout.partial"
    mkdir -p "$checkout.partial"
    git -C "$root" archive "$release" | tar -x -C "$checkout.partial"
    mv "$checkout.partial" "$checkout"
  fi
  # Releases before 0.6 need Debian's own compiler. Later ones find theirs with toolchain.sh.
  old_path=$PATH
  [[ -f $checkout/scripts/toolchain.sh ]] || old_path=/usr/bin:$PATH
  PATH=$old_path "$checkout/scripts/build.sh" release "${programs[@]}"
  old=$checkout/build/release/bin
fi
if [[ -z $new ]]; then
  "$root/scripts/build.sh" release "${programs[@]}"
  new=$root/build/release/bin
fi
PYTHONPATH=$root exec "$root/scripts/python.sh" -m tests.compatibility.rolling_upgrade --release "$release" --old "$old" --new "$new" "${options[@]}"
