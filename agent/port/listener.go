package port

import (
	"context"
	"net"
	"sync"
)

// listener is the net.Listener for the connections of one protocol (Sort).
type listener struct {
	addr  net.Addr        // constant
	queue chan net.Conn   // not accepted yet; push fails when it is full
	ctx   context.Context // cancelled by Close
	close context.CancelFunc

	mu sync.Mutex // held by push and Close, so that nothing is queued after Close
}

func newListener(addr net.Addr) *listener {
	ctx, cancel := context.WithCancel(context.Background())
	return &listener{addr: addr, queue: make(chan net.Conn, maxBacklog), ctx: ctx, close: cancel}
}

// push queues c, or returns the reason to refuse it.
func (l *listener) push(c net.Conn) (Reason, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.ctx.Err() != nil {
		return RefusedClosed, false
	}

	select {
	case l.queue <- c:
		return 0, true
	default:
		return RefusedBacklog, false
	}
}

// Accept waits for the next connection. After Close its error is net.ErrClosed.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.ctx.Done():
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
}

// Close stops the listener, and closes any connections that were not accepted. It may be called
// twice.
func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.close()
	dropAll(l.queue)
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
