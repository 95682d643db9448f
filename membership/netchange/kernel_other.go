//go:build !linux

package netchange

import (
	"context"

	"github.com/scagent/scagent/membership/wake"
)

// followKernel returns at once, because this package reads only the reports of Linux.
func followKernel(context.Context, wake.Signal) {}
