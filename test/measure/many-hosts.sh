#!/usr/bin/env bash
# Measures a pool of real agents with a secret. They start together, idle, and run tasks of 2 s on all slots.
# Linux only, as root.
#
#   test/measure/many-hosts.sh [HOSTS [FLAG...]]    7 to 250 hosts, default 64; each agent gets the flags
#
# SCAGENT_PROGRAM is a build of scagent; the default is the working tree. Connections and bytes do not depend on the
# speed of the machine, as long as it keeps up. Two cores keep up with about 100 hosts.
set -u
# shellcheck source=hosts.sh
. "$(dirname "$0")/hosts.sh"

hosts=${1:-64}
flags=("${@:2}")

# Host 1 submits. The bystanders have no part in the tasks, and all later hosts are workers.
bystanders=(2 3 4 5 6)
first_worker=7
slots=4
pids=()

# start_agent I FLAG...
# Each host has its own table of processes. Otherwise a worker would search those of all hosts after each task.
start_agent() {
  exec_on "$1" unshare --pid --fork --mount-proc \
    "$scagent" agent -name "n$1" -state-dir "$tmp/state$1/s" -secret-file "$tmp/secret" \
    "${@:2}" "${flags[@]}" >"$tmp/agent$1.log" 2>&1 &
  pids+=($!)
}

lists_all() {
  local count
  count=$(on "$1" timeout 10 "$scagent" members -status alive | tail -n +2 | wc -l)
  [ "$count" = "$hosts" ]
}

median() { sort -n | awk '{ values[NR] = $1 } END { print values[int((NR + 1) / 2)] }'; }

# of_agents FILE prints a file below /proc for each agent.
of_agents() {
  local pid parents="${pids[*]}"
  for pid in $(pgrep -P "${parents// /,}"); do
    cat "/proc/$pid/$1"
  done
}

mean_cpu_ms() { of_agents stat | awk '{ ticks += $14 + $15 } END { print int(10 * ticks / NR) }'; }
median_connections() { of_agents net/snmp | awk '/^Tcp: [0-9]/ { print $6 }' | median; }

# watch_bystanders COMMAND... sets took_ms, and the bytes_a_second that a bystander has received meanwhile.
watch_bystanders() {
  local i began bytes before=() gains=()
  for i in "${bystanders[@]}"; do
    before[i]=$(received "$i")
  done

  began=$(now_ms)
  "$@" || return
  took_ms=$(($(now_ms) - began))

  for i in "${bystanders[@]}"; do
    gains+=($(($(received "$i") - before[i])))
  done

  # The median leaves out a single exchange of the whole member list.
  bytes=$(printf '%s\n' "${gains[@]}" | median)
  bytes_a_second=$((1000 * bytes / took_ms))
}

measure_start() {
  local i began=$SECONDS
  for i in 1 "${bystanders[@]}"; do
    start_agent "$i" -role master
  done
  for i in $(seq "$first_worker" "$hosts"); do
    start_agent "$i" -slots "$slots"
    ((SECONDS - began < 90)) || die "only $i of $hosts agents were started after 90 s"
  done

  await 90 lists_all 1 || die "the first host does not list $hosts members"
  await 20 lists_all "$hosts" || die "the last host does not list $hosts members"

  echo "start: $hosts hosts have formed a pool in $((SECONDS - began)) s"
  echo "start: a host has used $(mean_cpu_ms) ms of processor time, and opened $(median_connections) connections"
}

measure_idle() {
  sleep 5 # for the gossip about the start
  watch_bystanders sleep 10
  echo "idle: a host receives $bytes_a_second bytes a second"
}

measure_busy() {
  local inputs rounds=5
  local workers=$((hosts - first_worker + 1))
  local ideal_ms=$((rounds * 2000))
  mapfile -t inputs < <(seq -w $((workers * slots * rounds)))

  watch_bystanders on 1 timeout 60 "$scagent" map -q -- sleep '2.0{}' ::: "${inputs[@]}" ||
    die "the tasks have not succeeded within 60 s"

  echo "busy: a bystander receives $bytes_a_second bytes a second"
  echo "busy: the tasks ran at $((100 * ideal_ms / took_ms)) % of the ideal rate"
}

if [[ ! $hosts =~ ^[1-9][0-9]*$ ]] || ((hosts < first_worker || hosts > 250)); then
  die "usage: $0 [HOSTS [FLAG...]], with $first_worker to 250 hosts"
fi

isolate "$@"
make_lan "$hosts"
make_secret

measure_start
measure_idle
measure_busy
echo "warnings and errors in all logs: $(cat "$tmp"/agent*.log | grep -cE 'WARN|ERR')"
