package master

import (
	"context"
	"time"
)

// localResultPoll is the time between the checks of AwaitLocalResults.
const localResultPoll = time.Millisecond

// AwaitLocalResults waits until this node's own worker has no tasks from m, or until ctx ends. Call
// it between draining the worker and Close. A worker frees a slot before the master has received
// the result, so Close could otherwise cancel a finished task.
func (m *Master) AwaitLocalResults(ctx context.Context) {
	for m.hasLocalTasks() && ctx.Err() == nil {
		time.Sleep(localResultPoll)
	}
}

func (m *Master) hasLocalTasks() bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[m.cfg.Node]
	if m.closed || w == nil || w.link == nil {
		return false
	}

	assigned, _ := w.Len()
	return assigned > 0
}
