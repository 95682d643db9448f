# shellcheck shell=bash disable=SC2154 # run.sh and hosts.sh set the variables
# Starts and ends the pool of each tool. The hosts have no default route, and each tool is set up so that it addresses
# nothing but them.

head=10.77.0.1
workers=(2 3 4 5)
far=6

make_hosts() {
  local i
  make_lan "$far"

  echo "nameserver 127.0.0.1" >"$tmp/resolv.conf"
  echo "127.0.0.1 localhost" >"$tmp/hosts"
  for i in $(seq "$far"); do
    echo "10.77.0.$i n$i" >>"$tmp/hosts"
  done

  # Python writes its caches beside the code.
  mkdir "$tmp/code"
  cp -r "$here"/*.py "$here/ray_site" "$checkout/agent/client/python/scagent" "$tmp/code"
}

# host I COMMAND... replaces the shell with a command on host I. The command has its own host name, resolver and /run,
# and the array settings as its environment.
host() {
  local enter='
    hostname "$1"
    mount -nB "$2/hosts" /etc/hosts
    mount -nB "$2/resolv.conf" /etc/resolv.conf
    mount -nB "$XDG_RUNTIME_DIR" /run
    shift 2
    exec env -i HOME="$HOME" "$@"'

  exec_on "$1" unshare --uts --mount sh -ec "$enter" sh "n$1" "$tmp" \
    PATH="$PEERS/bin:/usr/bin:/bin" PYTHONPATH="$tmp/code" TMPDIR="$tmp" "${settings[@]}" "${@:2}"
}

# daemon I COMMAND...
daemon() {
  host "$@" </dev/null >>"$tmp/host$1.log" 2>&1 &
  disown
}

# processes I... prints the processes of these hosts.
processes() {
  local i
  for i in "$@"; do
    ip netns pids "n$i"
  done
}

all_processes() { processes 1 "${workers[@]}" "$far"; }

# start_driver I starts driver.py, and opens the descriptors requests and answers.
start_driver() {
  rm -f requests answers
  mkfifo requests answers

  host "$1" python "$tmp/code/driver.py" "$tool" <requests 3>answers >>"$tmp/driver.log" 2>&1 &
  disown
  # shellcheck disable=SC2034 # see ask in steps.sh
  exec {requests}>requests {answers}<answers
}

start_scagent() {
  local i
  settings=(SCAGENT_PROGRAM="$scagent")

  scagent_node 1 -role master
  await 60 agent_answers 1 || fail "no agent"
  for i in "${workers[@]}"; do
    scagent_node "$i" -slots 1 -join "$head"
  done
  start_driver 1
}

scagent_node() {
  daemon "$1" "$scagent" agent -state-dir "$tmp/state$1/s" -secret-file "$tmp/secret" -no-multicast "${@:2}"
}

agent_answers() (host "$1" "$scagent" info)

start_ray() {
  local i
  settings=(
    RAY_USAGE_STATS_ENABLED=0
    RAY_USAGE_STATS_REPORT_URL= # or Ray reports that its statistics are off
    RAY_TMPDIR=/run
    PYTHONPATH="$tmp/code:$tmp/code/ray_site" # see sitecustomize.py
  )

  # Ray asks the metadata services of three clouds, unless this file names its provider.
  for i in 1 "$far"; do
    echo "provider: {type: local}" >"$tmp/home$i/ray_bootstrap_config.yaml"
  done

  ray_node 1 --head --port 6379 --num-cpus 0 --include-dashboard false || fail "no head"
  for i in "${workers[@]}"; do
    ray_node "$i" --address "$head:6379" --num-cpus 1 &
  done
  start_driver 1
}

# ray_node I FLAG...
ray_node() {
  local attempt log=$tmp/host$1.log
  local flags=(
    --node-ip-address "10.77.0.$1"
    --disable-usage-stats
    --num-gpus 0 --resources '{"TPU": 0}' # or Ray searches for them
    --object-store-memory 1000000000
  )

  # A node gives up if its side processes take 15 s to start, as they may on a busy machine.
  for attempt in 1 2 3 4; do
    (host "$1" ray start "${flags[@]}" "${@:2}") >"$log" 2>&1 && return
    grep -q "timed out during startup" "$log" || break

    echo "ray: start $attempt of n$1 has timed out, so the time of the start is too high" >&2
    processes "$1" | xargs -r kill -9
  done
  return 1
}

start_dask() {
  local i flags=(--no-dashboard --dashboard-address 127.0.0.1:0)
  settings=()

  daemon 1 dask scheduler --host "$head" --port 8786 "${flags[@]}"
  for i in "${workers[@]}"; do
    daemon "$i" dask worker "$head:8786" --host "10.77.0.$i" --nthreads 1 --no-nanny "${flags[@]}"
  done
  start_driver 1
}

start_local() {
  settings=(SCAGENT_PROGRAM="$scagent")
  start_driver 1
}

# A second submitter, at a round trip of 50 ms. Ray's head and Dask's scheduler stay near the workers.
start_far_driver() {
  add_delay "$far" 25

  case $tool in
  scagent)
    scagent_node "$far" -role master -iface near -join "$head"
    await 60 agent_answers "$far"
    ;;
  ray) ray_node "$far" --address "$head:6379" --num-cpus 0 ;;
  esac || fail "the far host has not joined"

  start_driver "$far"
}

# kill_processes succeeds when the hosts have none left.
kill_processes() {
  all_processes | xargs -r kill -9
  [ -z "$(all_processes)" ]
}

clear_hosts() {
  await 20 kill_processes || die "processes are left"
  widen 1 2>/dev/null
  remove_delay "$far" 2>/dev/null
  rm -rf "${tmp:?}"/*.log "${tmp:?}"/{state,run}?/*
}
