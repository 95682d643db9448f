//go:build !linux

package netchange

import (
	"context"

	"github.com/scagent/scagent/membership/wake"
)

// followKernel returns at once, because this package can follow changes only on Linux.
func followKernel(context.Context, wake.Signal) {}
