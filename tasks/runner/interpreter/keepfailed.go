package interpreter

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// closeAfterFailure is Close, unless the attempt keeps the directory. Commands then get the variables of its call.
func (h *home) closeAfterFailure(ctx context.Context, a *tasks.Attempt) {
	if h.files != nil { // a user has few instances of inotify
		h.files.Close()
		h.files = nil
	}

	spec := *h.spec
	spec.Env = withVariablesOfCall(spec.Env, a)

	remains := kept.Of(ctx, a)
	h.dir.Offer(remains, &spec)
	remains.CleanUp(h.Close)
}

// withVariablesOfCall returns the variables that a process has during the call of a.
func withVariablesOfCall(env []string, a *tasks.Attempt) []string {
	env = slices.Clone(env)
	ofCall, _ := workdir.CallEnv(a) // Run has checked them

	for _, entry := range ofCall {
		name, _, _ := strings.Cut(entry, "=")
		env = slices.DeleteFunc(env, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		env = append(env, entry)
	}
	return env
}
