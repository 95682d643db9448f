//go:build unix

package helper

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// inherited are the files that this process was started with, besides the standard three.
var inherited []int

// CloseInherited closes the files that a helper was started with, besides the standard three.
// Without this call they stay open in the helper, but its child processes do not inherit them.
func CloseInherited() {
	for _, fd := range inherited {
		unix.Close(fd)
	}
	inherited = nil
}

// WithFile returns a copy of files, a list for syscall.ProcAttr.Files, that passes fd to the new
// process as descriptor number. Any gap before number is filled with closed descriptors.
func WithFile(files []uintptr, number int, fd uintptr) []uintptr {
	const closed = ^uintptr(0)

	files = slices.Clone(files)
	for len(files) <= number {
		files = append(files, closed)
	}
	files[number] = fd
	return files
}

// withholdFiles prevents child processes from inheriting the files that this process was started
// with, besides the standard three: tasks must not get them.
func withholdFiles() {
	dir, err := os.Open("/dev/fd")
	if err != nil {
		return
	}
	defer dir.Close()

	// os.ReadDir may examine each entry, which fails on macOS for a kqueue.
	names, _ := dir.Readdirnames(0) // on an error, use the names read so far

	for _, name := range names {
		fd, err := strconv.Atoi(name)
		if err != nil || fd <= 2 {
			continue
		}

		// Files that a Go program has opened itself are closed on exec already.
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 {
			unix.CloseOnExec(fd)
			inherited = append(inherited, fd)
		}
	}
}
