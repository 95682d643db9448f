package environment

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/dircache"
)

// Config configures a Cache.
type Config struct {
	// Root is the directory of the entries, an absolute path. It belongs to this Cache alone, and the user of
	// the tasks must be able to reach it.
	Root string
	// Work says how setups and tasks run.
	Work workdir.Config
	// Budget removes unused entries. nil: they stay.
	Budget *budget.Budget
	// System returns the distribution of this host and its release, for each key without an image. nil: unknown.
	System func() string
	// Temporary says that no later agent uses Root, so that entries need no sync.
	Temporary bool
	// Overlays reports whether this host has overlays. It is called once, for the first task. nil: it has none.
	Overlays func() bool
	// Images unpacks the images of tasks. nil: such tasks are refused.
	Images *rootfs.Cache
	// Mounts limits the directories of the host in images.
	Mounts MountRules
	// RunProgram replaces process.Run for setups on a test network. nil: they are real processes.
	RunProgram func(context.Context, *tasks.Attempt, *process.Spec) tasks.Outcome

	Logger *slog.Logger // nil: none
}

// Cache has the environments of a worker. It may be used by any number of goroutines.
type Cache struct {
	cfg     Config // constant
	dirs    *dircache.Cache
	digests treeDigests
}

// New returns a Cache. It reads and makes nothing on disk.
func New(cfg Config) *Cache {
	if cfg.System == nil {
		cfg.System = func() string { return "" }
	}
	if cfg.Mounts.Resolve == nil {
		cfg.Mounts.Resolve = filepath.EvalSymlinks
	}
	if cfg.Overlays == nil {
		cfg.Overlays = func() bool { return false }
	}
	cfg.Overlays = sync.OnceValue(cfg.Overlays)

	dirs := dircache.New(dircache.Config{
		Dir:       cfg.Root,
		Kind:      budget.Setup,
		Main:      filesName,
		Budget:    cfg.Budget,
		NoSync:    cfg.Temporary,
		RemoveAll: workdir.RemoveAll,
		Logger:    cfg.Logger,
	})
	return &Cache{cfg: cfg, dirs: dirs}
}

// HasOverlays reports whether attempts get overlays instead of copies. The first call probes the host.
func (c *Cache) HasOverlays() bool { return c.cfg.Overlays() }

// Close waits for the removal of entries. No attempt may run any more.
func (c *Cache) Close() { c.dirs.Close() }

// Clear removes what earlier agents have left half made, and applies the budget.
func (c *Cache) Clear() { c.dirs.Sweep() }

// Stats describes a Cache.
type Stats = dircache.Stats

// Stats returns the current state.
func (c *Cache) Stats() Stats { return c.dirs.Stats() }
