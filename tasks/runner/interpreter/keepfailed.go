package interpreter

import (
	"context"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// closeAfterFailure removes the directory after a failed call, unless the attempt keeps it for
// inspection (Task.KeepFailed). Commands that are run in a kept directory get the failed call's
// variables.
func (h *home) closeAfterFailure(ctx context.Context, a *execution.Attempt) {
	if h.files != nil { // close it now, because each user gets only a few inotify instances
		h.files.Close()
		h.files = nil
	}

	ofCall, _ := workdir.CallEnv(a) // can't fail, since Run has already checked the variables
	spec := *h.spec
	spec.Env = process.WithVariables(spec.Env, ofCall)

	remains := kept.Of(ctx, a)
	h.dir.Offer(remains, &spec)
	remains.CleanUp(h.Close)
}
