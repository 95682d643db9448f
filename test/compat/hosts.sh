# shellcheck shell=bash
# Gives the script that sources it five hosts, 10.77.0.1 to 10.77.0.5, and a directory T. CLI is the program in its first argument.
#
# The script starts again with its own processes, network and mounts. So it sees no agent of the machine, and
# all that it has started ends with it.
if [ ! -x "${1-}" ]; then
  echo "$0: the first argument must be a build of scagent" >&2
  exit 2
fi

if [ -z "${COMPAT_DIR-}" ]; then
  T=$(mktemp -d)
  trap 'rm -rf "$T"' EXIT
  chmod 777 "$T"
  COMPAT_DIR=$T unshare --pid --fork --kill-child --mount-proc --net bash "$0" "$@"
  exit
fi

T=$COMPAT_DIR
CLI=$(realpath "$1")
export CLI
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs -o mode=755 tmpfs /var/lib

# Root's default secret and configuration are in /etc/scagent. An overlay provides the mount point
# for an empty directory there, without changing the machine's /etc.
mkdir /run/etc /run/etc/upper /run/etc/work /run/etc/upper/scagent
cp -L /etc/hosts /run/etc/upper # in a container this file is a mount, which the overlay would hide
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
mount -t tmpfs -o mode=755 tmpfs /etc/scagent

ip link add bridge type bridge mcast_snooping 0
ip link set bridge up
for i in 1 2 3 4 5; do
  ip netns add "h$i"
  ip link add "port$i" type veth peer name eth0 netns "h$i"
  ip link set "port$i" master bridge up
  ip -n "h$i" addr add "10.77.0.$i/24" dev eth0
  ip -n "h$i" link set lo up
  ip -n "h$i" link set eth0 up
  ip -n "h$i" route add 224.0.0.0/4 dev eth0
  mkdir -m 700 "$T/run$i"
  mkdir "$T/home$i" "$T/state$i"
done
