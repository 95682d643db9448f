//go:build !linux

package hints

import (
	"io/fs"
	"os"
)

// pipeHasData uses the size that macOS and the BSDs report for a pipe. It is always false on Windows.
func pipeHasData(_ *os.File, info fs.FileInfo) bool { return info.Size() > 0 }
