package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
)

// Forwarding forwards connections to a port of a running task; see Client.Forward. Its fields Task
// and Worker are the ID of that task and the name of its worker.
type Forwarding struct{ session }

// Forward opens a tunnel to a port on the loopback interface of a running task's worker. Pass each
// local connection to Forwarding.Carry. The connections are closed when ctx ends. The caller must
// close the Forwarding.
func (c *Client) Forward(ctx context.Context, id tasks.ID, port int) (*Forwarding, error) {
	s, err := c.openSession(ctx, id, "/forward", api.ForwardRequest{Port: port})
	if err != nil {
		return nil, err
	}
	return &Forwarding{s}, nil
}

// Carry opens a new connection to the forwarded port, and copies data between it and local in both
// directions. It closes local when the connection has ended. It may be called concurrently.
//
// If the worker couldn't connect, or its data was cut short, Carry resets local and returns an
// error. A failure of local itself is not an error.
func (f *Forwarding) Carry(local net.Conn) error {
	err := f.conn.Open().Join(f.ctx, local)

	if refusal, ok := errors.AsType[duplex.Refusal](err); ok {
		return refusal
	}

	if err != nil && f.isCut(err) {
		return fmt.Errorf("a connection to %s was reset, so its data may be incomplete", f.Worker)
	}
	return nil
}

// isCut reports whether an error of a stream comes from the session or the worker, and not from the local program.
func (f *Forwarding) isCut(err error) bool {
	return f.ctx.Err() != nil || errors.Is(err, duplex.ErrLost) || errors.Is(err, io.ErrClosedPipe)
}

// Wait waits until the task has ended, and returns nil. If the tunnel breaks earlier, it returns an
// error. Afterwards, calls of Carry that are in progress deliver the data already received, as long
// as the local side keeps reading, and then return.
func (f *Forwarding) Wait() error {
	_, err := f.awaitEnd()

	go func() {
		f.conn.AwaitStall(f.ctx)
		f.Close()
	}()
	return err
}
