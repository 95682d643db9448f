package session

import (
	"context"
	"fmt"
	"net/http"

	"golang.org/x/sync/semaphore"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/agent/internal/host"
)

// maxConnections limits the open connections of a session. Further ones are refused.
const maxConnections = 1024

// serveForward connects each stream that the client opens to the requested port, until the task
// ends.
func (s *Service) serveForward(ctx context.Context, w http.ResponseWriter, req *request) error {
	taskEnded, err := s.Worker.Ended(req.idOnWorker())
	if err != nil {
		return ended(req.Task)
	}

	raw, err := duplex.Upgrade(w)
	if err != nil {
		return err
	}

	f := &forwarder{entrance: s.Entrance, port: req.Forward.Port, taskEnded: taskEnded, open: semaphore.NewWeighted(maxConnections)}
	f.drained, f.cutOff = context.WithCancel(ctx)
	defer f.cutOff()

	conn := duplex.New(ctx, raw, f.carry)
	defer conn.Close()

	select {
	case <-taskEnded:
		f.drain(ctx, conn)
		finish(conn, api.SessionEnd{})
	case <-conn.Done():
	}
	return nil
}

// forwarder manages the forwarded connections of one session.
type forwarder struct {
	entrance  *host.Entrance
	port      int
	taskEnded <-chan struct{}
	open      *semaphore.Weighted

	drained context.Context // once done, all connections are closed, even if the client stays
	cutOff  context.CancelFunc
}

// carry joins a stream to a new connection to the port.
func (f *forwarder) carry(ctx context.Context, stream *duplex.Stream) {
	select {
	case <-f.taskEnded: // the port may belong to another program now
		stream.Close()
		return
	default:
	}

	if !f.open.TryAcquire(1) {
		stream.Refuse(fmt.Sprintf("too many open connections (the limit is %d)", maxConnections))
		return
	}
	defer f.open.Release(1)

	conn, err := f.entrance.Dial(ctx, f.port)
	if err != nil {
		stream.Refuse(err.Error())
		return
	}

	ctx, cut := context.WithCancel(ctx)
	defer cut()
	stop := context.AfterFunc(f.drained, cut)
	defer stop()

	port := &portReader{conn: conn}
	go func() {
		port.awaitLastBytes(ctx, f.taskEnded)
		cut()
	}()

	stream.JoinThrough(ctx, conn, port) // on an error, both programs see a connection reset
}

// drain waits for the open connections to finish, and cuts them off if they stall.
func (f *forwarder) drain(ctx context.Context, conn *duplex.Conn) {
	go func() {
		conn.AwaitStall(f.drained)
		f.cutOff()
	}()

	f.open.Acquire(ctx, maxConnections) // the end of ctx closes the connections too
}
