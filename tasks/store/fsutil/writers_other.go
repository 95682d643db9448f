//go:build !linux

package fsutil

import (
	"io/fs"
	"os"
)

// HasWriter reports false, because this system does not say who has a file open.
func HasWriter(*os.File) bool { return false }

// IsOnlyAppended reports false, because this system does not say who has a file open.
func IsOnlyAppended(fs.FileInfo) bool { return false }
