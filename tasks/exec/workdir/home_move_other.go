//go:build !unix

package workdir

import (
	"errors"
	"os"
)

// moveBetween is not needed here, where NewHomeCaches returns nil.
func moveBetween(_, _ *os.File, _ string) error { return errors.ErrUnsupported }
