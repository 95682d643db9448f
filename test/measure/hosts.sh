# shellcheck shell=bash
# Hosts for the measurements: network namespaces on one bridge, without a default route.
# Host I is the namespace nI, has the address 10.77.0.I, and is the port vI of the bridge.

checkout=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")

die() {
  echo "$*" >&2
  exit 1
}

# isolate ARG... starts the script again in namespaces of its own, and returns only there. All hosts and processes end
# with these namespaces. It sets tmp to a new directory, and scagent to SCAGENT_PROGRAM or a build of the working tree.
# If the script has a function download, that runs first, while there is still a network.
isolate() {
  if [ $$ = 1 ] && [ -n "${MEASURE_DIR-}" ]; then
    tmp=$MEASURE_DIR
    scagent=$tmp/scagent
    trap 'exit 1' INT TERM # process 1 ignores signals without a handler
    mount -nt tmpfs none /run || exit
    mount -nt sysfs none /sys || exit
    return
  fi

  [ "$EUID" = 0 ] || die "$0 needs root"
  tmp=$(mktemp -d) || exit
  trap 'rm -rf "$tmp"' EXIT
  chmod 1777 "$tmp" # tasks may run as another user

  if [ -n "${SCAGENT_PROGRAM-}" ]; then
    cp "$SCAGENT_PROGRAM" "$tmp/scagent" || exit
  else
    "$checkout/test/tools/build.sh" "$tmp/scagent" || exit
  fi

  if declare -F download >/dev/null; then
    download || exit
  fi

  MEASURE_DIR=$tmp unshare --net --pid --mount-proc --kill-child bash "$0" "$@"
  exit
}

# make_lan COUNT makes the hosts 1 to COUNT.
make_lan() {
  local i
  ip link add lan type bridge mcast_snooping 0 || exit
  ip link set lan up

  for i in $(seq "$1"); do
    ip netns add "n$i" || exit
    ip link add "v$i" type veth peer name eth0 netns "n$i" || exit
    ip link set "v$i" master lan up

    ip -n "n$i" addr add "10.77.0.$i/24" dev eth0
    ip -n "n$i" link set lo up
    ip -n "n$i" link set eth0 up
    ip -n "n$i" route add 224.0.0.0/4 dev eth0

    mkdir -m 700 "$tmp"/{home,run,state,conf}"$i"
  done
}

make_secret() {
  "$scagent" secret new -secret-file "$tmp/secret" >/dev/null 2>&1 || die "scagent has made no secret"
}

# exec_on I COMMAND... replaces the shell with a command on host I.
exec_on() {
  exec ip netns exec "n$1" env \
    HOME="$tmp/home$1" \
    XDG_RUNTIME_DIR="$tmp/run$1" \
    XDG_STATE_HOME="$tmp/state$1" \
    XDG_CONFIG_HOME="$tmp/conf$1" \
    "${@:2}"
}

on() (exec_on "$@")

# These print the bytes of host I, as its port counts them.
received() { cat "/sys/class/net/v$1/statistics/tx_bytes"; }
sent() { cat "/sys/class/net/v$1/statistics/rx_bytes"; }

# make_files DIR COUNT BYTES
make_files() {
  mkdir "$1"
  head -c $(($2 * $3)) /dev/urandom | split -d -a 6 -b "$3" - "$1/"
}

# processor_ticks PID prints the processor time of a process and its ended children, in hundredths of a second.
processor_ticks() {
  local stat
  read -ra stat <"/proc/$1/stat"
  echo $((stat[13] + stat[14] + stat[15] + stat[16]))
}

now_ms() { date +%s%3N; }

# await SECONDS COMMAND... repeats a command until it succeeds.
await() {
  local deadline=$(($(now_ms) + $1 * 1000))
  until "${@:2}" >/dev/null 2>&1; do
    [ "$(now_ms)" -le "$deadline" ] || return 1
    sleep 0.1
  done
}

# check NAME FIGURE LIMIT prints a verdict, and sets missed if the figure is above the limit.
check() {
  local verdict=reached
  if [ "$2" -gt "$3" ]; then
    verdict=MISSED
    # shellcheck disable=SC2034 # the script exits with it
    missed=1
  fi
  echo "    $1: $2; target $3, $verdict"
}

# narrow I RATE limits each direction of host I to a rate such as 100mbit.
narrow() {
  local bucket=(root tbf rate "$2" burst 64kb latency 50ms)
  tc qdisc add dev "v$1" "${bucket[@]}" || exit
  on "$1" tc qdisc add dev eth0 "${bucket[@]}" || exit
}

widen() {
  tc qdisc del dev "v$1" root
  on "$1" tc qdisc del dev eth0 root
}

# add_delay I MILLISECONDS delays each packet to and from host I. Its address moves to the interface "near".
add_delay() {
  local i=$1 hub=$tmp/hub$1
  command -v wirefilter >/dev/null || die "a delay needs Debian's packages vde-switch and vde-wirefilter"

  on "$i" ip tuntap add dev far mode tap
  on "$i" ip link add wire type bridge mcast_snooping 0
  on "$i" ip addr flush dev eth0
  on "$i" ip link set eth0 master wire up
  on "$i" ip link set far master wire up
  on "$i" ip link set wire up

  on "$i" ip tuntap add dev near mode tap
  on "$i" ip addr add "10.77.0.$i/24" dev near
  on "$i" ip link set near up
  on "$i" vde_switch --daemon --hub --tap near --sock "$hub" </dev/null >/dev/null 2>&1
  await 5 test -e "$hub/ctl" || die "vde_switch has not started"

  # wirefilter ends with its standard input.
  on "$i" setsid -f sh -c "sleep infinity | wirefilter -v $hub:tap://far -d $2" </dev/null >/dev/null 2>&1
}

# remove_delay I prepares a host without processes for another add_delay.
remove_delay() {
  local link
  for link in near far wire; do
    on "$1" ip link del "$link"
  done
  rm -rf "$tmp/hub$1"
}

# start_ssh I... opens a connection from host 1 to each of these hosts, and sets ssh to a program that uses these.
start_ssh() {
  local host
  mkdir /run/sshd
  ssh-keygen -q -t ed25519 -N '' -f "$tmp/key"

  ssh=$tmp/ssh
  cat >"$ssh" <<END
#!/bin/sh
exec ssh -F /dev/null -i $tmp/key -S $tmp/connection-%h -o IdentitiesOnly=yes -o LogLevel=error \\
  -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "\$@"
END
  chmod +x "$ssh"

  for host; do
    on "$host" /usr/sbin/sshd -f /dev/null -h "$tmp/key" -o "AuthorizedKeysFile=$tmp/key.pub" -o StrictModes=no \
      -o "SetEnv=HOME=$tmp/home$host" || die "sshd has not started"
    await 30 on 1 "$ssh" -MNf "10.77.0.$host" </dev/null || die "no ssh connection to n$host"
  done
}
