#!/usr/bin/env bash
# Runs the README's two commands, whole, on machines that are unlike that of the gate. All have a source archive without .git.
#
#   test/suites/strangers.sh SETTING [ARGUMENT...]     the arguments are those of go test; with any, the demo is omitted
#
#   container   root with the capabilities of Docker: no mounts, no namespaces, no cgroups, no FUSE, no Python, no Node.js;
#               another user's processes start all the time
#   user        a user without root, with a long, linked and private TMPDIR, as on a Mac
#   developer   such a user who also works with scagent: its variables, a default secret, and common names for accounts and the host
#
# It needs root, and a TMPDIR that can hold an overlay.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/tools/buildsetting.sh
. test/tools/othercaches.sh
. test/tools/tree.sh

uid=4711
docker_capabilities=(audit_write chown dac_override fowner fsetid kill mknod net_bind_service net_raw setfcap setgid setpcap setuid sys_chroot)

# These tests start real agents, and no machine may skip them.
everywhere=(TestAgentsOnLoopbackRunJobs)

setting=${1-}
if [[ ! $setting =~ ^(container|user|developer)$ ]]; then
  echo "usage: test/suites/strangers.sh container|user|developer [ARGUMENT...]" >&2
  exit 2
fi

# All mounts are in the namespace, so they have ended when the directory is removed.
if [ -z "${STRANGER_DIR-}" ]; then
  go mod download
  work=$(mktemp -d)
  trap 'rm -rf --one-file-system "$work"' EXIT
  chmod 755 "$work"

  STRANGER_DIR=$work unshare --mount --net --uts --pid --fork --kill-child --mount-proc test/suites/strangers.sh "$@"
  exit
fi
work=$STRANGER_DIR
shift

# make_host gives the namespaces a network card, the source, and none of this machine's agents.
make_host() {
  ip link set lo up
  ip link add eth0 type veth peer name uplink
  ip addr add 10.76.0.2/24 dev eth0
  ip link set eth0 up
  ip link set uplink up
  ip route add default dev eth0

  mount -t tmpfs -o mode=755 tmpfs /run
  mount -t tmpfs -o mode=755 tmpfs /var/lib

  mkdir "$work/home" "$work/source"
  git archive "$(tree_hash)" | tar -x --no-same-permissions -C "$work/source"
  lend_modules "$work/modules"
}

# hide_interpreters covers Python and Node.js with the whiteouts of an overlay.
hide_interpreters() {
  local program
  mkdir "$work/whiteouts"
  for program in /usr/bin/{python*,pip,pip3*,node*,npm,npx,fusermount*}; do
    mknod "$work/whiteouts/${program##*/}" c 0 0
  done

  mount -t overlay -o "lowerdir=$work/whiteouts:/usr/bin" overlay /usr/bin
  mount -t tmpfs tmpfs /usr/local/bin
}

# make_devices DIR makes the /dev of a container.
make_devices() {
  mount -t tmpfs -o mode=755 tmpfs "$1"
  cp -a /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} "$1"

  mkdir "$1/pts" "$1/shm"
  mount -t devpts -o newinstance,ptmxmode=666 devpts "$1/pts"
  ln -s pts/ptmx "$1/ptmx"
  mount -t tmpfs -o size=64m,noexec tmpfs "$1/shm"
}

enter_container() {
  local root=/run/root point
  hide_interpreters

  for point in $(findmnt -n -l -o TARGET -t cgroup,cgroup2); do
    mount -o remount,bind,ro "$point"
  done
  mount --bind -o ro /proc/sys /proc/sys

  # The files of a container lie on an overlay.
  mkdir "$work"/{lower,upper,scratch}
  chmod 1777 "$work/upper"

  mkdir "$root"
  mount --rbind / "$root"
  make_devices "$root/dev"
  mount -t overlay -o "lowerdir=$work/lower,upperdir=$work/upper,workdir=$work/scratch" overlay "$root/tmp"
  mkdir -p "$root$work"
  mount --rbind "$work" "$root$work"

  # The kernel refuses user namespaces below a changed root, as Docker's filter of system calls does.
  become=(chroot "$root" setpriv --bounding-set "-all$(printf ',+%s' "${docker_capabilities[@]}")")
  variables=("GOCACHE=$(go env GOCACHE)")
}

enter_user() {
  local long=var/folders/zz/k3v9q1w57x20m8r4t6y0b2c40000gn/T
  mkdir -p "$work/private/$long"
  chmod 700 "$work/private/$long"
  ln -s private/var "$work/var"
  chown -R "$uid:$uid" "$work"/{home,source,"private/$long"}

  cat /etc/passwd - >"$work/passwd" <<<"stranger:x:$uid:$uid::$work/home:/bin/sh"
  cat /etc/group - >"$work/group" <<<"stranger:x:$uid:"
  mount --bind "$work/passwd" /etc/passwd
  mount --bind "$work/group" /etc/group
  lend_build_cache "$work/cache" "$uid"

  become=(setpriv --reuid "$uid" --regid "$uid" --init-groups)
  variables=("GOCACHE=$work/cache" "TMPDIR=$work/$long/" USER=stranger)
}

enter_developer() {
  local name id=5000 config=$work/home/.config
  enter_user
  hostname n1

  for name in ann bob alice lab scagent; do
    id=$((id + 1))
    echo "$name:x:$id:$id::/home/$name:/bin/sh" >>"$work/passwd"
    echo "$name:x:$id:" >>"$work/group"
  done

  as_stranger go run . secret new
  as_stranger go run . secret new -secret-file "$config/lab-secret"
  variables+=(
    SCAGENT=/usr/local/bin/scagent SCAGENT_ADDR="$work/home/agent.sock" SCAGENT_CLUSTER=lab SCAGENT_LOG_LEVEL=debug
    SCAGENT_SECRET_FILE="$config/lab-secret" XDG_CONFIG_HOME="$config" XDG_CACHE_HOME="$work/home/cache"
    VIRTUAL_ENV="$work/home/venv" NO_COLOR=1 TZ=Asia/Kathmandu LANG=de_DE.UTF-8
  )
}

# start_other_users keeps starting processes of another user, as the tests of other packages do now and then.
# Root in a container may not inspect them. They end with the namespace.
start_other_users() {
  while sleep 0.05; do
    setpriv --reuid 65534 --regid 65534 --clear-groups sleep 0.3 &
  done
}

# as_stranger COMMAND... has none of the gate's variables. The gate runs vet, and a busy machine needs more than 10 minutes.
as_stranger() {
  "${become[@]}" env -i -C "$work/source" "PATH=$(go env GOROOT)/bin:/usr/sbin:/usr/bin:/sbin:/bin" "HOME=$work/home" \
    "CGO_ENABLED=$CGO_ENABLED" "GOFLAGS=$GOFLAGS -vet=off -count=1 -timeout=1h" "GOMODCACHE=$work/modules" GOPROXY=off \
    "${variables[@]}" "$@"
}

make_host
"enter_$setting"
[ "$setting" != container ] || start_other_users >/dev/null 2>&1 &

if [ $# -gt 0 ]; then
  as_stranger go test "$@"
  exit
fi

as_stranger go run . demo
untagged as_stranger go test ./...

mapfile -t tagged < <(tagged_packages)
as_stranger go test "${tagged[@]}"

for name in "${everywhere[@]}"; do
  as_stranger go test -v -run "^$name\$" ./command | tee "$work/said"
  grep -q -e "^--- PASS: $name" "$work/said"
done
