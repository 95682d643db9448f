package master

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// This file handles workers that lack something which all tasks of a run need:
//
//   - A worker whose setup has failed, or that cannot reach the repository of a batch, gets no more tasks of the run.
//     If no worker and no retry (prepare_setupretry.go) is left, the remaining tasks end without an attempt.
//   - A worker that lacks a program of a batch gets no more of its tasks while another may do better.

const (
	// maxNamedHosts is the number of workers that a message lists before it only counts the rest.
	maxNamedHosts = 10
	// setupOutputWait is how long the remaining tasks wait for the output of a failed setup. Only one of the attempts
	// that shared the setup has it, and that may be the last to report.
	setupOutputWait = time.Second
)

// setupFailure is the reason why a worker gets no more tasks of a run.
type setupFailure struct {
	worker string // its name
	code   tasks.Code
	cause  *tasks.Cause
	text   string
	output []byte // the setup's output
	shown  bool   // followers have received the output
}

// repository describes the git repository that the tasks of a batch share. Master.mu guards it.
type repository struct {
	url, ref string
	known    bool
	differs  bool // the tasks use different repositories or refs
}

// noteRepositoryLocked compares the repository of a new task with that of the earlier ones. A worker that cannot
// reach one of several repositories may still reach the others.
func (b *Batch) noteRepositoryLocked(url, ref string) {
	r := &b.repository
	switch {
	case !r.known:
		*r = repository{url: url, ref: ref, known: true}
	case !r.differs && (r.url != url || r.ref != ref):
		r.differs = true
		b.m.sched.Unbar(&b.Group)
	}
}

// lacksRepository reports whether o says that the worker of a cannot get the repository of its batch.
func (a *attempt) lacksRepository(o *tasks.Outcome) bool {
	t := a.t
	b := t.run.batch
	if b == nil || b.repository.differs || b.repository.url == "" {
		return false
	}

	cannotClone := o.Fault == tasks.FaultStart && (o.Code == tasks.BadInput || o.Code == tasks.Internal)
	return cannotClone && !t.run.m.sched.HasSucceeded(a.seat)
}

// lacksProgram reports whether o comes from a shell or script that couldn't start a program (exit
// status 126 or 127).
func lacksProgram(o *tasks.Outcome) bool {
	const notExecutable, notFound = 126, 127

	hasStatus := o.Code == tasks.Exit || o.Code == tasks.NotFound || o.Code == tasks.NotExecutable
	return hasStatus && o.Fault != tasks.FaultStart && (o.Exit == notExecutable || o.Exit == notFound)
}

// handleSetupFailure moves the task to another worker, because the worker of a couldn't prepare it.
// This counts neither as an attempt nor as a retry. If no worker and no setup retry is left, the
// task ends. A task that is bound to one worker uses its normal retries instead.
func (a *attempt) handleSetupFailure(o *tasks.Outcome) {
	t := a.t
	r := t.run
	m := r.m
	t.starts = max(t.starts, 1)

	requeue := life.Verdict{Reason: life.Unprepared, Outcome: o, Uncounted: true}
	switch {
	case t.Bound != nil: // a bound task has no other attempts
		a.finish(life.Conclude(o, a.facts()))
		return
	case a.precedesSetupRetry():
		a.finish(requeue)
		return
	}

	failure := a.noteSetupFailure(o)
	m.sched.Bar(a.seat)

	if r.awaitEnvironmentLocked(failure) {
		a.noticeSetupFailure(failure)
		a.finish(requeue)
		return
	}
	if r.mayRetrySetupLocked() {
		m.sched.ReportIfBarred(&r.Group)
		a.noticeSetupFailure(failure)
		a.finish(requeue)
		return
	}

	preparing, _ := r.preparationsLocked(0)
	awaitsOutput := len(failure.output) == 0 && preparing > 0
	if awaitsOutput {
		m.after(setupOutputWait, func() { m.sched.GiveUpIfBarred(&r.Group) })
	} else {
		m.sched.GiveUpIfBarred(&r.Group)
	}

	// Send a notice unless the results will say the same. They list the last worker, but include
	// only one of several different errors.
	noneLeft := m.sched.OnlyBarredLeft(&t.Task)
	if !noneLeft || r.extra.environment.differsFromOthers(failure) {
		a.noticeSetupFailure(failure)
	}

	if !awaitsOutput && noneLeft && !a.hasRivals() {
		a.show()
		t.endWithSetupFailure(*o, failure)
		return
	}
	a.finish(requeue)
}

// noteSetupFailure records o as the reason why the worker of a gets no more tasks of the run, and
// shows the setup's output once.
func (a *attempt) noteSetupFailure(o *tasks.Outcome) *setupFailure {
	t, w := a.t, a.worker()
	env := t.run.allocEnvironmentLocked()
	failure := env.failures[w.ID]
	if failure == nil {
		failure = &setupFailure{worker: w.Info.Name}
		env.failures[w.ID] = failure
		t.run.m.cfg.log().Info("tasks: worker gets no more tasks of a job",
			"run", t.run.id, "worker", w.Info.Name, logs.Quoted("cause", o.Text))
	}
	failure.code = o.Code
	failure.cause = o.Cause
	failure.text = phrase.Line(o.Text)

	if buffered := a.dropPreparation(); len(buffered) > 0 {
		failure.output = buffered
		a.noticeSetupOutput(failure)
	} else if a.hasOutput() { // followers have already received it
		var stored tasks.Result
		a.output.Store(&stored)
		failure.output = stored.Stderr
		env.setShown(failure)
	}
	return failure
}

// giveUp fails the queued task t, because all workers that could run it are barred from its run. It
// does nothing if t has open attempts.
func (t *task) giveUp(barred *worker) {
	if t.open != nil {
		return
	}

	failures := t.run.extra.environment.failures
	failure := failures[barred.ID]
	for _, w := range t.run.m.sched.Barred(&t.Task) {
		if other := failures[w.ID]; len(failure.output) == 0 && len(other.output) > 0 {
			failure = other
		}
	}

	t.endWithSetupFailure(tasks.Outcome{Code: failure.code, Fault: tasks.FaultStart}, failure)
}

// endWithSetupFailure fails t with the text of failure, and lists all workers that have failed.
// Only the first such task stores the setup's output, so that it appears once in the run's logs.
func (t *task) endWithSetupFailure(o tasks.Outcome, failure *setupFailure) {
	r := t.run
	env := r.extra.environment

	hasOwnOutput := t.output != nil && t.output.Received > 0
	last := failure.lastLine()
	if hasOwnOutput {
		env.storedOutputs[last] = true
	}

	if len(failure.output) > 0 && !env.storedOutputs[last] {
		env.storedOutputs[last] = true
		t.output = &output.Attempt{N: t.shown}
		t.output.Add(wire.Stderr, failure.output, !env.hasShown(failure) && len(r.followers) > 0)
		if env.hasShown(failure) {
			t.output.MarkShown()
		}
		env.setShown(failure)
		o.StderrBytes = int64(len(failure.output))
	}

	cause := tasks.Cause{Code: tasks.CauseNoWorkerLeft, MissedPaths: failure.cause.OrZero().MissedPaths}
	if failure.cause.Is(tasks.CauseNoMount) || failure.isUnsuited() {
		cause = *failure.cause
	}
	cause.PrepareError = failure.text
	cause.FailedOn, cause.FailedOtherwiseOn = t.barredNames(failure)

	names := cause.FailedOn
	if cause.FailedOtherwiseOn != "" {
		names += "; with another error on " + cause.FailedOtherwiseOn
	}
	o.Text = fmt.Sprintf("%s (on %s%s", failure.text, names, phrase.NoWorkerLeftText)
	o.Cause = &cause
	t.end(tasks.StateFailed, &o)
}

// barredNames lists the workers that match t but are barred from its run. Workers whose error
// differs from failure are listed separately.
func (t *task) barredNames(failure *setupFailure) (names, otherNames string) {
	var same, others []*schedule.Worker
	for _, w := range t.run.m.sched.Barred(&t.Task) {
		if own := t.run.extra.environment.failures[w.ID]; own != nil && own.text == failure.text {
			same = append(same, w)
		} else {
			others = append(others, w)
		}
	}

	names = cmp.Or(joinNames(same), failure.worker) // that worker may no longer match
	return names, joinNames(others)
}

// joinNames lists the names of the first maxNamedHosts workers, and counts the others.
func joinNames(workers []*schedule.Worker) string {
	var names []string
	for _, w := range workers {
		names = append(names, w.Info.Name)
	}
	return joinFirst(names)
}

// joinFirst lists the first few names of hosts, and counts the others.
func joinFirst(names []string) string {
	text := strings.Join(names[:min(len(names), maxNamedHosts)], ", ")
	if more := len(names) - maxNamedHosts; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// noteMissingModule stops sending calls of the task's function to the worker of a, which lacks a
// module that it needs.
func (a *attempt) noteMissingModule(o *tasks.Outcome) {
	t, w := a.t, a.worker()
	t.run.m.sched.Lacks(a.seat)

	if a.hasOtherWorker(schedule.Unable) {
		text := fmt.Sprintf("%s won't get any more calls of %s: %s", w.Info.Name, *t.Program, phrase.Line(o.Text))
		t.run.noticeLocked("module "+w.ID+o.Text, text)
	}
}
