package host

import (
	"cmp"
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/runner/cmdrun"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/runner/interpreter"
	"github.com/scagent/scagent/tasks/runner/shipped"
	"github.com/scagent/scagent/tasks/worker"
)

// Runners run the tasks of a worker.
type Runners struct {
	ByKind map[tasks.Kind]worker.Runner // the runners that the policy allows
	Work   workdir.Config               // settings for work directories

	Interpreters *interpreter.Runner
	Environments *environment.Cache
	Images       *rootfs.Cache

	supervisor *supervisor.Supervisor
	processes  *children.Pool // the processes for scripts, interpreters and shipped programs
	functions  *shipped.Runner
	git        *git.Runner
}

// OpenRunners opens the supervisor, and creates a runner for each kind of task. secured says that
// the pool has a secret or certificates.
func OpenRunners(cfg *Config, secured bool, functions *function.Registry) (*Runners, error) {
	r := &Runners{processes: children.New()}

	var err error
	if r.supervisor, err = supervisor.Open(supervisorConfig(cfg)); err != nil {
		return nil, err
	}

	if cfg.Guest {
		r.supervisor.Nets().Yield(cfg.Logger)
	}

	r.Work = workConfig(cfg, r.supervisor)
	r.Work.Follow = cfg.Follow
	r.Work.Layouts.SetFallbacks(cfg.Fallbacks)
	if cfg.Network == port.Machine { // with a test network, waiting for a helper process would stop the clock
		r.Work.Projects = workdir.NewProjects(r.Work.Root, cfg.User, cfg.Private)
	}
	r.openCaches(cfg)
	r.git = git.New(gitConfig(cfg, r.Work, r.Environments, secured))
	r.functions = shipped.New(r.Work, r.processes, functions, cfg.Logger)
	r.Interpreters = interpreter.New(r.Work, r.processes, r.git)
	cfg.Budget.SetIdleProcesses(r.Interpreters.EndIdle)

	r.ByKind = map[tasks.Kind]worker.Runner{
		tasks.Command:  cmdrun.New(r.Work),
		tasks.File:     file.New(r.Work),
		tasks.Git:      r.git,
		tasks.Function: r.functions,
		tasks.JS:       r.scripts(),
		tasks.Python:   r.Interpreters,
		tasks.Node:     r.Interpreters,
	}
	if host, ok := cfg.Network.(programHost); ok {
		r.ByKind[tasks.Command] = &hostRunner{host, r.Work}
		r.ByKind[tasks.Python] = r.ByKind[tasks.Command]
	}

	maps.DeleteFunc(r.ByKind, func(k tasks.Kind, run worker.Runner) bool { return run == nil || !cfg.Policy.Allows(k) })
	return r, nil
}

func supervisorConfig(cfg *Config) supervisor.Config {
	sc := supervisor.Config{
		Root:   cfg.Home.Path("work"),
		User:   cfg.User,
		Logger: cfg.Logger,
		Helper: cfg.Network == port.Machine, // with a test network, waiting for a process would stop the clock
	}

	if cfg.Temporary {
		sc.Remove = cfg.Home.StateDir
	} else {
		sc.Reserve = cfg.Home.Path("reserve")
	}
	return sc
}

func workConfig(cfg *Config, s *supervisor.Supervisor) workdir.Config {
	limits := &cfg.Policy.Limits
	longestGrace := cmp.Or(limits.Grace(), cfg.Grace)
	root := s.Dir()

	return workdir.Config{
		Root:  root,
		Grace: min(cfg.Grace, longestGrace),
		Nets:  s.Nets(),
		Env:   taskEnv(cfg),
		User:  cfg.User,
		Limits: process.Limits{
			Memory:    limits.MemoryBytes,
			Processes: limits.Processes,
			OpenFiles: limits.OpenFiles,
			FileBytes: limits.FileBytes,
			Output:    limits.OutputBytes,
		},
		AllowsVariable: cfg.Policy.AllowsVariable,
		Submitters:     cfg.Submitters,

		Spares:   workdir.NewSpares(root, cfg.User),
		Layouts:  workdir.NewLayouts(root, cfg.User, cfg.Budget),
		Shortcut: workdir.NewShortcut(root),
	}
}

func gitConfig(cfg *Config, work workdir.Config, cache *environment.Cache, secured bool) git.Config {
	gc := git.Config{
		Config:       work,
		MirrorRoot:   cfg.Home.Path("git"),
		Budget:       cfg.Budget,
		AllowFile:    cfg.Policy.Allows(tasks.Command), // tasks that run commands can read the files anyway
		Schemes:      cfg.Policy.GitSchemes(),
		Hosts:        cfg.Policy.Git.Hosts,
		NoLargeFiles: cfg.Policy.Images == policy.RequireImages,
		Cache:        cache,
		Overlays:     cache.HasOverlays,
	}

	// Use the credentials only in a secured pool. Otherwise any host on the LAN could use them.
	if secured {
		gc.Credentials = cfg.Policy.Git.Credentials
	}
	return gc
}

// Kinds returns the kinds of tasks that the worker runs, sorted.
func (r *Runners) Kinds() []tasks.Kind { return slices.Sorted(maps.Keys(r.ByKind)) }

// Close ends the processes of the runners. It does nothing if r is nil.
func (r *Runners) Close() error {
	if r == nil {
		return nil
	}

	r.processes.Close()
	r.functions.Close()
	r.Environments.Close()
	r.Images.Close()
	r.git.Close()
	r.Work.HomeCaches.Close()
	r.Work.Layouts.Close()
	return r.supervisor.Close()
}
