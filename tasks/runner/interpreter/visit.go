package interpreter

import (
	"context"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// admitVisits lets scagent exec run commands beside the process of h during a call, with that
// call's variables. shut kills these commands, so that none of them sees the next call's files.
func (h *home) admitVisits(ctx context.Context, a *execution.Attempt) (shut func()) {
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
