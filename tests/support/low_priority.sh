#!/usr/bin/env bash
# low_priority.sh COMMAND...: runs it with a tenth of the processor share that others get. For use under supervise.py, in whose
# session nothing else runs: with autogroups, Linux applies `nice` only within a session, so the session's own value is set too.
set -euo pipefail
if [[ -w /proc/self/autogroup ]]; then
  # The kernel limits how often a user may do this. A refusal costs only priority.
  echo 10 2>/dev/null >/proc/self/autogroup || true
fi
exec nice -n 10 "$@"
