//go:build unix

package offered

import (
	"os"

	"golang.org/x/sys/unix"
)

const canWatchPipes = true

// unreadBytes returns how much data a pipe contains.
func unreadBytes(pipe *os.File) int64 {
	var n int
	if raw, err := pipe.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), fionread) }) // cannot fail for an open pipe
	}
	return int64(int32(n))
}
