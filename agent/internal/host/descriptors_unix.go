//go:build unix

package host

import (
	"math"
	"os"
	"runtime"
	"syscall"
)

// Descriptors implements worker.Descriptors for this process.
type Descriptors struct{}

// Limit returns how many files the process may have open.
func (Descriptors) Limit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, math.MaxInt32))
}

// Open returns how many files the process has open.
func (d Descriptors) Open() int {
	dir := "/dev/fd"
	if runtime.GOOS == "linux" {
		dir = "/proc/self/fd"

		// Since Linux 6.2, the size of the directory is the number of its entries.
		if info, err := os.Stat(dir); err == nil && info.Size() > 0 {
			return int(info.Size())
		}
	}

	f, err := os.Open(dir)
	if os.IsNotExist(err) || os.IsPermission(err) {
		return 0
	}
	if err != nil { // not even one descriptor is left
		return d.Limit()
	}
	defer f.Close()

	names, _ := f.Readdirnames(-1) // after an error the count is too low, so the task is still attempted
	return len(names)
}
