#!/usr/bin/env bash
# Installs what is missing and builds.
#   scripts/build.sh [release|lto|asan|tsan] [TARGET...]    -> build/KIND/bin
# lto adds link-time optimization, for packages and benchmarks. asan enables the address and undefined-behaviour sanitizers, tsan the
# thread sanitizer. Without targets everything is built. The tests are configured, and their packages installed, only once a target needs them.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

kind=release
case "${1:-}" in
  release | lto | asan | tsan) kind=$1; shift ;;
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
sanitizer='' lto=OFF
case "$kind" in
  lto) lto=ON ;;
  asan) sanitizer=address ;;
  tsan) sanitizer=thread ;;
esac
build=build/$kind

# Its argument is ON or OFF: with the tests or without. Later changes of CMake files are Ninja's to notice.
configure() {
  mkdir -p "$build"
  cmake -S . -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Release -DSYNOD_SANITIZER="$sanitizer" -DSYNOD_LTO="$lto" \
    -DSYNOD_BUILD_TESTS="$1" >"$build/configure.log" 2>&1 || {
    cat "$build/configure.log" >&2
    exit 1
  }
}
has_tests() { grep -qx 'SYNOD_BUILD_TESTS:BOOL=ON' "$build/CMakeCache.txt"; }

scripts/packages.sh build
[[ -f $build/build.ninja ]] || configure OFF
if has_tests; then
  scripts/packages.sh core
elif (($# == 0)) || ! ninja -C "$build" -t query "$@" >/dev/null 2>&1; then
  echo "build.sh: configuring $build with the tests, because \"${*:-all}\" includes test targets" >&2
  scripts/packages.sh core
  configure ON
fi
# For the test runner's estimate of a cold run. It is found on PATH, because ccache would split the checkout's path at spaces.
export PATH=$PATH:$root/scripts/testing CCACHE_PREFIX=time_compiler.sh SYNOD_COMPILE_TIMES=${XDG_CACHE_HOME:-$HOME/.cache}/synod/compile-times/$kind
jobs=$(scripts/requirements.sh jobs)
NINJA_STATUS=${NINJA_STATUS:-'[%f/%t, %e s] '} exec ninja -C "$build" -j "$jobs" "$@"
