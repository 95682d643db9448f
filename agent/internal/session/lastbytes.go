package session

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// After a task has ended, its last bytes are in the kernel's buffers, so there are few of them and
// they can be read at once. A connection that exceeds these limits must lead to another program,
// and isn't allowed to outlast the task.
const (
	maxLastBytes = 64 << 20
	portPatience = 5 * time.Second
	portInterval = 100 * time.Millisecond
)

// portReader reads a connection to the port of a task.
type portReader struct {
	conn       net.Conn
	total      atomic.Int64
	delivering atomic.Bool // the data from the last Read is still being sent to the client
}

func (r *portReader) Read(p []byte) (int, error) {
	r.delivering.Store(false)
	n, err := r.conn.Read(p)

	r.total.Add(int64(n))
	r.delivering.Store(n > 0)
	return n, err
}

// awaitLastBytes blocks until the task has ended and its remaining output has been read, or until
// ctx is done. Time spent waiting for a slow client doesn't count towards portPatience.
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
