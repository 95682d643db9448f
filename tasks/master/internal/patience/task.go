package patience

import (
	"slices"
	"time"
)

const (
	// MaxOpen is the most attempts that a task may have open at once.
	MaxOpen = 4
	// MaxWait is the longest that a worker may be silent before an additional attempt starts.
	MaxWait = 5 * time.Minute
	// transferWait is how long a broken transfer of files waits for its sender.
	transferWait = 30 * time.Second
)

// Phase is the progress of an open attempt.
type Phase uint8

const (
	Sent     Phase = iota // it may have started
	Running               // its worker has reported the start
	Fetching              // it has run, and its files are being transferred
	Stalled               // it has run, and the transfer of its files broke off
	Failed                // it has failed, and the failure is held until the other attempts end
)

// Attempt is an open attempt.
type Attempt struct {
	Number uint32
	Phase  Phase
	Age    time.Duration // how long it had run when its worker was last heard

	// Silent is true if the worker has no link and a dial has failed. Otherwise all the fields
	// below are zero.
	Silent     bool
	Silence    time.Duration // how long the worker has been silent, as measured by Contact
	GivenUp    bool          // the silence has reached the task's limit, or the worker was removed
	LongLease  bool          // its worker keeps running it until it is given up; see Single
	AgentEnded bool          // the host refuses connections
	Unheard    bool          // it may have ended during a silence, and its worker would have stored the result
	Overrun    bool          // its time limit has passed, and so has the time for sending its saved files
	MaySave    bool          // it was stopped, and may still send its saved files
	Restarting bool          // it has stopped its worker's agent, which should come back
}

// Task is a task with its open attempts.
type Task struct {
	Open []Attempt

	Lease      time.Duration // the shortest silence before an additional attempt
	FixedLease bool          // don't wait longer for an older attempt, unless it has files in transit

	Once     bool // it runs at most once
	Call     bool // it is a call, which its worker stops when the lease ends
	Stopping bool // it was cancelled
	Movable  bool // another worker may run it
}

// Verdict says what happens to an attempt.
type Verdict uint8

const (
	Keep    Verdict = iota // it stays open
	Lose                   // it ends without a result
	TimeOut                // it has failed by its time limit
)

// Judge returns what happens to an attempt of t.
func (t *Task) Judge(a *Attempt) Verdict {
	switch {
	case !a.Silent, a.Phase == Failed, a.Phase == Fetching:
		return Keep
	case a.Restarting:
		return loseIf(a.GivenUp)
	case t.Stopping:
		return loseIf(!a.MaySave || a.AgentEnded)
	case a.GivenUp, t.Once && !a.LongLease:
		return Lose
	case t.Call && (t.Movable || a.Phase == Stalled):
		return Lose
	case a.Phase == Stalled: // the files are on the worker's disk, even if its agent has ended
		return Keep
	case a.AgentEnded:
		return loseIf(!a.Unheard)
	case a.Overrun && !t.Movable && a.Silence >= t.Lease:
		return TimeOut
	}
	return Keep
}

func loseIf(lost bool) Verdict {
	if lost {
		return Lose
	}
	return Keep
}

// wait returns how long a's worker must be silent before an additional attempt starts.
//
// If result files were in transit, the wait is at least the attempt's age, up to transferWait.
// Otherwise it is 0 if the worker's agent has ended. In that case, Judge keeps the old attempt open
// if its result may be on disk.
func (t *Task) wait(a *Attempt) time.Duration {
	hasFiles := a.Phase == Fetching || a.Phase == Stalled
	if a.AgentEnded && !hasFiles {
		return 0
	}

	wait := t.Lease
	if !t.FixedLease {
		wait = max(wait, min(a.Age/4, MaxWait))
	}
	if hasFiles {
		wait = max(wait, min(a.Age, transferWait))
	}
	return wait
}

// FurtherIn returns how much longer the workers must stay silent before t needs an additional
// attempt, or 0 if it needs one immediately. needed is false while an attempt that hasn't failed is
// on a responsive worker, or if t may not start another attempt.
func (t *Task) FurtherIn() (left time.Duration, needed bool) {
	if t.Once || t.Stopping || len(t.Open) >= MaxOpen {
		return 0, false
	}

	for i := range t.Open {
		a := &t.Open[i]
		switch {
		case a.Phase == Failed:
		case !a.Silent, a.Restarting:
			return 0, false
		default:
			needed = true
			left = max(left, t.wait(a)-a.Silence)
		}
	}
	return left, needed
}

// KeepsFailure reports whether the failure of the attempt with this number should be held until the
// other attempts have ended. If not, the failure is ignored, because a newer attempt may have
// caused it: tasks use their attempt number as a fencing token.
func (t *Task) KeepsFailure(number uint32) bool {
	if t.Stopping { // every attempt will fail, and the first one has saved its files
		return !slices.ContainsFunc(t.Open, func(a Attempt) bool { return a.Phase == Failed })
	}
	return !slices.ContainsFunc(t.Open, func(a Attempt) bool { return a.Number > number && a.Phase != Sent })
}

// Shown returns the number of the attempt that clients should see. It keeps the current one,
// present, unless another is more likely to produce the result. t must have an open attempt.
func (t *Task) Shown(present uint32) uint32 {
	best := &t.Open[0]
	for i := range t.Open {
		a := &t.Open[i]
		isBetter := a.prospects() > best.prospects()
		if isBetter || a.prospects() == best.prospects() && a.Number == present {
			best = a
		}
	}
	return best.Number
}

// prospects ranks attempts by how likely they are to give the result.
func (a *Attempt) prospects() int {
	switch {
	case a.Phase == Sent:
		return 0
	case a.Silent:
		return 1
	case a.Phase == Failed: // its output explains why the task has not ended yet
		return 2
	}
	return 3
}
