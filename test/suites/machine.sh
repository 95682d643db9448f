#!/usr/bin/env bash
# Boots Debian with systemd under qemu, and checks what namespaces cannot show: the services of root and of a user, their
# upgrade from the last release, limits of memory, a stepped clock, and power cuts.
#
#   test/suites/machine.sh           RELEASE=COMMIT upgrades from another release
#
# It needs root on Debian for x86-64, and the packages qemu-system-x86, qemu-utils, debootstrap, e2fsprogs, openssh-client,
# iproute2 and jq. The guest's disk and the program of the release are cached.
set -euo pipefail
cd "$(dirname "$0")/../.."

step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }

# The builds need the network. The checks then run in namespaces, apart from this host's network and agents.
if [ "${1-}" != -inside ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT

  step 'the guest and the programs'
  image=$(test/suites/machine/image.sh)
  old=$work/release
  test/tools/build.sh "$old" "${RELEASE:-last}"
  test/tools/build.sh "$work/scagent"

  unshare --net --mount test/suites/machine.sh -inside "$work" "$image" "$old"
  exit
fi

work=$2
image=$3
old=$4
new=$work/scagent
mount -t tmpfs tmpfs /run

# shellcheck source=test/suites/machine/guest.sh
. test/suites/machine/guest.sh
trap cut_power EXIT

fail() {
  printf 'FAILED: %s\n' "$*" >&2
  as root 'journalctl --no-pager -n 40 _COMM=scagent' >&2 || tail -n 40 "$work/console" >&2
  exit 1
}

# The functions below act for this user of the guest.
user=root

# sc ARGUMENT... runs the installed program.
sc() { as "$user" "PATH=\$PATH:.local/bin scagent ${*@Q}"; }

# service VERB
service() {
  if [ "$user" = root ]; then
    as root "systemctl $1 scagent"
  else
    as "$user" "systemctl --user $1 scagent"
  fi
  eventually sc info
}

# install_with PROGRAM [ARGUMENT...] prints both streams.
install_with() {
  local ssh="ssh -F $work/ssh_config -o ConnectTimeout=3600 -o ServerAliveInterval=0"
  env -i PATH="$PATH" HOME="$work" "$1" install -ssh "$ssh" -secret-file "$work/secret" "$user@guest" "${@:2}" 2>&1
}

# prints TEXT COMMAND... fails unless a command succeeds, and its output contains a text.
prints() {
  local output
  output=$("${@:2}" 2>&1) || fail "${*:2}: $output"
  [[ $output == *"$1"* ]] || fail "${*:2} does not print \"$1\": $output"
}

# holds FILTER ARGUMENT... tells whether a filter of jq is true for the JSON of a command.
holds() { sc "$2" -json "${@:3}" | jq -e "$1" >/dev/null; }

# A task of this script runs until the guest has the file that its argument names.
# shellcheck disable=SC2016 # the task expands it
gated=(sh -c 'until [ -e "$0" ]; do sleep 1; done; echo passed')

# check_upgrade TASK_USER OPTION...
check_upgrade() {
  local task_user=$1 identity ended waiting
  prints 'is up' install_with "$old" -- "${@:2}" -slots 3 -name 'the "50%" guest'
  identity=$(sc info -json | jq .id)

  ended=$(sc submit -q -detach -- echo before the upgrade)
  sc wait "$ended"
  sc available off
  waiting=$(sc submit -q -detach -- id -un)

  prints "-slots 3 -name 'the \"50%\" guest' (tasks run as user $task_user)" install_with "$new"
  [ "$(as "$user" "sha256sum </proc/\$(pgrep -o -u $user -f 'scagent agent')/exe")" = "$(sha256sum <"$new")" ] ||
    fail 'the old program still runs'
  holds ".id == $identity and .slots == 3 and .name == \"the \\\"50%\\\" guest\"" info || fail "the agent has changed: $(sc info)"

  sc available on
  sc wait "$waiting"
  prints "$task_user" sc logs "$waiting"
  prints 'before the upgrade' sc logs "$ended"
  prints 'nothing is new' install_with "$new"
}

# dd allocates its whole block.
greedy=(dd if=/dev/zero of=/dev/null bs=200M count=1)

check_memory_limit() {
  local id
  id=$(sc submit -q -detach -need memory=50MB -- "${greedy[@]}")
  ! sc wait "$id" || fail 'a task has exceeded its -need memory'
  prints 'its limit is 50' sc status "$id"

  sc submit -q -need memory=400MB -- "${greedy[@]}" 2>/dev/null || fail 'a task within its -need memory has failed'
}

check_missing_memory_limit() {
  local id
  id=$(sc submit -q -detach -need memory=50MB -- "${gated[@]}" /tmp/measured)
  eventually status_has 'only a reservation' "$id"
  as root 'touch /tmp/measured'
  sc wait "$id"
  prints 'only a reservation' sc status "$id"
}

# status_has TEXT ID
status_has() { [[ $(sc status "$2") == *"$1"* ]]; }

set_clock() { as root "date -s '$1'" >/dev/null; }

# The runs of each schedule count themselves in a file.
schedules=(interval cron)
count_runs() { as root "cat /tmp/runs.$1 2>/dev/null | wc -l"; }
has_more_runs() { [ "$(count_runs "$1")" -gt "$2" ]; }

# await_runs waits for a further run of each schedule.
await_runs() {
  local name
  local -A before
  for name in "${schedules[@]}"; do
    before[$name]=$(count_runs "$name")
  done
  for name in "${schedules[@]}"; do
    eventually has_more_runs "$name" "${before[$name]}"
  done
}

# check_took ID SINCE fails if status shows more time than has passed here.
check_took() {
  local took
  took=$(sc status -json "$1" | jq '(.tasks[0] // .) | [.finished_at, .started_at] | map(.[:19] + "Z" | fromdate) | .[0] - .[1]')
  ((took >= 0 && took <= SECONDS - $2 + 5)) || fail "a task of $((SECONDS - $2)) s took $took s: $(sc status "$1")"
}

# step_clock_under_task STEP
step_clock_under_task() {
  local id began=$SECONDS gate=/tmp/stepped$SECONDS
  id=$(sc submit -q -detach -- "${gated[@]}" "$gate")
  eventually holds '(.tasks[0] // .) | .state == "running"' status "$id"

  set_clock "$1"
  as root "touch $gate"
  sc wait "$id"
  check_took "$id" "$began"
}

check_clock() {
  local interval cron
  interval=$(sc submit -q -detach -every 20s -shell 'echo >>/tmp/runs.interval')
  cron=$(sc submit -q -detach -every '* * * * *' -shell 'echo >>/tmp/runs.cron')

  step_clock_under_task '+5 hours'
  await_runs
  step_clock_under_task '-5 hours'
  await_runs

  step 'the clock is set back while the agent is off'
  as root 'systemctl stop scagent'
  set_clock '-5 hours'
  service start
  await_runs

  set_clock '+5 hours'
  sc cancel "$interval" "$cron"
}

# The power fails at once after the agent has confirmed a result and a submission.
check_power_cut() {
  local gate=/tmp/powered.$user running boot ended waiting
  running=$(sc submit -q -detach -- "${gated[@]}" "$gate")
  eventually holds '(.tasks[0] // .) | .state == "running"' status "$running"

  ended=$(sc submit -q -detach -attempts 1 -out numbers -shell 'seq 100000 >numbers; cat /proc/sys/kernel/random/boot_id')
  boot=$(as root 'cat /proc/sys/kernel/random/boot_id')
  sc wait "$ended"
  waiting=$(sc submit -q -detach -after "$running" -- echo afterwards)
  cut_power

  # Root's login does not start the service of a user.
  power_on
  eventually as root "pgrep -u $user -f '[s]cagent agent'"
  eventually sc info

  prints "$boot" sc logs "$ended"
  sc fetch "$ended"
  [ "$(as "$user" 'sha256sum <numbers')" = "$(seq 100000 | sha256sum)" ] || fail 'the file of a result is damaged'

  as root "touch $gate"
  sc wait "$running" "$waiting" || fail 'a job has not survived'
  prints passed sc logs "$running"
  prints afterwards sc logs "$waiting"
}

# uninstall N runs the Nth block of commands that the manual has for it.
uninstall() {
  local commands left
  commands=$(awk -v want="$1" '/^To undo/ { begun = 1 } /^```/ { on = 0 } on; begun && /^```sh$/ { on = ++n == want }' docs/operate/install.md)
  as "$user" "set -e; PATH=\$PATH:.local/bin; $commands"

  left=$(as root "pgrep -a scagent; find /etc /usr/local /var/lib /home /root -name '*scagent*'")
  [ -z "$left" ] || fail "this is left: $left"
}

step 'the first boot'
"$new" secret new -secret-file "$work/secret" 2>/dev/null
prepare_guest
power_on

step "root's service keeps its options and jobs in an upgrade"
check_upgrade nobody -run-as nobody
as root sync

step "root's service limits memory"
check_memory_limit

step 'the clock is five hours ahead for a while'
check_clock

step "root's service after a power cut"
check_power_cut

step '-- removes the options'
prints ' to none (tasks run as user root)' install_with "$new" --
uninstall 1

# The guest has no polkit, so only root can let a service outlast the sessions of its user.
as root 'loginctl enable-linger ada'
user=ada

step "a user's service keeps its options and jobs in an upgrade"
check_upgrade ada
as root sync

step "a user's service limits memory, also after a reload"
check_memory_limit
service reload
as ada 'systemctl --user daemon-reload'
check_memory_limit

step "a user's service after a power cut"
check_power_cut
check_memory_limit

step 'without delegation, status says that memory has no limit'
as ada 'sed -i /^Delegate=/d .config/systemd/user/scagent.service && systemctl --user daemon-reload'
service restart
check_missing_memory_limit
uninstall 2

printf '\nall is well (%ss)\n' "$SECONDS"
