//go:build unix

package workdir

import (
	"io/fs"
	"syscall"
)

// ownedBy reports whether a file belongs to a user. For nil it returns true.
func ownedBy(st fs.FileInfo, uid *int) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	return uid == nil || ok && int(sys.Uid) == *uid
}
