package workdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/mountpoint"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/shortcut"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

const (
	// probeLifetime is how long the result of testing whether a project's path can be mounted stays
	// valid.
	probeLifetime = time.Minute
	maxProbes     = 256
)

// Projects decides whether a worker can mount a tasks.Project at the submitter's path, and caches
// what it finds out. It is safe for concurrent use. With a nil *Projects, no project is mounted.
type Projects struct {
	// These fields are constant.
	root            string
	user            *process.User
	private         []string
	timesShowWrites func() bool
	canProtect      func() bool

	ballast ballast // has its own mutex

	mu     sync.Mutex
	probes map[[2]string]pathProbe // by Path and Alias
	used   map[string]bool         // by Config.keyOfCaches
}

type pathProbe struct {
	at     time.Time
	result func() *sandbox.Unavailable
}

// NewProjects returns the value of Config.Projects for a root. It never mounts a project over any
// of the private paths.
func NewProjects(root string, u *process.User, private []string) *Projects {
	return &Projects{
		root:            root,
		user:            u,
		private:         append([]string{root, shortcut.Dir(root)}, private...),
		timesShowWrites: sync.OnceValue(func() bool { return changes.TimesShowWrites(root) }),
		canProtect:      sync.OnceValue(func() bool { return sandbox.ProbeProtection() == nil }),
		probes:          map[[2]string]pathProbe{},
		used:            map[string]bool{},
	}
}

// CheckPath calls run, telling it whether the project can be mounted at the submitter's path. If it
// can't, and the task needs that path or could change real files through it, CheckPath returns a failure instead of calling run. Whenever
// the project isn't mounted, the outcome says why, and what that means for any directory that the
// worker has at that path.
func (ps *Projects) CheckPath(ctx context.Context, t *tasks.Task, run func(ctx context.Context, isShown bool) tasks.Outcome) tasks.Outcome {
	lack := ps.WhyNotShown(t.Project, t.Image != nil)
	if lack != nil && project.NeedsPath(t) {
		if !project.RequiresPath(t) {
			lack = fmt.Errorf("%w; hint: the task refers to this absolute path, so use relative paths instead", lack)
		}
		return process.Failure(ctx, process.MountFailure((&sandbox.HostDir{Name: t.Project.Path}).Failure(lack)))
	}

	var unmounted *original
	if lack != nil {
		unmounted = ps.originalOf(t)
	}
	if err := unmounted.checkExposure(t); err != nil {
		return process.Failure(ctx, unsuited(tasks.CauseUnsuited, err))
	}

	out := run(withOriginal(ctx, unmounted), lack == nil)
	if out.Cause.Is(tasks.CauseNoMount) {
		ps.forget()
	}

	if lack != nil {
		unmounted.explain(editCause(&out), t, lack)
	}
	return out
}

// WhyNotShown returns the reason why a project can't be mounted at the submitter's path, or nil if
// it can.
func (ps *Projects) WhyNotShown(p *tasks.Project, inImage bool) error {
	if ps == nil || runtime.GOOS != "linux" {
		return errors.New("that needs the mount namespaces of Linux")
	}

	for _, at := range p.Paths() {
		if err := sandbox.CheckProjectPath(at, inImage); err != nil {
			return err
		}
	}
	if inImage {
		return nil
	}

	if lack := ps.probeOf(p).result(); lack != nil {
		return lack
	}
	return nil
}

// probeOf returns the test of whether a project can be mounted. All tasks of the project share its
// result.
func (ps *Projects) probeOf(p *tasks.Project) pathProbe {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	key := [2]string{p.Path, p.Alias}
	if probe, found := ps.probes[key]; found && time.Since(probe.at) < probeLifetime {
		return probe
	}
	if len(ps.probes) >= maxProbes {
		clear(ps.probes)
	}

	try := func() *sandbox.Unavailable {
		taskfs.MakeRoot(ps.root) // the probe reports any error

		release := mountpoint.Hold(ps.user, p.Paths())
		defer release()

		lack := sandbox.ProbeProject(ps.root, ps.user.InBox(), sandbox.Project{Paths: p.Paths(), Private: ps.private})

		// A shortage is temporary, so don't remember it. The attempt will run into it too, and
		// report it.
		if lack != nil && (process.Exhausted(lack) || isFullDisk(lack)) {
			ps.forget()
			return nil
		}
		return lack
	}
	ps.probes[key] = pathProbe{at: time.Now(), result: sync.OnceValue(try)}
	return ps.probes[key]
}

// isFullDisk reports whether err is caused by a full disk. It is false for the limit on namespaces,
// which has the same error number.
func isFullDisk(err error) bool {
	return errors.As(err, new(*fs.PathError)) && errno.DiskFull(err)
}

// forget makes later tasks probe again.
func (ps *Projects) forget() {
	if ps == nil {
		return
	}

	ps.mu.Lock()
	defer ps.mu.Unlock()
	clear(ps.probes)
}

func (ps *Projects) trustsTimes() bool { return ps != nil && ps.timesShowWrites() }
