#!/bin/sh
# Starts one of Synod's programs with the C library in ../lib, whatever the host's is. A program can name its dynamic loader only by an
# absolute path, so the loader is run instead. Each program has a copy of it, from which the process gets its name.
self=$(readlink -f -- "$0") || exit
exec "${self%/*/*}/libexec/loaders/${self##*/}" "${self%/*/*}/libexec/${self##*/}" "$@"
