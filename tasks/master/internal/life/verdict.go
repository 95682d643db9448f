package life

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Verdict says how an attempt ends, and what becomes of its task.
type Verdict struct {
	Reason Reason

	// Outcome is the task's result if the task ends. Otherwise it is added to the task's past
	// attempts, unless it is nil.
	Outcome *tasks.Outcome

	Uncounted bool              // stop counting this attempt against Options.Attempts
	Avoid     schedule.Aversion // why the task avoids this worker from now on; 0 if it doesn't
	Next      Next
	Delay     Delay // the wait before the task is queued again
}

// Reason says why an attempt ends.
type Reason uint8

const (
	// The attempt has not started.
	Returned Reason = iota + 1 // its worker does not have it
	Declined                   // its worker is too busy for the offer
	Draining                   // its worker accepts no new tasks
	Refused                    // its worker will never accept this task

	// The worker began the attempt, but the program hasn't run.
	Exhausted   // the worker lacks file descriptors or processes
	NoSpace     // the task's files don't fit on the worker's disk while other tasks run
	Unable      // the worker could not start the program
	Unprepared  // the worker could not get the setup, the image or the repository
	MissingFile // a temporary input must be made again
	Moved       // another worker can start it sooner

	// The program may have run.
	Concluded   // its outcome is the result
	Retried     // it has failed, and Options.Retry applies
	Rivalled    // it has failed, and another attempt may succeed
	Replaced    // the outcome of another attempt is the result
	RoomMade    // the disk was full, and the worker has emptied its caches
	DiskFull    // the worker had no disk space for the files or the result
	Interrupted // its worker's agent was stopped
	Lost        // it will have no result
	Abandoned   // the master no longer waits for it
)

// IsUnstarted reports whether the attempt ended before its worker began any work on it.
func (r Reason) IsUnstarted() bool { return r <= Refused }

// MayHaveRun reports whether the program of the attempt may have started.
func (r Reason) MayHaveRun() bool { return r >= Concluded }

// TellsOfWorker reports whether an attempt that ended for this reason is evidence of how well its
// worker runs the program.
func (r Reason) TellsOfWorker() bool {
	switch r {
	case Interrupted, RoomMade, DiskFull, Unprepared:
		return false
	}
	return true
}

// Next is the next step of the task.
type Next uint8

const (
	Queue       Next = iota // it is queued again, unless it has other open attempts
	End                     // it ends with the outcome, as the result of this attempt
	Fail                    // it ends with the outcome, which is not the result of any attempt
	AwaitRivals             // the attempt stays open with its failure until the others have ended
	BarWorker               // the whole run avoids the worker; a second verdict follows, based on the remaining workers
	Stay                    // only the attempt ends, and the caller handles the task itself
)

// StateOf returns the state of a task that ends with an outcome.
func StateOf(o *tasks.Outcome) tasks.State {
	switch o.Code {
	case tasks.OK:
		return tasks.StateDone
	case tasks.Cancelled:
		return tasks.StateCancelled
	case tasks.Lost:
		return tasks.StateLost
	}
	return tasks.StateFailed
}
