package session

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// The last bytes of a task that has ended are in the buffers of the kernel, so they are few and ready at once. A
// connection that exceeds these limits leads to another program, and must not outlast the task.
const (
	maxLastBytes = 64 << 20
	portPatience = 5 * time.Second
	portInterval = 100 * time.Millisecond
)

// portReader reads a connection to the port of a task.
type portReader struct {
	conn       net.Conn
	total      atomic.Int64
	delivering atomic.Bool // the bytes of the last Read wait for the client
}

func (r *portReader) Read(p []byte) (int, error) {
	r.delivering.Store(false)
	n, err := r.conn.Read(p)

	r.total.Add(int64(n))
	r.delivering.Store(n > 0)
	return n, err
}

// awaitLastBytes returns when the task has ended and none of its bytes remain, or when ctx ends. The time that a slow
// client takes does not count.
func (r *portReader) awaitLastBytes(ctx context.Context, taskEnded <-chan struct{}) {
	if !wake.Wait(ctx, taskEnded) {
		return
	}

	r.conn.SetWriteDeadline(time.Now().Add(portPatience))
	limit := r.total.Load() + maxLastBytes

	var waited time.Duration
	for waited < portPatience && r.total.Load() < limit {
		if !wake.Wait(ctx, time.After(portInterval)) {
			return
		}
		if !r.delivering.Load() {
			waited += portInterval
		}
	}
}
