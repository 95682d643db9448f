package session

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/worker"
)

// serveExec runs a command inside a task. The end of the connection kills the command.
func (s *Service) serveExec(ctx context.Context, w http.ResponseWriter, req *request) error {
	raw, err := duplex.Upgrade(w)
	if err != nil {
		return err
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	conn := duplex.New(ctx, raw, nil)
	defer conn.Close()

	exited := make(chan struct{})
	visit := &process.Visit{
		Argv:   req.Exec.Words(),
		Stdin:  wholeInput{conn.Standard, exited},
		Stdout: conn.Standard,
		Stderr: conn.Stderr,
		Kill:   conn.Done(),
	}
	if t := req.Exec.Terminal; t != nil {
		visit.Terminal = process.NewTerminal(t.Rows, t.Columns)
		if t.Type != "" {
			visit.Env = []string{"TERM=" + t.Type}
		}
	}

	running, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	wg.Go(func() {
		obey(conn.Control, visit.Terminal, stop)
		stop(&tasks.StopError{Reason: tasks.StopKill})
	})

	out, err := s.Worker.Exec(running, req.idOnWorker(), visit)
	close(exited)
	if err != nil {
		finish(conn, api.SessionEnd{Error: s.whyNotStarted(req.Task, err)})
		return nil
	}

	result := api.ExecResult{Reason: out.Code, ExitCode: out.Exit, Signal: out.Signal, Error: out.Text}
	finish(conn, api.SessionEnd{Result: result})
	return nil
}

// obey applies the client's control messages (resize and stop) to its command, until reading from
// control fails. terminal may be nil.
func obey(control io.Reader, terminal *process.Terminal, stop context.CancelCauseFunc) {
	messages := json.NewDecoder(control)
	for {
		var m api.ExecControl
		if err := messages.Decode(&m); err != nil {
			return
		}

		if m.Size != nil && terminal != nil {
			terminal.Resize(m.Size.Rows, m.Size.Columns)
		}

		switch {
		case m.Stop == tasks.StopInterrupt.String():
			stop(&tasks.StopError{Reason: tasks.StopInterrupt})
		case m.Stop != "":
			stop(&tasks.StopError{Reason: tasks.StopCancel})
		}
	}
}

// whyNotStarted returns an error of Worker.Exec as the client sees it.
func (s *Service) whyNotStarted(task tasks.ID, err error) *api.Error {
	switch {
	case errors.Is(err, worker.ErrNotRunning):
		return refusal(api.CodeNotRunning, "%s has deleted the directory of task %s; note: -keep-failed ends when its time is up, "+
			"space runs low, the cache is cleared or the agent stops; hint: see the result with: scagent status %[2]s", s.Name, task)
	case errors.Is(err, worker.ErrPreparing):
		return refusal(api.CodeNotRunning, "%s: %v", s.Name, err)
	}
	return refusal(api.CodeUnsupported, "%s: %v", s.Name, err)
}

// wholeInput is the command's standard input. It holds back a read error until the command has
// exited, so that the command can't mistake truncated input for complete input.
type wholeInput struct {
	stream io.Reader
	exited <-chan struct{}
}

func (in wholeInput) Read(p []byte) (int, error) {
	n, err := in.stream.Read(p)
	if err != nil && err != io.EOF {
		<-in.exited
	}
	return n, err
}
