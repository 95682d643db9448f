package interpreter

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// admitVisits leads the visits of an attempt to the process of h, with the variables of its call. shut ends them, so
// that none sees the files of the next call.
func (h *home) admitVisits(ctx context.Context, a *tasks.Attempt) (shut func()) {
	return process.DoorOf(ctx).Open(func(ctx context.Context, v *process.Visit) (process.Exit, error) {
		env, err := workdir.CallEnv(a)
		if err != nil {
			return process.Exit{}, err
		}

		inCall := *v
		inCall.Env = append(env, v.Env...)
		return h.door.Enter(ctx, &inCall)
	})
}
