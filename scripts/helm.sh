#!/usr/bin/env bash
# Installs Helm, which the tests of the chart need, as build/tools/helm/bin/helm. It returns quickly if it is there.
# It takes the pinned version from conda-forge through micromamba, or else links the helm on PATH.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
prefix=$root/build/tools/helm version=4.2.0

[[ ! -x $prefix/bin/helm || $("$prefix/bin/helm" version --template '{{.Version}}') != "v$version" ]] || exit 0
rm -rf "$prefix"
if command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "kubernetes-helm=$version" >&2
elif helm=$(command -v helm); then
  mkdir -p "$prefix/bin"
  ln -s "$helm" "$prefix/bin/helm"
else
  echo "helm.sh: the tests of the chart need Helm. Put helm (3.14 or later) or micromamba on PATH, and run this again." >&2
  exit 1
fi
