//go:build unix

package dircache

import (
	"io/fs"
	"syscall"
)

// diskBytes returns the space that a file takes.
func diskBytes(st fs.FileInfo) int64 {
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		return int64(sys.Blocks) * 512
	}
	return st.Size()
}
