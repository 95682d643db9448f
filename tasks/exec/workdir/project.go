package workdir

import (
	"cmp"
	"context"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/mountpoint"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// runInProject implements Run for a task with a Project. If this worker can't mount the project at
// the submitter's path, later steps get a copy of the task in which Project.Path is empty.
func runInProject(ctx context.Context, cfg *Config, a *execution.Attempt, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	return cfg.Projects.CheckPath(ctx, a.Task, func(ctx context.Context, isShown bool) tasks.Outcome {
		ctx, err := cfg.checkOutside(ctx, a.Task, isShown)
		if err != nil {
			return process.Failure(ctx, err)
		}

		if cfg.Projects != nil && project.KeepsChanges(a.Task) {
			cfg.Projects.ballast.fill(cfg.Root)
		}

		release, err := cfg.holdProject(ctx, a, isShown)
		if err != nil {
			return unready(ctx, err)
		}
		defer release()

		if isShown && a.Task.Image == nil {
			defer kept.Of(ctx, a).CleanUp(mountpoint.Make(cfg.User, a.Task.Project.Paths()))
		}

		caches := cfg.holdCaches(ctx, a)
		defer kept.Of(ctx, a).CleanUp(caches.Release)
		ctx = context.WithValue(ctx, heldCachesKey{}, caches)

		return cfg.withCacheDirs(ctx, a, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			return runWithTimes(ctx, cfg, a, isShown, do)
		})
	})
}

// runWithTimes chooses the attempt's directory, and runs it there. It plans the file times last, so that
// they cover whatever another task built while this one waited.
func runWithTimes(ctx context.Context, cfg *Config, a *execution.Attempt, isShown bool, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	caches := heldCachesOf(ctx)
	run := func(view View) tasks.Outcome {
		ctx, endTimes := cfg.beginTimes(ctx, a, caches)
		defer endTimes()
		a := withPlannedTimes(ctx, a)

		if hasEnvironment(a.Task) {
			ctx = context.WithValue(ctx, stablePathKey{}, view.Path)
			return runInEnvironment(ctx, cfg, forProject(a, isShown), do)
		}

		view.isPlain = true
		return RunIn(ctx, cfg, forProject(a, isShown), view, do)
	}

	if !isShown && needsStablePath(a.Task) {
		return runAtStablePath(ctx, cfg, a, run)
	}
	return run(View{Sub: ProjectName, Shown: caches.Home()})
}

func forProject(a *execution.Attempt, isShown bool) *execution.Attempt {
	t := *a.Task
	t.PackOutputs = true
	if !isShown {
		unshown := *t.Project
		unshown.Path = ""
		unshown.Alias = ""
		t.Project = &unshown
	}

	own := *a
	own.Task = &t
	return &own
}

// ShowsProject reports whether a task's project is mounted at the submitter's path. It applies to
// the tasks that Run passes to Environments.
func ShowsProject(t *tasks.Task) bool { return t.Project != nil && t.Project.Path != "" }

// enterProject sets up s to start in the task's copy of the project, in the subdirectory from which
// the job was submitted. Unless d is a setup's directory, it also records the state of the files,
// to find changes later.
func (d *Dir) enterProject(ctx context.Context, t *tasks.Task, s *process.Spec) error {
	p := t.Project
	if err := d.makeDir(path.Clean(p.Start)); err != nil {
		return err
	}

	top := cmp.Or(p.Alias, d.Shown())
	s.Dir = filepath.Join(d.Shown(), p.Start)
	if _, hasOwn := t.Env["PWD"]; !hasOwn {
		s.Env = append(s.Env, "PWD="+filepath.Join(top, p.Start))
	}
	if _, hasOwn := t.Env["PATH"]; !hasOwn {
		activate(ctx, t, s)
		prependToPath(s.Env, top, p.Programs)
	}

	if ShowsProject(t) {
		s.Box = &sandbox.Box{Dir: d.view.Shown}
		s.Box.Project = &sandbox.Project{Copy: d.base, Sub: d.view.Sub, Paths: p.Paths(), Umask: p.Umask, Private: d.cfg.Projects.private}
		if err := d.arrangeSurroundings(ctx, t, s); err != nil {
			return err
		}
	}
	s.Protection = protectionOf(ctx)

	if d.isOfSetup() {
		return nil
	}

	d.parts = partsOf(t)

	var err error
	if d.baseline, err = d.recordProject(ctx, p); err != nil {
		return internal("work directory", err)
	}
	return nil
}

// makeDir creates a directory of the project if it is missing, as the start may be for a setup that has
// its own inputs.
func (d *Dir) makeDir(name string) error {
	if _, err := d.root.Lstat(name); err == nil {
		return nil
	}
	return placeError(name, process.AsUser(d.cfg.User, func() error { return filetree.MkdirAll(d.root, name) }))
}

// prependToPath adds dirs, which are relative to top, to the front of PATH in env.
func prependToPath(env []string, top string, dirs []string) {
	var first string
	for _, dir := range dirs {
		first += filepath.Join(top, dir) + string(filepath.ListSeparator)
	}

	for i, entry := range env {
		if others, isPath := strings.CutPrefix(entry, "PATH="); isPath {
			env[i] = "PATH=" + first + others
		}
	}
}

// EnvironmentOfCaller returns the path at which programs see the directory project.Environment, or
// "" if the setup didn't create it.
func (d *Dir) EnvironmentOfCaller() string {
	if _, err := os.Lstat(filepath.Join(d.base, project.Environment)); err != nil || d.view == nil {
		return ""
	}
	return filepath.Join(d.view.Shown, project.Environment)
}
