#!/usr/bin/env bash
# Runs scagent on the other platforms that an amd64 host can execute.
#
#   test/suites/platforms.sh [PART...]     only these; default: all
#
#   386       the demo, and the tests of numbers and system calls, natively
#   arm       a pool of this host and ARMv7 under qemu-user, with tasks in both directions and a shipped program
#   windows   test/suites/wine.sh
#
# It needs root and Debian's packages qemu-user and iproute2, and what test/suites/wine.sh needs. The part arm needs Linux 6.7,
# because it registers the emulator in a user namespace, and not for the whole host.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
. test/tools/ownsecret.sh

step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }

fail() {
  printf 'FAILED: %s\n' "$*" >&2
  tail -n 20 "$work"/*.log >&2 2>/dev/null
  exit 1
}

# expect WHAT WANT COMMAND... compares the output of a command with a pattern of bash.
expect() {
  local what=$1 want=$2 got
  shift 2
  got=$("$@" 2>&1 </dev/null) || true
  # shellcheck disable=SC2053
  [[ $got == $want ]] || fail "$what: got \"$got\", want \"$want\""
  echo "ok: $what"
}

# until_true COMMAND... waits until it succeeds, three minutes at most.
until_true() {
  local end=$((SECONDS + 180))
  until "$@" >"$work/last.log" 2>&1 </dev/null; do
    [ $SECONDS -lt $end ] || fail "still fails after three minutes: $*"
    sleep 0.5
  done
}

part_386() {
  step "386: demo"
  GOARCH=386 test/tools/build.sh "$work/386"
  "$work/386" demo

  step "386: tests"
  GOARCH=386 go run ./test/tools/again go test -vet=off ./agent/port ./membership/facts ./tasks ./tasks/wire ./tasks/worker \
    ./tasks/exec/process ./tasks/runner/js/... ./tasks/store/journal
  GOARCH=386 go test -vet=off ./tasks/master ./command/internal/mapcmd -run 'Index|Array'
}

part_arm() {
  step "arm: programs"
  test/tools/build.sh "$work/amd64"
  GOARCH=arm GOARM=7 test/tools/build.sh "$work/arm"
  GOARCH=arm GOARM=7 go build -o "$work/render" ./docs/examples/render

  # The end of the namespace of processes also ends the agents.
  unshare --map-root-user --mount --net --pid --fork --kill-child --mount-proc "$PWD/test/suites/platforms.sh" --arm-pool "$work"
}

# on HOST ARGUMENT... runs the program of a host there. The hosts are named after their architectures.
on() { ip netns exec "$1" env HOME="$work/$1.home" XDG_RUNTIME_DIR="$work/$1.home" "$work/$1" "${@:2}"; }

# arm_pool runs in the namespaces of part_arm. An agent starts its own program again, so the kernel must know the emulator.
arm_pool() {
  local host
  cd "$work"
  mkdir binfmt
  mount -t binfmt_misc none binfmt
  printf '%s\n' ":arm:M:16:\\x02\\x00\\x28\\x00::$(command -v qemu-arm):P" >binfmt/register # an executable for ARM

  step "arm: pool"
  mount -t tmpfs none /run
  for host in amd64 arm; do
    mkdir -m 700 "$host.home"
    ip netns add "$host"
    ip -n "$host" link set lo up
  done
  ip link add eth0 netns amd64 type veth peer name eth0 netns arm
  ip -n amd64 addr add 10.79.0.1/24 dev eth0
  ip -n arm addr add 10.79.0.2/24 dev eth0
  ip -n amd64 link set eth0 up
  ip -n arm link set eth0 up

  use_own_secret "$work/amd64" "$work/secret"

  # qemu-user 7 cannot join multicast groups. The user namespace has no user but root.
  on amd64 agent -name amd64 -state-dir "$work/amd64.home/state" -run-as root >amd64.log 2>&1 </dev/null &
  on arm agent -name arm -state-dir "$work/arm.home/state" -run-as root -no-multicast -join 10.79.0.1 >arm.log 2>&1 </dev/null &
  until_true on amd64 submit -on arm -- true
  until_true on arm submit -on amd64 -- true

  step "arm: tasks"
  head -c 3000000 /dev/urandom >large
  for host in amd64:arm arm:amd64; do
    local from=${host%:*} to=${host#*:}
    expect "map from $from" "$to 1"$'\n'"$to 2" on "$from" map -on "$to" -k -array 1-2 -shell 'echo $SCAGENT_NODE {}'
    on "$from" submit -on "$to" -in large -out "$to.copy" -- cp large "$to.copy" </dev/null
    expect "a file from $from, and back" '' cmp large "$to.copy"
  done
  expect 'a number that overflows' '*expected numbers up to 2147483647*' on arm map -array 3000000000-3000000002 echo

  step "arm: a shipped program"
  expect 'it runs on ARMv7' '*arm drew 8 rows*' ip netns exec arm ./render -join 10.79.0.2 -size 8 -o set.png
  [ -s set.png ] || fail "render has written no picture"
}

if [ "${1-}" = --arm-pool ]; then
  work=$2
  arm_pool
  exit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
[ $# -gt 0 ] || set -- 386 arm windows
for part; do
  case $part in
    386 | arm) "part_$part" ;;
    windows) test/suites/wine.sh ;;
    *) fail "usage: test/suites/platforms.sh [386|arm|windows]..." ;;
  esac
done
step "platforms: ok"
