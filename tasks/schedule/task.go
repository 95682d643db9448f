package schedule

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// Task is the scheduler's view of a task that hasn't ended. The caller embeds it in its own type.
// It is kept small, because there may be millions.
type Task struct {
	ID      tasks.ID
	Group   *Group
	Class   *Class
	Owner   any     // the caller's value that embeds the Task
	Bound   *Worker // the only worker that may run it, or nil
	Program *string // the program's name, for the circuit breaker; may be nil
	Spec    []byte  // the encoded task

	Worker     *Worker // the worker of the current attempt, or nil
	StartedAt  Stamp   // when the most recently started attempt started
	recalledAt uint16  // when it was last recalled: the low bits of the Unix seconds
	Inputs     uint16  // a digest of the contents that a worker must fetch, or 0; constant while queued
	Step       Step
	Stop       tasks.StopReason // if set, the task is being stopped and won't move
	Running    bool             // used only by the caller
	place      place

	prev, next *Task               // neighbours in a list
	avoided    map[string]Aversion // by id of a worker; nil for most tasks
}

// Group contains the state that the tasks of one run share.
type Group struct {
	Options *tasks.Options
	// Apart is non-nil if the tasks must run on different workers. It maps a worker's id to the
	// task that is there or has run there.
	Apart map[string]*Task

	// There may be millions of groups, so the turn has only 48 bits, and shares a word with the boost.
	turnLow  uint32
	turnHigh uint16
	boost    int16 // added to Options.Priority; may overflow
}

// turn orders groups: the one with the lowest turn gets the next task.
func (g *Group) turn() uint64 { return uint64(g.turnHigh)<<32 | uint64(g.turnLow) }

func (g *Group) setTurn(turn uint64) {
	g.turnLow = uint32(turn)
	g.turnHigh = uint16(turn >> 32)
}

// SetPriority overrides the priority in g's options. Both priorities must fit in 16 bits. None of
// g's tasks may be queued during the call.
func (g *Group) SetPriority(priority int) { g.boost = int16(priority - g.Options.Priority) }

// Priority returns g's current priority, which comes from its options unless SetPriority has
// overridden it.
func (g *Group) Priority() int { return int(int16(g.Options.Priority) + g.boost) }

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
func (t *Task) Queued() bool { return t.place == inQueue }

func (t *Task) isAside() bool { return t.place == asideForPath }

// place says where a task waits. It is one byte, because a master may have millions of tasks.
type place uint8

const (
	elsewhere place = iota
	inQueue
	asideForPath // at its worker, until its project's path is free
)

// rank is the priority by which tasks are ordered. Tasks without a slot are first, because they never wait for one.
// The deepest calls of functions follow, see nested.go.
func (t *Task) rank() int {
	const highestTier = 1 << 14 // so that a rank fits into 32 bits

	tier := min(t.Class.key.depth, highestTier-1)
	if t.Group.Options.Slots == tasks.NoSlot {
		tier = highestTier
	}
	return tier<<16 + t.Group.Priority()
}

// waits reports whether t was sent to a worker but hasn't started, and could still be recalled for
// another worker.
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
		turn = t.compareOwners(o, w)
	}

	switch a, b := t.Group, o.Group; {
	case t.rank() != o.rank():
		return t.rank() > o.rank()
	case turn != 0:
		return turn < 0
	case t.Bound != nil || o.Bound != nil:
		return o.Bound == nil
	case a.turn() != b.turn():
		return a.turn() < b.turn()
	}
	return t.ID.Compare(o.ID) < 0
}
