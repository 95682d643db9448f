package budget

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Config configures a Budget.
type Config struct {
	// Dir is a directory on the disk of the caches.
	Dir string
	// Bytes limits the total size of the unused entries. If it is negative, the limit is a quarter
	// of the disk, but at most half of the space that would be free without those entries.
	Bytes int64
	// Watch enables checking the free space while attempts run.
	Watch bool
	// Measure returns the size and free space of dir's disk. By default, the operating system is
	// asked.
	Measure func(dir string) Disk
}

// Budget removes the unused entries of caches. It is safe for concurrent use. A nil *Budget removes nothing.
// A cache must not hold its own lock while it calls a method other than ReleaseAfter or Protect.
type Budget struct {
	brief     briefHolds
	protected protections

	cfg  Config         // constant
	quit chan struct{}  // closed by Close
	wg   sync.WaitGroup // all goroutines

	evicting sync.Mutex   // held while entries are chosen and removed
	trimDue  atomic.Bool  // Trim was called while evicting was held
	freed    atomic.Int64 // bytes freed since New

	// mu guards the fields below. It is not held while calling a cache.
	mu        sync.Mutex
	caches    []Cache
	surpluses []Surplus
	endIdle   func() // set by SetIdleProcesses
	runs      map[RunID]*run
	running   int       // the number of running attempts
	watching  bool      // the watch goroutine is running
	tightAt   time.Time // when watch last saw less than tightBytes
	relief    relief
	closed    bool

	trimTimer *time.Timer // set by planTrim; nil if no Trim is planned
	trimAt    time.Time
}

// New returns a Budget without caches.
func New(cfg Config) *Budget {
	if cfg.Measure == nil {
		cfg.Measure = measure
	}
	return &Budget{cfg: cfg, quit: make(chan struct{}), runs: map[RunID]*run{}}
}

// Close stops the background work, and waits for it. The entries stay.
func (b *Budget) Close() {
	if b == nil {
		return
	}

	b.mu.Lock()
	if !b.closed {
		b.closed = true
		b.cancelTrimLocked()
		close(b.quit)
	}
	b.mu.Unlock()

	b.protected.stopTimers()
	b.endRuns(func(RunID) bool { return true })
	b.wg.Wait()
}

// Add puts a cache under the budget.
func (b *Budget) Add(c Cache) {
	if b == nil {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.caches = append(b.caches, c)
}

func (b *Budget) allCaches() []Cache {
	if b == nil {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	return b.caches
}

// UnusedBytes returns the size of the entries that are not in use.
func (b *Budget) UnusedBytes() (bytes int64) {
	for _, c := range b.allCaches() {
		bytes += c.UnusedBytes()
	}
	return bytes
}

// Entries returns the entries of all caches, the least recently used one first, followed by the
// entries of the surpluses.
func (b *Budget) Entries() (entries []Entry) {
	for _, it := range b.items() {
		it.InUse = it.InUse && !it.Brief // Clear can remove an entry that is only held briefly
		entries = append(entries, it.Entry)
	}

	for _, r := range b.allSurpluses() {
		entries = append(entries, r.Entries()...)
	}
	return entries
}

// item is an entry with its cache.
type item struct {
	Entry
	cache Cache
}

// items returns all entries, the least recently used one first.
func (b *Budget) items() (items []item) {
	for _, c := range b.allCaches() {
		for _, e := range c.Entries() {
			items = append(items, item{Entry: e, cache: c})
		}
	}

	slices.SortStableFunc(items, func(x, y item) int { return x.LastUse.Compare(y.LastUse) })
	return items
}
