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
	// Dir is the cache's directory, which nothing else may use. It is created with the first entry.
	Dir  string
	Kind budget.Kind
	// Main optionally names a file or directory that every entry has in its Kept directory. An
	// entry that lacks it is treated as deleted.
	Main string
	// Budget evicts unused entries. If it is nil, they are never evicted.
	Budget *budget.Budget
	// Mutable lets holders change an entry's files at any time. The entry is then measured in the
	// background after it is used. It is treated as having no files while all directories in Kept
	// are empty.
	Mutable bool
	// NoSync marks an entry as ready without first syncing its files to disk.
	NoSync bool
	// Fragile discards all entries after a crash, which may have left their files half written.
	Fragile bool
	// RemoveAll removes a directory. Default: os.RemoveAll.
	RemoveAll func(dir string) error

	Logger *slog.Logger // if nil, nothing is logged
}

// Cache is a set of directories. It is safe for concurrent use.
type Cache struct {
	cfg    Config                 // constant
	usage  func(dir string) int64 // Usage, except in tests
	loaded sync.Once
	wg     sync.WaitGroup // background builds, size counts and trims

	// mu guards the fields below, and the mutable fields of entries and builds. It is not held
	// during I/O or calls to the budget.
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

// Close waits for background work, such as the removal of entries. No call of Acquire may be
// running or made later.
func (c *Cache) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()

	c.wg.Wait()
	c.markClosed()
}

// Stats describes a Cache.
type Stats struct {
	Entries  int   // entries that are ready
	InUse    int   // ready entries that are held
	Building int   // builds that run now
	Bytes    int64 // disk space used by the ready entries
	MaxBytes int64 // the limit of the budget, which other caches share

	// These are totals since New.
	Builds   int64 // builds that succeeded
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
