package interpreter

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// closeAfterFailure is Close, unless the attempt keeps the directory. Commands then get the variables of its call.
func (h *home) closeAfterFailure(ctx context.Context, a *tasks.Attempt) {
	if h.files != nil { // a user has few instances of inotify
		h.files.Close()
		h.files = nil
	}

	ofCall, _ := workdir.CallEnv(a) // Run has checked them
	spec := *h.spec
	spec.Env = process.WithVariables(spec.Env, ofCall)

	remains := kept.Of(ctx, a)
	h.dir.Offer(remains, &spec)
	remains.CleanUp(h.Close)
}
