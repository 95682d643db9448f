package life

import (
	"errors"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// running returns the facts of a first attempt in a pool with several workers, after some changes.
func running(changes ...func(*Facts)) Facts {
	f := Facts{Options: &tasks.Options{Attempts: 3}, Starts: 1, HasAttemptsLeft: true, Step: schedule.Started, HasOtherWorker: true}
	for _, change := range changes {
		change(&f)
	}
	return f
}

func stopping(f *Facts)    { f.Stopping = true }
func withRetry(f *Facts)   { f.Options.Retry = 2 }
func withRivals(f *Facts)  { f.HasRivals = true }
func lastWorker(f *Facts)  { f.HasOtherWorker = false }
func lastAttempt(f *Facts) { f.HasAttemptsLeft = false }
func atMostOnce(f *Facts)  { f.Options.Attempts = 1 }

func TestVerdictFollowsFromEventAndFacts(t *testing.T) {
	failed := &tasks.Outcome{Code: tasks.Exit, Exit: 1}
	notFound := &tasks.Outcome{Code: tasks.NotFound, Fault: tasks.FaultStart}
	busy := &tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart}
	stopped := &tasks.Outcome{Code: tasks.Lost, Fault: tasks.FaultStopped}
	full := &tasks.Outcome{Code: tasks.Internal, Cause: &tasks.Cause{Code: tasks.CauseDiskFull}}
	failedForSpace := &tasks.Outcome{Code: tasks.Exit, Exit: 1, Cause: full.Cause}
	emptied := &tasks.Outcome{Code: tasks.Exit, Cause: &tasks.Cause{Code: tasks.CauseRoomMade}}
	gone := errors.New("gone")

	for name, c := range map[string]struct{ got, want Verdict }{
		"a success ends the task beside rivals": {
			AfterOutcome(&tasks.Outcome{}, running(withRivals)),
			Verdict{Reason: Concluded, Next: End},
		},
		"a retry prefers another worker": {
			AfterOutcome(failed, running(withRetry)),
			Verdict{Reason: Retried, Avoid: schedule.Failed},
		},
		"a cancelled task is not retried": {
			AfterOutcome(failed, running(withRetry, stopping)),
			Verdict{Reason: Concluded, Next: End},
		},
		"the newest failure waits for its rivals": {
			AfterOutcome(failed, running(withRivals, func(f *Facts) { f.KeepsFailure = true })),
			Verdict{Reason: Rivalled, Next: AwaitRivals},
		},
		"an overtaken failure does not count": {
			AfterOutcome(failed, running(func(f *Facts) { f.Overtaken = true })),
			Verdict{Reason: Rivalled, Uncounted: true},
		},
		"a task that cannot start moves": {
			AfterOutcome(notFound, running()),
			Verdict{Reason: Unable, Uncounted: true, Avoid: schedule.Unable},
		},
		"without another worker it needs a retry": {
			AfterOutcome(notFound, running(lastWorker, withRetry)),
			Verdict{Reason: Retried, Avoid: schedule.Unable},
		},
		"its moves are bounded": {
			AfterOutcome(notFound, running(func(f *Facts) { f.Moves = MaxMoves })),
			Verdict{Reason: Concluded, Avoid: schedule.Unable, Next: End},
		},
		"a cancelled task does not move": {
			AfterOutcome(notFound, running(stopping)),
			Verdict{Reason: Abandoned, Next: End},
		},
		"a task backs off from exhausted workers": {
			AfterOutcome(busy, running(func(f *Facts) { f.Rejects = 2 })),
			Verdict{Reason: Exhausted, Uncounted: true, Delay: Delay{Jitter: 200 * time.Millisecond}},
		},
		"an interruption does not count": {
			AfterOutcome(stopped, running()),
			Verdict{Reason: Interrupted, Uncounted: true},
		},
		"an interruption ends an at-most-once task": {
			AfterOutcome(stopped, running(atMostOnce)),
			Verdict{Reason: Concluded, Next: End},
		},
		"a full disk moves the task, and counts": {
			AfterOutcome(full, running()),
			Verdict{Reason: DiskFull, Avoid: schedule.Unable},
		},
		"a program that has failed for space moves too": {
			AfterOutcome(failedForSpace, running()),
			Verdict{Reason: DiskFull, Avoid: schedule.Unable},
		},
		"such a program does not move if it may run only once": {
			AfterOutcome(failedForSpace, running(atMostOnce)),
			Verdict{Reason: Concluded, Next: End},
		},
		"emptied caches allow the same worker": {
			AfterOutcome(emptied, running()),
			Verdict{Reason: RoomMade},
		},
		"a full disk ends the last attempt": {
			AfterOutcome(emptied, running(lastAttempt)),
			Verdict{Reason: Concluded, Next: End},
		},
		"a loss after a checkpoint does not count": {
			AfterLoss(gone, running(func(f *Facts) { f.SavedCheckpoint = true })),
			Verdict{Reason: Lost, Uncounted: true},
		},
		"the loss of the last attempt ends the task": {
			AfterLoss(gone, running(lastAttempt)),
			Verdict{Reason: Lost, Next: End},
		},
		"rivals outlast that loss": {
			AfterLoss(gone, running(lastAttempt, withRivals)),
			Verdict{Reason: Lost},
		},
		"a busy worker is asked again": {
			AfterRejection(tasks.Busy, "", running(lastWorker)),
			Verdict{Reason: Declined, Uncounted: true},
		},
		"the refusal of the last worker fails the task": {
			AfterRejection(tasks.Refused, "", running(lastWorker)),
			Verdict{Reason: Refused, Uncounted: true, Avoid: schedule.Refused, Next: Fail},
		},
	} {
		c.got.Outcome = nil // the tests of the master compare the texts
		if c.got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, c.got, c.want)
		}
	}
}
