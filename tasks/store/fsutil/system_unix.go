//go:build unix

package fsutil

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// SyncDirStrict makes the names in a directory durable. Unlike SyncDir, it returns an error if this
// user may not read the directory. Some network file systems cannot sync directories. That is not
// an error, and names are then only as durable as the file system makes them.
func SyncDirStrict(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()

	err = d.Sync()
	unsupported := errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOSYS)
	if unsupported {
		return nil
	}
	return err
}

// NoSpace reports whether err means that the disk is full, or that a quota or the file size limit
// was reached.
func NoSpace(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EFBIG)
}

// deviceOf returns the device number of dir's file system, or 0 after an error.
func deviceOf(dir string) uint64 {
	var st unix.Stat_t
	unix.Stat(dir, &st)
	return uint64(st.Dev)
}
