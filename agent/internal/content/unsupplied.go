package content

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// unsuppliedTime is how long a failure to pass a content on explains the failure of an attempt.
const unsuppliedTime = time.Minute

// supply is the last try to pass a wanted content on to a worker.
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

// Unsupplied returns why this node has just failed to pass a held temporary file on to a worker, or nil.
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
