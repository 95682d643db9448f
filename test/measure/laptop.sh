#!/usr/bin/env bash
# Measures what jobs cost on a laptop far from its four workers, beside rsync, ssh and GNU parallel. Linux only, as root.
#
#   test/measure/laptop.sh [ROW...]    default: all; see the functions row_NAME
#
#   SCALE            multiplies the sizes of the projects; default 1
#   SCAGENT_PROGRAM  default: a build of the working tree
#
# The laptop has 20 Mbit/s up, 100 Mbit/s down, and a round trip of 40 ms. The exit status is 1 if a figure misses its target.
# The script needs ip, tc, make, rsync, ssh, sshd, GNU parallel, and Debian's packages vde-switch and vde-wirefilter.
# shellcheck disable=SC2317 # the rows are called by name
set -u
. "$(dirname "$0")/hosts.sh"

: "${SCALE:=1}"

all_rows=(build failure photos block modules output keepers)
workers=(2 3 4 5)
missed=0

row_build() {
  make_sources
  printf '%%.o: %%.c\n\t@head -c %d /dev/urandom >$@\n' $((100000 * SCALE)) >>Makefile
  copy_for_peer

  measure "build $((6 * SCALE)) MB" "$scagent" submit -project -on n2 make
  measure_rsync make

  edit 1.c
  measure "build after an edit" "$scagent" submit -project -on n2 make
  check "KB sent" $((up / 1000)) $((100 + 60 * SCALE))
  measure_rsync make
}

row_failure() {
  make_sources
  printf '\t@false\n%%.o: %%.c\n\t@echo compiled; cp $< $@\n' >>Makefile
  copy_for_peer

  may_fail=1 measure "a build whose test fails" "$scagent" submit -project -always -on n2 make
  measure_rsync 'make || true'

  edit 1.c
  may_fail=1 measure "the same after an edit" "$scagent" submit -project -always -on n2 make
  grep -q compiled "$tmp/output" || die "make has not run: $(tail -n 1 "$tmp/errors")"
  check "sources compiled" "$(grep -c compiled "$tmp/output")" 1

  measure_rsync 'make || true'
  echo "    sources compiled: $(grep -c compiled "$tmp/output")"
}

row_photos() {
  local count=$((20 * SCALE)) bytes=500000 shrink='head -c 5000 {} >{}.small' host logins=()
  local percent=$((count * bytes / 100))

  make_files photos "$count" "$bytes"
  measure "$count photos in the project" "$scagent" map -project -shell "$shrink" ::: photos/*
  check "% of the photos sent" $((up / percent)) 120

  # The workers must not have the second set in their caches.
  rm -r photos
  make_files photos "$count" "$bytes"
  copy_for_peer

  measure "each photo with its task" "$scagent" map -project -exclude photos -in '{}' -shell "$shrink" ::: photos/*
  check "% of the photos received by workers" $((at_workers / percent)) 150

  for host in "${workers[@]}"; do
    logins+=(-S "1/10.77.0.$host")
  done

  cd ../peer || exit
  measure "  GNU parallel" parallel --will-cite --ssh "$ssh" "${logins[@]}" --wd "$tmp/work/remote" \
    --transfer --return '{}.small' "$shrink" ::: photos/*
}

row_block() {
  head -c $((5000000 * SCALE)) /dev/urandom >data
  echo 'dd if=/dev/urandom of=data bs=4096 seek=99 count=1 conv=notrunc status=none' >change
  copy_for_peer

  measure "send a file of $((5 * SCALE)) MB" "$scagent" submit -project -on n2 true
  measure_rsync true

  measure "a task changes 4 KB of it" "$scagent" submit -project -on n2 sh change
  check "KB received" $((down / 1000)) $((100 + 50 * SCALE))
  measure_rsync 'sh change'
}

row_modules() {
  local package tasks=20

  for package in $(seq $((50 * SCALE))); do
    mkdir -p "node_modules/$package"
    seq -f "export const value%g = require('package$package');" 3200 | split -d -l 40 - "node_modules/$package/"
  done
  mkdir out
  echo >main.js
  copy_for_peer

  measure "send $((4000 * SCALE)) small files" "$scagent" submit -project -on n2 true
  measure_rsync true

  edit main.js
  measure "the same after an edit" "$scagent" submit -project -on n2 true
  measure_rsync true

  measure "$tasks tasks add a file each" "$scagent" map -project -on n2 -array "1-$tasks" -shell 'echo {} >out/{}'
  check "ms of the worker's processor for a task" $((worker_ms / tasks)) $((20 + 2 * SCALE))
}

row_output() {
  local print=(head -c 5000000 /dev/urandom) own_ms

  # An idle connection of TCP begins slowly, so both contenders run twice.
  measure "a task prints 5 MB" "$scagent" submit -on n2 -- "${print[@]}"
  measure "the same again" "$scagent" submit -on n2 -- "${print[@]}"
  own_ms=$took_ms

  measure "  ssh" "$ssh" 10.77.0.2 "${print[@]}"
  measure "  ssh again" "$ssh" 10.77.0.2 "${print[@]}"
  check "% of the time of ssh" $((100 * own_ms / took_ms)) 150
}

# The keepers stay, so this row is the last.
row_keepers() {
  local detach_and_follow="job=\$($scagent submit -detach -project -on n5 true); $scagent attach \$job"

  on 1 "$scagent" keep n2 n3 n4 >/dev/null 2>"$tmp/errors" || die "no keepers: $(tail -n 1 "$tmp/errors")"
  make_files data 60 100000
  let_files_age

  measure "a job of the keepers, 6 MB" sh -ec "$detach_and_follow"
  measure "the same, unchanged" sh -ec "$detach_and_follow"
  check "KB sent" $((up / 1000)) 160
}

# make_sources makes 60 sources, and the first rule of a Makefile.
make_sources() {
  local i
  for i in $(seq 60); do
    head -c 3000 /dev/urandom | base64 >"$i.c"
  done
  echo "all: $(seq -s ' ' -f %g.o 60)" >Makefile
}

# The hashes of very new files are not remembered, and rsync compares whole seconds.
let_files_age() { sleep 3; }

copy_for_peer() {
  cp -a . ../peer
  let_files_age
}

# edit FILE changes a file in the project and in its copy.
edit() {
  sleep 1
  echo edited | tee -a "$1" >>"../peer/$1"
  let_files_age
}

start_pool() {
  local host agent=("$scagent" agent -secret-file "$tmp/secret" -no-multicast -join 10.77.0.2)

  for host in "${workers[@]}"; do
    exec_on "$host" unshare --mount sh -c 'mount -t tmpfs none /run && exec "$@"' sh \
      "${agent[@]}" -name "n$host" -slots 1 -state-dir "$tmp/state$host/s" 2>/dev/null &
    worker_pids+=($!)
  done

  exec_on 1 "${agent[@]}" -name n1 -role master -iface near -state-dir "$tmp/state1/s" 2>/dev/null &
  await 30 on 1 "$scagent" info || die "the laptop has no agent"

  for host in "${workers[@]}"; do
    await 60 on 1 "$scagent" submit -on "n$host" true </dev/null || die "n$host has not joined"
  done
}

# counters prints the bytes from and to the laptop, those to all workers, and the processor time of their agents in milliseconds.
counters() {
  local host pid bytes=0 ticks=0
  for host in "${workers[@]}"; do
    bytes=$((bytes + $(received "$host")))
  done
  for pid in "${worker_pids[@]}"; do
    ticks=$((ticks + $(processor_ticks "$pid")))
  done
  echo "$(sent 1) $(received 1) $bytes $((10 * ticks))"
}

print_line() { printf '%-30s %8s %8s %11s %7s\n' "$@"; }

# measure TITLE COMMAND... runs a command on the laptop. It sets took_ms, worker_ms, and the bytes up, down and at_workers.
measure() {
  local before after began
  read -ra before <<<"$(counters)"

  began=$(now_ms)
  on 1 "${@:2}" </dev/null >"$tmp/output" 2>"$tmp/errors" || [ -n "${may_fail-}" ] || die "$1: $(tail -n 1 "$tmp/errors")"
  took_ms=$(($(now_ms) - began))

  read -ra after <<<"$(counters)"
  up=$((after[0] - before[0]))
  down=$((after[1] - before[1]))
  at_workers=$((after[2] - before[2]))
  worker_ms=$((after[3] - before[3]))

  print_line "$1" $((up / 1000)) $((down / 1000)) $((at_workers / 1000)) "$took_ms"
}

# measure_rsync LINE sends the copy of the project to a worker, runs a line there, and fetches the changes.
measure_rsync() {
  local copy="rsync -az --delete -e $ssh" dir=$tmp/work/remote host=10.77.0.2
  measure "  rsync" sh -ec "$copy ../peer/ $host:$dir/; $ssh $host 'cd $dir && $1'; $copy $host:$dir/ ../peer/"
}

for row; do
  declare -F "row_$row" >/dev/null || die "there is no row $row; want some of: ${all_rows[*]}"
done

isolate "$@"
make_lan 5
make_secret

tc qdisc add dev v1 root tbf rate 100mbit burst 64kb latency 200ms || exit
on 1 tc qdisc add dev eth0 root tbf rate 20mbit burst 64kb latency 200ms || exit
add_delay 1 20

worker_pids=()
start_pool
start_ssh "${workers[@]}"

print_line step "KB up" "KB down" "at workers" ms
for row in "${all_rows[@]}"; do
  [[ $# = 0 || " $* " = *" $row "* ]] || continue

  mkdir -p "$tmp/work/$row" && cd "$tmp/work/$row" || exit
  "row_$row"
  cd "$tmp" && rm -rf work
done
exit $missed
