package duplex

import (
	"context"
	"time"
)

// stallInterval is how long AwaitStall waits for progress. It is long because the kernel's buffers
// hide the progress of a slow reader.
const stallInterval = time.Minute

// AwaitStall blocks until no stream has read or written anything for a whole stallInterval, or
// until ctx is done.
func (c *Conn) AwaitStall(ctx context.Context) {
	for {
		before := c.moved.Load()

		select {
		case <-time.After(stallInterval):
		case <-ctx.Done():
			return
		}

		if c.moved.Load() == before {
			return
		}
	}
}
