#!/usr/bin/env bash
# Sends environments of conda and uv to two workers. These run tasks as nobody, and have no Python, no root certificates,
# no index and none of the caller's files. It needs root, micromamba and conda-forge.
#
#   SCAGENT_PROGRAM       the program (default: built from the checkout)
#   SCAGENT_OLD_PROGRAM   the program of the second worker (default: the same)
set -euo pipefail
cd "$(dirname "$0")/../../.."

checkout=$PWD
work=$(mktemp -d)
net=environments$$
mine=$work/1
conda=$mine/conda

kill_host() { ip netns pids "$net-$1" | xargs -r kill -9 2>/dev/null || true; }

clean_up() {
  local i
  for i in 1 2 3; do
    kill_host "$i"
    ip netns del "$net-$i" || true
  done
  rm -rf "$work"
}
trap clean_up EXIT

fail() {
  tail -n 30 "$work"/*.log
  echo "FAIL: $*"
  exit 1
} >&2

# Host 1 is the caller, and has the switch. Its links are slow enough for deltas to save time.
make_hosts() {
  local i
  ip netns add "$net-1"
  ip -n "$net-1" link add eth0 type bridge
  for i in 2 3; do
    ip netns add "$net-$i"
    ip -n "$net-1" link add "port$i" type veth peer name eth0 netns "$net-$i"
    ip -n "$net-1" link set "port$i" master eth0 up
    tc -n "$net-1" qdisc add dev "port$i" root tbf rate 100mbit burst 64kb latency 50ms
  done

  chmod 755 "$work"
  for i in 1 2 3; do
    mkdir -m 755 "$work/$i" "$work/$i/run"
    ip -n "$net-$i" addr add "10.77.0.$i/24" dev eth0
    ip -n "$net-$i" link set lo up
    ip -n "$net-$i" link set eth0 up
  done
}

# on HOST COMMAND... runs a command in the host's directory.
on() {
  local home=$work/$1
  # shellcheck disable=SC2016 # the inner shell expands them
  ip netns exec "$net-$1" unshare --mount --uts sh -ec '
    hostname "n$1"
    mount -nB "$2/run" /run
    cd "$2"
    if [ "$1" != 1 ]; then
      for dir in ../1 "$3" /etc/ssl; do mount -nt tmpfs none "$dir"; done
      for file in /usr/bin/python3*; do mount -nB /dev/null "$file"; done
    fi
    shift 3
    exec "$@"' sh "$1" "$home" "$checkout" \
    env -i HOME="$home" TMPDIR="$home" PATH="$work:$mine/uv/bin:/usr/bin:/bin" SCAGENT_PROGRAM="$work/scagent" "${@:2}"
}

# start_agent HOST PROGRAM FLAG...
start_agent() {
  on "$1" "$2" agent -state-dir "$work/$1/state" -secret-file "$work/secret" -no-multicast "${@:3}" >>"$work/$1.log" 2>&1 &
  disown
}

await() {
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "gave up waiting for: $*"
    sleep 0.3
  done
}

start_pool() {
  if [ -n "${SCAGENT_PROGRAM-}" ]; then
    cp "$SCAGENT_PROGRAM" "$work/scagent"
  else
    test/tools/build.sh "$work/scagent"
  fi
  cp "${SCAGENT_OLD_PROGRAM:-$work/scagent}" "$work/scagent-old"

  on 1 scagent secret new -secret-file "$work/secret" >/dev/null 2>&1
  start_agent 1 scagent -role master
  await on 1 scagent info
  start_agent 2 scagent -run-as nobody -slots 1 -join 10.77.0.1
  start_agent 3 scagent-old -run-as nobody -slots 1 -join 10.77.0.1
  await on 1 scagent submit -on n2 -- true
  await on 1 scagent submit -on n3 -- true
}

# make_wheel NAME VERSION PATH [SCRIPT] puts a module or a package into the directory that stands for an index.
make_wheel() {
  local info=$mine/$1-$2.dist-info
  mkdir "$info"
  printf 'Metadata-Version: 2.1\nName: %s\nVersion: %s\n' "$1" "$2" >"$info/METADATA"
  printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\n' >"$info/WHEEL"
  printf '[console_scripts]\n%s\n' "${4-}" >"$info/entry_points.txt"
  touch "$info/RECORD"
  "$conda/bin/python" -m zipfile -c "$mine/index/$1-$2-py3-none-any.whl" "$info" "$3"
  rm -r "$info"
}

install_packages() {
  micromamba create -q -y -p "$mine/uv" -c conda-forge uv
  micromamba create -q -y -p "$conda" -c conda-forge python=3.12 scikit-learn cloudpickle

  "$conda/bin/python" docs/deploy/libraries.py /bin/true "linux_$(go env GOARCH)" 1.0.0 "$mine/index"
  echo 'def main(): pass' >"$mine/greeting.py"
  make_wheel greeting 1.0 "$mine/greeting.py" 'greet = greeting:main'
  make_wheel cloudpickle 3.0 "$conda/lib/python3.12/site-packages/cloudpickle"

  mkdir -p "$mine/.config/uv"
  printf 'offline = true\nno-index = true\nfind-links = ["%s"]\n' "$mine/index" >"$mine/.config/uv/uv.toml"
  on 1 uv pip install -q --python "$conda/bin/python" scagent greeting
}

received() { ip netns exec "$net-2" cat /sys/class/net/eth0/statistics/rx_bytes; }

# step TITLE MAX_KB COMMAND... runs a command of the caller, and limits the bytes that host 2 receives meanwhile.
step() {
  local start=$SECONDS before kb
  before=$(received)
  on 1 timeout 600 "${@:3}" >"$work/out" 2>"$work/caller.log" || fail "$1"

  kb=$((($(received) - before) / 1000))
  [ "$kb" -le "$2" ] || fail "$1: $kb kB have travelled; want at most $2"
  echo "ok: $1: $kb kB, $((SECONDS - start)) s"
}

check_conda() {
  local stamps inspect=("$conda/bin/python" "$checkout/test/suites/python/environment.py" sklearn.svm)
  step "conda, first run" 600000 "${inspect[@]}"
  grep 'your environment' "$work/caller.log" || fail "the first run shows no progress"
  stamps=$(cat "$work/out")

  on 1 "$conda/bin/python" -O -c 'import numpy' # writes new bytecode
  step "conda, second run" 1000 "${inspect[@]}"
  [ "$(cat "$work/out")" = "$stamps" ] || fail "the setup has run again"
  [ ! -s "$work/caller.log" ] || fail "the second run is not quiet"

  micromamba install -q -y -p "$conda" -c conda-forge toolz
  step "conda, one more package" 5000 "${inspect[@]}" toolz
}

check_uv() {
  on 1 uv init -q --no-package --python "$conda/bin/python" sweep
  on 1 uv add -q --directory sweep --python "$conda/bin/python" scagent greeting
  {
    echo 'def score(x): return x * x'
    echo 'grid = [1, 2, 3]'
    awk '/^```python/ {on = 1; next} on && /^```/ {exit} on' README.md
    echo 'assert scores == [1, 4, 9]'
  } >"$mine/sweep/main.py"

  step "uv, the README's lines" 300000 uv run -q --directory sweep main.py
  step "uv, on each worker" 300000 uv run -q --directory sweep "$checkout/test/suites/python/environment.py" greeting
}

# Host 2 keeps the job. The calls start after the caller's agent has gone.
check_detach() {
  await on 1 scagent keep n2
  step "conda, detached" 600000 "$conda/bin/python" -c '
import scagent
from sklearn import datasets, svm

def score(c):
    data = datasets.load_iris(return_X_y=True)
    return svm.SVC(C=c).fit(*data).score(*data)

with scagent.Executor(environment="mine") as pool:
    print(pool.detach(score, [1, 2, 3]).id)'
  cat "$work/caller.log"

  kill_host 1
  on 2 timeout 600 scagent wait "$(cat "$work/out")" || fail "the detached job has failed"

  start_agent 1 scagent -role master -join 10.77.0.2
  await on 1 scagent status "$(cat "$work/out")"
  step "conda, results" 1000 "$conda/bin/python" -c '
import scagent, sys
assert min(scagent.Job(sys.argv[1]).results()) > 0.9' "$(cat "$work/out")"
}

make_hosts
start_pool
install_packages

check_conda
check_uv
check_detach
