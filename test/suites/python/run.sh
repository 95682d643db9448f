#!/usr/bin/env bash
# Runs programs that use scikit-learn, asyncio and Dask on three workers, and compares their results with a local run.
# The workers cannot see the project or the package, and one is killed during each program of programs.py. It needs root.
#
#   SCAGENT_TEST_PYTHON   a Python with scikit-learn, Dask, pandas, pyarrow, cloudpickle, xarray, Zarr, matplotlib and numba,
#                         outside the checkout (default: python3)
#   SCAGENT_PROGRAM       the program (default: built from the checkout)
set -euo pipefail
cd "$(dirname "$0")/../../.."

python=$("${SCAGENT_TEST_PYTHON:-python3}" -c 'import sys; print(sys.executable)')
checkout=$PWD
work=$(mktemp -d)
net=python$$

kill_host() { ip netns pids "$net-$1" | xargs -r kill -9 2>/dev/null || true; }

clean_up() {
  local i
  for i in 1 2 3 4; do
    kill_host "$i"
    ip netns del "$net-$i" || true
  done
  rm -rf "$work"
}
trap clean_up EXIT

# Host 1 is the caller, and has the switch.
make_hosts() {
  local i
  ip netns add "$net-1"
  ip -n "$net-1" link add eth0 type bridge
  for i in 2 3 4; do
    ip netns add "$net-$i"
    ip -n "$net-1" link add "port$i" type veth peer name eth0 netns "$net-$i"
    ip -n "$net-1" link set "port$i" master eth0 up
  done

  for i in 1 2 3 4; do
    mkdir -m 700 "$work/$i"
    ip -n "$net-$i" addr add "10.77.0.$i/24" dev eth0
    ip -n "$net-$i" link set lo up
    ip -n "$net-$i" link set eth0 up
  done
}

# on HOST COMMAND... runs a command in the host's directory. A worker sees neither the checkout nor the caller's directory.
on() {
  local home=$work/$1
  ip netns exec "$net-$1" unshare --mount --uts sh -ec '
    hostname "n$1"
    mount -nB "$2" /run
    [ "$1" = 1 ] || { mount -nt tmpfs none "$2/../1"; mount -nt tmpfs none "$3"; }
    cd "$2"
    shift 3
    exec "$@"' sh "$1" "$home" "$checkout" \
    env -i HOME="$home" TMPDIR="$home" PATH="$work:${python%/*}:/usr/bin:/bin" OMP_NUM_THREADS=1 "${@:2}"
}

start_agent() {
  on "$1" scagent agent -state-dir "$work/$1/state" -secret-file "$work/secret" -no-multicast "${@:2}" >>"$work/$1.log" 2>&1 &
  disown
}

await() {
  local deadline=$((SECONDS + 300))
  until "$@" >/dev/null 2>&1; do
    if [ $SECONDS -gt $deadline ]; then
      tail "$work"/*.log
      "$@" || true # shows why it fails
      echo "gave up waiting for: $*"
      exit 1
    fi
    sleep 0.3
  done
}

# check PROGRAM kills host 4 during a call. Each check starts that host anew.
check() {
  local caller i
  start_agent 4 -slots 1 -join 10.77.0.1
  for i in 2 3 4; do
    await on 1 scagent submit -on "n$i" -- true
  done

  touch "$work"/{2,3}/wait-for-call
  on 1 env PYTHONPATH="$checkout/agent/client/python" timeout 600 "$python" -B "$checkout/test/suites/python/programs.py" "$1" &
  caller=$!
  await test -e "$work/4/in-call" -o ! -e "/proc/$caller"
  kill_host 4
  rm "$work"/{2,3}/wait-for-call

  wait "$caller"
  rm "$work/4/in-call" # fails if host 4 had no call
}

# check_files runs the programs that need project=True.
check_files() {
  mkdir "$work/1/project"
  cp test/suites/python/files.py "$work/1/project"
  on 1 env PYTHONPATH="$checkout/agent/client/python" timeout 600 "$python" -B project/files.py
}

nothing_is_in_use() {
  local i entries
  for i in 1 2 3; do
    entries=$(on "$i" scagent cache 2>&1) || return
    ! grep "in use" <<<"$entries" || return
  done
}

# check_lazy PROGRAM is check for a program whose intermediate values stay on the workers.
check_lazy() {
  touch "$work"/{2,3}/wait-for-intermediate
  { await test -e "$work/4/has-intermediate" && rm "$work"/{2,3}/wait-for-intermediate; } &

  check "$1"
  rm "$work/4/has-intermediate" # fails if host 4 had none
  await nothing_is_in_use
}

if [ -n "${SCAGENT_PROGRAM-}" ]; then
  cp "$SCAGENT_PROGRAM" "$work/scagent"
else
  test/tools/build.sh "$work/scagent"
fi

make_hosts
on 1 scagent secret new -secret-file "$work/secret" >/dev/null 2>&1
start_agent 1 -role master
await on 1 scagent info
start_agent 2 -slots 1 -join 10.77.0.1
start_agent 3 -slots 1 -join 10.77.0.1

check_files
check grid_search
check event_loop
check task_graph
check_lazy array_product
check_lazy group_by
