package worker

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// makeRoom ends the idle processes that hold resources which a needs. at is the runner's view of a.
func (w *Worker) makeRoom(ctx context.Context, a *attempt, at *execution.Attempt) {
	if w.cfg.Idle == nil || len(a.needs) == 0 {
		return
	}

	w.mu.Lock()
	free := w.resources.have[tasks.Memory] - w.resources.used[tasks.Memory]
	w.mu.Unlock()

	w.cfg.Idle.MakeRoom(ctx, at, free)
}

// limitIdleLocked allows idle processes only while the host is open to all tasks.
func (w *Worker) limitIdleLocked() {
	if w.cfg.Idle != nil {
		w.cfg.Idle.AllowIdle(!w.vacated && !w.onlyForcedLocked())
	}
}
