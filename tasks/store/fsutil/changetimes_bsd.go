//go:build darwin || freebsd

package fsutil

import (
	"slices"

	"golang.org/x/sys/unix"
)

// KeepsChangeTimes reports whether the file system of a path is known to give a file a new change time with each write.
func KeepsChangeTimes(path string) bool {
	var where unix.Statfs_t
	if err := unix.Statfs(path, &where); err != nil {
		return false
	}
	return slices.Contains([]string{"apfs", "hfs", "ufs", "zfs"}, unix.ByteSliceToString(where.Fstypename[:]))
}
