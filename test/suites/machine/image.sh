#!/usr/bin/env bash
# Prints the directory with the kernel, the initrd and the disk of the guest of test/suites/machine.sh.
# It builds them first, unless the cache has those of this version of the script.
#
# The guest is Debian 12 with systemd and sshd, and has the users root and ada. It has no key yet.
set -euo pipefail

version=$(sha256sum <"$0" | cut -c 1-12)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/scagent-ci/machine
image=$cache/$version

packages=(linux-image-cloud-amd64 systemd-sysv libpam-systemd dbus dbus-user-session udev openssh-server procps zstd)

# find_mirror prints the address from which apt gets Debian's main archive.
find_mirror() {
  # shellcheck disable=SC2016 # apt fills in the field
  apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Component: main' | sed -n 1p
}

# bootstrap ROOT installs the packages.
bootstrap() {
  local mirror proxy=''
  mirror=$(find_mirror)
  if [ -z "$mirror" ]; then
    echo 'apt knows no mirror of Debian; run this on Debian, after: apt-get update' >&2
    return 1
  fi
  eval "$(apt-config shell proxy Acquire::http::Proxy)"

  # A small initrd saves much time under emulation.
  mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d" "$1/etc/dpkg/dpkg.cfg.d"
  echo MODULES=list >"$1/etc/initramfs-tools/conf.d/small"
  printf '%s\n' virtio_pci virtio_blk >"$1/usr/share/initramfs-tools/modules.d/disk"
  echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/fast"

  # The mounts of debootstrap end with their namespace, even after a failure.
  http_proxy=${http_proxy:-$proxy} unshare --mount \
    debootstrap --variant minbase --include "$(IFS=,; echo "${packages[*]}")" bookworm "$1" "$mirror"
}

# configure ROOT
configure() {
  echo guest >"$1/etc/hostname"
  echo '127.0.0.1 localhost guest' >"$1/etc/hosts"
  truncate -s 0 "$1/etc/resolv.conf"
  useradd --root "$1" --create-home --password '*' ada

  cat >"$1/etc/systemd/network/wire.network" <<'END'
[Match]
Driver=virtio_net

[Network]
Address=10.98.0.2/24
LinkLocalAddressing=no
END
  systemctl --root "$1" enable systemd-networkd

  # The timers would fire when the clock is stepped.
  systemctl --root "$1" mask timers.target getty.target e2scrub_reap.service

  # Each run has its own key, which qemu passes to the guest.
  echo qemu_fw_cfg >"$1/etc/modules-load.d/key.conf"
  cat >"$1/etc/ssh/sshd_config.d/key.conf" <<'END'
AuthorizedKeysCommand /bin/cat /sys/firmware/qemu_fw_cfg/by_name/opt/key/raw
AuthorizedKeysCommandUser root
LoginGraceTime 0
END
}

build() {
  local root=$cache/new/root
  rm -rf "${cache:?}"/*
  mkdir -p "$root"

  bootstrap "$root"
  configure "$root"

  cp --dereference "$root/vmlinuz" "$cache/new/kernel"
  cp --dereference "$root/initrd.img" "$cache/new/initrd"
  rm -r "$root/var/cache/apt" "$root/var/lib/apt/lists"
  mke2fs -q -t ext4 -d "$root" "$cache/new/disk" 3G

  rm -rf "$root"
  mv "$cache/new" "$image"
}

mkdir -p "$cache"
exec 9>"$cache.lock"
flock 9

[ -d "$image" ] || build >&2
echo "$image"
