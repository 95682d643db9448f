package fsutil

import (
	"io"
	"io/fs"
)

// SizeOf returns the size of r if it is a regular file, and otherwise 0.
func SizeOf(r io.Reader) int64 {
	f, ok := r.(interface{ Stat() (fs.FileInfo, error) })
	if !ok {
		return 0
	}

	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}
