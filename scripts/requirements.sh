#!/usr/bin/env bash
# Names what this machine lacks, before anything is installed or built. The exit code is 1 if it lacks something.
#   scripts/requirements.sh build    for the three programs
#   scripts/requirements.sh core     also for scripts/test.sh
#   scripts/requirements.sh tests    also for scripts/test.sh --full
#   scripts/requirements.sh ci       also for .ci/run
#   scripts/requirements.sh jobs     only print how many compilers fit into the processors and the memory
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
export PATH=$PATH:/usr/sbin:/sbin

memory=$(awk '$1 == "MemTotal:" { print int($2 / 1024) }' /proc/meminfo)
limit=$(cat /sys/fs/cgroup/memory.max 2>/dev/null || true)  # of a container
if [[ $limit =~ ^[0-9]+$ ]] && ((limit >> 20 < memory)); then memory=$((limit >> 20)); fi
compiler_megabytes=1800

level=${1:-}
case "$level" in
  jobs)
    jobs=$(nproc) fit=$((memory < compiler_megabytes ? 1 : memory / compiler_megabytes))
    if ((fit < jobs)); then
      echo "requirements.sh: $memory MB of memory allow compiling on only $fit of the $jobs processors" >&2
      jobs=$fit
    fi
    echo "$jobs"
    exit 0 ;;
  build) gigabytes=2 ;;
  core) gigabytes=4 ;;
  tests) gigabytes=10 ;;
  ci) gigabytes=15 ;;
  *) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac
code=0
lacks() { echo "requirements.sh: $*" >&2; code=1; }

((memory >= compiler_megabytes)) || lacks "this machine has $memory MB of memory, and the compiler needs $compiler_megabytes; use a larger one"
# What an earlier run has built need not fit again.
free=$(($(df -Pk "$root" | awk 'NR == 2 { print $4 }') + $({ du -sk "$root/build" 2>/dev/null || true; } | awk '{ n = $1 } END { print n + 0 }')))
((free >> 20 >= gigabytes)) || lacks "the disk of $root has room for $((free >> 20)) GB, and $gigabytes are needed; free some space"
[[ $level != build && $level != core ]] || exit "$code"

files=$(ulimit -Hn)
[[ $files == unlimited ]] || ((files >= 20000)) ||
  lacks "the hard limit on open files is $files, and the overload tests need 20000; raise nofile in /etc/security/limits.conf and log in again"
unshare --map-root-user --mount true 2>/dev/null ||
  lacks "user and mount namespaces are forbidden, and the full-disk tests need them; set kernel.unprivileged_userns_clone=1, or let the container create them"
grep -q ' lo$' /proc/net/if_inet6 2>/dev/null ||
  lacks "loopback has no IPv6 address, and the listeners' tests need ::1; set net.ipv6.conf.lo.disable_ipv6=0"
[[ -e $root/.git ]] || lacks "$root is not a git checkout, and the tests of --version need one; use git clone"
[[ $level != tests ]] || exit "$code"

((EUID == 0)) || lacks "the suites for runbooks, packages and disk faults need root; use sudo"
[[ -e /dev/loop-control ]] || lacks "/dev/loop-control is missing, and the tests of disk faults need loop devices; run modprobe loop"
[[ -x $root/build/tools/helm/bin/helm ]] || command -v helm >/dev/null || command -v micromamba >/dev/null ||
  lacks "the tests of the chart need Helm; put helm (3.14 or later) or micromamba on PATH"
[[ -x $root/build/tools/garage/bin/garage ]] || command -v garage >/dev/null || command -v micromamba >/dev/null ||
  lacks "the tests of backups need Garage; put garage (2.0 or later) or micromamba on PATH"
exit "$code"
