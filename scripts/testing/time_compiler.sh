#!/usr/bin/env bash
# time_compiler.sh COMPILER ARGUMENT...: runs it, and writes its user and system seconds to a file below $SYNOD_COMPILE_TIMES that is named
# like its output. ccache calls this only when it really compiles, so the files say what a build without the cache costs.
set -euo pipefail
output='' previous=''
for argument in "$@"; do
  [[ $previous != -o ]] || output=$argument
  previous=$argument
done
record=$SYNOD_COMPILE_TIMES/$output
mkdir -p "${record%/*}" 2>/dev/null || exec "$@"
LC_NUMERIC=C TIMEFORMAT='%U %S'
{ time "$@" 2>&3; } 3>&2 2>"$record.$$" || { status=$?; rm -f "$record.$$"; exit "$status"; }
mv "$record.$$" "$record"
