// Package netchange reports changes to this host's interfaces, addresses and routes.
package netchange

import (
	"context"

	"github.com/scagent/scagent/membership/wake"
)

// Watch signals changed once at the start and after each change, until ctx ends. If the system
// doesn't report changes, Watch signals continuously instead, so the receiver must pause between
// its checks.
func Watch(ctx context.Context, changed wake.Signal) {
	followKernel(ctx, changed)

	for ctx.Err() == nil {
		wake.Put(ctx, changed, struct{}{})
	}
}
