package follow

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
)

// programWatch writes what the results of a job say about the programs of its workers.
type programWatch struct {
	builds outcome.Builds
}

// takeBuilds moves the builds out of a result, so that -json prints no cause for an ordinary success.
func (w *programWatch) takeBuilds(t *api.TaskStatus) {
	cause := t.Cause.OrZero()
	if cause.Builds == "" {
		return
	}
	w.builds.Add(t)

	cause.Builds = ""
	t.Cause = nilIfZero(cause)
}

func nilIfZero(c tasks.Cause) *tasks.Cause {
	if c == (tasks.Cause{}) {
		return nil
	}
	return &c
}

// reportBuilds is called after the last result.
func (w *programWatch) reportBuilds(out *Streams, needsGPU bool) {
	if line := w.builds.Line(needsGPU); line != "" {
		out.Warn("%s", line)
	}
}
