#!/usr/bin/env bash
# Builds every benchmark and runs it for a few seconds, to show that it still works; the results mean nothing. scripts/test.sh --long
# calls it, as root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

run() { echo "== $*"; "$@"; }

run scripts/build.sh lto failover_bench load_meter_bench
run build/lto/bin/load_meter_bench --benchmark_min_time=0.01
for benchmark in zookeeper kafka tls sizing disks; do
  run scripts/bench.sh "$benchmark" --quick
done
run scripts/bench.sh zones --runs 1 --seconds 1 --warm-up 1 --rows latency,follower-silent
run scripts/bench.sh threads --rounds 1 --seconds 1 --warm-up 1
run scripts/bench.sh etcd --rounds 1 --seconds 1 --keys 10000
run scripts/bench.sh backup --znodes 10000 --rounds 1 --seconds 1
run scripts/bench.sh import --znodes 10000 --rounds 1
run scripts/bench.sh accounting --rounds 1 --seconds 1
run scripts/bench.sh tenants --seconds 1
run scripts/bench.sh python --rounds 1 --seconds 1
run scripts/bench.sh links --megabytes 200 --rounds 1 --seconds 2 --partitions 10
run scripts/bench.sh topic_backup --megabytes 50 --rounds 1 --seconds 2 --every 1s
run scripts/bench.sh console --topics 10 --groups 10 --records 1000 --rounds 1
