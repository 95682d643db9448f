package laidout

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// A large task would starve if smaller ones took each bit of space as it is freed. So the gate
// remembers the tasks that it has refused, whichever master has sent them. Once only later tasks are
// in the way of one, it saves the space for that task by refusing those that began to wait after it.
//
// Nobody tells the gate that a task was cancelled or went to another worker. It only sees that the
// task is no longer offered, so saving lasts only as long as the offers keep coming.

const (
	// smallShare lets a task pass if it needs less than 1/smallShare of the space that is being saved.
	// The wait may be as long as a server runs, and such a task hardly prolongs it.
	smallShare = 20

	// offerInterval is longer than the pause after which a master offers a refused task again.
	offerInterval = 15 * time.Second

	// offerDelay is how long a master may take to offer its tasks again after space was freed.
	offerDelay = time.Second
)

// refusal describes a task that was refused space, and hasn't got any since.
type refusal struct {
	task, run tasks.ID
	master    string
	at        time.Time // of the latest offer

	bytes     int64 // all that it needs
	copyBytes int64
	saves     bool // the space is being saved for it
}

// refusalOfLocked returns the refusal of a's task, or nil. It first forgets the tasks that are no
// longer offered.
func (g *gate) refusalOfLocked(a *execution.Attempt) *refusal {
	g.refusals = slices.DeleteFunc(g.refusals, func(r *refusal) bool { return time.Since(r.at) > offerInterval })

	for _, r := range g.refusals {
		if r.task == a.ID {
			return r
		}
	}
	return nil
}

// refuseLocked records that an attempt didn't get its claim. isOvertaken says that it would fit
// without the tasks that have started since it was submitted.
func (g *gate) refuseLocked(a *execution.Attempt, wanted *claim, isOvertaken bool) {
	r := g.refusalOfLocked(a)
	if r == nil { // save nothing yet, because another worker may take the task at once
		r = &refusal{task: a.ID, run: a.Run, master: a.CallerID}
		g.refusals = append(g.refusals, r)
	} else {
		r.saves = isOvertaken
	}

	r.at = time.Now()
	r.bytes = g.newBytesLocked(idOf(a), wanted)
	r.copyBytes = wanted.copyBytes
}

// saverLocked returns the refusal of the task to which a must leave the given number of bytes, or nil.
func (g *gate) saverLocked(a *execution.Attempt, bytes int64) *refusal {
	for _, r := range g.refusals {
		if r.task == a.ID {
			break
		}

		// When space is freed, a master offers its waiting tasks first, and in order.
		mayBeOnItsWay := r.master != a.CallerID && time.Since(g.freedAt) < offerDelay
		stillWaits := !r.at.Before(g.freedAt) || mayBeOnItsWay

		if r.saves && stillWaits && bytes >= r.bytes/smallShare {
			return r
		}
	}
	return nil
}
