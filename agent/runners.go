package agent

import (
	"cmp"
	"maps"
	"slices"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/runner/command"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/runner/shipped"
	"github.com/scagent/scagent/tasks/worker"
)

// runners run the tasks of a worker.
type runners struct {
	supervisor *supervisor.Supervisor
	processes  *children.Pool // of scripts and shipped programs
	functions  *shipped.Runner
	byKind     map[tasks.Kind]worker.Runner // those that the policy allows
	clear      func()                       // removes old mirrors of git
	work       workdir.Config
}

// openRunners opens the supervisor, and creates a runner for each kind of task. Tasks run as the user; nil:
// the agent's own.
func openRunners(cfg *Config, h *home.Home, user *process.User, secured bool, functions *function.Registry) (*runners, error) {
	sc := supervisor.Config{Root: h.Path("work"), User: user, Logger: cfg.Logger}
	sc.Helper = cfg.Network == port.Machine // with a test network, waiting for a process would stop the clock
	if cfg.Temporary {
		sc.Remove = h.StateDir
	} else {
		sc.Reserve = h.Path("reserve")
	}
	r := &runners{processes: children.New()}
	var err error
	if r.supervisor, err = supervisor.Open(sc); err != nil {
		return nil, err
	}
	p := &cfg.Policy
	limits := process.Limits{
		Memory: p.Limits.MemoryBytes, Processes: p.Limits.Processes, OpenFiles: p.Limits.OpenFiles,
		FileBytes: p.Limits.FileBytes, Output: p.Limits.OutputBytes,
	}
	root, nets := r.supervisor.Dir(), r.supervisor.Nets()
	work := workdir.Config{Root: root, Grace: min(cfg.Grace, cmp.Or(p.Limits.Grace(), cfg.Grace)), Nets: nets, User: user, Limits: limits}
	work.Spares, work.Shortcut = workdir.NewSpares(root, user), workdir.NewShortcut(root)
	r.work = work
	credentials := ""
	if secured { // without a secret every host on the LAN could use them
		credentials = p.Git.Credentials
	}
	repositories := git.New(git.Config{
		Config: work, MirrorRoot: h.Path("git"),
		AllowFile: p.Allows(tasks.Command), // tasks that run commands can read the files anyway
		Schemes:   p.Git.Schemes, Hosts: p.Git.Hosts, Credentials: credentials,
	})
	r.clear = repositories.Clear
	r.functions = shipped.New(work, r.processes, functions, cfg.Logger)
	r.byKind = map[tasks.Kind]worker.Runner{
		tasks.Command:  command.New(work),
		tasks.File:     file.New(work),
		tasks.Git:      repositories,
		tasks.Function: r.functions,
		tasks.JS:       r.scripts(),
	}
	if host, ok := cfg.Network.(programHost); ok {
		r.byKind[tasks.Command] = &hostRunner{host, work}
	}
	maps.DeleteFunc(r.byKind, func(k tasks.Kind, run worker.Runner) bool { return run == nil || !p.Allows(k) })
	return r, nil
}

func (r *runners) close() error {
	if r == nil {
		return nil
	}
	r.processes.Close()
	r.functions.Close()
	return r.supervisor.Close()
}

// kinds returns the kinds of tasks that the worker runs, sorted.
func (r *runners) kinds() []string {
	return words[string](slices.Sorted(maps.Keys(r.byKind)))
}
