//go:build unix

package local

import (
	"io/fs"
	"os"
	"syscall"
)

// IsMine reports whether a file belongs to this user.
func IsMine(info fs.FileInfo) bool { return int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() }
