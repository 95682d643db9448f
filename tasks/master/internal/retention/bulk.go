package retention

import (
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// RemoveBulk removes at least some bytes of each class, the oldest first. It returns how many.
func (s *Store) RemoveBulk(wanted rules.Stock, why tasks.RemovalReason) (freed rules.Stock) {
	for class := range rules.DeliveredClasses {
		freed[class] = s.removeDelivered(class, wanted[class], why)
	}
	freed[rules.Spare] = s.removeSpare(wanted[rules.Spare], why)
	freed[rules.Unclaimed] = s.removeUnclaimed(wanted[rules.Unclaimed], why)

	if n := wanted[rules.UnreadOutput]; n > 0 {
		freed[rules.UnreadOutput] = s.cfg.Owner.RemoveUnreadOutput(n, why)
	}
	return freed
}

// isSpare reports whether the outputs of an item are rules.Spare. They stay while its job is retried.
func (s *Store) isSpare(e *Item) bool {
	return e.Spare && e.standing == rules.Protected && !s.retried[e.ID].isOpen()
}

func (s *Store) removeSpare(n int64, why tasks.RemovalReason) (freed int64) {
	if n <= 0 {
		return 0
	}

	for _, e := range s.Ended() { // Fetched changes the order
		if freed < n && s.isSpare(e) {
			freed += e.OutputBytes()
			e.Spare = false
			s.Fetched(e, Removed)
			s.NoteRemoval(e.ID, why)
		}
	}
	return freed
}

// isUnclaimed reports whether an item has bulk of that class. Only a full disk removes that of the newest one.
func (s *Store) isUnclaimed(e *Item, why tasks.RemovalReason) bool {
	mayGo := why == tasks.RemovedForDisk || !s.isNewest(e)
	return mayGo && e.standing != rules.Protected && e.bulkBytes() > 0
}

// removeUnclaimed begins with successful jobs, because the others may be retried.
func (s *Store) removeUnclaimed(n int64, why tasks.RemovalReason) (freed int64) {
	for _, hasFailed := range []bool{false, true} {
		for i := 0; i < len(s.ended) && freed < n; i++ {
			if e := s.ended[i]; e.HasFailed == hasFailed && s.isUnclaimed(e, why) {
				freed += e.bulkBytes()
				s.strip(e, why)
			}
		}
	}

	s.unclaimedBytes = max(0, s.unclaimedBytes-freed)
	return freed
}

// strip leaves an item only its records.
func (s *Store) strip(e *Item, why tasks.RemovalReason) {
	s.cfg.Owner.RemoveCheckpoints(e.ID)

	for _, id := range slices.SortedFunc(maps.Keys(e.Files), tasks.ID.Compare) {
		s.discard(e.Files[id])
		if e.Blocks != nil {
			s.cfg.Journal.Write(func(error) {}, record.ForFiles(id, nil))
		}
	}
	e.Files = nil
	s.Charge(e, -e.bulkBytes())

	if e.Durable {
		note := s.notes[e.ID]
		note.IsStripped = true
		note.Removal = &tasks.Removal{At: time.Now(), Reason: why}
		s.setNote(e.ID, note)
	}
}
