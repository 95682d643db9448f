package master

import (
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/wire"
)

var errExpelled = errors.New("the host was removed from the pool")

// Expel is like Remove, for a worker that was shut out of the pool. Tasks don't wait for it to
// return, and it isn't reported as missing.
func (m *Master) Expel(node string) {
	m.Remove(node)

	m.mu.Lock()
	defer m.scheduleAndUnlock()

	w := m.roster.workers[node]
	if w == nil || m.closed {
		return
	}

	w.expelled = true
	w.goneAt = time.Time{} // Remove has set it, which would list the worker as missing

	// A task that is bound to this worker can be retried nowhere else, so it ends now.
	for a := range w.attempts() {
		runsOnlyThere := a.t.Bound != nil && !a.hasRun()
		if runsOnlyThere && a.t.Stop == 0 && !a.restarting() {
			a.finish(life.Verdict{Reason: life.Lost, Outcome: &tasks.Outcome{Code: tasks.Lost, Text: fmt.Sprintf("worker %q: %v", w.Info.Name, errExpelled)}, Next: life.End})
		}
	}

	// The other tasks go back to their queues. If the link is still up, that happens after it has ended.
	if w.link == nil {
		w.unreachable(errExpelled)
	}
}

// Dismiss kills the attempts on a worker that is about to be shut out of the pool, because nothing
// could stop them afterwards, and closes its link. It returns once the request is written, which
// takes at most a second. The caller must then call Expel.
func (m *Master) Dismiss(node string) {
	if l := m.killAttemptsOn(node); l != nil {
		<-l.Written()
	}
}

// killAttemptsOn kills the unfinished attempts on a worker, and closes its link. It returns that
// link, or nil if there was nothing to kill.
func (m *Master) killAttemptsOn(node string) (closed *wire.Link) {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[node]
	if w == nil || w.link == nil || m.closed {
		return nil
	}

	for a := range w.attempts() {
		if !a.hasRun() {
			w.link.SendCancel(a.key(), tasks.StopKill)
			closed = w.link
		}
	}
	if closed != nil {
		closed.Close(errExpelled)
	}
	return closed
}
