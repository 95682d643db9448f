package environment

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// Config configures a Cache.
type Config struct {
	// Root is the directory of the entries, an absolute path. It belongs to this Cache alone, and the user of
	// the tasks must be able to reach it.
	Root string
	// Work says how setups and tasks run.
	Work workdir.Config
	// MaxBytes is the size above which unused entries are removed. Negative: blob.DefaultCacheBytes.
	MaxBytes int64
	// System returns the distribution of this host and its release, for each key without an image. nil: unknown.
	System func() string
	// Temporary says that no later agent uses Root, so that entries need no sync.
	Temporary bool
	// Overlays reports whether this host has overlays. It is called once, for the first task. nil: it has none.
	Overlays func() bool
	// Images unpacks the images of tasks. nil: such tasks are refused.
	Images *rootfs.Cache
	// MakeRoom asks other caches to remove their unused entries from a full disk, and reports whether they have. It may be nil.
	MakeRoom func() bool
	// RunProgram replaces process.Run for setups on a test network. nil: they are real processes.
	RunProgram func(context.Context, *tasks.Attempt, *process.Spec) tasks.Outcome

	Logger *slog.Logger // nil: none
}

// Cache has the environments of a worker. It may be used by any number of goroutines.
type Cache struct {
	cfg     Config // constant after load
	loaded  sync.Once
	digests treeDigests
	wg      sync.WaitGroup // builds, and calls of trim by the timer

	// mu guards the fields below, and those of entries and builds. It is not held over I/O.
	mu       sync.Mutex
	entries  map[string][]*entry // by key
	trimming *time.Timer         // nil: no trim is due
	closed   bool
	stats    Stats // only the counters
}

// New returns a Cache. It reads and makes nothing on disk.
func New(cfg Config) *Cache {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.System == nil {
		cfg.System = func() string { return "" }
	}
	if cfg.Overlays == nil {
		cfg.Overlays = func() bool { return false }
	}
	if cfg.MakeRoom == nil {
		cfg.MakeRoom = func() bool { return false }
	}

	cfg.Overlays = sync.OnceValue(cfg.Overlays)
	return &Cache{cfg: cfg, entries: map[string][]*entry{}}
}

// HasOverlays reports whether attempts get overlays instead of copies. The first call probes the host.
func (c *Cache) HasOverlays() bool { return c.cfg.Overlays() }

// Close waits for the removal of entries. No attempt may run any more.
func (c *Cache) Close() {
	c.mu.Lock()
	c.closed = true
	if c.trimming != nil {
		c.trimming.Stop()
	}
	c.mu.Unlock()

	c.wg.Wait()
}

// Stats describes a Cache.
type Stats struct {
	Entries  int   // that are ready
	InUse    int   // of these, the ones that attempts use now
	Building int   // setups that run now
	Bytes    int64 // of the ready entries, on disk
	MaxBytes int64

	// These count from the start of the agent.
	Builds   int64 // setups that succeeded
	Failures int64 // setups that failed or were stopped
	Hits     int64 // attempts that found a ready entry
}

// Stats returns the current state.
func (c *Cache) Stats() Stats {
	c.loaded.Do(c.load)

	c.mu.Lock()
	defer c.mu.Unlock()

	s := c.stats
	s.MaxBytes = c.cfg.MaxBytes
	for e := range c.allLocked {
		switch e.state {
		case building:
			s.Building++
		case ready:
			s.Entries++
			s.Bytes += e.bytes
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
