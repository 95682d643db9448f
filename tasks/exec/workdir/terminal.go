package workdir

import (
	"io"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/keys"
)

// addTerminal gives s the terminal that the task asks for. s.Stdin must be the task's stream.
func addTerminal(s *process.Spec, a *execution.Attempt) {
	t := a.Task.Terminal
	if t == nil {
		return
	}

	s.Terminal = process.NewTerminal(t.Rows, t.Columns)
	s.Stdin = keys.NewReader(s.Stdin.(io.ReadCloser), s.Terminal.Resize)

	// The submitter takes the first output as the sign that keystrokes now reach the program. The
	// program may never print anything, so send some output here.
	s.Terminal.Started = func() { io.WriteString(a.Stdout, "\r") }
}
