#!/usr/bin/env bash
# Formats every hand-written C++ file in place; --check only lists the unformatted files, and fails if there are any.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
command -v clang-format-14 >/dev/null || scripts/packages.sh checks
mapfile -t files < <(git ls-files --cached --others --exclude-standard -- '*.cc' '*.h')
((${#files[@]} > 0)) || exit 0
case "${1:-}" in
  "") clang-format-14 -i "${files[@]}" ;;
  --check) clang-format-14 --dry-run -Werror --ferror-limit=1 "${files[@]}" ;;
  *) echo "usage: scripts/format.sh [--check]" >&2; exit 2 ;;
esac
