#!/usr/bin/env bash
# Runs a Synod cluster on this machine's loopback interface. A cluster is an ensemble of synod-coordinator servers, and optionally
# brokers. All its files are in one directory, so several clusters can run side by side.
#   scripts/cluster.sh up [--servers 3|5] [--brokers N] [--secure] [--data DIR] [--base-port P] [--set KEY=VALUE]... [--broker-set KEY=VALUE]...
#                                                     start the processes that are not running and wait until they are ready; --set
#                                                     adds a line to the zoo.cfg of a new cluster, --broker-set to the
#                                                     server.properties of new brokers, with {id} for the broker's number;
#                                                     a higher --brokers adds brokers to a cluster;
#                                                     --secure gives a new cluster certificates, TLS on every port, ACLs and audit logs
#   scripts/cluster.sh status          [--data DIR]   print each process's role and addresses
#   scripts/cluster.sh kill ID [SIGNAL] [--data DIR]  send a signal (default KILL); STOP pauses, CONT resumes, TERM shuts down gracefully
#   scripts/cluster.sh start ID        [--data DIR]   start a server or broker that is down
#   scripts/cluster.sh servers         [--data DIR]   print the --servers value for synod
#   scripts/cluster.sh zookeeper       [--data DIR]   print the connect string for ZooKeeper clients
#   scripts/cluster.sh bootstrap       [--data DIR]   print the bootstrap servers for Kafka clients
#   scripts/cluster.sh down            [--data DIR]   stop all processes and keep the data
# ID is a server's number, or broker-N. DIR defaults to run/default.
# The IDs leader and follower mean the first running server that has this role now.
# Server N listens on ports P+N (ZooKeeper clients), P+100+N (gRPC), P+200+N (quorum) and P+5900+N (admin HTTP). P+300+N is reserved as the
# election port in zoo.cfg. Broker N listens on P+6911+N (Kafka clients; 9092 for broker 1 by default) and P+5920+N (admin HTTP).
# A secure cluster's brokers also accept SCRAM users on P+6921+N.
# P defaults to the first of 2180, 3180, ... whose ports are free.
# SYNOD_BIN_DIR is the directory of the programs to run.
set -euo pipefail
# This file is also installed, as synod-cluster, beside the programs.
script=$(realpath "${BASH_SOURCE[0]}")
if [[ $script == */cluster.sh ]]; then
  root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
  self=scripts/cluster.sh bin=${SYNOD_BIN_DIR:-$root/build/release/bin}
  data=$root/run/default default_data_text=run/default
  help_hint="see $self --help" missing_hint="build it: scripts/build.sh"
else
  self=${0##*/} bin=${SYNOD_BIN_DIR:-${script%/*}}
  data=${XDG_STATE_HOME:-${HOME:+$HOME/.local/state}}
  data=${data:+$data/synod/cluster} default_data_text="\$XDG_STATE_HOME/synod/cluster, or ~/.local/state/synod/cluster"
  help_hint="see $self --help" missing_hint="install Synod again, or set SYNOD_BIN_DIR to the directory of the programs"
fi
wait_seconds=60

fail() { echo "${self##*/}: $*" >&2; exit 1; }

# The comment at the head of this file, with the command's name and its descriptions still in one column.
print_help() {
  local line written=scripts/cluster.sh
  while IFS= read -r line; do
    line=${line/#"$(printf '%*s' $((${#written} + 2)) '')"/"$(printf '%*s' $((${#self} + 2)) '')"}
    line=${line/"$written"/"$self"}
    echo "${line/run\/default/"$default_data_text"}"
  done < <(sed -n '2,/^set -/s/^# \{0,1\}//p' "$script")
}

command=${1:-}
[[ -n $command ]] && shift
servers= brokers= base= secure=false words=() settings=() broker_settings=()
while (($# > 0)); do
  case "$1" in
    --servers) servers=${2:?--servers needs 3 or 5}; shift 2 ;;
    --brokers) brokers=${2:?--brokers needs a number}; shift 2 ;;
    --secure) secure=true; shift ;;
    --data) data=${2:?--data needs a directory}; shift 2 ;;
    --base-port) base=${2:?--base-port needs a number}; shift 2 ;;
    --set) [[ ${2:-} == ?*=* ]] || fail "--set needs KEY=VALUE"; settings+=("$2"); shift 2 ;;
    --broker-set) [[ ${2:-} == ?*=* ]] || fail "--broker-set needs KEY=VALUE"; broker_settings+=("$2"); shift 2 ;;
    -*) fail "unknown option $1 ($help_hint)" ;;
    *) words+=("$1"); shift ;;
  esac
done
if [[ -n $data ]]; then
  data=$(realpath -m "$data")
elif [[ $command != -h && $command != --help && $command != --version ]]; then
  fail "HOME is not set, so there is no default directory; name one with --data DIR"
fi

# ---- where things are ----
# Functions take a member: server-N or broker-N, which is also the name of its directory; those of ports take N.
client_port() { echo $((base + $1)); }
grpc_port() { echo $((base + 100 + $1)); }
peer_port() { echo $((base + 200 + $1)); }
election_port() { echo $((base + 300 + $1)); }
admin_port() { echo $((base + 5900 + $1)); }
broker_port() { echo $((base + 6911 + $1)); }
broker_scram_port() { echo $((base + 6921 + $1)); }
broker_admin_port() { echo $((base + 5920 + $1)); }
dir_of() { echo "$data/$1"; }
config_of() { if [[ $1 == broker-* ]]; then echo "$data/$1/server.properties"; else echo "$data/$1/zoo.cfg"; fi; }
program_of() { if [[ $1 == broker-* ]]; then echo synod-broker; else echo synod-coordinator; fi; }
ready_url() {
  local host=http://127.0.0.1
  ! $secure || host=https://127.0.0.1
  if [[ $1 == broker-* ]]; then echo "$host:$(broker_admin_port "${1#broker-}")"; else echo "$host:$(admin_port "${1#server-}")"; fi
}
# As people call it: "server 1", "broker 1".
name_of() { echo "${1/-/ }"; }

all_servers() { local id; for ((id = 1; id <= servers; id++)); do echo "server-$id"; done; }
all_brokers() { local id; for ((id = 1; id <= brokers; id++)); do echo "broker-$id"; done; }

# Reads what `up` wrote: servers, base, and brokers if there are any.
load() {
  [[ -f $data/cluster ]] || fail "no cluster in $data; start one: $self up --data $data"
  read -r servers base brokers <"$data/cluster"
  brokers=${brokers:-0}
  if [[ -f $data/secure ]]; then secure=true; else secure=false; fi
}

# The member that the word ID means.
member() {
  local id=${1:-}
  if [[ $id =~ ^broker-([0-9]+)$ ]]; then
    ((BASH_REMATCH[1] >= 1 && BASH_REMATCH[1] <= brokers)) || fail "there is no $id: the cluster has $brokers brokers"
    echo "$id"
  elif [[ $id == leader || $id == follower ]]; then
    local server
    for server in $(all_servers); do
      if running_pid "$server" >/dev/null && [[ $(describe "$server" role) == "$id" ]]; then echo "$server"; return; fi
    done
    fail "no running server is a $id now; see $self status --data $data"
  else
    [[ $id =~ ^[0-9]+$ ]] && ((id >= 1 && id <= servers)) || fail "server ID must be 1..$servers, leader, follower or broker-N"
    echo "server-$id"
  fi
}

# Addresses parted by commas; the arguments are how many, and the function that names the port.
addresses() {
  local id list=
  for ((id = 1; id <= $1; id++)); do list+=${list:+,}127.0.0.1:$("$2" "$id"); done
  echo "$list"
}

# ---- processes ----
# A process is ours if its pid and start time are those written when it was started, and it serves our configuration: a recycled pid
# never is. Not the name of its program: when that is built anew, the linker may have renamed the file that a server runs from.
# The wait loops call these, so they start no program.
start_time() {
  local stat fields
  read -r stat 2>/dev/null <"/proc/$1/stat" || return 1
  read -ra fields <<<"${stat##*) }"
  echo "${fields[19]}"
}
running_pid() {
  local pid started words word config
  config=$(config_of "$1")
  read -r pid started _ 2>/dev/null <"${config%/*}/pid" || return 1
  [[ $(start_time "$pid") == "$started" ]] || return 1
  # A zombie, which has ended although its parent has not looked yet, has no command line.
  mapfile -d '' words 2>/dev/null <"/proc/$pid/cmdline" || return 1
  for word in "${words[@]}"; do
    [[ $word != "$config" ]] || { echo "$pid"; return 0; }
  done
  return 1
}

start_member() {
  local member=$1 dir program pid started
  dir=$(dir_of "$member") program=$(program_of "$member")
  running_pid "$member" >/dev/null && return 0
  [[ -x $bin/$program ]] || fail "$bin/$program is missing; $missing_hint"
  setsid "$bin/$program" "$(config_of "$member")" >>"$dir/log" 2>&1 </dev/null &
  pid=$!
  # Until setsid has become the server, /proc/PID/exe names the shell or setsid.
  for _ in {1..100}; do
    [[ $(readlink "/proc/$pid/exe" 2>/dev/null) == */$program ]] && break
    sleep 0.01
  done
  started=$(start_time "$pid") || true
  [[ -n $started ]] || fail "$(name_of "$member") exited right after it started; the last lines of $dir/log: $(tail -n 3 "$dir/log")"
  echo "$pid $started $(realpath "$bin/$program")" >"$dir/pid"
}

# False: it still runs after 10 s.
wait_until_ended() {
  for _ in {1..200}; do running_pid "$1" >/dev/null || return 0; sleep 0.05; done
  ! running_pid "$1" >/dev/null
}

# signal_member MEMBER SIGNAL. It is no error if the process has ended, which it may do at any moment.
signal_member() {
  local pid error
  pid=$(running_pid "$1") || return 0
  error=$(kill -s "$2" "$pid" 2>&1) || ! running_pid "$1" >/dev/null || fail "cannot send SIG$2 to $(name_of "$1"): $error"
}

# Asks all of them to leave, and ends those that do not.
end_members() {
  local member
  for member in "$@"; do
    # A paused process does not hear TERM.
    signal_member "$member" CONT
    signal_member "$member" TERM
  done
  for member in "$@"; do
    if ! wait_until_ended "$member"; then
      echo "${self##*/}: $(name_of "$member") did not shut down within 10 s; killing it" >&2
      signal_member "$member" KILL
    fi
    rm -f "$(dir_of "$member")/pid"
  done
}

# ---- security ----
# All processes are on one host, so they share its certificate. The brokers are the user `broker` to the ensemble.
create_certificates() {
  [[ -x $bin/synod ]] || fail "$bin/synod is missing; $missing_hint"
  command -v curl >/dev/null || fail "--secure needs curl to see when the servers are ready; install it"
  "$bin/synod" certs "$data/tls" --host localhost,127.0.0.1 --user admin --user broker >/dev/null
}

# The two lines that name a key store and a trust store; the arguments are their keys and the certificate's directory.
stores() { printf '%s.location=%s\n' "$1" "$data/tls/$3/keystore.pem" "$2" "$data/tls/ca.pem"; }

secure_server_settings() {
  echo "secureClientPort=$(client_port "$1")"
  echo "secureClientPortAddress=127.0.0.1"
  stores ssl.keyStore ssl.trustStore hosts/localhost
  stores ssl.quorum.keyStore ssl.quorum.trustStore hosts/localhost
  printf '%s\n' sslQuorum=true admin.forceHttps=true enforce.auth.enabled=true enforce.auth.schemes=x509 adminUsers=x509:CN=admin \
    X509AuthenticationProvider.superUser=CN=admin audit.enable=true
}

# The console reads from the brokers as the administrator. A server that is running does so after its next start.
write_console_client() {
  local member file=$data/console-kafka.properties
  install -m 600 "$data/tls/users/admin/kafka-client.properties" "$file"
  echo "bootstrap.servers=$(addresses "$brokers" broker_port)" >>"$file"
  for member in $(all_servers); do
    grep -q '^admin\.console\.kafkaConfig' "$(config_of "$member")" || echo "admin.console.kafkaConfig=$file" >>"$(config_of "$member")"
  done
}

secure_broker_settings() {
  echo "listeners=SSL://127.0.0.1:$(broker_port "$1"),SASL_SSL://127.0.0.1:$(broker_scram_port "$1")"
  stores ssl.keystore ssl.truststore hosts/localhost
  stores zookeeper.ssl.keystore zookeeper.ssl.truststore users/broker
  printf '%s\n' inter.broker.listener.name=SSL ssl.client.auth=required sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512 \
    authorizer.class.name=kafka.security.authorizer.AclAuthorizer 'super.users=User:CN=admin;User:CN=localhost' \
    zookeeper.ssl.client.enable=true zookeeper.set.acl=true synod.admin.ssl.enable=true synod.admin.users=CN=admin synod.audit.enable=true
}

# The brokers have no chroot, so whoever may write / could replace /controller. Done once: the administrator may change it later.
restrict_root() {
  [[ ! -f $data/root-restricted ]] || return 0
  env -u SYNOD_PROFILE -u SYNOD_CACERT -u SYNOD_CERT -u SYNOD_KEY -u SYNOD_AUTH -u SYNOD_AUTH_FILE \
    "$bin/synod" --servers "$(addresses "$servers" client_port)" \
    --client-config "$data/tls/users/admin/zookeeper-client.properties" --timeout 60s \
    acl set / x509:CN=admin:cdrwa,x509:CN=broker:cdrwa,world:anyone:r >/dev/null || fail "cannot set the ACL of /"
  touch "$data/root-restricted"
}

print_client_settings() {
  local user=$data/tls/users/admin
  printf '\nTo connect as the administrator:\n'
  printf '  export SYNOD_SERVERS=%s\n' "$(addresses "$servers" client_port)"
  printf '  export SYNOD_CLIENT_CONFIG=%q\n' "$user/zookeeper-client.properties"
  ((brokers == 0)) || printf '  export SYNOD_COMMAND_CONFIG=%q\n' "$user/kafka-client.properties"
  printf '  synod ls /\n'
  printf '  zkCli.sh -server %s -client-configuration %q ls /\n' "$(addresses "$servers" client_port)" "$user/zookeeper-client.properties"
  ((brokers == 0)) || printf '  kcat -b %s -F %q -L\n' "$(addresses "$brokers" broker_port)" "$user/kcat.conf"
  printf '  curl --cacert %q %s/status\n' "$data/tls/ca.pem" "$(ready_url server-1)"
  printf 'Another user: synod certs %q --user NAME\n' "$data/tls"
  ((brokers == 0)) || printf 'A SCRAM user, for SASL_SSL on %s: synod user add NAME\n' "$(addresses "$brokers" broker_scram_port)"
}

# ---- configuration files ----
write_config() {
  local id=$1 dir other
  dir=$(dir_of "server-$id")
  mkdir -p "$dir/data"
  ! $secure || chmod 700 "$dir"
  echo "$id" >"$dir/data/myid"
  {
    echo "# Written by $self."
    echo "tickTime=2000"
    echo "dataDir=$dir/data"
    if $secure; then
      secure_server_settings "$id"
    else
      echo "clientPort=$(client_port "$id")"
      echo "clientPortAddress=127.0.0.1"
    fi
    echo "grpcPort=$(grpc_port "$id")"
    echo "admin.serverPort=$(admin_port "$id")"
    echo "admin.console.access=write"
    echo "admin.console.kafkaChanges=true"
    for ((other = 1; other <= servers; other++)); do
      echo "server.$other=127.0.0.1:$(peer_port "$other"):$(election_port "$other")"
    done
    ((${#settings[@]} == 0)) || printf '%s\n' "${settings[@]}"
  } >"$(config_of "server-$id")"
}

write_broker_config() {
  local id=$1 dir
  dir=$(dir_of "broker-$id")
  mkdir -p "$dir/data"
  ! $secure || chmod 700 "$dir"
  {
    echo "# Written by $self."
    echo "broker.id=$id"
    echo "zookeeper.connect=$(addresses "$servers" client_port)"
    if $secure; then secure_broker_settings "$id"; else echo "listeners=PLAINTEXT://127.0.0.1:$(broker_port "$id")"; fi
    echo "log.dirs=$dir/data"
    echo "default.replication.factor=$((brokers < 3 ? brokers : 3))"
    echo "synod.admin.port=$(broker_admin_port "$id")"
    ((${#broker_settings[@]} == 0)) || printf '%s\n' "${broker_settings[@]//"{id}"/$id}"
  } >"$(config_of "broker-$id")"
}

port_is_free() { ! (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
block_is_free() {
  local id port
  for ((id = 1; id <= servers; id++)); do
    for port in "$(client_port "$id")" "$(grpc_port "$id")" "$(peer_port "$id")" "$(admin_port "$id")"; do
      port_is_free "$port" || return 1
    done
  done
  broker_ports_are_free 1
}
# Those of the brokers from the given one on.
broker_ports_are_free() {
  local id
  for ((id = $1; id <= brokers; id++)); do
    port_is_free "$(broker_port "$id")" && port_is_free "$(broker_admin_port "$id")" || return 1
    ! $secure || port_is_free "$(broker_scram_port "$id")" || return 1
  done
}
choose_base() {
  for base in 2180 3180 4180 5180 6180 7180 8180 9180; do
    block_is_free && return 0
  done
  fail "no free range of ports was found; choose one with --base-port"
}

# ---- what servers say ----
# Only a secure cluster needs curl, because the tarball must start on a system that has little more than bash.
admin_page() {
  local url response
  url=$(ready_url "$1")
  if $secure; then
    curl --noproxy '*' --cacert "$data/tls/ca.pem" -fsS -m 2 "$url$2" 2>/dev/null
    return
  fi
  response=$(
    exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/${url##*:}" &&
      printf 'GET %s HTTP/1.0\r\nHost: %s\r\n\r\n' "$2" "${url#*//}" >&3 &&
      timeout 2 cat <&3
  ) && [[ $response == "HTTP/1.1 200 "* ]] && echo "${response#*$'\r\n\r\n'}"
}
is_ready() { admin_page "$1" /ready >/dev/null; }
# The first value of each named field in a member's /status, or a "-" for each if it does not answer.
describe() {
  local status field values=()
  status=$(admin_page "$1" /status) || status=
  for field in "${@:2}"; do
    if [[ $status =~ \"$field\":\ *\"?([[:alnum:]_-]+) ]]; then values+=("${BASH_REMATCH[1]}"); else values+=(-); fi
  done
  echo "${values[*]}"
}

wait_until_ready() {
  local member deadline=$((SECONDS + wait_seconds))
  for member in "$@"; do
    until is_ready "$member"; do
      running_pid "$member" >/dev/null || fail "$(name_of "$member") exited; the last lines of $(dir_of "$member")/log:
$(tail -n 5 "$(dir_of "$member")/log")"
      ((SECONDS < deadline)) || fail "$(name_of "$member") is not ready after $wait_seconds s; see $(dir_of "$member")/log"
      sleep 0.05
    done
  done
}

print_table() {
  local id role term leader pid format='%-7s %-8s %-10s %-5s %-16s %-16s %s\n' leads=
  # shellcheck disable=SC2059
  printf "$format" server pid role term clients peers admin
  for ((id = 1; id <= servers; id++)); do
    role=down term=- leader=-
    if pid=$(running_pid "server-$id"); then
      read -r role term leader < <(describe "server-$id" role term leader_id)
      [[ $role == - ]] && role=silent
      [[ $role == leader ]] && leads=$id
    else
      pid=-
    fi
    # shellcheck disable=SC2059
    printf "$format" "$id" "$pid" "$role" "$term" "127.0.0.1:$(grpc_port "$id")" "127.0.0.1:$(peer_port "$id")" "$(ready_url "server-$id")"
  done
  echo "ZooKeeper's clients: $(addresses "$servers" client_port)"
  if [[ -n $leads ]]; then echo "server $leads leads"; else echo "no server leads"; fi
  ((brokers == 0)) || print_brokers
  print_console
  ! $secure || print_client_settings
}

# Each server has a token of its own.
print_console() {
  local config
  config=$(config_of server-1)
  printf '\nWeb console: %s/ui\n' "$(ready_url server-1)"
  printf '  To sign in as the administrator, use the user:password in %s\n' "$(dir_of server-1)/data/synod-admin.token"
  ! $secure || printf '  The browser must trust %s\n' "$data/tls/ca.pem"
  grep -q '^admin\.console\.access' "$config" ||
    printf '  It shows no data until you add admin.console.access=write to %s and restart the server\n' "$config"
}

print_brokers() {
  local id role leads follows controller ready pid format='%-9s %-8s %-10s %-6s %-8s %-16s %s\n'
  echo
  # shellcheck disable=SC2059
  printf "$format" broker pid role leads follows clients admin
  for ((id = 1; id <= brokers; id++)); do
    role=down leads=- follows=-
    if pid=$(running_pid "broker-$id"); then
      read -r controller ready leads follows < <(describe "broker-$id" controller ready led followed)
      case "$ready:$controller" in
        -:*) role=silent ;;
        *:"$id") role=controller ;;
        true:*) role=broker ;;
        *) role=not-ready ;;
      esac
    else
      pid=-
    fi
    # shellcheck disable=SC2059
    printf "$format" "broker-$id" "$pid" "$role" "$leads" "$follows" "127.0.0.1:$(broker_port "$id")" "$(ready_url "broker-$id")"
  done
  echo "Kafka's clients: $(addresses "$brokers" broker_port)"
}

# ---- commands ----
case "$command" in
  up)
    [[ -z $brokers || $brokers =~ ^[0-9]$ ]] || fail "--brokers must be 0..9"
    if [[ -f $data/cluster ]]; then
      read -r have_servers have_base have_brokers <"$data/cluster"
      [[ -z $servers || $servers == "$have_servers" ]] || fail "$data holds a cluster of $have_servers servers, not $servers"
      [[ -z $base || $base == "$have_base" ]] || fail "$data holds a cluster at base port $have_base, not $base"
      ! $secure || [[ -f $data/secure ]] || fail "$data holds a cluster that was created without --secure; name another directory with --data"
      [[ ! -f $data/secure ]] || secure=true
      servers=$have_servers base=$have_base have_brokers=${have_brokers:-0} brokers=${brokers:-${have_brokers:-0}}
      ((brokers >= have_brokers)) || fail "$data holds a cluster with $have_brokers brokers; --brokers can add brokers but not remove them"
      broker_ports_are_free $((have_brokers + 1)) || fail "ports for the new brokers are in use: $(addresses "$brokers" broker_port)"
    else
      servers=${servers:-3} brokers=${brokers:-0} have_brokers=0
      [[ $servers =~ ^[1-9]$ ]] || fail "--servers must be 1..9 (3 or 5 is usual)"
      if [[ -n $base ]]; then
        [[ $base =~ ^[0-9]+$ ]] && ((base > 0 && base < (brokers > 0 ? 58600 : 59000))) || fail "--base-port must be a number below 59000, or below 58600 with brokers"
        block_is_free || fail "some ports for --base-port $base are in use; choose another"
      else
        choose_base
      fi
      mkdir -p "$data"
      rm -f "$data/root-restricted"
      if $secure; then create_certificates; touch "$data/secure"; else rm -f "$data/secure"; fi
      for ((id = 1; id <= servers; id++)); do write_config "$id"; done
    fi
    for ((id = have_brokers + 1; id <= brokers; id++)); do write_broker_config "$id"; done
    if ((brokers > 0)); then echo "$servers $base $brokers"; else echo "$servers $base"; fi >"$data/cluster"
    if $secure && ((brokers > 0)); then write_console_client; fi
    for member in $(all_servers); do start_member "$member"; done
    # shellcheck disable=SC2046
    wait_until_ready $(all_servers)
    if $secure && ((brokers > 0)); then restrict_root; fi
    for member in $(all_brokers); do start_member "$member"; done
    # shellcheck disable=SC2046
    wait_until_ready $(all_brokers)
    print_table ;;
  status)
    load
    print_table ;;
  servers)
    load
    addresses "$servers" grpc_port ;;
  zookeeper)
    load
    addresses "$servers" client_port ;;
  bootstrap)
    load
    ((brokers > 0)) || fail "the cluster has no brokers; add some: $self up --brokers 3 --data $data"
    addresses "$brokers" broker_port ;;
  start)
    load
    member=$(member "${words[0]:-}")
    start_member "$member"
    echo "$(name_of "$member") started (pid $(running_pid "$member" || echo gone))" ;;
  kill)
    load
    member=$(member "${words[0]:-}") signal=${words[1]:-KILL}
    pid=$(running_pid "$member") || fail "$(name_of "$member") is not running"
    kill -s "${signal#SIG}" "$pid"
    case "${signal#SIG}" in
      KILL | 9 | TERM | 15 | INT | 2)
        wait_until_ended "$member" || fail "$(name_of "$member") (pid $pid) is still running 10 s after SIG${signal#SIG}" ;;
    esac
    echo "$(name_of "$member") (pid $pid) got SIG${signal#SIG}" ;;
  down)
    load
    # Brokers leave by the ensemble's leave.
    # shellcheck disable=SC2046
    end_members $(all_brokers)
    # shellcheck disable=SC2046
    end_members $(all_servers)
    echo "down; the data stays in $data" ;;
  --version)
    version=$("$bin/synod" --version)
    echo "${self##*/} ${version#synod }" ;;
  *)
    print_help
    [[ $command == -h || $command == --help ]] || exit 2 ;;
esac
