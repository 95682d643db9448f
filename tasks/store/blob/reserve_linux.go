package blob

import (
	"os"

	"golang.org/x/sys/unix"
)

// reserve allocates disk space for a range of a file without changing the file's size. If that
// fails, the later write allocates the space.
func reserve(f *os.File, at, n int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, at, n)
}

// punch frees the disk space of a range of zeros, if the file system can.
func punch(f *os.File, at, n int64) {
	unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_PUNCH_HOLE, at, n)
}
