package dircache

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncFiles waits until the files in dir are on disk. It syncs the whole file system, which is much
// faster than syncing many thousands of files one by one.
func syncFiles(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}
