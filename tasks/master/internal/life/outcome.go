package life

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// NeverStarted is the outcome of a task that was cancelled before it started. It must not be
// modified.
var NeverStarted = tasks.Outcome{Code: tasks.Cancelled, Text: "cancelled before it started"}

// IsSuccess reports whether o is a success, which ends its task as done regardless of the Facts.
func IsSuccess(o *tasks.Outcome) bool { return o.Code == tasks.OK && o.Fault == 0 }

// IsDeclined reports whether the worker returned a shell command without starting it, because a
// program that it needs is missing. execution.Attempt.MayDecline allows this.
func IsDeclined(o *tasks.Outcome) bool { return !hasRun(o) && o.Cause.OrZero().MissingProgram != "" }

// AfterOutcome returns the verdict for an attempt whose result and files have been received. The
// first case that matches decides.
func AfterOutcome(o *tasks.Outcome, f Facts) Verdict {
	switch {
	case IsSuccess(o):
		return Verdict{Reason: Concluded, Outcome: o, Next: End}

	case f.Stopping && couldNotStart(o, f):
		return Abandon(&NeverStarted, f) // without the cancellation, another worker might have run it

	case f.Stopping:
		return failure(o, f)

	case o.Fault == tasks.FaultStopped && !f.Options.AtMostOnce():
		return interruption(stoppedOutcome(o), f)

	case o.Cause.Is(tasks.CauseUnreadFile) && f.HasAttemptsLeft && !f.Options.AtMostOnce():
		return afterUnreadFile(o, f)

	case roomWasMade(o) && mayRepeatWithRoom(o, f):
		return Verdict{Reason: RoomMade, Outcome: o, Uncounted: !hasRun(o)}

	case ranOutOfSpace(o) && mayRepeatWithRoom(o, f):
		return elsewhere(DiskFull, o, f)

	case f.LacksRepository:
		return Verdict{Reason: Unprepared, Outcome: o, Next: BarWorker}

	case o.Code == tasks.Busy && f.Rejects < MaxRejects:
		return Verdict{Reason: Exhausted, Uncounted: true, Delay: Backoff(f.Rejects)}

	case IsDeclined(o): // even if no other worker exists, because the command then runs without the program
		return Verdict{Reason: Unable, Outcome: o, Uncounted: true, Avoid: schedule.Unable}

	case !hasRun(o):
		return elsewhere(Unable, o, f)
	}
	return failure(o, f)
}

// afterUnreadFile repeats an attempt that couldn't read a file of its snapshot. The worker may be
// at fault, for example if its disk is full, so the task avoids it if there is another.
func afterUnreadFile(o *tasks.Outcome, f Facts) Verdict {
	v := Verdict{Reason: Lost, Outcome: o, Uncounted: f.SavedCheckpoint, Delay: Backoff(f.Losses)}
	if f.HasOtherWorker {
		v.Avoid = schedule.Unable
	}
	return v
}

// elsewhere moves the task to another worker at once, without using up a retry. If the task can't
// move, o is treated as an ordinary failure.
func elsewhere(r Reason, o *tasks.Outcome, f Facts) Verdict {
	if f.Bound {
		return failure(o, f)
	}

	v := Verdict{Reason: r, Outcome: o, Uncounted: !hasRun(o)}
	if !f.HasOtherWorker || r == Unable && f.Moves >= MaxMoves {
		v = failure(o, f)
	}
	v.Avoid = schedule.Unable
	return v
}

// failure returns the verdict for an outcome that counts as the task's own failure, taking its
// other attempts into account.
func failure(o *tasks.Outcome, f Facts) Verdict {
	switch {
	case o.Code == tasks.OK, !f.HasRivals && !f.Overtaken:
		return Conclude(o, f)
	case hasRun(o) && !f.Overtaken && f.KeepsFailure:
		return Verdict{Reason: Rivalled, Outcome: o, Next: AwaitRivals}
	}

	// An attempt that couldn't start still counts against Options.Attempts, which limits how often
	// that can happen.
	return Verdict{Reason: Rivalled, Outcome: o, Uncounted: hasRun(o)}
}

// Conclude returns a verdict that retries the task if Options.Retry allows it, and otherwise ends
// the task with o.
func Conclude(o *tasks.Outcome, f Facts) Verdict {
	if !f.MayRetry(o) {
		return Verdict{Reason: Concluded, Outcome: o, Next: End}
	}

	v := Verdict{Reason: Retried, Outcome: o, Delay: delayOfRetry(o, f)}
	if !f.Bound {
		v.Avoid = schedule.Failed
	}
	return v
}

func delayOfRetry(o *tasks.Outcome, f Facts) Delay {
	if asked := o.RetryAfter(); asked > 0 {
		return Delay{Fixed: asked}
	}
	if f.Options.RetryWait == 0 {
		return Backoff(f.Retries)
	}
	return RetryDelay(f.Options.RetryWait, f.Retries+1)
}

func hasRun(o *tasks.Outcome) bool { return o.Fault != tasks.FaultStart }

// couldNotStart reports whether the attempt failed before its program started, for a reason other
// than cancellation, and returned no files.
func couldNotStart(o *tasks.Outcome, f Facts) bool {
	return !hasRun(o) && o.Code != tasks.Cancelled && !f.HasFiles
}

func roomWasMade(o *tasks.Outcome) bool { return o.Cause.Is(tasks.CauseRoomMade) && o.Code != tasks.OK }

// ranOutOfSpace reports whether the program ran, but its worker had no disk space for its files or
// its result.
func ranOutOfSpace(o *tasks.Outcome) bool {
	mayRepeat := hasRun(o) && o.Fault != tasks.FaultFinal
	return mayRepeat && o.Code != tasks.OK && o.Cause.Is(tasks.CauseDiskFull)
}

func mayRepeatWithRoom(o *tasks.Outcome, f Facts) bool {
	mayRun := !hasRun(o) || !f.Options.AtMostOnce() && f.HasAttemptsLeft
	return mayRun && f.RoomRepeats < MaxRoomRepeats
}

// stoppedOutcome returns the outcome to list among the task's past attempts when the worker itself
// stopped the attempt.
func stoppedOutcome(o *tasks.Outcome) *tasks.Outcome {
	why := agentStoppedText
	if o.Cause.Is(tasks.CauseVacated) {
		why = wire.VacatedText
	}
	return &tasks.Outcome{Code: tasks.Lost, Text: why, Cause: o.Cause, Started: o.Started, Finished: o.Finished}
}
