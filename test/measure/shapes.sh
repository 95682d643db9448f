#!/usr/bin/env bash
# Counts what common shapes of work cost, for one or more builds of scagent. Linux only, as root.
#
#   test/measure/shapes.sh PROGRAM...
#
#   ROWS      default: all; see the functions row_NAME
#   ROUNDS    the builds take turns this often, and the table has the medians; default 5
#
# A submitter and a worker with two slots share a secret. Processor time and written bytes are those of all processes, and the
# syncs those of the submitter's agent. strace slows a program, so it counts them in a further round that gives no other figure.
# The script needs ip, strace and GNU parallel. The row slow_disk also needs go and Linux 5.19.
# shellcheck disable=SC2317 # the rows are called by name
set -u
. "$(dirname "$0")/hosts.sh"

: "${ROWS:=trivial directory model table small named prints stdout pipe slow_disk}"
: "${ROUNDS:=5}"

row_trivial() { measure "200 tasks of true" "$program" map -array 1-200 true; }

row_directory() {
  make_files project 5000 2000
  measure "20 tasks share 5,000 files" "$program" map -in project -array 1-20 true
}

row_model() {
  head -c 25M /dev/urandom >model
  measure "20 tasks share 25 MiB" "$program" map -in model -array 1-20 true
  measure "one more job on that file" "$program" submit -in model true
}

row_table() {
  head -c 50000 /dev/urandom >table
  measure "200 tasks share 50 KB" "$program" map -in table -array 1-200 true
}

row_small() {
  make_files inputs 200 2000
  measure "200 tasks, 2 KB in and out" "$program" map -in '{}' -out '{}.copy' cp '{}' '{}.copy' ::: inputs/*
}

row_named() {
  local files
  make_files inputs 100 100000
  files=(inputs/*)
  measure "one task with 100 -in" "$program" submit "${files[@]/#/-in=}" true
}

row_prints() { measure "200 tasks print 100 KB" "$program" map -array 1-200 -- head -c 100000 /dev/urandom; }

row_stdout() { measure "one task prints 50 MB" "$program" submit cat "$tmp/text"; }

row_pipe() {
  measure "-pipe of 50 MB" "$program" map -pipe -k cat <"$tmp/text"
  program=parallel measure "-pipe of 50 MB" parallel --will-cite --pipe -k -j 2 cat <"$tmp/text"
}

# Eight slots, and syncs of 20 ms. The ideal is 5 s.
row_slow_disk() {
  stop_pool
  start_pool 8 20ms
  measure "800 tasks of 50 ms, slow disk" "$program" map -array 1-800 sleep 0.05

  stop_pool
  start_pool 2
}

syncs=fsync,fdatasync,syncfs

# start_pool SLOTS [DELAY OF EACH SYNC]
start_pool() {
  local agent=("$program" agent -secret-file "$tmp/secret" -no-multicast) delay=${2-} wrapper=()

  if [ "$round_kind" = syncs ]; then
    wrapper=(strace -D -f -qq --seccomp-bpf -e signal=none -e "trace=$syncs" -o "$tmp/trace")
    [ -z "$delay" ] || wrapper+=(-e "inject=$syncs:delay_enter=$delay")
  elif [ -n "$delay" ]; then
    wrapper=("$tmp/slowsync" "$delay")
  fi

  : >"$tmp/trace"
  exec_on 1 "${wrapper[@]}" "${agent[@]}" -state-dir "$tmp/state1/s" -role master 2>/dev/null &
  agents=($!)
  await 30 on 1 "$program" info || die "$program has not started"

  exec_on 2 unshare --mount sh -c 'mount -t tmpfs none /run && exec "$@"' sh \
    "${agent[@]}" -state-dir "$tmp/state2/s" -name worker -slots "$1" -join 10.77.0.1 2>/dev/null &
  agents+=($!)
  await 30 settle || die "$program has no pool"
}

stop_pool() {
  kill -KILL "${agents[@]}"
  wait "${agents[@]}" 2>/dev/null
  rm -rf "$tmp"/state[12]/s
}

# settle waits for the late writes of the journal, with a job whose own syncs count too.
settle() { on 1 "$program" submit true </dev/null; }

# counters prints milliseconds of processor time, bytes written, bytes on the link, and syncs. This shell has those of the commands.
counters() {
  local pid written=0 ticks=0
  for pid in $$ "${agents[@]}"; do
    ticks=$((ticks + $(processor_ticks "$pid")))
    written=$((written + $(sed -n 's/^write_bytes: //p' "/proc/$pid/io")))
  done
  echo $((10 * ticks)) $written $(($(received 1) + $(received 2))) "$(grep -cE 'sync(fs)?\(' "$tmp/trace")"
}

# measure TITLE COMMAND...
measure() {
  local before after began took
  sync
  read -ra before <<<"$(counters)"

  began=$(now_ms)
  on 1 "${@:2}" >output 2>errors || die "$1: $(tail -n 1 errors)"
  took=$(($(now_ms) - began))

  settle
  read -ra after <<<"$(counters)"
  echo $took $((after[0] - before[0])) $((after[1] - before[1])) $((after[2] - before[2])) $((after[3] - before[3])) \
    >>"$tmp/$round_kind/$1|$(basename "$program")"
}

# run_round times|syncs runs all rows with each build.
run_round() {
  local round_kind=$1 program row

  for program in "${programs[@]}"; do
    start_pool 2
    for row in $ROWS; do
      mkdir "$tmp/work" && cd "$tmp/work" || exit
      "row_$row" </dev/null
      cd "$tmp" && rm -rf work
    done
    stop_pool
  done
}

# median FILE COLUMN
median() { cut -d ' ' -f "$2" "$1" | sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }

print_table() {
  local file format='%-30s %-26s %7s %7s %11s %8s %6s\n'
  cd "$tmp/times" || exit

  # shellcheck disable=SC2059 # the format is constant
  printf "$format" shape program ms "CPU ms" "written KB" "link KB" syncs
  for file in *; do
    # shellcheck disable=SC2059
    printf "$format" "${file%|*}" "${file#*|}" "$(median "./$file" 1)" "$(median "./$file" 2)" \
      $(($(median "./$file" 3) / 1000)) $(($(median "./$file" 4) / 1000)) "$(median "../syncs/$file" 5)"
  done
}

SCAGENT_PROGRAM=${1:?name a build of scagent} isolate "$@"
mapfile -t programs < <(realpath "$@")
make_lan 2
make_secret
mkdir "$tmp/times" "$tmp/syncs"
seq 10000000 | head -c 50000000 >"$tmp/text"

if [[ $ROWS = *slow_disk* ]]; then
  . "$checkout/test/tools/buildsetting.sh"
  go build -C "$checkout" -buildvcs=false -o "$tmp/slowsync" ./test/measure/slowsync || exit
fi

for _ in $(seq "$ROUNDS"); do
  run_round times
done
run_round syncs
print_table
