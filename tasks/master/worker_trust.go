package master

import (
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// This file enforces tasks.Target.Trusted. A worker's rights are only proven by its link, and the
// scheduler may choose a worker that was never dialled. So the master checks the link before it
// sends a task, or accepts a message about one.

var errTokenOnly = errors.New("it has only a worker token, but the task requires a trusted worker")

// hasOnlyToken reports whether the node at the other end of l has only the rights of a worker token.
func hasOnlyToken(l *wire.Link) bool { return l.PeerRights()&wire.Submit == 0 }

// distrusts reports whether t requires a trusted worker, but the peer of l has only a worker token.
// l may be nil.
func (t *task) distrusts(w *schedule.Worker, l *wire.Link) bool {
	return t.Class.Trusted() && l != nil && hasOnlyToken(l) && t.Class.NeedsTrustOf(w)
}

// leaveUntrusted removes the unsent task t from a worker that turned out to be untrusted. t is
// requeued, or fails if it is bound to that worker.
func (t *task) leaveUntrusted() {
	if t.Bound != nil {
		t.failUnscheduled(tasks.Refused, fmt.Sprintf("worker %q: %v", t.Worker.Info.Name, errTokenOnly))
		return
	}

	t.run.noticeLeftOutLocked(t.Class, t.Worker)
	t.requeue()
}

// loseDistrusting gives up the attempts on w that require a trusted worker, if the new link of w
// has only a worker token.
func (w *worker) loseDistrusting() {
	for a := range w.attempts() {
		if a.t.distrusts(&w.Worker, w.link) && !a.hasRun() {
			a.lose(errTokenOnly)
		}
	}
}

// findsNoTrustedWorker reports whether t was accepted for workers that have all proved untrusted, and has waited long enough
// for another one.
func (t *task) findsNoTrustedWorker() bool {
	r := t.run
	awaitsFirstWorker := t.Queued() && t.Bound == nil && !r.begun
	if !awaitsFirstWorker || !t.Class.Trusted() || r.Options.Unmatched {
		return false
	}

	overdue := time.Since(t.waitingSince()) > r.Options.WaitWorkers && time.Since(r.m.resumedAt) > r.m.cfg.Grace
	return overdue && !r.m.sched.HasWorker(&t.Task, schedule.Refused, nil)
}

// needsTrust reports whether the sender of file must prove its rights again. That is because files use
// a separate connection, and a worker token can create a certificate for any id. With a trusted target,
// it applies to all files. With Outcome.TrustedWorker, it applies to trees, which contain file names,
// and to files that may be pickles.
func (f *outputFetch) needsTrust(file *tasks.OutputFile) bool {
	isInterpreted := file.Mode == tasks.TreeMode || f.t.Class.Kind() == tasks.Python
	return isInterpreted && f.outcome.TrustedWorker || f.t.Class.Trusted()
}
