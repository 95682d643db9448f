package schedule

import (
	"cmp"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Owners share the slots equally, however long their tasks run. A worker's free slot goes to the
// owner that
//
//  1. holds the fewest slots of this worker,
//  2. holds the fewest slots across all workers, if both tasks may run on any worker,
//  3. has held this worker's slots for the shortest time,
//  4. has waited longest for a task there.
//
// The later rules break ties that the first can't, such as on a worker with one slot. The second
// rule is conditional because an owner with many tasks on ordinary workers would otherwise never
// get a turn on a special one.

// share tracks one owner's use of slots, for fair scheduling. All tasks without an owner have one
// share between them.
type share struct {
	owner   string
	classes int    // the number of classes that refer to it
	turn    uint64 // when it last got a task, on any worker
	held    int    // the sum of seat.held
	seats   []seat // indexed by Worker.index; may be shorter than Scheduler.workers
}

// seat tracks one owner's use of one worker.
type seat struct {
	turn  uint64 // when the owner last got a task there; 0 if never
	slots int    // the slots that its tasks use or wait for at the worker
	whole int    // the number of its tasks that take all slots
	held  int    // the slots that all its tasks take together, at most the worker's slots

	// used is the total slot-seconds of the owner's ended attempts. It is treated as at least
	// Worker.floor, which tracks the owners that currently hold slots. A new or idle owner
	// therefore starts level with them, and can't save up credit.
	used float64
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

// leaveShare drops a class's reference to sh, and removes sh when no class uses it.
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

// allocSeat returns a pointer to the owner's seat at w, allocating the seat if necessary.
func (sh *share) allocSeat(w *Worker) *seat {
	for w.index >= len(sh.seats) {
		sh.seats = append(sh.seats, seat{})
	}
	return &sh.seats[w.index]
}

// clearSeats forgets every owner's use of w, because its index will be reused for another worker.
func (s *Scheduler) clearSeats(w *Worker) {
	for _, sh := range s.shares {
		if w.index < len(sh.seats) {
			sh.seats[w.index] = seat{}
		}
	}
}

// usedAt returns the slot-seconds that the owner is considered to have used on w.
func (sh *share) usedAt(w *Worker) float64 { return max(sh.seatAt(w).used, w.floor) }

// compareOwners orders the owners of two tasks for a free slot of w.
func (t *Task) compareOwners(o *Task, w *Worker) int {
	a, b := t.Class.share, o.Class.share

	inPool := 0
	if t.runsAnywhere() && o.runsAnywhere() {
		inPool = cmp.Compare(a.held, b.held)
	}

	return cmp.Or(
		cmp.Compare(a.seatAt(w).held, b.seatAt(w).held),
		inPool,
		cmp.Compare(a.usedAt(w), b.usedAt(w)),
		cmp.Compare(a.seatAt(w).turn, b.seatAt(w).turn),
		cmp.Compare(a.turn, b.turn),
	)
}

// runsAnywhere reports whether t may run on any worker, because neither its target nor its resource
// needs narrow the choice.
func (t *Task) runsAnywhere() bool {
	k := &t.Class.key
	selects := k.where != "" || k.only != "" || k.except != "" || k.need != ""
	return t.Bound == nil && !selects
}

// takeTurn notes that the owner of t gets a task on w.
func (s *Scheduler) takeTurn(t *Task, w *Worker) {
	s.ownerTurn++

	sh := t.Class.share
	sh.turn = s.ownerTurn

	own := sh.allocSeat(w)
	own.turn = s.ownerTurn
	own.used = sh.usedAt(w)

	least := own.used
	if w.usedSlots() > own.slots { // other owners hold slots
		for _, other := range s.shares {
			if other.seatAt(w).held > 0 {
				least = min(least, other.usedAt(w))
			}
		}
	}
	w.floor = least
}

// Charge adds the run time of t's current attempt, which ended with o, to its owner's usage.
func (t *Task) Charge(o *tasks.Outcome) {
	if o.Started.IsZero() {
		return // it never ran
	}

	seconds := max(0, o.Finished.Sub(o.Started).Seconds())
	t.Class.share.allocSeat(t.Worker).used += seconds * float64(t.Class.slotsOn(t.Worker))
}

// occupy counts the slots of n tasks like t on w for their owner. n is negative for slots that become free.
func (t *Task) occupy(w *Worker, n int) {
	c := t.Class
	own := c.share.allocSeat(w)
	if c.key.slots == tasks.AllSlots {
		own.whole += n
	} else {
		own.slots += n * c.slotsOn(w)
	}

	held := min(own.slots+own.whole*w.Info.Slots, w.Info.Slots)
	c.share.held += held - own.held
	own.held = held
}

// hasItsShare reports whether t's owner already has a fair share of w, so that t must yield to
// other owners' short tasks that are waiting there. Because of those waiting tasks, the other
// owners appear to hold all slots. Without this check, t would always come first, and its owner
// would take one slot after another.
func (s *Scheduler) hasItsShare(t *Task, w *Worker) bool {
	own := t.Class.share
	if w.usedSlots() <= max(w.Info.Slots, own.seatAt(w).slots) {
		return false
	}

	owners := 1
	hasUsedMore := false
	for _, other := range s.shares {
		if other != own && other.seatAt(w).held > 0 && s.competes(other, t) {
			owners++
			hasUsedMore = hasUsedMore || own.usedAt(w) > other.usedAt(w)
		}
	}

	// An owner with no slot occasionally gets more than an equal share, because its task could
	// never run otherwise.
	held := own.seatAt(w).held
	exceedsPart := held+t.Class.slotsOn(w) > w.Info.Slots/owners
	return owners > 1 && exceedsPart && (held > 0 || hasUsedMore)
}

// competes reports whether an owner has a queued task with the priority of t.
func (s *Scheduler) competes(sh *share, t *Task) bool {
	return slices.ContainsFunc(s.classes, func(c *Class) bool {
		return c.share == sh && c.queue.n > 0 && c.queue.first().rank() == t.rank()
	})
}

// standby returns how many extra tasks of c to keep waiting at w in order to protect their owner's
// share. When several masters compete, the worker gives a free slot only to an owner that has a
// task waiting there. An owner that holds all slots would have no task waiting, and would lose the
// slots regardless of its usage.
func (w *Worker) standby(c *Class) int {
	if w.Linked && w.others > 0 && c.mayWaitAtWorker() {
		return 1
	}
	return 0
}

// maxOwnersWithRoom limits how many tasks a worker is sent on behalf of several owners, as a
// multiple of its slots.
const maxOwnersWithRoom = 4

// needsRoomByOwner reports whether each owner should be able to send w as many tasks as a whole
// master could. This is needed when other masters compete, because the worker shares its slots only
// among owners that have a task waiting there. It requires the queued tasks to have equal
// priorities, because the worker compares priorities only within one owner's tasks.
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
		if t.rank() != first.rank() {
			return false
		}
	}
	return w.queue.n == 0
}

// slotsBefore returns how many of w's slots count as used when deciding whether it can take another
// task of c.
func (w *Worker) slotsBefore(c *Class) int {
	isWithinBound := w.slots < maxOwnersWithRoom*w.Info.Slots
	if w.roomByOwner && isWithinBound && c.mayWaitAtWorker() {
		return c.share.seatAt(w).slots
	}
	return w.slots
}

// claims reports whether t won its turn at w, and is waiting there for more slots to become free.
// It keeps this claim even if other tasks use up its owner's turn in the meantime. If it lost the
// reserved slots, it could wait forever.
func (t *Task) claims(w *Worker) bool { return w.claimant == t && w.savesFor == t }

// mustRespect reports whether t must leave w's reserved slots to the task saved, even when it is
// t's turn.
func (t *Task) mustRespect(saved *Task, w *Worker) bool {
	isRival := t.Class.share != saved.Class.share && t.rank() == saved.rank()
	return isRival && saved.claims(w)
}

// Holder is an owner whose tasks take slots.
type Holder struct {
	Owner string
	Slots int
}

// SlotHolders returns the owners whose tasks occupy the slots that t is waiting for. It returns nil
// if all those tasks belong to t's own owner.
func (s *Scheduler) SlotHolders(t *Task) (list []tasks.SlotHolder) {
	holders := s.holders(t)
	if !slices.ContainsFunc(holders, func(h Holder) bool { return h.Owner != t.Class.key.owner }) {
		return nil
	}

	for _, h := range holders {
		list = append(list, tasks.SlotHolder(h))
	}
	return list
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
		if held := sh.seatAt(w).held; held > 0 {
			slots[owner] += held
		}
	}
}
