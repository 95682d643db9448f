package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
)

// Execution is a command inside a task. Its fields Task and Worker say where it runs.
type Execution struct{ session }

// Exec starts a command inside a running task, or in the kept directory of a failed one. The command is killed when ctx
// ends. The caller must close the Execution.
func (c *Client) Exec(ctx context.Context, id tasks.ID, r schema.ExecRequest) (*Execution, error) {
	s, err := c.openSession(ctx, id, "/exec", r)
	if err != nil {
		return nil, err
	}
	return &Execution{s}, nil
}

// Attach copies the streams of the command until it has ended. An error of a stream kills the command. A read of stdin
// may outlast the call, and after an error a write may too.
func (x *Execution) Attach(stdin io.Reader, stdout, stderr io.Writer) (schema.ExecResult, error) {
	go func() {
		if x.copy("input", x.conn.Standard, stdin) {
			x.conn.Standard.CloseWrite()
		}
	}()

	written := make(chan bool, 2)
	go func() { written <- x.copy("output", stdout, x.conn.Standard) }()
	go func() { written <- x.copy("error", stderr, x.conn.Stderr) }()

	result, err := x.awaitEnd()
	for range cap(written) {
		select {
		case <-written:
		case <-x.ctx.Done():
		}
	}

	if x.ctx.Err() != nil {
		return result, context.Cause(x.ctx)
	}
	return result, err
}

// copy copies a standard stream, and reports whether it has reached the end. An error on this host ends the session.
func (x *Execution) copy(name string, to io.Writer, from io.Reader) bool {
	_, err := io.Copy(to, from)
	if err != nil && !errors.Is(err, duplex.ErrLost) {
		x.cancel(fmt.Errorf("standard %s: %w", name, err))
	}
	return err == nil
}

// Resize changes the size of the command's terminal.
func (x *Execution) Resize(rows, columns uint16) {
	x.control(schema.ExecControl{Size: &schema.TerminalSize{Rows: rows, Columns: columns}})
}

// Stop sends the command the signals of tasks.StopInterrupt, or for any other reason those of tasks.StopCancel.
func (x *Execution) Stop(reason tasks.StopReason) {
	x.control(schema.ExecControl{Stop: reason.String()})
}

func (x *Execution) control(message schema.ExecControl) {
	json.NewEncoder(x.conn.Control).Encode(message) // Attach reports a lost connection
}
