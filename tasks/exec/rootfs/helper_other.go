//go:build !linux

package rootfs

import (
	"context"
	"errors"
	"io"
)

var errNeedsLinux = errors.New("images need Linux")

// Main is the entry point of the helper process. It always fails here, because the helper needs
// Linux.
func Main() int { return 1 }

func applyInHelper(context.Context, *order, io.Reader) (report, error) {
	return report{}, errNeedsLinux
}

func layerFormat() string { return "" }
