#!/usr/bin/env bash
# Installs Garage, the S3 server that the tests of backups need, as build/tools/garage/bin/garage. It returns quickly if it is there.
# It takes the pinned version from conda-forge through micromamba, or else links the garage on PATH.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
prefix=$root/build/tools/garage version=2.2.0

[[ ! -x $prefix/bin/garage || $("$prefix/bin/garage" --version) != *"$version"* ]] || exit 0
rm -rf "$prefix"
if command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "garage=$version" >&2
elif garage=$(command -v garage); then
  mkdir -p "$prefix/bin"
  ln -s "$garage" "$prefix/bin/garage"
else
  echo "garage.sh: the tests of backups need Garage. Put garage (2.0 or later) or micromamba on PATH, and run this again." >&2
  exit 1
fi
