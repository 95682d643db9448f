// Package netchange reports changes of the interfaces, addresses and routes of this host. It is not part of the
// stable API.
package netchange

import (
	"context"

	"github.com/scagent/scagent/membership/wake"
)

// Watch sends the signal at its start and after each change, until ctx ends. If the system does not report changes,
// the signal is always ready. The receiver must therefore pause between its checks.
func Watch(ctx context.Context, changed wake.Signal) {
	followKernel(ctx, changed)

	for ctx.Err() == nil {
		wake.Put(ctx, changed, struct{}{})
	}
}
