package process

import (
	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// launchByStarter starts a boxed program through a starter (a long-lived helper process, see
// sandbox.Box.StartQuickly), and registers it as a main process, as startMain does. It returns
// sandbox.ErrNotStarted if the program needs a process 1, limits or a low priority, because the
// only limit that a starter sets is the brand.
func (p *proc) launchByStarter(r *sandbox.Request) (int, error) {
	limits := p.limits()
	isRestricted := !limits.none() || limits.LowPriority
	if isRestricted || p.s.Box.HasInit() {
		return 0, sandbox.ErrNotStarted
	}

	mains.starting.RLock()
	defer mains.starting.RUnlock()

	pid, err := p.s.Box.StartQuickly(r)
	if err == nil {
		mains.started.Store(pid, true)
	}
	return pid, err
}

// findInBox is the sandbox.Finder that a starter uses to locate a boxedProgram. It returns the
// first match in the PATH. If that can't be executed, the agent falls back on a helper process,
// which tries the other matches.
func findInBox(program []byte) (*sandbox.Program, error) {
	var b boxedProgram
	if err := decode(program, &b); err != nil {
		return nil, err
	}

	found := &sandbox.Program{Dir: b.Dir, Env: b.Env}
	if b.BrandLimit != 0 {
		found.Limits = map[int]unix.Rlimit{unix.RLIMIT_LOCKS: {Cur: b.BrandLimit, Max: unix.RLIM_INFINITY}}
	}

	s := &Spec{Argv: b.Argv, Path: b.Path, Env: b.Env, Dir: b.Dir}
	return found, s.startFromPath(func(path string, argv []string) error {
		found.Path = path
		found.Argv = argv
		return nil
	})
}
