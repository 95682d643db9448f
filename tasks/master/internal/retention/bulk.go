package retention

import (
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// RemoveBulk removes data from each class except rules.Records, until it has freed the wanted
// number of bytes or the class is empty. In most classes the oldest data goes first, but unread
// output is removed largest first. It returns the bytes freed in each class.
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

// isSpare reports whether e's outputs are in the class rules.Spare: already fetched, but kept for a
// retry. They aren't spare while a retry is running.
func (s *Store) isSpare(e *Item) bool {
	return e.Spare && e.standing == rules.Protected && !s.retried[e.ID].isOpen()
}

func (s *Store) removeSpare(n int64, why tasks.RemovalReason) (freed int64) {
	if n <= 0 {
		return 0
	}

	for _, e := range s.Ended() { // iterate over a copy, because Fetched reorders s.ended
		if freed < n && s.isSpare(e) {
			freed += e.OutputBytes()
			e.Spare = false
			s.Fetched(e, Removed)
			s.NoteRemoval(e.ID, why)
		}
	}
	return freed
}

// isUnclaimed reports whether e has removable data in the class rules.Unclaimed. The newest item's
// data is removed only if the disk is full.
func (s *Store) isUnclaimed(e *Item, why tasks.RemovalReason) bool {
	mayGo := why == tasks.RemovedForDisk || !s.isNewest(e)
	return mayGo && e.standing != rules.Protected && e.bulkBytes() > 0
}

// removeUnclaimed removes the files of unprotected items until it has freed n bytes. It begins with
// successful jobs, because failed ones may still be retried.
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

// strip removes an item's files and checkpoints, leaving only its records.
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
