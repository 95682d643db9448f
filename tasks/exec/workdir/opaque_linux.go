package workdir

import (
	"os"

	"golang.org/x/sys/unix"
)

// isOpaque reports whether a directory in the upper layer of an overlay hides the one below it. The task
// has then removed that directory and made a new one.
func isOpaque(dir *os.Root) bool {
	f, err := dir.Open(".")
	if err != nil {
		return false
	}
	defer f.Close()

	for _, name := range []string{"user.overlay.opaque", "trusted.overlay.opaque"} {
		var value [1]byte
		if n, err := unix.Fgetxattr(int(f.Fd()), name, value[:]); err == nil && n == 1 && value[0] == 'y' {
			return true
		}
	}
	return false
}
