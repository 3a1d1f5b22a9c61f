#!/usr/bin/env bash
# From a fresh checkout to a running cluster: installs what is missing, builds, starts three coordinators and three brokers on loopback,
# waits until they serve, sends a message through them, and says how to go on. Run again, it finds things as they are.
#   scripts/run.sh         start, or find it running
#   scripts/run.sh stop    end it; the data stays in run/default
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
data=$root/run/default

case "${1:-start}" in
  stop) exec scripts/cluster.sh down --data "$data" ;;
  start) ;;
  *) sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac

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
grep -qxF "$message" <<<"$received" || { echo "run.sh: the message did not come back; see $data/broker-1/log" >&2; exit 1; }

cat <<TEXT

Try next:
  export PATH=$root/build/release/bin:\$PATH SYNOD_SERVERS=$servers
  synod ensemble status              # who leads
  synod create /greeting hello       # a znode
  synod get /greeting
  synod                              # an interactive shell
  synod consume greetings            # every greeting, and those to come
  scripts/cluster.sh status          # who leads what
  scripts/cluster.sh kill 1          # kill -9 a coordinator; the others go on
  scripts/cluster.sh start 1
  scripts/cluster.sh kill broker-1   # kill -9 a broker; its partitions are led by others within a second
  scripts/cluster.sh start broker-1
  scripts/run.sh stop
ZooKeeper clients connect to $zookeeper, Kafka clients to $brokers.
docs/tutorial.md continues from here.
TEXT
