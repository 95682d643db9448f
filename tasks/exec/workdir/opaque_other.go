//go:build !linux

package workdir

import "os"

// isOpaque reports false, since only linux has overlays.
func isOpaque(*os.Root) bool { return false }
