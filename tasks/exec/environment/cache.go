package environment

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Config configures a Cache.
type Config struct {
	// Root is the absolute path of the directory that contains the entries. It must belong to this
	// Cache alone, and the user that tasks run as must be able to reach it.
	Root string
	// Work says how setups and tasks run.
	Work workdir.Config
	// Budget evicts unused entries. If it is nil, they are never evicted.
	Budget *budget.Budget
	// System returns this host's distribution and release, which are part of the key of every
	// environment without an image. If it is nil, they are treated as unknown.
	System func() string
	// Temporary means that no later agent will use Root, so entries needn't be synced to disk.
	Temporary bool
	// Overlays reports whether this host supports overlay mounts. It is called at most once, when
	// the answer is first needed. If it is nil, overlays aren't used.
	Overlays func() bool
	// Images unpacks the images of tasks. If it is nil, tasks with an image are refused.
	Images *rootfs.Cache
	// Mounts limits which host directories a task may mount in its image.
	Mounts MountRules
	// RunProgram replaces process.Run for setups on a test network. If it is nil, setups run as
	// real processes.
	RunProgram func(context.Context, *execution.Attempt, *process.Spec) tasks.Outcome

	Logger *slog.Logger // may be nil
}

// Cache stores a worker's environments. It is safe for concurrent use.
type Cache struct {
	cfg     Config // constant
	dirs    *dircache.Cache
	digests treeDigests
}

// New returns a Cache. It doesn't touch the disk.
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
		RemoveAll: taskfs.RemoveAll,
		Logger:    cfg.Logger,
	})
	return &Cache{cfg: cfg, dirs: dirs}
}

// HasOverlays reports whether attempts get overlays instead of copies. The first call probes the host.
func (c *Cache) HasOverlays() bool { return c.cfg.Overlays() }

// Close waits until evicted entries have been removed. Call it only after all attempts have ended.
func (c *Cache) Close() { c.dirs.Close() }

// Clear removes the incomplete entries that earlier agents left behind, and applies the budget.
func (c *Cache) Clear() { c.dirs.Sweep() }

// Stats describes a Cache.
type Stats = dircache.Stats

// Stats returns the current state.
func (c *Cache) Stats() Stats { return c.dirs.Stats() }
