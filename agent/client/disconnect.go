package client

import (
	"context"
	"net"
	"net/http/httptrace"
	"time"
)

// probeEvery is how often a request without an answer checks its connection.
const probeEvery = 100 * time.Millisecond

// whenDisconnected returns a context for a request. It calls broken if net/http closes the connection before stop is called.
// net/http reports a broken connection only after the read of the request's body has returned.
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
