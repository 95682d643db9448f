//go:build unix

package workdir

import (
	"os"

	"golang.org/x/sys/unix"
)

// moveBetween moves an entry from one open directory to another. It follows no link.
func moveBetween(from, to *os.File, name string) error {
	return os.NewSyscallError("renameat", unix.Renameat(int(from.Fd()), name, int(to.Fd()), name))
}
