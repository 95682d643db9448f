//go:build unix

package workdir

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownedBy reports whether a file belongs to a user. For nil it returns true.
func ownedBy(st fs.FileInfo, uid *int) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	return uid == nil || ok && int(sys.Uid) == *uid
}

// lockShared locks a file until it is closed.
func lockShared(f *os.File) { unix.Flock(int(f.Fd()), unix.LOCK_SH) }
