package fsutil

import (
	"os"

	"golang.org/x/sys/unix"
)

// HasWriter reports whether any process has the file open for writing. It finds out by asking for a
// read lease, which the kernel denies in that case (see fcntl(2)).
//
// It returns false if it can't tell: on a file system without leases, on a network file system,
// which denies leases for other reasons too, and for another user's file unless the caller is root.
func HasWriter(f *os.File) bool {
	var where unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &where); err != nil || isRemote(uint32(where.Type)) {
		return false
	}

	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // after an error, the close ends the lease
	}
	return err == unix.EAGAIN
}

func isRemote(fileSystem uint32) bool {
	return fileSystem == unix.NFS_SUPER_MAGIC || fileSystem == unix.CIFS_SUPER_MAGIC || fileSystem == unix.SMB2_SUPER_MAGIC
}
