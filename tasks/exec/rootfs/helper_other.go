//go:build !linux

package rootfs

import (
	"context"
	"errors"
	"io"
)

var errNeedsLinux = errors.New("images need Linux")

// Main is the helper process, which only Linux has.
func Main() int { return 1 }

func applyInHelper(context.Context, *order, io.Reader) (report, error) {
	return report{}, errNeedsLinux
}

func layerFormat() string { return "" }
