package worker

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// endedWithWorker reports whether the end of the worker may have cut an attempt short. It may wait for that end to begin.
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
	const shellStatus = 128 + 15 // of a shell whose child process got SIGTERM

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

// waitDivisor limits the delay of a result to a fraction of its running time.
const waitDivisor = 50

// affordableWait returns how long an outcome may wait for the agent's signal. That of a short task does not wait.
func affordableWait(o *tasks.Outcome) time.Duration {
	ran := o.Finished.Sub(o.Started)
	return min(endWait, ran/waitDivisor).Truncate(endPoll)
}

// announcementTime bounds the time between the SIGCONT and the SIGTERM that Slurm sends to all processes of an allocation.
const announcementTime = 2 * time.Second

// endedAtSignal reports whether a program that ended at a time may have received the signal that stops the agent.
// Slurm signals children first, so endedAtSignal waits for the stop: until patience has passed since that time, or
// longer if SIGCONT has announced it.
func (w *Worker) endedAtSignal(end time.Time, patience time.Duration) bool {
	deadline := end.Add(patience)
	if due := w.cfg.LastContinued().Add(announcementTime); due.After(deadline) {
		deadline = due
	}

	stop := w.awaitStop(deadline)
	if stop.IsZero() {
		return false
	}

	// After the announcement, the program may have taken any time to save.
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

// DoubtsSuccess reports whether a program that has saved and exited with 0 will run again, and so needs its last copy.
// Such a program probably handles signals, so it gets the whole wait however briefly it ran.
func (c *checkpoints) DoubtsSuccess(end time.Time) bool {
	w := c.a.w
	return w.cfg.SharesSignals && w.endedAtSignal(end, endWait)
}
