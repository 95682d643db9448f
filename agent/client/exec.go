package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
)

// Execution is a command that Client.Exec has started inside a task. Its fields Task and Worker are
// the ID of that task and the name of its worker.
type Execution struct{ session }

// Exec starts a command inside a running task, or in the directory of a failed task that
// tasks.Options.KeepFailed has kept. Call Attach to connect its streams and wait for it. The
// command is killed when ctx ends. The caller must close the Execution.
func (c *Client) Exec(ctx context.Context, id tasks.ID, r api.ExecRequest) (*Execution, error) {
	s, err := c.openSession(ctx, id, "/exec", r)
	if err != nil {
		return nil, err
	}
	return &Execution{s}, nil
}

// Attach connects the command to stdin, stdout and stderr, waits until it has ended, and returns
// its result. An error from one of these streams kills the command. A read from stdin may still be
// in progress when Attach returns, and after an error, so may a write.
func (x *Execution) Attach(stdin io.Reader, stdout, stderr io.Writer) (api.ExecResult, error) {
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
	x.control(api.ExecControl{Size: &api.TerminalSize{Rows: rows, Columns: columns}})
}

// Stop asks the command to end. With tasks.StopInterrupt, the first signal is SIGINT. Any other
// reason is treated as tasks.StopCancel, which starts with SIGTERM.
func (x *Execution) Stop(reason tasks.StopReason) {
	x.control(api.ExecControl{Stop: reason.String()})
}

func (x *Execution) control(message api.ExecControl) {
	json.NewEncoder(x.conn.Control).Encode(message) // Attach reports a lost connection
}
