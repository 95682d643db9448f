package keeper

import (
	"slices"

	"github.com/scagent/scagent/tasks/store/journal"
)

// unwritten is a group of committed writes whose records may not have reached the journal yet. On a
// full disk that can take a long time, during which the master can still read other records.
type unwritten struct {
	records []journal.Record // without their values, which the master may have changed since
	written <-chan struct{}  // closed when the journal has them
}

func (u unwritten) isWritten() bool {
	select {
	case <-u.written:
		return true
	default:
		return false
	}
}

// noteUnwrittenLocked records writes that the replica has just handed to the journal.
func (t *Term) noteUnwrittenLocked(writes []write) {
	t.r.storage.mu.Lock()
	written := t.r.applied
	t.r.storage.mu.Unlock()

	u := unwritten{written: written}
	for _, w := range writes {
		for _, r := range w.records {
			u.records = append(u.records, journal.Record{Kind: r.Kind, ID: r.ID})
		}
	}
	t.unwritten = append(slices.DeleteFunc(t.unwritten, unwritten.isWritten), u)
}

// reader returns the journal for reading. It first waits until every committed record for which
// matches is true has been written to it.
func (t *Term) reader(matches func(journal.Record) bool) journal.Reader {
	t.mu.Lock()
	t.unwritten = slices.DeleteFunc(t.unwritten, unwritten.isWritten)
	groups := slices.Clone(t.unwritten)
	t.mu.Unlock()

	for _, u := range groups {
		if slices.ContainsFunc(u.records, matches) {
			t.r.journal.Flush()
			<-u.written
		}
	}
	return t.r.journal
}

// ofKind returns a predicate that matches records of kind k.
func ofKind(k journal.Kind) func(journal.Record) bool {
	return func(r journal.Record) bool { return r.Kind == k }
}
