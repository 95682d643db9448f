package master

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// This file carries out tasks.Target.Trusted. Only a link proves the rights of a worker. So the scheduler may choose a
// worker that was never dialled, and the master checks the link before it sends a task or accepts a frame about one.

var errTokenOnly = errors.New("it has only a worker token, but the task requires a trusted worker")

// hasOnlyToken reports whether the node at the other end of l has only the rights of a worker token.
func hasOnlyToken(l *wire.Link) bool { return l.PeerRights()&wire.Submit == 0 }

// distrusts reports whether t must not use l, which may be nil.
func (t *task) distrusts(l *wire.Link) bool { return t.Class.Trusted() && l != nil && hasOnlyToken(l) }

// leaveUntrusted takes t, which was not sent, from a worker whose link it distrusts.
func (t *task) leaveUntrusted() {
	if t.Bound != nil {
		t.failUnscheduled(tasks.Refused, fmt.Sprintf("worker %q: %v", t.Worker.Info.Name, errTokenOnly))
		return
	}

	t.run.noticeLeftOutLocked(t.Class, t.Worker)
	t.requeue()
}

// loseDistrusting gives up the attempts that must not continue on the new link of w.
func (w *worker) loseDistrusting() {
	for a := range w.attempts() {
		if a.t.distrusts(w.link) && !a.hasRun() {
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

// noticeSecrets tells the followers if the first task of a run for a worker with only a token has secret variables. That
// worker may have joined after the submitter looked for such hosts.
func (t *task) noticeSecrets(spec []byte) {
	r := t.run
	if len(r.followers) == 0 {
		return
	}

	extra := r.allocExtraLocked()
	if extra.metTokenHost {
		return
	}
	extra.metTokenHost = true

	sent, err := wire.DecodeTask(spec)
	if err == nil && len(sent.SecretEnv) > 0 {
		r.noticeLocked("secrets", fmt.Sprintf("-secret-env was sent to %s, which has only a worker token; hint: add -trusted to prevent this", t.Worker.Info.Name))
	}
}

type trustedSenderKey struct{}

// withTrust returns the context for the fetch of a file, see NeedsTrustedSender. A trusted target needs that for all files.
// Outcome.TrustedWorker needs it for a tree, which has the names of files, and for a possible pickle.
func (f *outputFetch) withTrust(ctx context.Context, file *tasks.OutputFile) context.Context {
	isInterpreted := file.Mode == tasks.TreeMode || f.t.Class.Kind() == tasks.Python
	if isInterpreted && f.outcome.TrustedWorker || f.t.Class.Trusted() {
		return context.WithValue(ctx, trustedSenderKey{}, true)
	}
	return ctx
}

// NeedsTrustedSender reports whether the sender for a call of Contents.Fetch must prove its rights again.
// Files travel on a connection of their own, and a worker token can make a certificate for any id.
func NeedsTrustedSender(ctx context.Context) bool { return ctx.Value(trustedSenderKey{}) != nil }
