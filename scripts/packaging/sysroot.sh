#!/usr/bin/env bash
# Unpacks the build's libraries for another architecture into a directory, from this machine's package sources. It needs no root, runs none of
# the packages' scripts, and does nothing if the directory already has these packages.
#   scripts/packaging/sysroot.sh ARCHITECTURE DIRECTORY
set -euo pipefail
(($# == 2)) || { sed -n '2,/^set -/s/^# \{0,1\}//p' "$0" >&2; exit 2; }
architecture=$1 sysroot=$(realpath -m "$2")
wanted=$("$(dirname "${BASH_SOURCE[0]}")/../packages.sh" --list libraries)
[[ $(cat "$sysroot/packages" 2>/dev/null) != "$wanted" ]] || exit 0

echo "sysroot.sh: unpacking the libraries for $architecture into $sysroot" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"  # apt downloads as another user if it is started by root
mkdir -p "$work"/{lists,archives}/partial
touch "$work/status"
apt=(apt-get -qq -o APT::Architecture="$architecture" -o APT::Architectures="$architecture" -o Debug::NoLocking=1
  -o Dir::State="$work" -o Dir::State::status="$work/status" -o Dir::Cache="$work")
mapfile -t packages <<<"$wanted"
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends libc6-dev "${packages[@]}"

database=$sysroot/var/lib/dpkg
rm -rf "$sysroot"
mkdir -p "$sysroot/usr/lib" "$database/info"
ln -s usr/lib "$sysroot/lib"
for package in "$work"/archives/*.deb; do
  # As much of dpkg's database as says which package a file belongs to. The tarball finds the licences with it.
  name=$(dpkg-deb --field "$package" Package)
  dpkg-deb --fsys-tarfile "$package" | tar -xv --keep-directory-symlink --no-same-owner -C "$sysroot" | sed -n 's|^\.\(/.*[^/]\)/\?$|\1|p' >"$database/info/$name.list"
  { dpkg-deb --field "$package" Package Source Version Architecture Maintainer Description; printf 'Status: install ok installed\n\n'; } >>"$database/status"
done
# An absolute link would lead to the host's files.
find "$sysroot" -type l -lname '/*' -print0 | while IFS= read -rd '' link; do
  ln -sfnr "$sysroot$(readlink "$link")" "$link"
done
# So would the absolute paths in some CMake packages.
# shellcheck disable=SC2016  # the variable is CMake's
find "$sysroot"/usr/lib/*/cmake -name '*.cmake' -exec sed -i 's|\([";]\)/usr\([/"]\)|\1${CMAKE_SYSROOT}/usr\2|g' {} +
echo "$wanted" >"$sysroot/packages"
