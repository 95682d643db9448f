package dircache

import (
	"io/fs"
	"os"
)

// diskBytes returns the space that a file takes.
func diskBytes(st fs.FileInfo) int64 { return st.Size() }

func syncFile(f *os.File) error { return f.Sync() }
