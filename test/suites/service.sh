#!/usr/bin/env bash
# Boots a fresh Debian 12 with systemd in a container and installs the package there. It runs
# the blocks of docs/operate/install.md that are marked "sh run", in order, and checks what that
# page promises of restarts, the watchdog, upgrades and removal. Then it tests the service of
# "scagent install".
#
#   test/suites/service.sh [DIR]     DIR has scagent_1.0.0_ARCH.deb and scagent_1.0.1_ARCH.deb;
#                                    default: both are built
#
# It needs root and Debian's packages mmdebstrap, systemd-container and iproute2. With
# SERVICE_ROOT_NEW=FILE, it saves the fresh root directory in a tar file. With SERVICE_ROOT=FILE, a
# later run uses that file instead of mmdebstrap.
set -euo pipefail
cd "$(dirname "$0")/../.."

work=$(mktemp -d)
a=sca$$ b=scb$$ # network namespaces: the host with the service, and another one
nspawn='' leader=''
cgroup=$(findmnt -nf -o TARGET -t cgroup2)/service$$ # two containers must not share theirs
cleanup() {
  [ -z "$leader" ] || kill -KILL "$leader" 2>/dev/null || true # and with it all that runs there
  if [ -n "$nspawn" ]; then
    for _ in $(seq 10); do kill -0 "$nspawn" 2>/dev/null || break; sleep 0.5; done
    kill -KILL "$nspawn" 2>/dev/null || true
  fi
  find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null || true
  ip netns del "$a" 2>/dev/null || true
  ip netns del "$b" 2>/dev/null || true
  rm -rf "$work"
}
trap cleanup EXIT

step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }
fail() {
  printf 'FAILED: %s\n' "$*" >&2
  [ -z "$leader" ] || in_a journalctl --no-pager -u scagent -n 40 >&2 || true
  [ ! -e "$work/peer" ] || tail -n 20 "$work/peer" >&2
  exit 1
}
# until_true COMMAND... waits until it succeeds, two minutes at most.
until_true() {
  local end=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || fail "still fails after two minutes: $*"
    sleep 0.5
  done
}
# in_a COMMAND... runs a command in the container. in_b does the same, but with the network of the
# other host.
inside() { nsenter -t "$leader" -m -u -i -p -r "--wd=/proc/$leader/root/root" "$@"; }
clean=(env -i HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin)
in_a() { inside "--net=/run/netns/$a" "${clean[@]}" "$@"; }
in_b() { inside "--net=/run/netns/$b" "${clean[@]}" "$@"; }

step packages
debs=${1:-$work/packages}
if [ $# = 0 ]; then
  for version in 1.0.0 1.0.1; do VERSION=$version docs/deploy/package.sh "$debs"; done
fi
arch=$(dpkg --print-architecture)

step 'a fresh Debian 12'
root=$work/root
mkdir "$root"
if [ -n "${SERVICE_ROOT:-}" ]; then
  tar -C "$root" -xf "$SERVICE_ROOT"
else
  mmdebstrap --quiet --variant=apt --include=systemd-sysv,dbus,iproute2,procps,curl --dpkgopt=force-unsafe-io bookworm "$root"
  if [ -n "${SERVICE_ROOT_NEW:-}" ]; then tar -C "$root" -cf "$SERVICE_ROOT_NEW" .; fi
fi
echo n1 >"$root/etc/hostname"
cp "$debs/scagent_1.0.0_$arch.deb" "$root/root"

ip netns add "$a"
ip netns add "$b"
ip link add eth0 netns "$a" type veth peer name eth0 netns "$b"
for n in "$a 10.99.0.1" "$b 10.99.0.2"; do
  ip -n "${n% *}" addr add "${n#* }/24" dev eth0
  ip -n "${n% *}" link set eth0 up
  ip -n "${n% *}" link set lo up
done

# Where the machine has no systemd of its own, there is no directory for nspawn's files.
mkdir -p /run/systemd/nspawn "$cgroup"
SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 unshare -m sh -c 'echo $$ >"$0/cgroup.procs" && mount -t tmpfs tmpfs /run/systemd/nspawn && exec "$@"' "$cgroup" \
  systemd-nspawn --quiet --register=no --keep-unit --boot --console=pipe \
  "--directory=$root" "--network-namespace-path=/run/netns/$a" >"$work/console" 2>&1 </dev/null &
nspawn=$!
find_leader() { leader=$(pgrep -P "$nspawn" -x systemd); }
for _ in $(seq 240); do ! find_leader || break; sleep 0.5; done
[ -n "$leader" ] || { cat "$work/console" >&2; fail 'the container did not boot'; }
booted() { [[ $(in_a systemctl is-system-running) =~ running|degraded ]]; }
until_true booted

# The blocks of the page, each in a file of its own; the last one removes the package.
awk -v dir="$work" '/^```/ { on = 0 } on { print > (dir "/block" n) } /^```sh run$/ { on = 1; n++ }' docs/operate/install.md
last=$(find "$work" -maxdepth 1 -name 'block*' | wc -l)
run_block() {
  step "docs/operate/install.md, block $1"
  cat "$work/block$1"
  echo '--'
  in_a bash -euo pipefail -s <"$work/block$1" || fail "block $1"
}

run_block 1 | tee "$work/installed"
grep -q 'scagent join -code' "$work/installed" || fail 'the package does not say how to join a pool'
[ -z "$(in_a find /etc/scagent -name 'secret*')" ] || fail 'the package created a secret'
[ "$(in_a systemctl is-enabled scagent)" = disabled ] || fail 'the package enabled the service'
[ "$(in_a systemctl is-active scagent)" = inactive ] || fail 'the package started the service'
[ -z "$(in_a find / -xdev -user scagent-task)" ] || fail 'the user of the tasks owns files'
rm "$root"/root/*.deb
cp "$debs/scagent_1.0.1_$arch.deb" "$root/root" # what the block for upgrades installs
# state prints who the agent is and which tasks it has run.
state() {
  in_a scagent info -json | grep -o '"id":"[^"]*"' | head -n 1
  in_a scagent tasks -json -state done | grep -o '"id":"[^"]*"' | sort
}
for i in $(seq 2 $((last - 1))); do
  ! grep -q '^scagent version' "$work/block$i" || state >"$work/before" # the upgrade
  run_block "$i"
done
state >"$work/after"
[ "$(wc -l <"$work/before")" -gt 1 ] && diff "$work/before" "$work/after" || fail 'the upgrade lost the identity or tasks'
[ "$(in_a dpkg-query -W -f '${Version}' scagent)" = 1.0.1 ] || fail 'the package was not upgraded'
in_a grep -q north /etc/scagent/config.json || fail 'the upgrade changed the configuration'

step 'a task has no rights of the agent'
[ "$(in_a scagent submit -- id -un)" = scagent-task ] || fail 'a task runs as another user'
! in_a scagent submit -- scagent members >"$work/api" 2>&1 || fail 'a task can use the API'
cat "$work/api"
! in_a scagent submit -- cat /etc/scagent/secret 2>/dev/null || fail 'a task can read the secret'

step 'another host finds it'
both() { in_b scagent members | grep -q '^n1 ' && in_a scagent members | grep -q '^peer '; }
start_peer() {
  in_b scagent agent -name peer -role master -state-dir /root/peer >"$work/peer" 2>&1 &
  peer=$!
  until_true both
}
stop_peer() {
  in_b pkill -f 'agent -name peer'
  wait "$peer" || fail 'the other agent failed'
}
start_peer
in_a scagent members

step 'a restart under 100 running tasks of this agent and 100 of another'
configure() { # CONFIG of the agent, then lines of the unit
  echo "$1" >"$root/etc/scagent/config.json"
  mkdir -p "$root/etc/systemd/system/scagent.service.d"
  printf '[Service]\n%s\n' "${2:-}" >"$root/etc/systemd/system/scagent.service.d/test.conf"
  in_a systemctl daemon-reload
  in_a systemctl restart scagent
}
busy() { in_a scagent info -json | grep -q "\"busy\":$1[,}]"; }
configure '{"run-as": "scagent-task", "slots": 200}'
# Some of them end within the drain timeout, the others are interrupted. Those of this agent
# are detached: scagent map cancels its tasks when the agent that it talks to ends.
work_on_it='sleep $(($$ % 30 + 30)); echo done'
in_b scagent map -on n1 -array 1-100 -- sh -c "$work_on_it" >"$work/others" 2>"$work/others.err" &
others=$!
in_a curl -s --unix-socket /run/scagent/1.sock 'http://agent/v1/tasks#[1-100]' \
  -d "{\"task\": {\"kind\": \"command\", \"argv\": [\"sh\", \"-c\", \"$work_on_it\"]}, \"target\": {\"on\": [\"n1\"]}}" |
  grep -o '"id":"[^"]*"' | cut -d'"' -f4 >"$work/ids"
[ "$(wc -l <"$work/ids")" = 100 ] || fail 'the API did not take 100 tasks'
until_true busy 200
sleep 10 # younger tasks for this host alone count as the cause of the restart
in_a systemctl status --no-pager -n 0 scagent >"$work/status"
head -n 20 "$work/status"
began=$SECONDS
in_a systemctl restart scagent
echo "200 tasks ran; the restart took $((SECONDS - began)) s"
in_a scagent wait $(<"$work/ids") || fail 'tasks of this agent failed'
wait $others || fail "tasks of the other agent failed: $(tail -n 5 "$work/others.err")"
[ "$(grep -c '^done' "$work/others")" = 100 ] || fail "$(grep -c '^done' "$work/others") of the other agent's 100 tasks were done"
echo 'all 200 are done'

step 'tasks restart and upgrade their own agent'
configure '{"run-as": "root"}'
main() { in_a systemctl show -P MainPID scagent; }
restarted() { [ "$(in_a systemctl is-active scagent)" = active ] && [ "$(main)" != "$pid" ]; }
for script in 'systemctl restart scagent' 'dpkg -i /root/*.deb'; do
  pid=$(main)
  in_b scagent submit -on n1 -shell "$script" || fail "the task failed: $script"
  until_true restarted
  pid=$(main)
  sleep 5
  [ "$(main)" = "$pid" ] || fail "the task was repeated: $script"
done
[ "$(in_a dpkg-query -W -f '${Status}' scagent)" = 'install ok installed' ] || fail 'the upgrade was interrupted'

step 'a stop waits for a task longer than TimeoutStopSec and the watchdog allow'
configure '{"run-as": "scagent-task", "drain-timeout": "2m"}' $'TimeoutStopSec=5\nWatchdogSec=6'
id=$(in_b scagent submit -detach -attempts 1 -on n1 -- sleep 25)
until_true busy 1
in_a systemctl stop scagent
[ "$(in_a systemctl show -P Result scagent)" = success ] || fail 'systemd ended the agent'
in_b scagent wait "$id" || fail 'the task did not end by itself'
in_a systemctl start scagent

step 'the watchdog restarts an agent that hangs'
pid=$(in_a systemctl show -P MainPID scagent)
in_a kill -STOP "$pid"
other() { [ "$(in_a systemctl is-active scagent)" = active ] && [ "$(in_a systemctl show -P MainPID scagent)" != "$pid" ]; }
until_true other
in_a journalctl --no-pager -u scagent | grep -i watchdog | tail -n 2

step 'scagent install leaves the package alone'
cp "$root/usr/bin/scagent" "$work/scagent"
{ # replaces ssh: runs the last argument on the host
  echo '#!/bin/bash'
  declare -p leader a clean
  declare -f inside in_a
  echo 'in_a sh -c "${@: -1}"'
} >"$work/ssh"
chmod +x "$work/ssh"
install() { "$work/scagent" install -no-secret -ssh "$work/ssh" n1 "$@" | tee "$work/install"; }
! install -- || fail 'it installed a second agent'
grep -q 'upgrade the package' "$work/install" || fail 'it does not say what to do'

step 'the package is removed cleanly'
stop_peer
run_block "$last"
rm -rf "$root/root/"* "$root/etc/systemd/system/scagent.service.d"
in_a systemctl daemon-reload
! in_a pgrep -a scagent || fail 'a process is left'
! in_a id scagent-task 2>/dev/null || fail 'the user is left'
left=$(in_a find / -xdev -name '*scagent*' -not -path '/proc/*' -not -path '/var/log/*' -not -path '/var/cache/*')
[ -z "$left" ] || fail "files are left: $left"
[ "$(in_a systemctl show -P LoadState scagent)" = not-found ] || fail 'the unit is left'

step 'scagent install upgrades the agent and its service'
test/tools/build.sh "$work/old"
install -binary "$work/old" -- || fail 'no agent is up'
in_a sed -i 's/^Type=.*/Type=simple/' /etc/systemd/system/scagent.service # as it once was
in_a systemctl daemon-reload
in_a systemctl restart scagent
until_true in_a scagent info # submit alone would start an agent of its own, and leave no task here
until_true in_a scagent submit -- true
state >"$work/before"
install -- || fail 'no agent is up'
grep -q 'new: program, service' "$work/install" || fail 'the program and the service are the old ones'
state | diff "$work/before" - || fail 'the upgrade lost the identity or tasks'

step 'a reload at once after a start'
for _ in 1 2 3; do
  in_a systemctl restart scagent
  in_a systemctl reload scagent
  sleep 5 # more starts in 10 s than systemd allows would fail
  [ "$(in_a systemctl is-active scagent)" = active ] || fail 'the reload ended the agent'
done

step 'a drain of two minutes'
install -- -drain-timeout 3m || fail 'no agent is up'
start_peer
id=$(in_b scagent submit -detach -attempts 1 -on n1 -- sleep 120)
until_true busy 1
in_a systemctl stop scagent
[ "$(in_a systemctl show -P Result scagent)" = success ] || fail 'systemd ended the agent'
in_b scagent wait "$id" || fail 'the task did not end by itself'
stop_peer

step 'scagent uninstall keeps the jobs and the secret'
state_files() { in_a sha256sum /etc/scagent/secret /var/lib/scagent/1/node.key; }
state_files >"$work/before"
in_a systemctl start scagent
in_a scagent uninstall
! in_a pgrep -a scagent || fail 'a process is left'
[ "$(in_a systemctl show -P LoadState scagent)" = not-found ] || fail 'the unit is left'
[ ! -e "$root/usr/local/bin/scagent" ] || fail 'the binary is left'

step 'scagent install without a host'
cp "$work/scagent" "$root/root/scagent"
in_a /root/scagent install || fail 'no agent is up'
state_files | diff "$work/before" - || fail 'the agent has another identity or secret'

step 'scagent install keeps variables, and hides their values'
in_a env SCAGENT_SLOTS=3 'SCAGENT_TASK_ENV=TOKEN=a "b" $c 5%' /root/scagent install || fail 'no agent is up'
in_a /root/scagent install || fail 'no agent is up'
[ "$(in_a scagent submit -- printenv TOKEN)" = 'a "b" $c 5%' ] || fail 'the variable is lost'
[ "$(in_a stat -c %a /etc/scagent/service.env)" = 600 ] || fail 'others can read the variables'

step 'the package names the files of scagent install'
cp "$debs/scagent_1.0.1_$arch.deb" "$root/root"
in_a apt-get install -y "/root/scagent_1.0.1_$arch.deb" | tee "$work/installed"
grep -q 'scagent.service and /usr/local/bin/scagent from "scagent install"' "$work/installed" || fail 'the package does not name them'

printf '\nall is well (%ss)\n' "$SECONDS"
