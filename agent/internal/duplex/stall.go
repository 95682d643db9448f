package duplex

import (
	"context"
	"time"
)

// stallInterval is long because the buffers of the kernel hide the progress of a slow reader.
const stallInterval = time.Minute

// AwaitStall returns after an interval in which no stream has moved a byte, or when ctx ends.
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
