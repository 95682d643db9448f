package fsutil

import "golang.org/x/sys/unix"

const zfsMagic = 0x2fc12fc1

// KeepsChangeTimes reports whether the file system of a path is known to give a file a new change time with each write.
// exFAT and sshfs have no such time, NFS shows it late, and tmpfs misses writes through a memory map.
func KeepsChangeTimes(path string) bool {
	var where unix.Statfs_t
	if err := unix.Statfs(path, &where); err != nil {
		return false
	}

	switch uint32(where.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, zfsMagic:
		return true
	}
	return false
}
