package fsutil

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriting starts writing a range of a file to disk, and doesn't wait for that to finish. A
// later Sync reports any disk errors.
func startWriting(f *os.File, at, n int64) {
	unix.SyncFileRange(int(f.Fd()), at, n, unix.SYNC_FILE_RANGE_WRITE)
}
