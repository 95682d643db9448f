//go:build !unix

package taskfs

import (
	"errors"
	"io/fs"
	"os"
)

// moveBetween is not needed here, where a worker keeps no caches for its tasks.
func moveBetween(_, _ *os.File, _ string) error { return errors.ErrUnsupported }

// OwnedBy reports true: directories cannot be given to other users here.
func OwnedBy(fs.FileInfo, *int) bool { return true }
