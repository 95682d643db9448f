package client

import (
	"context"
	"errors"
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

// Carry joins local to a new connection to the port, and closes local when that has ended. It returns an error only if the
// worker could not connect. Calls may be concurrent.
func (f *Forwarding) Carry(local net.Conn) error {
	err := f.conn.Open().Join(f.ctx, local)

	var refusal duplex.Refusal
	if errors.As(err, &refusal) {
		return refusal
	}
	return nil
}

// Wait returns nil when the task has ended, or an error if the session ends earlier. Calls of Carry then deliver the
// bytes that have arrived, and return.
func (f *Forwarding) Wait() error {
	_, err := f.awaitEnd()
	return err
}
