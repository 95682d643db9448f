package life

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// NeverStarted is the outcome of tasks that were cancelled before they started. It is constant.
var NeverStarted = tasks.Outcome{Code: tasks.Cancelled, Text: "cancelled before it started"}

// IsSuccess reports whether an outcome ends its task as done, whatever the facts.
func IsSuccess(o *tasks.Outcome) bool { return o.Code == tasks.OK && o.Fault == 0 }

// IsDeclined reports whether a worker has returned a shell line because it lacks a program, see tasks.Attempt.MayDecline.
func IsDeclined(o *tasks.Outcome) bool { return !hasRun(o) && o.Cause.OrZero().MissingProgram != "" }

// AfterOutcome decides about a result whose files have arrived. The first rule that applies counts.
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

	case IsDeclined(o): // even without another worker, because the line then runs without its program
		return Verdict{Reason: Unable, Outcome: o, Uncounted: true, Avoid: schedule.Unable}

	case !hasRun(o):
		return elsewhere(Unable, o, f)
	}
	return failure(o, f)
}

// afterUnreadFile repeats an attempt that has lacked a file of its snapshot. Its worker may be the cause, as with a full disk.
func afterUnreadFile(o *tasks.Outcome, f Facts) Verdict {
	v := Verdict{Reason: Lost, Outcome: o, Uncounted: f.SavedCheckpoint, Delay: Backoff(f.Losses)}
	if f.HasOtherWorker {
		v.Avoid = schedule.Unable
	}
	return v
}

// elsewhere moves the task to another worker at once, which is no retry. Without such a worker the failure counts.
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

// failure decides about an outcome that nothing excuses.
func failure(o *tasks.Outcome, f Facts) Verdict {
	switch {
	case o.Code == tasks.OK, !f.HasRivals && !f.Overtaken:
		return Conclude(o, f)
	case hasRun(o) && !f.Overtaken && f.KeepsFailure:
		return Verdict{Reason: Rivalled, Outcome: o, Next: AwaitRivals}
	}

	// An attempt that cannot start stays counted, which bounds how often that happens.
	return Verdict{Reason: Rivalled, Outcome: o, Uncounted: hasRun(o)}
}

// Conclude retries the task after an outcome, or else ends it.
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

// couldNotStart reports whether the worker has failed before the program by itself, and returns no files.
func couldNotStart(o *tasks.Outcome, f Facts) bool {
	return !hasRun(o) && o.Code != tasks.Cancelled && !f.HasFiles
}

func roomWasMade(o *tasks.Outcome) bool { return o.Cause.Is(tasks.CauseRoomMade) && o.Code != tasks.OK }

// ranOutOfSpace reports whether a program has run, and its worker had no room for its files or its result.
func ranOutOfSpace(o *tasks.Outcome) bool {
	mayRepeat := hasRun(o) && o.Fault != tasks.FaultFinal
	return mayRepeat && o.Code != tasks.OK && o.Cause.Is(tasks.CauseDiskFull)
}

func mayRepeatWithRoom(o *tasks.Outcome, f Facts) bool {
	mayRun := !hasRun(o) || !f.Options.AtMostOnce() && f.HasAttemptsLeft
	return mayRun && f.RoomRepeats < MaxRoomRepeats
}

// stoppedOutcome returns the entry in the past attempts for one that its worker has stopped.
func stoppedOutcome(o *tasks.Outcome) *tasks.Outcome {
	why := agentStoppedText
	if o.Cause.Is(tasks.CauseVacated) {
		why = wire.VacatedText
	}
	return &tasks.Outcome{Code: tasks.Lost, Text: why, Cause: o.Cause, Started: o.Started, Finished: o.Finished}
}
