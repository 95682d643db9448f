package blob

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriting has the disk write a range of a file, and does not wait for the end. Sync reports errors of the disk.
func startWriting(f *os.File, at, n int64) {
	unix.SyncFileRange(int(f.Fd()), at, n, unix.SYNC_FILE_RANGE_WRITE)
}
