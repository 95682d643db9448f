package life

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

const (
	// MaxRejects is the number of rejections after which a task fails.
	MaxRejects = 50
	// MaxMoves is how many workers may fail to start a task before the task fails.
	MaxMoves = 20
	// MaxRoomRepeats is how often a task is repeated because of a full disk. The limit is needed
	// because a worker can always free some space by removing the task's own inputs, even if the
	// task will never fit.
	MaxRoomRepeats = 3
	// MaxDeaths is how many agents may die while running a task before the task is blamed for it.
	MaxDeaths = 3
)

// Setbacks counts a task's unsuccessful attempts by the reason for which they ended.
type Setbacks struct {
	Rejects     int
	Moves       int
	Losses      int
	RoomRepeats uint8
}

// Count increments the counter that corresponds to r, if there is one.
func (s *Setbacks) Count(r Reason) {
	switch r {
	case Declined, Draining, Refused, Exhausted:
		s.Rejects++
	case Unable:
		s.Moves++
	case Lost:
		s.Losses++
	case RoomMade, DiskFull:
		s.RoomRepeats++
	}
}

// Facts describes an attempt that is ending, and its task. A Verdict is decided from these facts.
type Facts struct {
	Options  *tasks.Options
	Stopping bool // the task is cancelled
	Bound    bool // only this worker may run the task

	Setbacks            // not counting this attempt
	Starts          int // including this attempt
	Retries         int
	Deaths          int  // including this attempt
	HasAttemptsLeft bool // Options.Attempts allows another one

	Worker          string // the worker's name
	Step            schedule.Step
	SavedCheckpoint bool
	HasRivals       bool // other attempts are open

	// HasOtherWorker is true if another worker could run the task. Only AfterOutcome and
	// AfterRejection need it.
	HasOtherWorker bool

	// Only AfterOutcome needs the fields below.
	HasFiles        bool // there are files besides those inlined in the result
	LacksRepository bool // the worker cannot get the repository of the batch
	Overtaken       bool // a newer attempt started and was lost, and may have fenced this one out
	KeepsFailure    bool // this failure becomes the result if the other attempts fail too
}

// MayRetry reports whether the outcome o is a failure that Options.Retry allows to be retried.
func (f Facts) MayRetry(o *tasks.Outcome) bool {
	isFailure := o.Code != tasks.OK && o.Code != tasks.Cancelled && o.Fault != tasks.FaultFinal
	return isFailure && !f.Stopping && f.Retries < f.Options.Retry
}

// awaitsGrant reports whether an at-most-once attempt is still waiting for the master's permission
// to start. It can't have started, and doesn't count against Options.Attempts yet.
func (f Facts) awaitsGrant() bool { return f.Options.AtMostOnce() && f.Step < schedule.Granted }
