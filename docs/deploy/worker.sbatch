#!/bin/bash
# Adds the node of a Slurm allocation to a pool, until it is idle or the allocation ends. scagent must be in the PATH.
# See docs/operate/borrowed-hosts.md.
#
#   sbatch --array=1-10 --cpus-per-task=8 --mem=16G --time=4:00:00 worker.sbatch head.example.org ~/token
#
# Jobs with -secret-env stay off workers that have only a token, unless you allow it:
#
#   scagent map -trusted=false -secret-env API_KEY ./fetch ::: a b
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

# is_for_tasks NAME succeeds if tasks should get a variable. A module can set any name, so this lists the exceptions.
is_for_tasks() {
  case ${1^^} in
    # The agent sets these for each task.
    HOME | PATH | TMPDIR | USER | LOGNAME | SCAGENT_*) return 1 ;;
    # These describe the login session.
    _ | PWD | OLDPWD | SHLVL | TERM | TMP | TEMP | HOSTNAME | DISPLAY | SSH_* | XDG_RUNTIME_DIR | DBUS_* | KRB5CCNAME) return 1 ;;
    # These describe the whole allocation, of which a task has only a part.
    SLURM* | *_NUM_THREADS | *_VISIBLE_DEVICES | GPU_DEVICE_ORDINAL | ZE_AFFINITY_MASK) return 1 ;;
    # These look like credentials.
    *TOKEN | *TOKEN_* | *KEY | *_KEY_* | *SECRET* | *PASS* | *_PWD | *_PAT | *AUTH* | *CREDENTIAL*) return 1 ;;
    # The agent gives these to setups itself.
    *_PROXY) return 1 ;;
  esac

  [[ ${!1} != *://*@* ]] # a URL with a login
}

# sbatch also passes on the SLURM_MEM_ variables of an enclosing allocation. Only the controller knows which one is ours.
case $(scontrol --oneliner show job "$SLURM_JOB_ID" 2>/dev/null) in
  *" MemPerTres="*) [ -z "${SLURM_MEM_PER_GPU-}" ] || unset SLURM_MEM_PER_NODE SLURM_MEM_PER_CPU ;;
  *" MinMemoryCPU="*) unset SLURM_MEM_PER_NODE SLURM_MEM_PER_GPU ;;
  *" MinMemoryNode=0 "*) unset SLURM_MEM_PER_NODE SLURM_MEM_PER_CPU SLURM_MEM_PER_GPU ;; # the whole node
  *" MinMemoryNode="*) unset SLURM_MEM_PER_CPU SLURM_MEM_PER_GPU ;;
esac

options=(-no-multicast -idle-exit 5m -drain-timeout 0s)

# Tasks get the variables of loaded modules, unless the agent's configuration has a list: flags would replace that.
list_source=$(scagent config show "${@:3}" 2>/dev/null | grep '"task-env": "')
if [[ -z $list_source || $list_source = *'"flag '* ]]; then
  for name in $(compgen -e); do
    is_for_tasks "$name" && options+=(-task-env "$name")
  done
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
  -join "$1" -secret-file "$dir/token" "${options[@]}" "${@:3}" &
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
