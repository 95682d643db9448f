package schedule

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// Step is the progress of a task's current attempt, as far as the master knows.
type Step uint8

const (
	NoAttempt Step = iota // the task is queued or has ended
	Assigned              // has a worker, and waits for the connection
	Recording             // is being written to the journal, and is sent after that
	Offered
	Accepted // waits in the worker's queue or for its grant
	Granting // the grant is being written to the journal, and is sent after that
	Granted
	Started
	Ending // is over, and its room is free: the master still stores its result
)

// Task is a task that has not ended. The caller embeds it in its own type. There may be millions.
type Task struct {
	ID      tasks.ID
	Group   *Group
	Class   *Class
	Owner   any     // the caller's value that embeds the Task
	Bound   *Worker // the only worker that may run it, or nil
	Program *string // see Scheduler.Count; may be nil
	Spec    []byte  // the encoded task

	Worker     *Worker // of the current attempt, or nil
	StartedAt  Stamp   // of the current attempt, or of the last that has started
	recalledAt uint16  // when it was last recalled: the low bits of the Unix seconds
	Inputs     uint16  // a digest of the contents that a worker has to fetch; 0: none. Constant while it is queued
	Step       Step
	Stop       tasks.StopReason // not 0: the task is to be stopped, and does not move
	Running    bool             // for the caller
	queued     bool

	prev, next *Task               // neighbours in a list
	avoided    map[string]Aversion // by id of a worker; nil for most tasks
}

// Group has the tasks of one run.
type Group struct {
	Options *tasks.Options
	// Apart is not nil if the tasks must go to different workers. It has, by id of a worker, the task that is there
	// or has run there.
	Apart map[string]*Task
	// Boost is added to the priority of the options. It must not change while a task of the group is queued.
	Boost int32
	turn  uint64 // the group with the lowest turn gets the next task
}

// Stamp is a time in Unix nanoseconds; 0 is the zero time.
type Stamp int64

// StampOf returns t as a Stamp.
func StampOf(t time.Time) Stamp {
	if t.IsZero() {
		return 0
	}
	return Stamp(t.UnixNano())
}

// Time returns s as a time.Time.
func (s Stamp) Time() time.Time {
	if s == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(s))
}

// Queued reports whether t is in a queue.
func (t *Task) Queued() bool { return t.queued }

// priority returns that of the options, with the boost. Tasks without a slot are first, because they never wait for one.
func (g *Group) priority() int {
	priority := g.Options.Priority + int(g.Boost)
	if g.Options.Slots == tasks.NoSlot {
		return priority + 1<<16
	}
	return priority
}

// waits reports whether t was sent to a worker, may wait there, and may go to another one.
func (t *Task) waits() bool {
	return (t.Step == Offered || t.Step == Accepted) && t.Bound == nil && t.Stop == 0
}

// queue returns the queue in which t waits.
func (t *Task) queue() *queue {
	if t.Bound != nil {
		return &t.Bound.queue
	}
	return &t.Class.queue
}

// before reports whether t goes to w before o.
func (t *Task) before(o *Task, w *Worker) bool {
	turn := 0
	if t.Class.share != o.Class.share {
		turn = t.Class.share.compare(o.Class.share, w)
	}

	switch a, b := t.Group, o.Group; {
	case a.priority() != b.priority():
		return a.priority() > b.priority()
	case turn != 0:
		return turn < 0
	case t.Bound != nil || o.Bound != nil:
		return o.Bound == nil
	case a.turn != b.turn:
		return a.turn < b.turn
	}
	return t.ID.Compare(o.ID) < 0
}
