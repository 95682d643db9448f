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
	// MaxRoomRepeats bounds the repeats on full disks. A task that does not fit can always make room, by the removal of
	// its own inputs.
	MaxRoomRepeats = 3
	// MaxDeaths is how many agents may end while they run a task before the task is considered the cause.
	MaxDeaths = 3
)

// Setbacks counts the attempts of a task that have ended for certain reasons.
type Setbacks struct {
	Rejects     int
	Moves       int
	Losses      int
	RoomRepeats uint8
}

// Count adds an attempt.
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

// Facts describe an attempt that ends, and its task.
type Facts struct {
	Options  *tasks.Options
	Stopping bool // the task is cancelled
	Bound    bool // only this worker may run the task

	Setbacks            // without this attempt
	Starts          int // with this attempt
	Retries         int
	Deaths          int  // with this attempt
	HasAttemptsLeft bool // Options.Attempts allows another one

	Worker          string // its name
	Step            schedule.Step
	SavedCheckpoint bool
	HasRivals       bool // other attempts are open

	// HasOtherWorker says that a further worker may run the task. Only outcomes and rejections need it.
	HasOtherWorker bool

	// Only outcomes need the fields below.
	HasFiles        bool // apart from those inside the result
	LacksRepository bool // the worker cannot get the repository of the batch
	Overtaken       bool // a newer attempt has started and was lost; it may have fenced this one out
	KeepsFailure    bool // this failure is the result if the rivals fail too
}

// MayRetry reports whether Options.Retry runs the task again after an outcome.
func (f Facts) MayRetry(o *tasks.Outcome) bool {
	isFailure := o.Code != tasks.OK && o.Code != tasks.Cancelled && o.Fault != tasks.FaultFinal
	return isFailure && !f.Stopping && f.Retries < f.Options.Retry
}

// awaitsGrant reports whether the attempt cannot have started. Such an attempt is not counted yet.
func (f Facts) awaitsGrant() bool { return f.Options.AtMostOnce() && f.Step < schedule.Granted }
