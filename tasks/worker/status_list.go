package worker

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/clockstep"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// Listed describes a running attempt.
type Listed struct {
	Key      wire.Key
	Master   string // name of the node that offered it
	Owner    string // empty if the master didn't send one
	Name     string // the job's name; empty if it has none or the master didn't send it
	Command  string // as formatted by tasks.Task.Line
	Kind     tasks.Kind
	Slots    int
	GPUs     string // its cards from Config.GPUCards, separated by commas
	Began    time.Time
	Stopping bool

	Run     tasks.ID
	Waiting string // what its program waits for; usually empty

	NoMemoryLimit string // why its memory reservation isn't enforced, as in tasks.Cause
}

// List returns the running attempts of all masters, the oldest first. The strings in the result
// come from other nodes.
func (w *Worker) List() []Listed {
	var list []Listed
	var specs []*tasks.Task
	waitReasons := map[int]func() string{}
	now := time.Now()

	w.mu.Lock()
	for _, a := range w.attempts {
		if a.phase != wire.Running {
			continue
		}

		l := Listed{Key: a.key, Master: a.masterName, Slots: a.slots, Began: clockstep.Start(a.began, now), Stopping: a.stop.hasBegun()}
		if l.Began.IsZero() { // a function in its first millisecond
			l.Began = now
		}
		l.NoMemoryLimit = w.noMemoryLimit(a)
		l.Run = a.run
		l.GPUs = w.resources.cards.heldBy(a.share)
		if p := a.preparation; p != nil && p.waitReason != nil {
			waitReasons[len(list)] = p.waitReason
		}
		list = append(list, l)
		specs = append(specs, a.task)
	}
	w.mu.Unlock()

	// A long command takes time to quote, so this happens without the lock.
	for i, t := range specs {
		list[i].Owner = phrase.Line(t.Owner)
		list[i].Name = phrase.Line(t.RunName)
		list[i].Command = t.Line()
		list[i].Kind = t.Kind
	}
	for i, read := range waitReasons {
		list[i].Waiting = phrase.Line(read())
	}

	slices.SortFunc(list, func(a, b Listed) int {
		if order := a.Began.Compare(b.Began); order != 0 {
			return order
		}
		return a.Key.Task.Compare(b.Key.Task)
	})
	return list
}
