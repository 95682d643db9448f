package schedule

import (
	"time"

	"github.com/scagent/scagent/tasks"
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
	place      place

	prev, next *Task               // neighbours in a list
	avoided    map[string]Aversion // by id of a worker; nil for most tasks
}

// Group has the tasks of one run.
type Group struct {
	Options *tasks.Options
	// Apart is not nil if the tasks must go to different workers. It has, by id of a worker, the task that is there
	// or has run there.
	Apart map[string]*Task

	// There may be millions of groups, so the turn has only 48 bits, and shares a word with the boost.
	turnLow  uint32
	turnHigh uint16
	boost    int16 // is added to the priority of the options, with overflow
}

// turn orders groups: the one with the lowest turn gets the next task.
func (g *Group) turn() uint64 { return uint64(g.turnHigh)<<32 | uint64(g.turnLow) }

func (g *Group) setTurn(turn uint64) {
	g.turnLow = uint32(turn)
	g.turnHigh = uint16(turn >> 32)
}

// SetPriority replaces the priority of the options. Both have 16 bits. No task of g may be queued.
func (g *Group) SetPriority(priority int) { g.boost = int16(priority - g.Options.Priority) }

// Priority returns the priority of the options, or its replacement.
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

func (t *Task) isAside() bool { return t.place == asideForPath || t.place == asideForSpace }

// place says where a task waits. It is one byte, because a master may have millions of tasks.
type place uint8

const (
	elsewhere place = iota
	inQueue
	asideForPath  // at its worker, see SetAside
	asideForSpace // likewise, see SetAsideForSpace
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
