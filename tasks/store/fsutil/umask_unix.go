//go:build unix

package fsutil

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// umask is read before other goroutines create files, because reading changes it for a moment.
var umask = readUmask()

func readUmask() fs.FileMode {
	mask := unix.Umask(0o077)
	unix.Umask(mask)
	return fs.FileMode(mask) &^ 0o700
}

// Umask returns the umask that this process had at its start, without the bits of the owner.
func Umask() fs.FileMode { return umask }
