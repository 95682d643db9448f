package fsutil

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	minFilesForSyncfs = 3

	// bytesPerSync is what a disk writes in the time of one sync, roughly.
	bytesPerSync = 4 << 20

	// Beyond soleSyncs, the disk combines concurrent syncs, and each costs only bytesPerFurtherSync.
	soleSyncs           = 16
	bytesPerFurtherSync = 128 << 10
)

// syncFileSystem syncs dir's whole file system, if that is likely to be cheaper than syncing the
// given number of files one by one. It reports whether it did. Such a sync also writes the data of
// all other programs.
func syncFileSystem(dir string, files int) (isSynced bool) {
	if files < minFilesForSyncfs || !syncfsReportsErrors() || unwrittenBytes() > costOfSyncs(files) {
		return false
	}

	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)

	// On FUSE and some others, syncfs does less than fsync.
	known := []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}
	var st unix.Statfs_t
	return unix.Fstatfs(fd, &st) == nil && slices.Contains(known, uint32(st.Type)) && unix.Syncfs(fd) == nil
}

// costOfSyncs returns how many bytes the disk writes in the time that it needs to sync files singly.
func costOfSyncs(files int) int64 {
	return int64(min(files, soleSyncs))*bytesPerSync + int64(max(files-soleSyncs, 0))*bytesPerFurtherSync
}

// syncfsReportsErrors reports whether the kernel is 5.17 or later. Earlier ones hide the errors of the file system's log.
var syncfsReportsErrors = sync.OnceValue(func() bool {
	var name unix.Utsname
	unix.Uname(&name)

	var major, minor int
	fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	return major > 5 || major == 5 && minor >= 17
})

// unwrittenBytes returns how much of the page cache is waiting to be written to disk, or
// math.MaxInt64 if that is unknown.
func unwrittenBytes() (n int64) {
	info, _ := os.ReadFile("/proc/meminfo")

	for _, name := range []string{"\nDirty:", "\nWriteback:"} {
		_, rest, _ := strings.Cut(string(info), name)

		var kibibytes int64
		if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
			return math.MaxInt64
		}
		n += kibibytes << 10
	}
	return n
}

// checkSynced returns any error that occurred while the file was written to disk. This is needed
// after syncfs, because another program's syncfs may have consumed the file system's error. It
// starts no I/O.
func checkSynced(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return err
	}
	defer f.Close()

	if err := unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE); err != nil && err != unix.ESPIPE {
		return &fs.PathError{Op: "sync", Path: path, Err: err}
	}
	return nil
}
