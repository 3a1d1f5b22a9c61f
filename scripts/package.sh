#!/usr/bin/env bash
# Builds the Debian packages synod and libsynod-dev from the objects of build/lto.
#   scripts/package.sh [--built DIR] [--output DIR]
#     --built DIR    package this CMake build tree as it is, and install and compile nothing; its target `installable` must be built
#     --output DIR   where the packages go, replacing earlier ones (default: build/packages)
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

fail() { echo "package.sh: $*" >&2; exit 1; }

build='' output=$root/build/packages
while (($# > 0)); do
  case "$1" in
    --built | --output)
      [[ -n ${2:-} ]] || fail "$1 needs a directory"
      if [[ $1 == --built ]]; then build=$(realpath -m "$2"); else output=$(realpath -m "$2"); fi
      shift 2 ;;
    -h | --help) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) fail "unknown argument $1; see scripts/package.sh --help" ;;
  esac
done

if [[ -z $build ]]; then
  "$root/scripts/packages.sh" build packaging
  "$root/scripts/build.sh" lto installable
  build=$root/build/lto
fi
[[ -x $build/bin/synod && -f $build/packaging/man/synod.1 ]] ||
  fail "$build is not a finished build tree; build it: cmake --build $build --target installable"

# The version is that of the programs. The time of their commit is added, so that a later commit is an upgrade.
said=$("$build/bin/synod" --version)
[[ $said =~ ^synod\ ([0-9.]+)\ \(commit\ ([0-9a-z]+)(-dirty)?\)$ ]] || fail "cannot read the version in \"$said\"; rebuild $build"
version=${BASH_REMATCH[1]} commit=${BASH_REMATCH[2]} dirty=${BASH_REMATCH[3]}
# A source archive has no history, but its files carry the time of its commit.
time=$(git -C "$root" show --no-patch --format=%ct "$commit" -- 2>/dev/null || stat -c %Y "$root/CMakeLists.txt")
[[ $commit == unknown ]] || version+=+git$(date -u -d "@$time" +%Y%m%d%H%M%S).$commit${dirty:+.dirty}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
mkdir "$work/synod"
cp -r "$root/scripts/packaging/debian" "$work/synod/"
cd "$work/synod"
cat >debian/changelog <<CHANGELOG
synod ($version) unstable; urgency=medium

  * Build of commit $commit$dirty.

 -- $(sed -n 's/^Maintainer: //p' debian/control)  $(date -u -R -d "@$time")
CHANGELOG

if ! SYNOD_BUILD_DIR=$build DEB_RULES_REQUIRES_ROOT=no debian/rules binary >"$work/log" 2>&1; then
  cat "$work/log" >&2
  fail "debian/rules failed; its output is above"
fi
mkdir -p "$output"
rm -f "$output"/synod_*.deb "$output"/libsynod-dev_*.deb
for package in "$work"/*.deb; do
  mv "$package" "$output/"
  echo "$output/${package##*/}"
done
