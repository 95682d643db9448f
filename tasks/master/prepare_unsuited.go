package master

import (
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// A worker is unsuited to a run if it lacks something that the tasks need from outside their project
// (see package outside). It is barred as after a failed setup, but that is routine, so followers hear
// of it only if it leaves nothing but the submitter's host.

// environmentRecheck is how often a detached run asks the barred workers again for its activated
// environment, which the user may have created there meanwhile.
const environmentRecheck = time.Minute

func (f *setupFailure) isUnsuited() bool {
	return f.cause.Is(tasks.CauseUnsuited) || f.cause.Is(tasks.CauseNoEnvironment)
}

// awaitEnvironmentLocked reports whether r waits for a worker that has its environment, rather than
// fail because of failure. If so, it plans to ask the workers again.
func (r *Run) awaitEnvironmentLocked(failure *setupFailure) bool {
	if !failure.cause.Is(tasks.CauseNoEnvironment) || !r.isDetachedLocked() {
		return false
	}

	env := r.extra.environment
	if env.awaited == nil {
		r.m.after(environmentRecheck, func() {
			env.awaited = nil
			r.m.sched.Unbar(&r.Group)
		})
	}
	env.awaited = failure
	return true
}

// environmentReason returns why t waits if all its workers lack its environment, and otherwise nil.
func (t *task) environmentReason() *tasks.Wait {
	env := t.run.environmentLocked()
	if env == nil || env.awaited == nil || !t.run.m.sched.OnlyBarredLeft(&t.Task) {
		return nil
	}
	return &tasks.Wait{Code: tasks.WaitNoMatch, Detail: t.describeUnsuited(env.awaited)}
}

// noticeOnlyOwnHost tells the followers if only the submitter's host is left to run t.
func (t *task) noticeOnlyOwnHost(failure *setupFailure) {
	if t.run.m.sched.OnlySubmitterLeft(&t.Task) {
		t.run.allocExtraLocked().keptHere = "only this host is left to run the job, because " + t.describeUnsuited(failure)
		t.run.noticeKeptHereLocked()
	}
}

// describeUnsuited returns the text of failure, with the workers to which it applies.
func (t *task) describeUnsuited(failure *setupFailure) string {
	names, _ := t.barredNames(failure)
	why, hint, _ := strings.Cut(failure.text, "; hint: ")
	return fmt.Sprintf("%s (on %s); hint: %s", why, names, hint)
}
