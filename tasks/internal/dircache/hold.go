package dircache

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
)

// stayTime is how long an entry is kept after a use, even if it exceeds the budget's limit.
// Otherwise such an entry would be rebuilt for every job in a series.
const stayTime = time.Minute

// Hold keeps an entry on the disk until Release.
type Hold struct {
	ctx      context.Context // the context passed to Acquire, for budget.ReleaseAfterRun
	cache    *Cache
	entry    *entry
	released sync.Once
}

// Dir returns the entry's directory. The cached files are in Kept(h.Dir()).
func (h *Hold) Dir() string { return h.entry.dir }

// IsDeleted reports whether a user has deleted the entry.
func (h *Hold) IsDeleted() bool { return h.cache.isDeleted(h.entry) }

// Memo returns a value that all holds of the entry share. Only the first call for an entry runs compute.
func (h *Hold) Memo(compute func() any) any {
	e := h.entry
	e.memoized.Do(func() { e.memo = compute() })
	return e.memo
}

// Suspect records that a use of the entry has failed, so that a later Acquire checks whether it has
// lost files.
func (h *Hold) Suspect() {
	h.cache.mu.Lock()
	defer h.cache.mu.Unlock()
	h.entry.suspect = true
}

// Change calls change, which may modify the files, and then measures the entry again. The calls for one entry run one
// at a time, while other holders may read. If the agent dies during a change, the next one removes the entry.
func (h *Hold) Change(ctx context.Context, change func() error) error {
	c, e := h.cache, h.entry
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	// Check for lost files first, because measuring the entry again would hide the loss.
	c.mu.Lock()
	want := e.size.files
	c.mu.Unlock()
	if hasFewerFiles(Kept(e.dir), want) {
		c.drop(e)
		return ErrDamaged
	}

	if err := os.WriteFile(e.changeMark(), nil, 0o600); err != nil {
		return err
	}
	changeErr := change()

	if err := c.seal(e); err != nil {
		c.drop(e) // its holders can still use it
		return changeErr
	}
	os.Remove(e.changeMark()) // if this fails, the next agent removes the entry
	return changeErr
}

// Release ends the hold. The entry stays in use for as long as further tasks of the caller's job
// may need it. Calling Release again has no effect.
func (h *Hold) Release() {
	h.released.Do(func() {
		if h.cache.cfg.Mutable {
			h.cache.noteChanges(h.entry)
		}

		now := time.Now()
		os.Chtimes(h.entry.marker(), now, now) // if this fails, the next agent evicts the entry earlier

		h.cache.mu.Lock()
		h.entry.occupied = false
		h.entry.staysUntil = now.Add(stayTime)
		h.cache.mu.Unlock()

		budget.ReleaseAfterRun(h.ctx, func() { h.cache.release(h.entry) })
	})
}

// drop hides a held entry from later callers.
func (c *Cache) drop(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.state = dropped
}

// release ends a use of an entry whose build has succeeded.
func (c *Cache) release(e *entry) {
	c.mu.Lock()
	for e.users == 1 && e.isUnmeasured { // the budget needs the size of each unused entry
		c.mu.Unlock()
		c.remeasure(e)
		c.mu.Lock()
	}

	e.users--
	e.used = time.Now()
	isLast := e.users == 0
	if isLast && e.size.files == 0 {
		e.state = dropped
	}
	isDropped := e.state == dropped
	c.mu.Unlock()

	switch {
	case isLast && isDropped:
		c.remove(e)
	case isLast:
		c.trimSoon()
	}
}
