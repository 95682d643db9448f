package schedule

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Owners take turns at each worker. The turns are those of the worker, and not of the pool. Otherwise an owner whose
// tasks start often on some workers would never be next on the others.

// share is the record of one owner. Tasks without an owner have one together.
type share struct {
	owner   string
	classes int    // that refer to it
	turn    uint64 // when it last got a task, on any worker
	seats   []seat // by Worker.index; it may be shorter
}

// seat is the record of an owner at one worker.
type seat struct {
	turn  uint64 // when it last got a task there; 0: never
	slots int    // that its tasks take
	whole int    // how many of them take all slots
}

// joinShare returns the share of an owner for a new class.
func (s *Scheduler) joinShare(owner string) *share {
	sh := s.shares[owner]
	if sh == nil {
		sh = &share{owner: owner}
		s.shares[owner] = sh
	}

	sh.classes++
	return sh
}

// leaveShare is the reverse of joinShare.
func (s *Scheduler) leaveShare(sh *share) {
	sh.classes--
	if sh.classes == 0 {
		delete(s.shares, sh.owner)
	}
}

// seatAt returns a copy of the seat at w.
func (sh *share) seatAt(w *Worker) seat {
	if w.index < 0 || w.index >= len(sh.seats) {
		return seat{}
	}
	return sh.seats[w.index]
}

// allocSeat returns the seat at w for a change.
func (sh *share) allocSeat(w *Worker) *seat {
	for w.index >= len(sh.seats) {
		sh.seats = append(sh.seats, seat{})
	}
	return &sh.seats[w.index]
}

// compare orders two owners at w. The one that has waited longer for a task there is first.
func (sh *share) compare(o *share, w *Worker) int {
	return cmp.Or(
		cmp.Compare(sh.seatAt(w).turn, o.seatAt(w).turn),
		cmp.Compare(sh.turn, o.turn),
	)
}

// takeTurn puts the owner of t behind the others at w.
func (s *Scheduler) takeTurn(t *Task, w *Worker) {
	s.ownerTurn++

	sh := t.Class.share
	sh.turn = s.ownerTurn
	sh.allocSeat(w).turn = s.ownerTurn
}

// occupy counts the slots of n tasks like t on w for their owner. n is negative for slots that become free.
func (t *Task) occupy(w *Worker, n int) {
	c := t.Class
	if c.key.slots == tasks.AllSlots {
		c.share.allocSeat(w).whole += n
	} else {
		c.share.allocSeat(w).slots += n * c.slotsOn(w)
	}
}

// maxOwnersWithRoom bounds the tasks that a worker gets for several owners, as a multiple of its slots.
const maxOwnersWithRoom = 4

// needsRoomByOwner reports whether each owner gets the room of a whole master at w. Where other masters compete, the worker
// lets the owners take turns, but only those that have a task waiting there. Priorities must be equal, because the worker
// does not know them.
func (s *Scheduler) needsRoomByOwner(w *Worker) bool {
	if !w.Linked || w.others == 0 || len(s.shares) < 2 {
		return false
	}

	var first *Task
	for _, c := range s.classes {
		if c.queue.n == 0 {
			continue
		}

		t := c.queue.first()
		first = cmp.Or(first, t)
		if t.Group.rank() != first.Group.rank() {
			return false
		}
	}
	return w.queue.n == 0
}

// slotsBefore returns the slots of w that count against a further task of c.
func (w *Worker) slotsBefore(c *Class) int {
	isWithinBound := w.slots < maxOwnersWithRoom*w.Info.Slots
	if w.roomByOwner && isWithinBound && c.mayWaitAtWorker() {
		return c.share.seatAt(w).slots
	}
	return w.slots
}

// claims reports whether t had the turn at w, and waits there for more room. The turn of its owner may pass meanwhile,
// through other tasks. If t then lost the room that w has saved, it could wait for ever.
func (t *Task) claims(w *Worker) bool { return w.claimant == t && w.savesFor == t }

// mustRespect reports whether t has to leave the room of w to the task for which w saves it, also in its own turn.
func (t *Task) mustRespect(saved *Task, w *Worker) bool {
	isRival := t.Class.share != saved.Class.share && t.Group.rank() == saved.Group.rank()
	return isRival && saved.claims(w)
}

// Holder is an owner whose tasks take slots.
type Holder struct {
	Owner string
	Slots int
}

// maxHoldersNamed is how many owners HeldBy names.
const maxHoldersNamed = 3

// HeldBy says whose tasks take the slots for which t waits, as an addition to the reason. It returns "" if all of them
// belong to the owner of t.
func (s *Scheduler) HeldBy(t *Task) string {
	holders := s.holders(t)
	if !slices.ContainsFunc(holders, func(h Holder) bool { return h.Owner != t.Class.key.owner }) {
		return ""
	}

	var parts []string
	for _, h := range holders[:min(len(holders), maxHoldersNamed)] {
		parts = append(parts, fmt.Sprintf("%s holds %d", h.Owner, h.Slots))
	}
	if more := len(holders) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more %s", more, tasks.Plural(more, "owner", "owners")))
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// holders returns the owners whose tasks take the slots for which t waits, those with most slots first. It leaves out
// tasks without an owner.
func (s *Scheduler) holders(t *Task) []Holder {
	slots := map[string]int{}
	if only := cmp.Or(t.Bound, t.Worker); only != nil {
		s.addHolders(slots, only)
	} else {
		for _, w := range s.workers {
			if w != nil && t.Class.fits[w.index].idle {
				s.addHolders(slots, w)
			}
		}
	}
	delete(slots, "")

	var holders []Holder
	for _, owner := range slices.Sorted(maps.Keys(slots)) {
		holders = append(holders, Holder{owner, slots[owner]})
	}
	slices.SortStableFunc(holders, func(a, b Holder) int { return b.Slots - a.Slots })
	return holders
}

// addHolders adds the slots that each owner takes on w.
func (s *Scheduler) addHolders(slots map[string]int, w *Worker) {
	// A worker reports the tasks of all masters, but only while a task of this master waits there.
	// It does not answer an offer that it queues, so such a task is mostly at the step Offered.
	last := w.tasks.last
	waitsThere := last != nil && (last.Step == Offered || last.Step == Accepted)
	if waitsThere && w.Holders != nil {
		for _, h := range w.Holders {
			slots[h.Owner] += h.Slots
		}
		return
	}

	for owner, sh := range s.shares {
		seat := sh.seatAt(w)
		if n := seat.slots + seat.whole*w.Info.Slots; n > 0 {
			slots[owner] += min(n, w.Info.Slots)
		}
	}
}
