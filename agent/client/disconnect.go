package client

import (
	"context"
	"net"
	"net/http/httptrace"
	"time"
)

// probeEvery is how often a request that is waiting for its response checks whether its connection
// is still open.
const probeEvery = 100 * time.Millisecond

// whenDisconnected returns a context for a request, and calls broken if net/http closes the
// request's connection before stop is called. This is needed because net/http reports a broken
// connection only after its read of the request body has returned.
func whenDisconnected(ctx context.Context, broken func()) (_ context.Context, stop func()) {
	watching, stop := context.WithCancel(ctx)

	watch := func(conn net.Conn) {
		for conn.SetWriteDeadline(time.Time{}) == nil { // it fails on a closed connection
			select {
			case <-watching.Done():
				return
			case <-time.After(probeEvery):
			}
		}
		broken()
	}

	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { go watch(got.Conn) }}
	return httptrace.WithClientTrace(ctx, trace), stop
}
