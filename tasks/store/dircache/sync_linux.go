package dircache

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncFiles returns when the files in a directory are on the disk. One call for the file system is much
// faster than one for each of many thousand files.
func syncFiles(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}
