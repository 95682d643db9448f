//go:build unix

package hints

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// PipeHasEnded reports whether a pipe is empty and has no writer, without reading from it.
func PipeHasEnded(f *os.File, info fs.FileInfo) bool {
	state := []unix.PollFd{{Events: unix.POLLIN}}
	if raw, err := f.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			state[0].Fd = int32(fd)
			unix.Poll(state, 0) // after an error, the pipe counts as open
		})
	}
	return state[0].Revents&(unix.POLLHUP|unix.POLLIN) != 0 && !pipeHasData(f, info)
}
