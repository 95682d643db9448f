package host

import (
	"context"
	"sync"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// openCaches creates r.Images, r.Environments, and the caches that tools keep in a task's HOME. It
// adds the last two to r.Work.
func (r *Runners) openCaches(cfg *Config) {
	r.Work.HomeCaches = workdir.NewHomeCaches(cfg.Home.Path("homes"), cfg.Home.Path("cache-dirs"), cfg.Budget, cfg.Logger)

	r.Images = rootfs.New(rootfs.Config{
		Dir:       cfg.Home.Path("images"),
		User:      r.Work.User,
		Budget:    cfg.Budget,
		Temporary: cfg.Temporary,
		Logger:    cfg.Logger,
		Fallbacks: cfg.Fallbacks,

		OpenSnapshot: cfg.OpenSnapshot,
		Unmounted:    cfg.Network != port.Machine,
	})

	ec := environment.Config{
		Root:      cfg.Home.Path("env"),
		Work:      r.Work,
		Budget:    cfg.Budget,
		Mounts:    environment.MountRules{Resolve: cfg.Policy.ResolveMount, Private: cfg.Private},
		System:    sync.OnceValue(systemName),
		Temporary: cfg.Temporary || cfg.Network != port.Machine,
		Logger:    cfg.Logger,
	}

	// With a test network, waiting for a helper process would stop the clock.
	if cfg.Network == port.Machine {
		ec.Images = r.Images
		ec.Overlays = func() bool { return r.hasOverlays(cfg) }
	}
	if readsSnapshots(cfg.Network) {
		ec.Images = r.Images
	}
	if host, ok := cfg.Network.(programHost); ok {
		ec.RunProgram = host.RunProgram
	}

	r.Environments = environment.New(ec)
	r.Work.Environments = r.Environments
}

// hasOverlays reports whether this host can mount overlay file systems, by trying it.
func (r *Runners) hasOverlays(cfg *Config) bool {
	why := sandbox.ProbeOverlay(r.Work.Root, r.Work.User.InBox())
	if why != nil {
		cfg.Logger.Info("agent: no overlays, so each task gets a copy of its setup", logs.Quoted("reason", why.Error()))
	}
	return why == nil
}

// systemName returns the distribution of this host and its release.
func systemName() string {
	f := facts.Collect(context.Background())
	return f.Distribution + " " + f.Release
}

// ClearCaches removes the cache entries that are incomplete or exceed the budget.
func (r *Runners) ClearCaches() {
	r.Environments.Clear()
	r.Images.Trim()
	r.git.Clear()
	r.Work.HomeCaches.Sweep()
}
