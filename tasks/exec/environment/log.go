package environment

import (
	"context"
	"math/rand/v2"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// setupLog stores the end of a build's output for all the attempts that are waiting for the build.
type setupLog struct {
	mu  sync.Mutex // guards log
	log tasks.SetupLog
}

func newSetupLog() *setupLog {
	return &setupLog{log: tasks.SetupLog{ID: rand.Uint32(), State: tasks.SetupStateRunning}}
}

// Write appends p to the log. It never overwrites bytes, so earlier results of read stay valid.
func (l *setupLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.log.Output = append(l.log.Output, p...)
	l.log.Skip(l.log.End() - tasks.MaxSetupLogBytes)
	return len(p), nil
}

func (l *setupLog) read() tasks.SetupLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log
}

func (l *setupLog) setState(s tasks.SetupState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.log.State = s
}

// showTo makes the log available to the attempt's master until stop is called.
func (l *setupLog) showTo(a *execution.Attempt) (stop func()) {
	if a.WatchSetup == nil {
		return func() {}
	}
	return a.WatchSetup(l.read)
}

// stateAfter returns the state of a build that has ended with err.
func stateAfter(ctx context.Context, err error) tasks.SetupState {
	switch {
	case err == nil:
		return tasks.SetupStateDone
	case ctx.Err() != nil:
		return tasks.SetupStateStopped
	}
	return tasks.SetupStateFailed
}
