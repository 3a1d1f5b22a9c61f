#!/usr/bin/env bash
# Runs every check that a change must pass. The static checks come first because they are quick; scripts/test.sh --ci includes them too.
#   scripts/check.sh [BASE]    BASE has no effect: scripts/lint/exempt.txt decides which files are linted
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
"$root/scripts/lint.sh"
exec "$root/scripts/test.sh" --ci
