# shellcheck shell=bash disable=SC2154 # hosts.sh sets tmp and scagent
# Workers for hosts.sh that run without root. A bare one sees only busybox, scagent and the pool's secret.
# They join host 1, and need Debian's busybox-static.

worker_uid=4321
worker_pids=() # by host

# start_bare_worker I NAME fuse|no-fuse starts an empty worker with one slot on host I.
start_bare_worker() {
  local root=$tmp/root$1
  make_bare_root "$root"

  # shellcheck disable=SC2016 # the inner shell expands these
  exec_on "$1" unshare --mount bash -ec "$(declare -f enter_bare_root)"'; enter_bare_root "$@"' bash "$root" "$3" \
    "scagent agent -name $2 -slots 1 -secret-file secret -no-multicast -join 10.77.0.1" >"$tmp/agent$1.log" 2>&1 &
  worker_pids[$1]=$!
}

make_bare_root() {
  local root=$1 home=$1/home/worker
  mkdir -p "$root"/{bin,dev,etc,host,proc,sys} "$home"
  mkdir -m 1777 "$root/tmp"

  cp /bin/busybox "$root/bin" || exit
  chroot "$root" /bin/busybox --install -s /bin || die "a bare worker needs Debian's package busybox-static"
  ln "$scagent" "$root/bin/scagent" || exit

  echo "worker:x:$worker_uid:$worker_uid::/home/worker:/bin/sh" >"$root/etc/passwd"
  echo "worker:x:$worker_uid:" >"$root/etc/group"
  cp "$tmp/secret" "$home"
  chown -R "$worker_uid:$worker_uid" "$home"
}

# enter_bare_root ROOT fuse|no-fuse LINE replaces the shell with a line of the user "worker". It needs a mount namespace of its own.
enter_bare_root() {
  mount --bind "$1" "$1"
  cd "$1" || exit
  mount -t proc none proc
  mount -t sysfs -o ro none sys

  mount -t tmpfs -o mode=755 none dev
  cp -a /dev/{full,null,random,tty,urandom,zero} dev
  if [ "$2" = fuse ]; then
    cp -a /dev/fuse dev
    chmod 666 dev/fuse
  fi

  # Not chroot, because Linux denies user namespaces to a process in one.
  pivot_root . host
  /bin/umount -l /host
  exec /bin/env -i PATH=/bin /bin/su worker -c "cd && exec $3"
}

# start_equipped_worker I NAME starts a worker of the same user that has all programs of this machine.
start_equipped_worker() {
  local home=$tmp/root$1
  mkdir "$home"
  cp "$tmp/secret" "$home"
  chown -R "$worker_uid:$worker_uid" "$home"

  exec_on "$1" setpriv --reuid $worker_uid --regid $worker_uid --clear-groups env -i -C "$home" HOME="$home" PATH=/usr/bin:/bin \
    "$scagent" agent -name "$2" -slots 1 -secret-file secret -no-multicast -join 10.77.0.1 >"$tmp/agent$1.log" 2>&1 &
  worker_pids[$1]=$!
}

# await_worker I NAME
await_worker() {
  on 1 timeout 60 "$scagent" submit -on "$2" true </dev/null >/dev/null 2>&1 || die "$2 has not joined: $(tail -n 3 "$tmp/agent$1.log")"
}

# remove_worker I stops the worker of a host, and removes its files.
remove_worker() {
  kill "${worker_pids[$1]}"
  wait "${worker_pids[$1]}"
  rm -rf "$tmp/root$1"
}
