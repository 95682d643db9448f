//go:build unix

package taskfs

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// moveBetween moves an entry from one open directory to another. It follows no link.
func moveBetween(from, to *os.File, name string) error {
	return os.NewSyscallError("renameat", unix.Renameat(int(from.Fd()), name, int(to.Fd()), name))
}

// OwnedBy reports whether a file belongs to a user. For nil it returns true.
func OwnedBy(st fs.FileInfo, uid *int) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	return uid == nil || ok && int(sys.Uid) == *uid
}
