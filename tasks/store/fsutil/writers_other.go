//go:build !linux

package fsutil

import "os"

// HasWriter reports false, because this system does not say who has a file open.
func HasWriter(*os.File) bool { return false }
