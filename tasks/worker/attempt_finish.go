package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/clockstep"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/wire"
)

// finish reports the outcome of an attempt whose runner has returned. It returns the next
// attempt to run, or nil.
func (w *Worker) finish(a *attempt, o *tasks.Outcome) *attempt {
	w.complete(a, o)
	w.relateResults(a.task, o.Outputs)
	result, files := w.encode(a.key, o)
	record := w.recordOf(a, o, files)
	w.audit(a, o)

	w.mu.Lock()
	if w.isStartOverdueLocked(a) {
		w.sendStartedLocked()
	}

	w.noteSpaceLocked(a, o)
	w.stats.ended(a.task.Kind, o)
	w.queue.accounts.charge(a, o.Finished.Sub(o.Started))

	if w.cfg.History.On() {
		why := o.Code
		if o.Fault == tasks.FaultStart {
			why = tasks.Busy
		}
		w.cfg.History.Add(history.Event{
			Name: history.Finished,
			Task: a.key.Task,
			N:    a.key.N,
			Hash: history.Hash(o),
			Why:  why.String(),
		})
	}

	a.phase = wire.Finished
	a.result = result
	a.files = files
	a.version = a.versionOf(o)
	a.checkpoints.endLocked(o)
	if w.closed && (a.stop.isGivenUp() || a.isIncompleteSuccess(o)) { // Close may have been called since w.complete
		a.stop.add(byDrop, tasks.StopKill)
	}

	if a.finished != nil {
		close(a.finished)
	}
	if a.stall != nil {
		a.stall.Stop()
	}

	switch {
	case record == nil, w.closed:
	case a.stop.delivery != sendOutcome:
	case len(files) > 0:
		time.AfterFunc(storeFilesAfter, func() { w.storeWithFiles(a, record) })
	default:
		w.storeLocked(a, record)
	}

	unsent := w.deliverLocked(a)
	l := a.link
	next := w.leaveLocked(a)
	w.mu.Unlock()

	if !unsent {
		return next
	}

	if next != nil { // don't make the next attempt wait for this one's output
		w.start(next)
	}
	w.report(a, l)
	return nil
}

// deliverLocked sends the outcome of an attempt that has ended, if that is possible now. It reports
// whether output must be sent first. The caller then calls report, without the lock.
func (w *Worker) deliverLocked(a *attempt) (unsent bool) {
	switch {
	case a.stop.isDropped() || w.closed:
		if !a.stop.isDropped() && a.link != nil {
			a.sendOutcomeLocked(a.link)
		}
		w.forgetLocked(a)
	case a.link == nil:
		w.expireLocked(a)
	case a.out.Load().sent():
		a.sendOutcomeLocked(a.link)
	default:
		return true
	}
	return false
}

// complete fills in the fields of an outcome that the runner does not set. If the attempt was
// stopped because the worker is shutting down, complete replaces the outcome.
func (w *Worker) complete(a *attempt, o *tasks.Outcome) {
	if o.Finished.IsZero() {
		o.Finished = time.Now()
	}
	o.Started = clockstep.Start(o.Started, o.Finished)

	w.revokeIncompleteSuccess(a, o)
	stoppedWithWorker := w.endedWithWorker(a, o) // may wait
	if stoppedWithWorker {
		w.interrupted(a, o)
	}

	if o.Fault == tasks.FaultUnknown {
		o.Fault = execution.Blame(o.Code, true)
	}

	switch {
	case o.Cause.Is(tasks.CauseMoved): // this worker is not at fault
	case a.lostInputWithLink(o):
		o.Code = tasks.Busy // the master offers the task again, and does not count this attempt
	case a.lacksTemp(o):
		o.Code = tasks.Internal
		o.Fault = tasks.FaultStart
		o.Cause = a.missingTemp.Load().Cause()
	case o.Fault == tasks.FaultStart && (o.Code == tasks.Internal || o.Code == tasks.Busy):
		w.cfg.Unable()
	}

	a.noteVisit(o)
	a.noteNotFound(o)
	w.noteNoMemoryLimit(a, o)
	if len(o.Value) > tasks.MaxValueBytes {
		w.fileValue(o, a.task.Kind)
	}

	o.StdoutBytes, o.StderrBytes = a.out.Load().totals()
}

// interrupted replaces o with the outcome for an attempt that was stopped because the worker is
// shutting down or being vacated. The code is normally tasks.Busy, so that the master retries the task
// elsewhere. A task that must not be retried gets a different code.
func (w *Worker) interrupted(a *attempt, o *tasks.Outcome) {
	w.mu.Lock()
	suspected := a.suspicion
	evicted := a.stop.beganWithVacate()
	w.mu.Unlock()

	code := tasks.Busy
	fault := tasks.FaultStopped
	text := "worker stopped"
	if evicted {
		text = wire.VacatedText
	}

	switch {
	case suspected == theCause:
		code = tasks.OK
		fault = tasks.FaultRestart
		text = "it stopped its worker's agent"
	case suspected == maybeTheCause:
		code = tasks.Lost
		fault = tasks.FaultFinal
		text = fmt.Sprintf("its worker's agent was stopped less than %v into the task; note: the task may have caused this, so it won't be rerun automatically", suspectAge)
	case a.atMostOnce:
		code = tasks.Stopped
	}

	// Keep the saved files only if the task fails here for good, in which case they are its result.
	saved, left := o.Outputs, o.Temp
	if code != tasks.Lost && code != tasks.Stopped {
		for i := range saved {
			w.cfg.Release(&saved[i].Content)
		}
		saved, left = nil, nil
	}

	*o = tasks.Outcome{
		Code:     code,
		Fault:    fault,
		Text:     text,
		Outputs:  saved,
		Temp:     slices.DeleteFunc(left, func(f tasks.OutputFile) bool { return !project.IsKeptChanges(f) }),
		Started:  o.Started,
		Finished: o.Finished,
		User:     o.User,
		System:   o.System,
		MaxRSS:   o.MaxRSS,
	}
	if evicted && fault == tasks.FaultStopped {
		o.Cause = vacated
	}
}

// fileValue stores the value of a function as a file, since it is too large for a message.
func (w *Worker) fileValue(o *tasks.Outcome, kind tasks.Kind) {
	c, err := w.cfg.Store(o.Value)
	o.Value = nil
	if err == nil {
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: outputs.ValueName(kind), Content: c})
		return
	}

	*o = tasks.Outcome{
		Code:     tasks.Internal,
		Text:     fmt.Sprintf("can't store the result: %v", err),
		Outputs:  o.Outputs,
		Started:  o.Started,
		Finished: o.Finished,
	}
	if errors.Is(err, taskerr.ErrStoreFull) {
		o.Cause = &tasks.Cause{Code: tasks.CauseDiskFull}
		w.cfg.Unable()
	}
}

// encode returns the result message for o, and the files that the message refers to by hash. If the
// outcome is too large for a message, encode replaces it with a failure.
func (w *Worker) encode(k wire.Key, o *tasks.Outcome) (wire.Result, []tasks.Content) {
	r, err := wire.NewResult(k, o)
	if err != nil {
		for i := range o.Outputs {
			w.cfg.Release(&o.Outputs[i].Content)
		}
		*o = tasks.Outcome{
			Code:     tasks.Internal,
			Started:  o.Started,
			Finished: o.Finished,
			Text:     fmt.Sprintf("the result is too large to send (files: %d, value: %d bytes); hint: pack the files into an archive", len(o.Outputs), len(o.Value)),
		}
		r, _ = wire.NewResult(k, o)
		return r, nil
	}
	return r, filesOf(o)
}

// filesOf returns the output files of o that are stored as blobs rather than inline.
func filesOf(o *tasks.Outcome) (files []tasks.Content) {
	for i := range o.Outputs {
		if c := o.Outputs[i].Content; c.Blob != "" {
			files = append(files, c)
		}
	}
	return files
}

// report sends the output that was not sent yet. If the attempt has ended, report then sends its
// outcome on l.
func (w *Worker) report(a *attempt, l *wire.Link) {
	a.out.Load().send()

	w.mu.Lock()
	defer w.mu.Unlock()
	if a.link == l && a.phase == wire.Finished && w.attempts[a.key] == a {
		a.sendOutcomeLocked(l)
	}
	w.changed.Broadcast() // Drain may wait for a replay
}

// sendOutcomeLocked sends the outcome on l, after all output and checkpoints. It sends it only once
// per link, since a second copy could overtake output.
func (a *attempt) sendOutcomeLocked(l *wire.Link) {
	if a.sentOn == l || a.checkpoints.waitsLocked() {
		return
	}
	a.sentOn = l

	if a.stop.isGivenUp() {
		l.SendState([]wire.AttemptState{{Key: a.key, State: wire.Unknown}})
		a.w.forgetLocked(a)
		return
	}

	if a.w.cfg.History.On() {
		a.w.cfg.History.Add(history.Event{Name: history.ResultSent, Task: a.key.Task, N: a.key.N})
	}
	l.SendResult(a.result)
}

// audit logs the end of an attempt: which user of which node submitted it, the user that it ran
// as, and how it ended. Go functions are not logged: unless they are shipped, they run inside this
// process, which has registered them, and hundreds of thousands may end in a second.
func (w *Worker) audit(a *attempt, o *tasks.Outcome) {
	if a.task.Kind == tasks.Function {
		return
	}

	logger := w.cfg.log()
	isHandedBack := o.Cause.Is(tasks.CauseNoSpace) // this repeats while the task waits
	if isHandedBack || !logger.Enabled(context.Background(), slog.LevelInfo) {
		return
	}

	reason := "ok"
	switch {
	case o.Fault == tasks.FaultStopped, o.Fault == tasks.FaultRestart:
		reason = tasks.Stopped.String()
	case o.Code != tasks.OK:
		reason = o.Code.String()
	}

	fields := []any{
		"task", a.key.Task,
		"attempt", a.key.N,
		"node", a.master,
		logs.Quoted("name", a.masterName),
		logs.Quoted("by", a.task.By),
		"kind", a.task.Kind,
		logs.Quoted("command", a.task.Line()),
		logs.Quoted("user", w.cfg.User),
		"took", o.Finished.Sub(o.Started).Round(time.Millisecond),
		"reason", reason,
	}

	switch {
	case o.Fault == tasks.FaultRestart: // it has no exit status
	case o.Signal != "":
		fields = append(fields, "signal", o.Signal)
	case a.task.Kind != tasks.JS && (o.Code == tasks.OK || o.Exit != 0):
		fields = append(fields, "exit", o.Exit)
	}

	if a.task.Owner != "" {
		fields = append(fields, logs.Quoted("owner", a.task.Owner))
	}

	logger.Info("worker: attempt ended", fields...)
}
