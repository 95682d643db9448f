#!/usr/bin/env bash
# Compares scagent map -pipe -k with parallel --pipe -k, on a submitting agent and two workers on loopback. Linux only.
#
#   test/suites/pipe.sh [MEGABYTES...]    default: 100
#
# It compares the bytes for small streams. Then it sends a stream of each size through cat, with new agents, and prints both times,
# the peak memory of each process, and the largest sum of the state directories that it has seen.
# It needs GNU parallel and GNU time. SCAGENT names the program; by default the script builds the working tree.
set -euo pipefail
cd "$(dirname "$0")/../.."
(($# > 0)) || set -- 100

tmp=$(mktemp -d)
pids=()
stop_all() {
  ((${#pids[@]} == 0)) || kill "${pids[@]}"
  wait
  pids=()
  rm -rf "$tmp/pool"
}
trap 'stop_all; rm -rf "$tmp"' EXIT

scagent=${SCAGENT:-$tmp/scagent}
[ -n "${SCAGENT-}" ] || test/tools/build.sh "$scagent"
"$scagent" secret new -secret-file "$tmp/secret" >/dev/null 2>&1
export SCAGENT_ADDR PARALLEL_HOME=$tmp

# start_agent NAME OPTION...
start_agent() {
  local log=$tmp/pool/$1.log
  "$scagent" agent -name "$1" -state-dir "$tmp/pool/$1" -secret-file "$tmp/secret" \
    -bind 127.0.0.1:0 -no-multicast "${@:2}" 2>"$log" &
  until grep -qs unix:// "$log"; do
    kill -0 $! || { cat "$log" >&2; exit 1; }
    sleep 0.1
  done
  pids+=($!)
}

start_pool() {
  local seed
  mkdir "$tmp/pool"
  start_agent submitter -role master
  SCAGENT_ADDR=$(grep -o -m 1 "unix://.*[.]sock" "$tmp/pool/submitter.log")
  seed=$("$scagent" members -q | grep -o '127\.0\.0\.1:[0-9]*')
  start_agent w1 -slots 1 -join "$seed"
  start_agent w2 -slots 1 -join "$seed"
  "$scagent" submit -q -on w1,w2 true
}

# compare FILE OPTIONS. The checksum of each block shows that both cut at the same places.
compare() {
  local ours theirs program
  read -ra ours <<<"${2/--header :/-header}"
  read -ra theirs <<<"$2"
  for program in cat cksum; do
    "$scagent" map -pipe -k "${ours[@]}" $program <"$tmp/$1" >"$tmp/ours"
    parallel --pipe -k "${theirs[@]}" $program <"$tmp/$1" >"$tmp/theirs" 2>/dev/null
    cmp "$tmp/ours" "$tmp/theirs" || { echo "different: $1, $2 $program"; exit 1; }
  done
  echo "same bytes: $1, $2"
}

# timed NAME COMMAND... checks that the command copies the stream.
timed() {
  command time -f "  $1: %e s, peak %M kB" "${@:2}" <"$tmp/stream" | cmp - "$tmp/stream"
}

watch_disk() {
  while sleep 0.3; do
    du -sk "$tmp/pool" 2>/dev/null || true # files vanish meanwhile
  done
}

peak_of() { awk '$1 == "VmHWM:" { print $2, $3 }' "/proc/$1/status"; }

seq 200000 >"$tmp/numbers"
{ seq 30000; printf '%0300000d\n' 0; seq 150000; } >"$tmp/long-line"
{ seq 50000; printf 'a\0\377\r\n\nno end'; } >"$tmp/no-end"

start_pool
compare numbers ''
for file in long-line no-end; do
  for options in '--block 100k' '-N 40000' '--header : --block 64K' '--header : -N 40000'; do
    compare $file "$options"
  done
done
stop_all

for megabytes; do
  head -c "${megabytes}000000" <(base64 /dev/urandom) >"$tmp/stream"
  echo "$megabytes MB:"
  timed parallel parallel --pipe -k -j 2 cat

  start_pool
  watch_disk >"$tmp/disk" &
  pids+=($!)
  timed 'scagent map' "$scagent" map -pipe -k cat
  echo "  agents: submitter $(peak_of "${pids[0]}"), workers $(peak_of "${pids[1]}") and $(peak_of "${pids[2]}")"
  echo "  state directories: peak $(cut -f1 "$tmp/disk" | sort -n | tail -1) kB, at the end $(du -sk "$tmp/pool" | cut -f1) kB"
  stop_all
done
