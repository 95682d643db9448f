package master

import (
	"context"
	"time"
)

// localResultPoll is the time between the checks of AwaitLocalResults.
const localResultPoll = time.Millisecond

// AwaitLocalResults waits until the worker of this node has no task of m, or until ctx ends. A worker frees a slot before its
// result has arrived, so a Close right after its drain would cancel a task that has finished.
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
