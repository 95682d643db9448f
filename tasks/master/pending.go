package master

import (
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/journal"
	"github.com/scagent/scagent/tasks/schedule"
)

// A run is pending if it was accepted before its workers were known. It has one task until then, which is in no
// queue. That task becomes the task of the first worker, and the other workers get new ones.

// beginPendingLocked lets a goroutine start the pending run r, which was submitted as s.
func (r *Run) beginPendingLocked(s tasks.Submission) {
	m, first := r.m, r.tasks[0]
	ctx, cancel := context.WithCancel(m.ctx)
	r.allocExtra().endPending, first.backingOff = cancel, true
	m.wg.Go(func() {
		defer cancel()
		m.mu.Lock()
		defer m.mu.Unlock()
		defer m.schedule()
		sel, err := r.awaitWorkersLocked(ctx, &s)
		if m.closed || ctx.Err() != nil { // the next start continues, or the run was cancelled
			return
		}
		r.extra.endPending, first.backingOff = nil, false
		if err != nil {
			first.failUnscheduled(tasks.NeverReached, err.Error())
			return
		}
		r.bindLocked(&s, sel.bound)
	})
}

// pending reports whether the tasks of r are not known yet.
func (r *Run) pending() bool { return r.extra != nil && r.extra.endPending != nil }

// awaitWorkersLocked resolves the target of a pending run. Hosts often start together, so it looks again a moment after
// the first match. It releases the lock while it waits.
func (r *Run) awaitWorkersLocked(ctx context.Context, s *tasks.Submission) (selection, error) {
	m, class := r.m, r.tasks[0].Class
	m.sched.Enter(class) // the task may be cancelled meanwhile
	defer m.sched.Leave(class)
	now := *s
	now.Options.Unmatched, now.WaitAtMost = false, max(m.cfg.Grace, s.Options.WaitWorkers-time.Since(r.id.Time()))
	_, err := m.waitForWorkersLocked(ctx, &now, class)
	if err == nil {
		err = m.waitLocked(ctx, &bell{}, m.cfg.DocumentWait)
	}
	if err != nil {
		return selection{}, err
	}
	return m.waitForWorkersLocked(ctx, &now, class)
}

// bindLocked gives a pending run a task for each worker, and queues them.
func (r *Run) bindLocked(s *tasks.Submission, workers []*schedule.Worker) {
	m, first := r.m, r.tasks[0]
	first.Bound = workers[0]
	for _, w := range workers[1:] {
		t := &task{index: r.count}
		t.ID, t.Bound = m.ids.Next(), w
		r.tasks = append(r.tasks, t)
		r.addTaskLocked(first.Class, t, &s.Task, first.Spec)
		m.cfg.History.Add(t.submittedEvent())
		for f := range r.followers {
			if f.all {
				f.watchLocked(t)
			}
		}
	}
	m.addRun(r)
	if r.durable { // the attempts are written later, and so after this record
		m.cfg.Journal.Write(func(error) {}, journal.Record{Kind: kindRun, ID: r.id, Value: r.encodeSubmission(s, first.Spec, false)})
	}
	m.queueRunLocked(r, workers)
}
