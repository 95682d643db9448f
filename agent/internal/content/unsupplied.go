package content

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// unsuppliedTime is how long Unsupplied keeps reporting a failure to relay a temporary file.
const unsuppliedTime = time.Minute

// supply is the outcome of the last attempt to relay a temporary file to a worker.
type supply struct {
	at  time.Time
	err error
}

// noteSupply records whether a content could be opened for a worker.
func (w *wanted) noteSupply(c *tasks.Content, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, set := range w.byHolder {
		if entry, ok := set.byHash[c.Blob]; ok {
			entry.supply = supply{at: time.Now(), err: err}
			set.byHash[c.Blob] = entry
		}
	}
}

// Unsupplied returns the cause if this node recently failed to relay the temporary file c to a
// worker, and nil otherwise. It only knows about files that are protected by Hold.
func (s *Store) Unsupplied(c *tasks.Content) *tasks.Cause {
	w := &s.wanted
	w.mu.Lock()
	defer w.mu.Unlock()

	set := w.byHolder[c.Holder]
	if set == nil {
		return nil
	}

	last := set.byHash[c.Blob].supply
	if last.err == nil || time.Since(last.at) > unsuppliedTime {
		return nil
	}
	return tempError(c, last.err).Cause()
}
