package worker

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// endedWithWorker reports whether the worker's shutdown may have cut an attempt short. It may block
// briefly to see whether a shutdown begins.
func (w *Worker) endedWithWorker(a *attempt, o *tasks.Outcome) bool {
	switch {
	case o.Code == tasks.Cancelled:
		w.mu.Lock()
		defer w.mu.Unlock()
		return a.stop.isForWorker()
	case terminated(o):
		return w.endsSoon()
	case !w.cfg.SharesSignals:
		return false
	case o.Code == tasks.Exit:
		return w.endsSoon() || w.endedAtSignal(o.Finished, endWait)
	case !a.task.Kind.RunsPrograms():
		return false
	}

	// A handler of the signal may also exit with 0, leave out an output, throw an exception or abort.
	switch o.Code {
	case tasks.OK, tasks.Failed, tasks.Signalled:
		return w.endedAtSignal(o.Finished, affordableWait(o))
	}
	return false
}

// terminated reports whether a program was ended by a SIGTERM from elsewhere. An attempt that this
// worker stopped has another code.
func terminated(o *tasks.Outcome) bool {
	const shellStatus = 128 + 15 // the exit status of a shell whose child got SIGTERM

	bySignal := o.Code == tasks.Signalled && o.Signal == "SIGTERM"
	byStatus := o.Code == tasks.Exit && o.Exit == shellStatus
	return bySignal || byStatus
}

// A service manager may send SIGTERM to the agent and to all programs of its tasks at the same
// time. The programs may end before the agent starts to drain, so endsSoon waits for that.
const (
	endWait = 300 * time.Millisecond
	endPoll = 10 * time.Millisecond
)

// endsSoon reports whether the worker drains, or begins to drain within endWait.
func (w *Worker) endsSoon() bool {
	for end := time.Now().Add(endWait); ; time.Sleep(endPoll) {
		if draining := w.Load().Draining; draining || time.Now().After(end) {
			return draining
		}
	}
}

// waitDivisor limits the wait for a shutdown signal to 1/waitDivisor of the attempt's running time.
const waitDivisor = 50

// affordableWait returns how long o may be delayed to see whether the agent gets a signal too. The
// outcome of a short task isn't delayed.
func affordableWait(o *tasks.Outcome) time.Duration {
	ran := o.Finished.Sub(o.Started)
	return min(endWait, ran/waitDivisor).Truncate(endPoll)
}

// announcementTime bounds the time between the SIGCONT and the SIGTERM that Slurm sends to all processes of an allocation.
const announcementTime = 2 * time.Second

// endedAtSignal reports whether a program that ended at the time end may have received the same
// signal that stops the agent. Slurm signals child processes first, so endedAtSignal waits for the
// agent's shutdown to begin. It waits until patience has passed since end, or longer if a SIGCONT
// has announced the shutdown.
func (w *Worker) endedAtSignal(end time.Time, patience time.Duration) bool {
	deadline := end.Add(patience)
	if due := w.cfg.LastContinued().Add(announcementTime); due.After(deadline) {
		deadline = due
	}

	stop := w.awaitStop(deadline)
	if stop.IsZero() {
		return false
	}

	// If SIGCONT announced the shutdown, the program may have taken any amount of time to save its
	// state.
	continued := w.cfg.LastContinued()
	wasAnnounced := stop.Sub(continued).Abs() <= announcementTime
	if wasAnnounced && end.After(continued) {
		return true
	}
	return end.Sub(stop).Abs() <= endWait
}

// awaitStop returns when the stop of the agent began, or the zero time if it has not begun by the deadline.
func (w *Worker) awaitStop(deadline time.Time) time.Time {
	for {
		w.mu.Lock()
		began := w.stopBegan
		w.mu.Unlock()

		if !began.IsZero() || !time.Now().Before(deadline) {
			return began
		}
		time.Sleep(endPoll)
	}
}

// noteStop records that the stop of the agent begins.
func (w *Worker) noteStop() {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.stopBegan.IsZero() {
		w.stopBegan = time.Now()
	}
}

// DoubtsSuccess reports whether a program that saved a checkpoint and exited with status 0 will be
// run again, in which case its last checkpoint is needed. A program like that probably handles
// signals, so the check waits for the full endWait, however briefly the program ran.
func (c *checkpoints) DoubtsSuccess(end time.Time) bool {
	w := c.a.w
	return w.cfg.SharesSignals && w.endedAtSignal(end, endWait)
}
