#!/bin/bash
# Adds the node of a Slurm allocation to a pool, until it is idle or the allocation ends. scagent must be in the PATH.
# See docs/operate/borrowed-hosts.md.
#
#   sbatch --array=1-10 --cpus-per-task=8 --mem=16G --time=4:00:00 worker.sbatch head.example.org ~/token
#
#SBATCH --job-name=scagent
#SBATCH --nodes=1
#SBATCH --ntasks=1
#SBATCH --signal=B:TERM@60
set -u

if [ $# -lt 2 ]; then
  echo "usage: sbatch [SBATCH-OPTION...] worker.sbatch MEMBER TOKEN-FILE [AGENT-OPTION...]" >&2
  exit 2
fi

# The state and the socket belong on this node. The inherited directories are shared, or exist only on the login node.
dir=$(mktemp -d -t scagent.XXXXXX) || exit
sockets=
trap 'chmod -R u+rwX "$dir"; rm -rf "$dir" "$sockets"' EXIT

# TMPDIR may be too long for the path of a socket.
sockets=$(mktemp -d /tmp/scagent.XXXXXX) || exit
export XDG_RUNTIME_DIR=$sockets

# The agent rewrites its token when the secret is rotated, so it needs a copy of its own.
cp -- "$2" "$dir/token" || exit

scagent agent -role worker -name "$SLURMD_NODENAME-$SLURM_JOB_ID" -state-dir "$dir/state" \
  -join "$1" -secret-file "$dir/token" -no-multicast -idle-exit 5m -drain-timeout 0s "${@:3}" &
agent=$!

# Slurm signals either this script or all its processes, and a second SIGTERM would end the agent before its tasks
# have saved. So the script forwards the signal only if another child has survived it.
sleep infinity &
witness=$!
trap 'sleep 1; kill "$witness" 2>/dev/null && kill "$agent"' TERM

# A signal interrupts wait.
while kill -0 "$agent" 2>/dev/null; do
  wait "$agent"
done

kill "$witness" 2>/dev/null
wait "$agent" # for its exit status
