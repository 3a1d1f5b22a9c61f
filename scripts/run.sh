#!/usr/bin/env bash
# Goes from a fresh checkout to a running cluster: installs missing packages, builds, starts three coordinators and three brokers on
# loopback, and produces and consumes a test record. It can be run again at any time.
#   scripts/run.sh         start the cluster, unless it is running
#   scripts/run.sh stop    stop it; the data stays in run/default
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
data=$root/run/default

case "${1:-start}" in
  stop) exec scripts/cluster.sh down --data "$data" ;;
  start) ;;
  *) sed -n '2,/^set -/s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac

command -v apt-get >/dev/null || exec scripts/packages.sh build  # it names the tarball and the container
scripts/requirements.sh build || echo "run.sh: continuing, but the build may fail." >&2
scripts/build.sh release synod-coordinator synod-broker synod
echo "run.sh: installed and built in $SECONDS s"
scripts/cluster.sh up --brokers 3 --data "$data"
servers=$(scripts/cluster.sh servers --data "$data")
zookeeper=$(scripts/cluster.sh zookeeper --data "$data")
brokers=$(scripts/cluster.sh bootstrap --data "$data")

# A message of its own each time, acknowledged by every replica in sync, and read back from where it was put.
echo
message="hello from $(date +%T)"
synod=(timeout 30 build/release/bin/synod --servers "$servers" --brokers "$brokers")
"${synod[@]}" topic list 2>/dev/null | grep -w greetings >/dev/null || "${synod[@]}" topic create greetings
echo "\$ synod produce greetings '$message'"
"${synod[@]}" produce greetings "$message"
echo "\$ synod consume greetings --from=-1 --until-end"
received=$("${synod[@]}" consume greetings --from=-1 --until-end)
echo "$received"
grep -qxF "$message" <<<"$received" || { echo "run.sh: the test record was produced but not consumed; see $data/broker-1/log" >&2; exit 1; }

cat <<TEXT

Try next:
  export PATH=$root/build/release/bin:\$PATH SYNOD_SERVERS=$servers
  synod ensemble status              # the coordinators and their roles
  synod create /greeting hello       # create a znode
  synod get /greeting
  synod                              # an interactive shell
  synod consume greetings            # print all records and wait for more
  scripts/cluster.sh status          # the leader, the controller and all addresses
  scripts/cluster.sh kill 1          # kill -9 a coordinator; the others keep serving
  scripts/cluster.sh start 1
  scripts/cluster.sh kill broker-1   # kill -9 a broker; other brokers take over its partitions within a second
  scripts/cluster.sh start broker-1
  scripts/run.sh stop
ZooKeeper clients connect to $zookeeper, Kafka clients to $brokers.
$(scripts/cluster.sh status --data "$data" | grep '^Web console: ')
docs/tutorial.md continues from here.
TEXT
