//go:build unix && !linux

package dircache

import (
	"os"
	"syscall"
)

// syncFile sends a file's data to the drive with a plain fsync. On macOS, File.Sync would also
// flush the drive's cache, once per file.
func syncFile(f *os.File) error { return os.NewSyscallError("fsync", syscall.Fsync(int(f.Fd()))) }
