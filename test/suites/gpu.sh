#!/usr/bin/env bash
# Compares tasks on a real NVIDIA card with local runs. The pool is a laptop without a GPU and a worker, both on loopback.
#
#   test/suites/gpu.sh [results] [memory] [kernels]    default: all
#
# It needs an otherwise idle card, a python3 with PyTorch, a C compiler, and permission to mount. SCAGENT names a binary to
# test in place of a new build.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit

work=$(mktemp -d)
chmod 755 "$work"
mkdir "$work"/{bin,laptop,worker,local,project,python}
cp test/suites/gpu/programs.py "$work/project"
cp -r agent/client/python/scagent "$work/python"
if [ -n "${SCAGENT-}" ]; then
  cp "$SCAGENT" "$work/bin/scagent"
else
  test/tools/build.sh "$work/bin/scagent" || exit
fi

export PATH=$work/bin:$PATH SCAGENT_SECRET_FILE=$work/secret
port=${PORT:-44300}
status=0
cd "$work/project" || exit

# exec_on HOST COMMAND... keeps the pid, so that the caller can end the command.
exec_on() { HOME=$work/$1 XDG_RUNTIME_DIR=$work/$1 exec "${@:2}"; }
on() { (exec_on "$@"); }
laptop() { CUDA_VISIBLE_DEVICES='' PYTHONPATH=$work/python on laptop "$@" </dev/null; }
locally() { TMPDIR=$work/local on local python3 programs.py "$@"; }
submit() { laptop scagent submit -need gpu=1 "$@"; }

# expect WHAT GOT WANT
expect() {
  if [ "$2" = "$3" ] && [ -n "$2" ]; then
    echo "ok: $1: $2"
  else
    echo "FAILED: $1: got \"$2\", want \"$3\""
    status=1
  fi
}

# await COMMAND... repeats a command until it succeeds, for up to a minute.
await() {
  local end=$((SECONDS + 60))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || return 1
    sleep 0.2
  done
}

start_worker() {
  exec_on worker scagent agent -name worker -role worker -bind "127.0.0.1:$((port + 2))" -no-multicast \
    -join "127.0.0.1:$((port + 1))" >>"$work/worker.log" 2>&1 &
  worker=$!
  await submit true || expect "the worker's start" failure success
}

clean_up() {
  kill "$master" "$worker"
  wait
  [ $status = 0 ] || tail -n 20 "$work"/*.log
  chmod -R u+rwx "$work"
  rm -rf "$work"
}

check_results() {
  local loss
  loss=$(locally train)
  expect "the card" "$(submit -where 'facts.gpu_memory > 0' nvidia-smi -L)" "$(nvidia-smi -L)"
  expect "loss of a task" "$(submit -in programs.py python3 programs.py train)" "$loss"
  expect "loss in a project" "$(submit -project python3 programs.py train)" "$loss"
  expect "loss of a call" "$(laptop python3 programs.py call train)" "$loss"
  expect "loss of a call in a project" "$(laptop python3 programs.py call train project)" "$loss"
}

# card prints whether more than a quarter of the card's memory is in use.
card() {
  nvidia-smi --query-gpu=memory.used,memory.total --format=csv,noheader,nounits |
    awk -F, '$1 > $2 / 4 { held = 1 } END { print held ? "held" : "free" }'
}
card_is() { [ "$(card)" = "$1" ]; }

# check_memory stops a task in three ways.
check_memory() {
  local job
  # hold FLAG... starts a task that takes half of the card's memory.
  hold() {
    job=$(submit -q -detach -attempts 1 -project "$@" python3 programs.py hold)
    await card_is held || expect "memory of a running task" free held
  }

  hold
  laptop scagent cancel -q "$job"
  laptop scagent wait -q "$job" 2>/dev/null
  expect "memory after cancel" "$(card)" free

  hold -timeout 15s
  laptop scagent wait -q "$job" 2>/dev/null
  expect "memory after a timeout" "$(card)" free

  hold
  kill -KILL "$worker"
  wait "$worker" 2>/dev/null
  await card_is free
  expect "memory after a killed agent" "$(card)" free
  start_worker
}

# expect_cached WHAT LOCAL COMMAND... runs a command twice. LOCAL is the output of a local run.
expect_cached() {
  expect "first torch.compile $1" "$("${@:3}")" "${2% *} compiled"
  expect "second torch.compile $1" "$("${@:3}")" "${2% *} cached"
}

# time_into FILE COMMAND... appends a command's milliseconds to a file.
time_into() {
  local start=${EPOCHREALTIME/./}
  "${@:2}" >/dev/null
  echo $(((${EPOCHREALTIME/./} - start) / 1000)) >>"$work/$1"
}
median() { sort -n "$work/$1" | sed -n 3p; }

check_kernels() {
  local result
  result=$(locally train_compiled)
  expect_cached "in a project" "$result" submit -project python3 programs.py train_compiled
  expect_cached "in a call" "$result" laptop python3 programs.py call train_compiled

  for _ in 1 2 3 4 5; do
    time_into local.ms locally train_compiled
    time_into pool.ms submit -project python3 programs.py train_compiled
  done
  echo "torch.compile with its cache, medians of 5: $(median local.ms) ms locally, $(median pool.ms) ms as a task"
}

on laptop scagent secret new >/dev/null 2>&1
CUDA_VISIBLE_DEVICES='' exec_on laptop scagent agent -name laptop -role master -bind "127.0.0.1:$((port + 1))" -no-multicast \
  >"$work/laptop.log" 2>&1 &
master=$!
trap clean_up EXIT
await laptop scagent info
start_worker

nvidia-smi --query-gpu=name,driver_version --format=csv,noheader
[ $# -gt 0 ] || set -- results memory kernels
for part in "$@"; do
  "check_$part"
done
exit $status
