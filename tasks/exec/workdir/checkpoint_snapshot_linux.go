package workdir

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// hasWriter reports whether a process has the file open for writing. The kernel then denies a lease for reading, see
// fcntl(2). On a file system without leases the answer is false. Network file systems deny them for other reasons too.
func hasWriter(f *os.File) bool {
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

// birthTime returns when a file was made, or the zero time if the file system does not say.
func birthTime(f *os.File) time.Time {
	var st unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec))
}
