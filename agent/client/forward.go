package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
)

// Forwarding carries connections to a port of a task. Its fields Task and Worker say where they lead.
type Forwarding struct{ session }

// Forward prepares connections to a port on the loopback of a running task's worker. They end with ctx. The caller must
// close the Forwarding.
func (c *Client) Forward(ctx context.Context, id tasks.ID, port int) (*Forwarding, error) {
	s, err := c.openSession(ctx, id, "/forward", schema.ForwardRequest{Port: port})
	if err != nil {
		return nil, err
	}
	return &Forwarding{s}, nil
}

// Carry joins local to a new connection to the port, and closes local when that has ended. If the worker could not connect,
// or its bytes were cut short, Carry resets local and returns an error. A failure of local itself is not an error.
// Calls may be concurrent.
func (f *Forwarding) Carry(local net.Conn) error {
	err := f.conn.Open().Join(f.ctx, local)

	var refusal duplex.Refusal
	if errors.As(err, &refusal) {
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

// Wait returns nil when the task has ended, or an error if the session ends earlier. Calls of Carry then deliver the
// bytes that have arrived as long as these keep moving, and return.
func (f *Forwarding) Wait() error {
	_, err := f.awaitEnd()

	go func() {
		f.conn.AwaitStall(f.ctx)
		f.Close()
	}()
	return err
}
