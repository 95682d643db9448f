package dircache

import (
	"cmp"
	"log/slog"
	"os"
	"sync"

	"github.com/scagent/scagent/tasks/store/budget"
)

// Config configures a Cache.
type Config struct {
	// Dir belongs to this Cache alone. It is made with the first entry.
	Dir  string
	Kind budget.Kind
	// Main names a file or directory that each entry has in Kept. An entry without it counts as deleted. It may be "".
	Main string
	// Budget removes unused entries. nil: they stay.
	Budget *budget.Budget
	// Mutable lets holders change the files at any time. The entry is measured in the background after its
	// uses, and counts as one without files while the directories in Kept are empty.
	Mutable bool
	// NoSync lets an entry count before its files are on the disk.
	NoSync bool
	// RemoveAll removes a directory. Default: os.RemoveAll.
	RemoveAll func(dir string) error

	Logger *slog.Logger // nil: none
}

// Cache is a set of directories. It is safe for concurrent use.
type Cache struct {
	cfg    Config                 // constant
	usage  func(dir string) int64 // Usage, except in tests
	loaded sync.Once
	wg     sync.WaitGroup // builds, counts and trims

	// mu guards the fields below, and those of entries and builds. It is not held over I/O or a call of the budget.
	mu      sync.Mutex
	entries map[string][]*entry // by key
	closed  bool
	stats   Stats // only the counters
}

// New returns a Cache, and adds it to the budget. It reads and makes nothing on disk.
func New(cfg Config) *Cache {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.RemoveAll == nil {
		cfg.RemoveAll = os.RemoveAll
	}

	c := &Cache{cfg: cfg, usage: Usage, entries: map[string][]*entry{}}
	cfg.Budget.Add(c)
	return c
}

// Close waits for the removal of entries. No call of Acquire may run any more.
func (c *Cache) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()

	c.wg.Wait()
}

// Stats describes a Cache.
type Stats struct {
	Entries  int   // that are ready
	InUse    int   // of these, the ones that are held
	Building int   // builds that run now
	Bytes    int64 // of the ready entries, on disk
	MaxBytes int64 // the limit of the budget, which other caches share

	// These count from New.
	Builds   int64 // that succeeded
	Failures int64 // builds that failed or were stopped
	Hits     int64 // calls of Acquire that found a ready entry
}

// Stats returns the current state.
func (c *Cache) Stats() Stats {
	c.refresh()
	limit := c.cfg.Budget.Limit()

	c.mu.Lock()
	defer c.mu.Unlock()

	s := c.stats
	s.MaxBytes = limit
	for e := range c.allLocked {
		switch e.state {
		case building:
			s.Building++
		case ready:
			s.Entries++
			s.Bytes += e.size.bytes
			s.InUse += min(e.users, 1)
		}
	}
	return s
}

// allLocked yields each entry.
func (c *Cache) allLocked(yield func(*entry) bool) {
	for _, entries := range c.entries {
		for _, e := range entries {
			if !yield(e) {
				return
			}
		}
	}
}
