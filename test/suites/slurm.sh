#!/usr/bin/env bash
# Runs docs/deploy/worker.sbatch under a real Slurm. Two allocations work off a list: one is cancelled halfway, and the
# other ends by itself. Each input must have one result, and the stopped tasks must continue from their checkpoints.
#
# It needs root, and Debian's slurmctld, slurmd, slurm-client and munge. SCAGENT names a binary to test in place of a new build.
set -euo pipefail

# The daemons get namespaces of their own, and end with them.
if [ $$ != 1 ]; then
  cd "$(dirname "$0")/../.."
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  chmod 755 "$work"

  cp docs/deploy/worker.sbatch "$work"
  if [ -n "${SCAGENT-}" ]; then
    cp "$SCAGENT" "$work/scagent"
  else
    test/tools/build.sh "$work/scagent"
  fi

  env -i "PATH=$work:/usr/sbin:/usr/bin:/sbin:/bin" unshare --net --uts --pid --mount-proc --kill-child test/suites/slurm.sh "$work"
  exit
fi

work=$1
export SLURM_CONF=$work/slurm.conf HOME=$work/home XDG_RUNTIME_DIR=$work/home
TMPDIR=$work/$(printf %0100d 0) # too long for a socket
export TMPDIR
install -d -o nobody "$HOME" "$TMPDIR"
cd "$HOME"
trap '[ $? = 0 ] || tail -n 20 "$work"/*.log "$HOME"/*.out' EXIT

as_user() { setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }

# expect WHAT GOT WANT
expect() {
  if [ "$2" != "$3" ]; then
    echo "$1: got \"$2\", want \"$3\"" >&2
    exit 1
  fi
  echo "ok: $1"
}

# await COMMAND... repeats a command until it succeeds.
await() {
  local end=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || expect "$*" failure success
    sleep 0.2
  done
}

start_slurm() {
  hostname localhost
  ip link set lo up
  ip addr add 127.0.0.2/8 dev lo # Slurm resolves no name on a host that has only 127.0.0.1
  mount -t tmpfs -o mode=755 tmpfs /run
  mkdir /run/{munge,slurmctld} "$work/slurmd"

  cat >"$SLURM_CONF" <<EOF
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
StateSaveLocation=/run/slurmctld
SlurmdSpoolDir=$work/slurmd
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
SchedulerParameters=batch_sched_delay=0
MailProg=/bin/true
NodeName=node NodeHostname=localhost NodeAddr=127.0.0.1 CPUs=2 RealMemory=1000
PartitionName=all Nodes=node Default=YES
EOF

  mungekey --create --keyfile /run/munge/key
  munged --key-file /run/munge/key --seed-file /run/munge/seed --log-file /run/munge/log
  slurmctld -D >"$work/slurmctld.log" 2>&1 &
  slurmd -D -N node >"$work/slurmd.log" 2>&1 &
}

start_pool() {
  as_user scagent secret -secret-file secret new >/dev/null
  as_user sh -c 'umask 077; scagent secret -secret-file secret token >token'
  as_user scagent agent -role master -secret-file secret -state-dir state -bind 127.0.0.1 -no-multicast 2>"$work/master.log" &
  await as_user scagent info
}

allocate() { as_user sbatch --parsable "$@" "$work/worker.sbatch" 127.0.0.1 token -bind 127.0.0.1:0 -idle-exit 5s ${DRAIN:+-drain-timeout "$DRAIN"}; }
has_state() { [ "$(squeue --noheader --states all --jobs "$1" --format %T)" = "$2" ]; }
offer_of() { as_user scagent members -json | jq -r --arg name "node-$1" '.[] | select(.name == $name) | "\(.slots) \(.resources.memory)"'; }

# From input 10 on, a task waits for the file "go". It saves only at SIGTERM, which takes SAVE_SECONDS, and exits with STATUS.
task='
save() { trap "" TERM; sleep $SAVE_SECONDS; echo resumed >next; mv next saved; exit $STATUS; }
trap save TERM
while [ $SCAGENT_INDEX -ge 10 ] && [ ! -e $MARKS/go ]; do
  touch $MARKS/$SCAGENT_NODE
  sleep 1 & wait
done
echo $SCAGENT_INDEX $(cat saved 2>/dev/null)'

# work_off STATE [SCANCEL-OPTION...] runs the list. STATE is that of the cancelled allocation at its end.
work_off() {
  local marks map first second
  marks=$(as_user mktemp -d -p "$HOME")
  as_user scagent map -k -array 1-20 -wait-workers 2m -checkpoint saved -env "MARKS=$marks" \
    -env "STATUS=${STATUS:-1}" -env "SAVE_SECONDS=${SAVE_SECONDS:-0}" -- sh -c "$task" >results.out &
  map=$!

  # The variables stand for an enclosing allocation.
  first=$(SLURM_MEM_PER_CPU=77 allocate --mem 300M)
  second=$(SLURM_MEM_PER_NODE=77 allocate --mem-per-cpu 200M)
  await test -e "$marks/node-$first"
  await test -e "$marks/node-$second"
  expect "slots and memory with --mem" "$(offer_of "$first")" "1 $((300 << 20))"
  expect "slots and memory with --mem-per-cpu" "$(offer_of "$second")" "1 $((200 << 20))"
  expect "each agent has its own token" "$(find "$TMPDIR" -maxdepth 2 -name token | wc -l)" 2

  scancel "${@:2}" "$first"
  await has_state "$first" "$1"
  touch "$marks/go"
  wait "$map"
  expect "one result for each input" "$(cut -d ' ' -f 1 results.out)" "$(seq 20)"
  expect "the stopped task has resumed" "$(grep -c resumed results.out)" 1

  await has_state "$second" COMPLETED
  expect "the idle allocation has ended, and no files are left" "$(ls "$TMPDIR")" ""
}

start_slurm
start_pool

echo "Slurm signals all processes"
work_off CANCELLED

echo "The task exits with 0 at the signal"
STATUS=0 work_off CANCELLED

echo "The task saves slowly and exits with 0, while the agent drains"
STATUS=0 SAVE_SECONDS=2 DRAIN=20s work_off CANCELLED

echo "Slurm signals only the script, as before the time limit"
work_off COMPLETED --batch --signal TERM

echo "No member answers"
lonely=$(as_user sbatch --parsable "$work/worker.sbatch" 127.0.0.1:1 token -bind 127.0.0.1:0 -idle-exit 1s)
await has_state "$lonely" FAILED
expect "the allocation fails with one error" "$(grep -c "couldn't join the pool" "slurm-$lonely.out")" 1
