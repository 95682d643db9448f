#!/usr/bin/env bash
# Measures what -image mine costs on busybox workers with FUSE and without root. The snapshot has the whole system of this
# machine, and the installations of the caller's PATH. Linux only, as root.
#
#   test/measure/mine.sh [LINE...]    default: all; see test/suites/mine/lines.sh, which also names what they need
#
#   TASKS            the length of a list; default 12
#   XDG_CACHE_HOME   keeps the frozen copy for further runs; default: a temporary directory
#   SCAGENT_PROGRAM  default: a build of the working tree
#
# The submitter has 100 Mbit/s and a round trip of 40 ms. The exit status is 1 if a figure misses its target.
# The script also needs ip, tc, and Debian's packages vde-switch and vde-wirefilter.
set -u
. "$(dirname "$0")/hosts.sh"
. "$(dirname "$0")/bare.sh"
. "$(dirname "$0")/../suites/mine/lines.sh"

: "${TASKS:=12}"

bare_hosts=(2 3 4 5)
equipped_host=6
generation=0
missed=0

# start_empty_workers HOST... sets workers to their names, with commas. The names are new, because the pool remembers earlier ones.
start_empty_workers() {
  local host
  generation=$((generation + 1))
  workers=

  for host; do
    start_bare_worker "$host" "n$host-$generation" fuse
    workers+=${workers:+,}n$host-$generation
  done
  for host; do
    await_worker "$host" "n$host-$generation"
  done
}

# freeze makes the snapshots of all lines, on a worker that then leaves.
freeze() {
  local line
  local -A is_frozen
  start_empty_workers 2

  for line in "${lines[@]}"; do
    load_line "$line"
    [ -z "${is_frozen[_${activation[*]}]-}" ] || continue
    is_frozen[_${activation[*]}]=1

    enter_project "$line" "${inputs[0]}"
    measure as_user "$scagent" submit -on "$workers" -project -image mine true
  done
  remove_worker 2
}

# measure COMMAND... sets took_ms, and sent_kb to the bytes of the submitter.
measure() {
  local began before
  before=$(sent 1)
  began=$(now_ms)

  "$@" >/dev/null 2>"$tmp/errors" || die "$*: $(tail -n 5 "$tmp/errors")"
  took_ms=$(($(now_ms) - began))
  sent_kb=$((($(sent 1) - before) / 1000))
}

# with_mine INPUT... runs the loaded line on the bare workers.
with_mine() { as_user "$scagent" map -on "$workers" -project -image mine "${words[@]}" ::: "$@"; }

# with_own_programs INPUT... runs it without an image.
with_own_programs() { as_user "$scagent" map -on equipped -project env "${user_env[@]}" "${activation[@]}" "${words[@]}" ::: "$@"; }

# measure_one_task LINE sets the figures of M1 to M3.
measure_one_task() {
  local input=${inputs[0]} before local_ms
  start_empty_workers 2

  enter_project "$1" "$input"
  before=$(received 2)
  measure with_mine "$input"
  received_kb=$((($(received 2) - before) / 1000))
  first_ms=$took_ms

  enter_project "$1" "$input"
  measure run_locally "$input"
  local_ms=$took_ms

  enter_project "$1" "$input"
  measure with_mine "$input"
  again_kb=$sent_kb
  beyond_ms=$((took_ms - local_ms))

  remove_worker 2
}

# enter_list_project LINE sets list to copies of the first input.
enter_list_project() {
  local i
  enter_project "$1" "${inputs[0]}"
  list=()

  for i in $(seq "$TASKS"); do
    cp "${inputs[0]}" "$i-${inputs[0]}"
    list+=("$i-${inputs[0]}")
  done
}

# family_ticks PID... prints the processor time of processes and all their descendants. The server of a view outlives its tasks.
family_ticks() {
  local pid children ticks=0
  for pid; do
    mapfile -t children < <(pgrep -P "$pid")
    ticks=$((ticks + $(processor_ticks "$pid" 2>/dev/null) + $(family_ticks "${children[@]}")))
  done
  echo $ticks
}

# measure_processor LINE RUNNER HOST... sets task_ms to the processor time that these workers need for each task of a list.
measure_processor() {
  local host before pids=()
  for host in "${@:3}"; do
    pids+=("${worker_pids[host]}")
  done

  enter_list_project "$1"
  before=$(family_ticks "${pids[@]}")
  measure "$2" "${list[@]}"
  task_ms=$((10 * ($(family_ticks "${pids[@]}") - before) / TASKS))
}

# measure_list LINE sets the figures of M4. The processor times are those of a second list, for which nothing is fetched.
measure_list() {
  local host
  start_empty_workers "${bare_hosts[@]}"

  enter_list_project "$1"
  measure with_mine "${list[@]}"
  list_percent=$((100 * sent_kb / received_kb))

  measure_processor "$1" with_mine "${bare_hosts[@]}"
  mine_ms=$task_ms

  for host in "${bare_hosts[@]}"; do
    remove_worker "$host"
  done

  enter_list_project "$1"
  measure with_own_programs "${list[0]}"
  measure_processor "$1" with_own_programs $equipped_host
  own_ms=$task_ms
}

print_line() { printf '%-8s %9s %9s %9s %10s %8s %8s %7s %10s\n' "$@"; }

# figures COLUMN prints a column of the table in ascending order.
figures() { awk -v column="$1" '{ print $column }' "$tmp/table" | sort -n; }
most() { figures "$1" | tail -n 1; }
median() { figures "$1" | awk '{ v[NR] = $1 } END { print int((v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2) }'; }

choose_lines "$@"
isolate "$@"
make_lan 6
make_secret
make_user "$PATH"

# The toolchains of rustup are in the caller's home, although its programs are in PATH.
user_env+=("RUSTUP_HOME=${RUSTUP_HOME:-$HOME/.rustup}")

narrow 1 100mbit
add_delay 1 20
start_submitter -iface near
start_equipped_worker $equipped_host equipped
await_worker $equipped_host equipped

freeze
as_user "$scagent" submit -dry-run -project -image mine true

print_line line "M1 KB" "M2 ms" "M3 KB" "M3 ms" "M4 %" "mine ms" "own ms" "excess ms"
for line in "${lines[@]}"; do
  load_line "$line"
  measure_one_task "$line"
  measure_list "$line"

  print_line "$line" "$received_kb" "$first_ms" "$again_kb" "$beyond_ms" "$list_percent" "$mine_ms" "$own_ms" \
    $((mine_ms - own_ms * 115 / 100)) | tee -a "$tmp/table"
done

check "M1, KB received by an empty worker, median" "$(median 2)" 40000
check "M1, the most" "$(most 2)" 150000
check "M2, ms until the first result, median" "$(median 3)" 10000
check "M2, the most" "$(most 3)" 30000
check "M3, KB sent for the same line again, the most" "$(most 4)" 300
check "M3, ms beyond a local run, the most" "$(most 5)" 2000
check "M4, sent for a list in % of M1, the most" "$(most 6)" 130
check "M4, ms of processor for a task beyond 115 % of the worker's own programs, the most" "$(most 9)" 30
exit $missed
