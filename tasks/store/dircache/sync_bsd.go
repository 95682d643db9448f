//go:build unix && !linux

package dircache

import (
	"os"
	"syscall"
)

// syncFile hands a file to the disk. On macOS, File.Sync would also flush the cache of the disk, for each file.
func syncFile(f *os.File) error { return os.NewSyscallError("fsync", syscall.Fsync(int(f.Fd()))) }
