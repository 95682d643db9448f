# shellcheck shell=bash
# Starts the guest of test/suites/machine.sh, and runs commands in it. The caller has a network namespace of its own.
: "${image:?the directory of image.sh}" "${work:?a temporary directory}"

qemu=(qemu-system-x86_64 -m 1024 -nodefaults -display none -kernel "$image/kernel")
qemu_pid=''

# kvm_works tells whether KVM runs the kernel until that misses its disk. In some virtual machines it opens, and then hangs.
kvm_works() {
  timeout 20 "${qemu[@]}" -accel kvm -cpu host -no-reboot -serial "file:$work/probe" -append 'console=ttyS0 panic=-1' 2>/dev/null &&
    grep -q 'Unable to mount root' "$work/probe"
}

# prepare_guest makes the disk, the cable and the key.
prepare_guest() {
  if kvm_works; then
    echo 'the guest uses KVM'
    qemu+=(-accel kvm -cpu host)
  else
    echo 'the guest is emulated'
    qemu+=(-accel tcg)
  fi

  qemu-img create -q -f qcow2 -b "$image/disk" -F raw "$work/disk"

  ip tuntap add wire mode tap
  ip address add 10.98.0.1/24 dev wire
  ip link set wire up
  ip link set lo up

  ssh-keygen -q -t ed25519 -N '' -f "$work/key"
  cat >"$work/ssh_config" <<END
HostName 10.98.0.2
IdentityFile $work/key
UserKnownHostsFile $work/known_hosts
StrictHostKeyChecking accept-new
KexAlgorithms curve25519-sha256
BatchMode yes
LogLevel ERROR
END
}

# as USER LINE runs a line in the guest.
as() { ssh -F "$work/ssh_config" -n "$1@guest" "$2"; }

# eventually COMMAND... repeats a command until it succeeds. It counts tries instead of seconds, so a slow guest gets more time.
eventually() {
  local tries
  for ((tries = 0; tries < 900; tries++)); do
    ! "$@" >"$work/last_try" 2>&1 || return 0
    kill -0 "$qemu_pid" || fail 'qemu has ended'
    sleep 1
  done
  fail "this never succeeds: $*: $(cat "$work/last_try")"
}

power_on() {
  "${qemu[@]}" -initrd "$image/initrd" -serial "file:$work/console" \
    -append 'root=/dev/vda rw console=ttyS0 quiet systemd.default_timeout_start_sec=1h' \
    -drive "if=virtio,format=qcow2,file=$work/disk" \
    -nic tap,ifname=wire,script=no,downscript=no,model=virtio-net-pci \
    -device virtio-rng-pci \
    -fw_cfg "name=opt/key,file=$work/key.pub" &
  qemu_pid=$!

  eventually as root 'test ! -e /run/nologin'
}

# cut_power loses all that the guest has not written to its disk.
cut_power() {
  [ -n "$qemu_pid" ] || return 0
  {
    kill -KILL "$qemu_pid"
    wait "$qemu_pid"
  } 2>/dev/null || true
  qemu_pid=''
}
